/* other.c - searches /proc for a running guard. See other.h. */
#include "guard/other.h"

#include <limits.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/proc.h"

#define PROGRAM "raftmgr-guard"
#define WORDS_BYTES (PATH_MAX + 64)

/* Any user may give a program this name. A process of another user is not our guard, and must not prevent the start
 * of ours. */
static bool other_is_trusted(pid_t pid)
{
    struct stat found;

    return stat(path_of("/proc/%d", (int)pid).text, &found) == 0 && (found.st_uid == 0 || found.st_uid == geteuid());
}

/* The process may have another root directory, so its path is resolved from there. */
static bool is_same_directory(pid_t pid, const char *theirs, const char *ours)
{
    struct stat left;
    struct stat right;

    if (stat(path_of("/proc/%d/root%s", (int)pid, theirs).text, &left) == 0 && stat(ours, &right) == 0)
        return left.st_dev == right.st_dev && left.st_ino == right.st_ino;
    return strcmp(theirs, ours) == 0;
}

static bool other_guards_directory(pid_t pid, const char *data_directory)
{
    char words[WORDS_BYTES];

    if (pid == getpid() || proc_read(pid, "comm", words, sizeof words) <= 0 || strcmp(words, PROGRAM "\n") != 0 ||
        !other_is_trusted(pid))
        return false;
    /* Two terminated texts: the program and the data directory. A process that has ended shows none. */
    ssize_t length = proc_read(pid, "cmdline", words, sizeof words);
    size_t first = strlen(words) + 1;
    return length > (ssize_t)first && is_same_directory(pid, words + first, data_directory);
}

pid_t other_guard(const char *data_directory, pid_t except)
{
    pid_t pid;

    for (AUTO(folder) processes = folder_of("/proc"); proc_next(&processes, &pid);)
        if (pid != except && other_guards_directory(pid, data_directory))
            return pid;
    return 0;
}
