/* other.c - searches /proc for a running guard. See other.h. */
#include "guard/other.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"

#define PROGRAM "raftmgr-guard"
#define WORDS_BYTES (PATH_MAX + 64)

/* Reads the file /proc/PID/<name>, terminated. Returns the length; 0 when the file is empty or cannot be read. */
static size_t other_read_file(pid_t pid, const char *name, char *text, size_t size)
{
    char path[48];

    (void)snprintf(path, sizeof path, "/proc/%d/%s", (int)pid, name);
    ssize_t got = file_read_start(AT_FDCWD, path, text, size);
    return got > 0 ? (size_t)got : 0;
}

/* Any user may give a program this name. A process of another user is not our guard, and must not prevent the start
 * of ours. */
static bool other_is_trusted(pid_t pid)
{
    char path[48];
    struct stat found;

    (void)snprintf(path, sizeof path, "/proc/%d", (int)pid);
    return stat(path, &found) == 0 && (found.st_uid == 0 || found.st_uid == geteuid());
}

/* The process may have another root directory, so its path is resolved from there. */
static bool is_same_directory(pid_t pid, const char *theirs, const char *ours)
{
    char path[PATH_MAX + 32];
    struct stat left;
    struct stat right;

    (void)snprintf(path, sizeof path, "/proc/%d/root%s", (int)pid, theirs);
    if (stat(path, &left) == 0 && stat(ours, &right) == 0)
        return left.st_dev == right.st_dev && left.st_ino == right.st_ino;
    return strcmp(theirs, ours) == 0;
}

static bool other_guards_directory(pid_t pid, const char *data_directory)
{
    char words[WORDS_BYTES];

    if (pid == getpid() || other_read_file(pid, "comm", words, sizeof words) == 0 || strcmp(words, PROGRAM "\n") != 0 ||
        !other_is_trusted(pid))
        return false;
    /* Two terminated texts: the program and the data directory. A process that has ended shows none. */
    size_t length = other_read_file(pid, "cmdline", words, sizeof words);
    size_t first = strlen(words) + 1;
    return length > first && is_same_directory(pid, words + first, data_directory);
}

pid_t other_guard(const char *data_directory, pid_t except)
{
    struct dirent *entry;
    pid_t found = 0;
    DIR *processes = opendir("/proc");

    if (!processes)
        return 0;
    while (!found && (entry = readdir(processes)) != NULL) {
        long pid = entry->d_name[0] >= '1' && entry->d_name[0] <= '9' ? strtol(entry->d_name, NULL, 10) : 0;
        if (pid > 0 && pid <= INT_MAX && pid != except && other_guards_directory((pid_t)pid, data_directory))
            found = (pid_t)pid;
    }
    (void)closedir(processes);
    return found;
}
