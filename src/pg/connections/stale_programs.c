/* stale_programs.c - finds them by their environment, and ends them. See stale_programs.h. */
#include "pg/connections/stale_programs.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/linux.h"
#include "base/our_file.h"
#include "base/proc.h"
#include "guard/process.h"

#define ENVIRONMENT_BYTES_MAX (1u << 20)
#define PASSES 10 /* a program may start another one just before its end; the next pass finds it */
#define END_MS 1000
#define GUARD_LOCK_BYTES_MAX 64

int stale_programs_mark(const char *state_directory, char *ret_mark, struct err *err)
{
    struct stat found;

    if (stat(state_directory, &found) < 0)
        return err_set_errno(err, errno, "could not look at directory '%s'", state_directory);
    (void)snprintf(ret_mark, PROGRAM_MARK_SIZE, "RAFTMGR_PROGRAM_OF=%" PRIx64 ":%" PRIx64, (uint64_t)found.st_dev,
                   (uint64_t)found.st_ino);
    return 0;
}

/* A process whose environment is not readable belongs to another user, so raftmgr did not start it. */
static bool stale_programs_is_marked(pid_t pid, const char *mark)
{
    size_t size = strlen(mark) + 1;
    AUTO(buf) text = { .max = ENVIRONMENT_BYTES_MAX };

    if (file_read(path_of("/proc/%d/environ", (int)pid).text, &text, NULL) < 0 || text.length == 0)
        return false;
    for (const uint8_t *at = text.bytes, *end = at + text.length; at < end;) {
        size_t length = strnlen((const char *)at, (size_t)(end - at)) + 1;
        if (length == size && at + size <= end && memcmp(at, mark, size) == 0)
            return true;
        at += length;
    }
    return false;
}

/* Kills the process if it has the mark. True when it had. */
static bool stale_programs_end_one(pid_t pid, const char *mark)
{
    struct process process;

    if (pid == getpid() || !stale_programs_is_marked(pid, mark) || !process_look(pid, &process))
        return false;
    int fd = process_open(pid, process.started);
    if (fd < 0)
        return false;
    bool same = stale_programs_is_marked(pid, mark); /* another process may have this number by now */
    if (same && pidfd_send_signal(fd, SIGKILL, NULL, 0) == 0)
        (void)process_wait(fd, END_MS);
    (void)close(fd);
    return same;
}

int stale_programs_end_all(const char *mark, struct err *err)
{
    bool any = true;

    for (unsigned pass = 0; any && pass < PASSES; pass++) {
        AUTO(folder) processes = folder_of("/proc");
        pid_t pid;
        if (processes.error)
            return folder_end(&processes, 0, err);
        for (any = false; proc_next(&processes, &pid);)
            any = stale_programs_end_one(pid, mark) || any;
    }
    return 0;
}

void stale_programs_end_guard(const char *runtime_directory)
{
    char *next = NULL;
    AUTO(buf) text = { 0 };

    const struct path path = our_file_path(OUR_FILE_GUARD_LOCK, runtime_directory); /* "PID STARTED": guard/guard.c */
    if (file_read_text(path.text, GUARD_LOCK_BYTES_MAX, &text, NULL) < 0)
        return;
    long pid = strtol((const char *)text.bytes, &next, 10);
    int fd = pid > 1 && *next == ' ' ? process_open((pid_t)pid, strtoull(next + 1, NULL, 10)) : -1;
    if (fd < 0)
        return;
    if (pidfd_send_signal(fd, SIGKILL, NULL, 0) == 0)
        (void)process_wait(fd, END_MS);
    (void)close(fd);
}
