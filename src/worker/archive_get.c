/* archive_get.c - see archive_get.h. */
#include "worker/archive_get.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/file.h"
#include "base/our_file.h"
#include "base/program.h"
#include "base/text.h"
#include "core/problems/risks.h"
#include "pg/connections/postmaster.h"
#include "pg/files/restore_filter.h"
#include "pg/files/settings_file.h"
#include "pg/files/settings_text.h"

#define LOOK_EVERY_MS 10
#define CHECK_MS 21000 /* raftmgrd ends its check before this time, unless it has died */
#define NOT_ARCHIVED 1
#define STATUS_OF_SIGNALS 128

/* PostgreSQL runs the command in the data directory. */
static bool archive_get_is_withdrawn(void)
{
    AUTO(buf) text = { 0 };

    return file_read_text(SETTINGS_FILE, SETTINGS_BYTES_MAX, &text, NULL) == 0 &&
           strstr((const char *)text.bytes, "\nrestore_command = ''\n") != NULL;
}

/* Exits without waiting for the killed processes, because one that hangs on a dead mount may never end. */
static void archive_get_watch(void *ctx)
{
    (void)ctx;
    if (!archive_get_is_withdrawn())
        return;
    postmaster_kill_descendants(getpid());
    _exit(NOT_ARCHIVED);
}

/*
 * Waits until raftmgrd's check of the command (pg/archive_check.sh) has ended, and keeps the next one out. PostgreSQL
 * runs one call at a time, so a command may use a fixed temporary file. Without the lock, the command runs anyway.
 */
static void archive_get_lock(int directory)
{
    for (int waited_ms = 0; waited_ms < CHECK_MS; waited_ms += LOOK_EVERY_MS) {
        if (flock(directory, LOCK_SH | LOCK_NB) == 0 || errno != EWOULDBLOCK || archive_get_is_withdrawn())
            return;
        (void)usleep(LOOK_EVERY_MS * 1000);
    }
}

/*
 * Returns the status for PostgreSQL after a failure. A status above 125, as for a missing program, would shut down a
 * standby that can just as well stream. A restored copy gets the real status, because it would otherwise end its
 * recovery early. So does a server that is shutting down, and has sent the signal itself.
 */
static int archive_get_judge_failure(int status)
{
    if (status < RISKS_FATAL_STATUS || status == STATUS_OF_SIGNALS + SIGTERM || !file_exists("standby.signal"))
        return status;
    (void)fprintf(stderr, "raftmgr-worker: restore_command failed with exit code %d, so the archive is skipped\n",
                  status);
    return NOT_ARCHIVED;
}

/* Leaves the exit status for raftmgrd (pg/archive_check.h). Backups and pg_rewind skip the directory of this file. */
static void archive_get_note(int status)
{
    const struct label line = label_of("%d\n", status);
    const struct path path = our_file_path(OUR_FILE_RESTORE_STATUS, ".");
    AUTO(buf) noted = { 0 };

    if (status == STATUS_OF_SIGNALS + SIGTERM || status == STATUS_OF_SIGNALS + SIGQUIT)
        return; /* the server is shutting down */
    if (file_read_text(path.text, sizeof line.text, &noted, NULL) < 0 ||
        strcmp((const char *)noted.bytes, line.text) != 0)
        (void)file_write(path.text, line.text, strlen(line.text), 0640, NULL);
}

int archive_get(const char *name, const char *copy, const char *command)
{
    const char *argv[] = { "/bin/sh", "-c", command, NULL };
    int status = NOT_ARCHIVED;
    const struct program shell = {
        .argv = argv, .in_place = true, .tick = archive_get_watch, .tick_ms = LOOK_EVERY_MS, .ret_status = &status
    };

    AUTO_FD directory = open("pg_wal", O_RDONLY | O_CLOEXEC);
    if (directory >= 0)
        archive_get_lock(directory);
    if (archive_get_is_withdrawn())
        return NOT_ARCHIVED;
    int failed = program_run(&shell, NULL);
    archive_get_note(status);
    if (failed)
        return failed == -ERR_COMMAND ? archive_get_judge_failure(status) : NOT_ARCHIVED;
    if (restore_filter_accepts(name, copy))
        return 0;
    (void)fprintf(stderr, "raftmgr-worker: keeping %s in pg_wal, because the archive's copy does not extend it\n",
                  name);
    return NOT_ARCHIVED;
}
