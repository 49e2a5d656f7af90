/* serve.c - the candidate's restore_command: gives it what supply.c brings, as far as it may replay that. */
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "pg/connections/postmaster.h"
#include "pg/files/data_directory.h"
#include "worker/restore/recovery.h"

#define MISSING_US (20 * SECOND_US) /* so long, and so often, WAL may be missing that the backup itself needs */
#define MISSING_ASKS 10
#define STATUS_FATAL 200 /* of a restore_command: above 125, the server ends */

/* A standby that is not consistent yet takes no connection, and would wait for ever. */
static int supply_check_waiting(const struct restore *restore, const char *name, struct err *err)
{
    struct waiting {
        pid_t server;
        char furthest[WAL_NAME_SIZE];
        int64_t since_us;
        unsigned asks;
    } now = { 0 };
    struct postmaster_file server = { 0 };

    if (!postmaster_read(restore->places.data.text, &server) || server.status == POSTMASTER_READY)
        return 0;
    int file = open(copy_scratch(restore, "waiting").text, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (pread(file, &now, sizeof now, 0) != sizeof now || now.server != server.pid ||
        strcmp(name + 8, now.furthest + 8) > 0) {
        now = (struct waiting){ .server = server.pid };
        (void)text_copy(now.furthest, sizeof now.furthest, name);
    }
    if (++now.asks <= MISSING_ASKS / 2)
        now.since_us = clock_boot_us();
    bool noted = pwrite(file, &now, sizeof now, 0) == sizeof now;
    (void)close(file);
    if (!noted || now.asks < MISSING_ASKS || clock_boot_us() - now.since_us < MISSING_US)
        return 0;
    (void)file_write(copy_scratch(restore, "starved").text, "", 0, 0600, NULL); /* for replay_explain() */
    return err_set(err, ERR_BACKUP, "the backup needs segment %s, which no archive gives. It says: %s", now.furthest,
                   supply_ask(restore, now.furthest, (struct lsn){ 0 }).said);
}

/* A server asks for its furthest segment again only if it could not read on. */
static void supply_note_ask(const struct restore *restore, const char *name)
{
    const struct path path = copy_scratch(restore, "furthest");
    char furthest[WAL_NAME_SIZE] = "";

    (void)file_read_start(AT_FDCWD, path.text, furthest, sizeof furthest);
    bool again = strcmp(name, furthest) == 0;
    if (!again && strcmp(name + 8, furthest + 8) <= 0)
        return;
    (void)file_write(again ? copy_scratch(restore, "again").text : path.text, name, strlen(name), 0600, NULL);
}

bool supply_was_asked_again(const struct restore *restore)
{
    const struct path path = copy_scratch(restore, "again");

    return file_exists(path.text) && file_drop(path.text, NULL) == 0;
}

/* Without the first segment of a timeline, PostgreSQL reads on in its parent: into all that the fork has given up. */
static int supply_end_at_fork(const struct restore *restore, const char *name, const char *to, struct err *err)
{
    uint64_t bytes = restore->copy.segment_bytes;
    struct lsn fork = branches_end_of(&restore->descent, wal_file_timeline(name));
    struct lsn begin;

    if (fork.at == 0 || !wal_file_position(name, bytes, &begin) || fork.at >= begin.at + bytes)
        return 0;
    if (fork.at <= begin.at) { /* the file may be there for an earlier target */
        (void)file_drop(path_of("%s/pg_wal/%s", restore->places.data.text, name).text, NULL);
        return -ERR_NOT_FOUND;
    }
    return file_fill(to, fork.at - begin.at, bytes, FILE_SPARSE, err);
}

static int supply_serve(struct restore *restore, const char *name, const char *to, struct err *err)
{
    struct stat link;

    if (!wal_file_is_segment(name))
        return supply_file(restore, name, to, NULL) ? 0 : -ERR_NOT_FOUND;
    supply_note_ask(restore, name);
    int failed = source_check_full(&restore->places, err);
    if (!failed)
        failed = supply_check_waiting(restore, name, err);
    if (failed)
        return failed;
    if (!supply_file(restore, name, to, NULL))
        return -ERR_NOT_FOUND;
    /* This file will be changed and used again, so it must not be the archive's own. */
    if (lstat(to, &link) == 0 && (S_ISLNK(link.st_mode) || link.st_nlink > 1))
        failed = file_copy(to, to, 0600 | FILE_SYNC, err);
    if (failed)
        return failed;
    (void)file_set_mode(to, data_directory_file_mode(restore->places.data.text), NULL);
    failed = supply_end_at_fork(restore, name, to, err);
    return failed ? failed : screen_segment(restore, name, to, err);
}

int restore_wal(struct work *work, const char *name, const char *path)
{
    static struct restore restore;
    struct err err = { 0 };

    restore.work = work;
    if (copy_open(&restore, &err) < 0)
        return STATUS_FATAL;
    restore.serves = true;
    branches_load(&restore);
    const struct path to = path_in(restore.places.data.text, path);
    if (supply_serve(&restore, name, to.text, &err) == 0)
        return 0;
    (void)file_drop(to.text, NULL);
    if (!err.text[0])
        return 1;
    (void)file_replace(copy_scratch(&restore, "refusal").text, err.text, strlen(err.text), 0600, NULL);
    return STATUS_FATAL;
}
