/*
 * own_stat.c - lets a program under qemu-user read the kernel's account of its own process.
 *
 * The emulator makes up /proc/PID/stat for the program itself, with a start time that differs from the one that all
 * other processes see. The daemon and the guard recognize each other by that time. The file of the main thread has the
 * same fields, and comes from the kernel. The guard is static and preloads nothing, so this file is linked in.
 */
#include <unistd.h>

#include "base/file.h"

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names for --wrap */
__typeof__(file_read_start) __real_file_read_start, __wrap_file_read_start;

ssize_t __wrap_file_read_start(int at, const char *path, char *text, size_t size)
{
    const int pid = (int)getpid();

    if (strcmp(path, path_of("/proc/%d/stat", pid).text) != 0)
        return __real_file_read_start(at, path, text, size);
    return __real_file_read_start(at, path_of("/proc/%d/task/%d/stat", pid, pid).text, text, size);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
