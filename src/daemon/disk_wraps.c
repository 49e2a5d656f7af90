/*
 * disk_wraps.c - each call of raftmgrd that changes a file is a blocking call (base/blocking.h), wherever it stands.
 *
 * On a frozen file system even the removal of a missing file waits. A list of such places would never be complete, so
 * the linker leads the calls here: the Makefile gives it --wrap for each name in a line that begins with WRAP. write()
 * is not among them, since sockets and pipes have it too. Only the program raftmgrd has this file.
 */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <stdarg.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/types.h>
#include <unistd.h>

#include "base/blocking.h"

/* NOLINTBEGIN: the linker chooses the names, and the macros take lists of parameters. */
#define WRAPPED(type, name, parameters, ...)                                                                           \
    {                                                                                                                  \
        blocking_begin();                                                                                              \
        type result = __real_##name(__VA_ARGS__);                                                                      \
        blocking_end();                                                                                                \
        return result;                                                                                                 \
    }
#define WRAP(name, type, parameters, ...)                                                                              \
    type __real_##name parameters;                                                                                     \
    type __wrap_##name parameters;                                                                                     \
    type __wrap_##name parameters WRAPPED(type, name, parameters, __VA_ARGS__)

/* Housekeeping often removes a file that is not there. */
#define WRAP_REMOVAL(name, parameters)                                                                                 \
    int __real_##name parameters;                                                                                      \
    int __wrap_##name parameters;                                                                                      \
    int __wrap_##name parameters                                                                                       \
    {                                                                                                                  \
        struct stat found;                                                                                             \
        if (lstat(path, &found) < 0 && errno == ENOENT)                                                                \
            return -1;                                                                                                 \
        WRAPPED(int, name, parameters, path)                                                                           \
    }

/* The mode is there only if a file is made. An open() that changes nothing does not wait for a frozen disk. */
#define WRAP_OPEN(name, parameters, ...)                                                                               \
    int __real_##name parameters;                                                                                      \
    int __wrap_##name parameters;                                                                                      \
    int __wrap_##name parameters                                                                                       \
    {                                                                                                                  \
        va_list more;                                                                                                  \
        va_start(more, flags);                                                                                         \
        mode_t mode = flags & O_CREAT || (flags & O_TMPFILE) == O_TMPFILE ? va_arg(more, mode_t) : 0;                  \
        va_end(more);                                                                                                  \
        if ((flags & O_ACCMODE) == O_RDONLY)                                                                           \
            return __real_##name(__VA_ARGS__, flags, mode);                                                            \
        WRAPPED(int, name, parameters, __VA_ARGS__, flags, mode)                                                       \
    }

/* clang-format off */
WRAP_OPEN(open, (const char *path, int flags, ...), path)
WRAP_OPEN(openat, (int at, const char *path, int flags, ...), at, path)
WRAP_REMOVAL(unlink, (const char *path))
WRAP(unlinkat, int, (int at, const char *path, int flags), at, path, flags)
WRAP(rename, int, (const char *from, const char *to), from, to)
WRAP(renameat, int, (int from_at, const char *from, int at, const char *to), from_at, from, at, to)
WRAP(renameat2, int, (int from_at, const char *from, int at, const char *to, unsigned how), from_at, from, at, to, how)
WRAP(link, int, (const char *from, const char *to), from, to)
WRAP(linkat, int, (int from_at, const char *from, int at, const char *to, int how), from_at, from, at, to, how)
WRAP(symlink, int, (const char *target, const char *path), target, path)
WRAP(mkdir, int, (const char *path, mode_t mode), path, mode)
WRAP_REMOVAL(rmdir, (const char *path))
WRAP(chmod, int, (const char *path, mode_t mode), path, mode)
WRAP(fchmod, int, (int fd, mode_t mode), fd, mode)
WRAP(fchmodat, int, (int at, const char *path, mode_t mode, int flags), at, path, mode, flags)
WRAP(utimensat, int, (int at, const char *path, const struct timespec *times, int flags), at, path, times, flags)
WRAP(ftruncate, int, (int fd, off_t size), fd, size)
WRAP(posix_fallocate, int, (int fd, off_t from, off_t size), fd, from, size)
WRAP(pwrite, ssize_t, (int fd, const void *bytes, size_t size, off_t at), fd, bytes, size, at)
WRAP(sendfile, ssize_t, (int to, int from, off_t *at, size_t size), to, from, at, size)
WRAP(copy_file_range, ssize_t, (int in, off_t *from, int out, off_t *to, size_t size, unsigned how), in, from, out, to,
     size, how)
WRAP(futimens, int, (int fd, const struct timespec *times), fd, times)
WRAP(syncfs, int, (int fd), fd)
WRAP(fsync, int, (int fd), fd)
WRAP(fdatasync, int, (int fd), fd)
/* clang-format on */

static long (*_Atomic real_syscall)(long number, ...);

/* libraft's trial of the disk at its start is a plain write, and must pass. */
static bool is_quick_append(const struct iocb *request)
{
    return request->aio_lio_opcode == IOCB_CMD_PWRITEV && request->aio_rw_flags & RWF_NOWAIT;
}

/*
 * libraft submits the writes of its log from the loop, with RWF_NOWAIT. Linux makes them wait for a frozen file system
 * all the same. After EAGAIN libraft leaves a write to its threads. It may be a shared library, which --wrap would
 * miss.
 */
__attribute__((no_sanitize_address)) long syscall(long number, ...)
{
    long words[6];
    va_list more;

    va_start(more, number);
    for (int i = 0; i < 6; i++)
        words[i] = va_arg(more, long);
    va_end(more);
    if (number == SYS_io_submit && words[1] == 1 && blocking_is_watched() &&
        is_quick_append(*(struct iocb **)words[2])) {
        errno = EAGAIN;
        return -1;
    }
    if (!real_syscall)
        real_syscall = __extension__(long (*)(long, ...)) dlsym(RTLD_NEXT, "syscall");
    return real_syscall(number, words[0], words[1], words[2], words[3], words[4], words[5]);
}
/* NOLINTEND */
