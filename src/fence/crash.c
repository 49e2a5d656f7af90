/*
 * crash.c - leaves the reason why the server is about to end in a file, for raftmgrd to report.
 *
 * The server's log may go to syslog, and mixes that reason with what clients have sent. Here only the first cause
 * counts: a PANIC is followed by the postmaster's line about the signal with which that process has ended itself.
 */
#include "fence/parts.h"

#include <miscadmin.h>

#include <fcntl.h>
#include <unistd.h>

#define CHILD_ENDED "%s (PID %d) "
#define ENDS_CHILDREN "terminating any other active server processes"
#define LOST_LOCK_FILE "performing immediate shutdown because"

static char crash_path[MAXPGPATH];
static char child_end[FENCE_FORMAT_SIZE]; /* in the postmaster: its last line about a child, which has no SQL text */

static void crash_write(int os_error, const char *text)
{
    char line[2 * FENCE_FORMAT_SIZE + 32];

    if (atomic_exchange(&fence_shared->crashed, true))
        return;
    (void)snprintf(line, sizeof line, "%d\t%d\t%s", (int)PostmasterPid, os_error, text);
    const int fd = open(crash_path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, S_IRUSR | S_IWUSR);
    if (fd < 0)
        return;
    if (write(fd, line, strlen(line)) < 0)
        (void)unlink(crash_path);
    (void)close(fd);
}

/* The postmaster takes each exit of these processes for a crash. */
static bool process_is_vital(void)
{
    return !IsUnderPostmaster || MyBackendType == B_STARTUP || MyBackendType == B_CHECKPOINTER ||
           MyBackendType == B_BG_WRITER || MyBackendType == B_WAL_WRITER;
}

void fence_crash_note(const struct fence_error *error)
{
    char text[2 * FENCE_FORMAT_SIZE];

    if (error->level == PANIC || (error->level == FATAL && process_is_vital())) {
        (void)snprintf(text, sizeof text, "%s in the %s: %s", error->level == PANIC ? "PANIC" : "FATAL",
                       IsUnderPostmaster ? GetBackendTypeDesc(MyBackendType) : "postmaster", error->format);
        crash_write(error->os_error, text);
    } else if (IsUnderPostmaster) {
        return;
    } else if (fence_begins_with(error->format, CHILD_ENDED)) {
        (void)snprintf(child_end, sizeof child_end, "%s", error->message);
    } else if (fence_begins_with(error->format, ENDS_CHILDREN)) {
        crash_write(0, child_end);
    } else if (fence_begins_with(error->format, LOST_LOCK_FILE)) {
        crash_write(0, error->format);
    }
}

void fence_crash_begin(const char *runtime_directory)
{
    (void)snprintf(crash_path, sizeof crash_path, "%s/" FENCE_CRASH_FILE, runtime_directory);
    (void)unlink(crash_path); /* in a container, each postmaster may get the same number */
}
