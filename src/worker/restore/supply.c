/*
 * supply.c - brings a file of WAL: from the archive, or else from this node's own pg_wal, or else from the backup.
 *
 * A target is often minutes old, and the archive may be slow or broken. The node's own WAL makes up for that,
 * but not in a drill.
 * restore_wal() is the candidate's restore_command.
 */
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "pg/connections/postmaster.h"
#include "pg/files/named_paths.h"
#include "pg/files/settings_file.h"
#include "worker/restore/recovery.h"

#define MISSING_US (20 * SECOND_US) /* so long, and so often, WAL may be missing that the backup itself needs */
#define ASK_EVERY_US 200000
#define MISSING_ASKS 10
#define STATUS_FATAL 200 /* of a restore_command: above 125, the server ends */

struct commands {
    char archive[CONNINFO_SIZE];
    char library[NAME_SIZE];
    char directory[CONNINFO_SIZE];
    char restore[CONNINFO_SIZE];
};

/* raftmgr's own file empties restore_command on a primary. */
static void supply_take_setting(void *ctx, const char *file, const char *name, const char *value)
{
    struct commands *commands = ctx;

    if (strcmp(name, "archive_command") == 0)
        (void)text_copy(commands->archive, sizeof commands->archive, value);
    else if (strcmp(name, "archive_library") == 0)
        (void)text_copy(commands->library, sizeof commands->library, value);
    else if (strcmp(name, "basic_archive.archive_directory") == 0)
        (void)text_copy(commands->directory, sizeof commands->directory, path_of("%s/%%f", value).text);
    else if (strcmp(name, "restore_command") == 0 && strcmp(path_name(file), SETTINGS_FILE) != 0)
        (void)text_copy(commands->restore, sizeof commands->restore, value);
}

bool supply_knows_archive(const struct archive_reader *archive)
{
    return archive->restore_command[0] || strstr(archive->archive_command, "%f");
}

void supply_learn(struct restore *restore, const struct pg_config *config)
{
    struct archive_reader *archive = &restore->copy.archive;
    struct commands commands = { 0 };

    if (supply_knows_archive(archive))
        return;
    (void)text_copy(commands.archive, sizeof commands.archive, restore->work->order.archive_command);
    (void)text_copy(commands.restore, sizeof commands.restore, restore->work->order.restore_command);
    named_paths_each_setting(config, supply_take_setting, &commands);
    archive_reader_open(archive, config, commands.library[0] ? commands.directory : commands.archive, commands.restore);
    pgbackrest_adapt_archive(archive);
}

/* -- one file -- */

/* What raftmgrd has received for a delayed standby is newer than that standby's own file. */
bool supply_file(const struct restore *restore, const char *name, const char *to, struct answer *ret_answer)
{
    const char *own = restore->copy.own_data.text;
    const struct path paths[] = {
        path_of("%s/pg_wal/raftmgr-received/%s", own, name),
        path_of("%s/pg_wal/raftmgr-received/%s.partial", own, name),
        path_of("%s/pg_wal/%s", own, name),
        path_of("%s/wal/%s", restore->places.scratch.text, name),
    };
    const struct answer answer = answer_fetch(restore, name, name, to);
    bool unpacked = restore->copy.stage != COPY_NONE;

    if (ret_answer)
        *ret_answer = answer;
    if (answer.kind == ANSWER_WHOLE)
        return true;
    for (size_t i = own[0] && !restore->copy.wish.drill ? 0 : ARRAY_LEN(paths) - 1; i < ARRAY_LEN(paths) - !unpacked;
         i++)
        if (file_copy(paths[i].text, to, 0600, NULL) == 0 && answer_check_file(restore, name, to).kind == ANSWER_WHOLE)
            return true;
    /* The newest segment of a streamed archive has this name. */
    return wal_file_is_segment(name) &&
           answer_fetch(restore, name, path_of("%s.partial", name).text, to).kind == ANSWER_WHOLE;
}

struct answer supply_ask(const struct restore *restore, const char *name, struct lsn at)
{
    const struct path path = path_of("%s/asked", restore->work->home.text);
    struct answer answer = answer_fetch(restore, name, name, path.text);
    uint64_t bytes = restore->copy.segment_bytes;

    if (answer.kind == ANSWER_WHOLE && at.at != 0)
        (void)file_read_at(path.text, (wal_record_end(at.at, 1, bytes) - 1) % bytes, &answer.record_bytes,
                           sizeof answer.record_bytes, NULL);
    (void)file_drop(path.text, NULL);
    return answer;
}

bool supply_is_archived(const struct restore *restore, const char *name, int64_t patience_us)
{
    int64_t until_us = clock_boot_us() + patience_us;

    while (supply_ask(restore, name, (struct lsn){ 0 }).kind != ANSWER_WHOLE) {
        if (!supply_knows_archive(&restore->copy.archive) || clock_boot_us() >= until_us)
            return false;
        (void)usleep(ASK_EVERY_US);
    }
    return true;
}

/* Both commands may name its folder. */
void supply_list(const struct restore *restore, void (*take)(void *ctx, const char *name), void *ctx)
{
    const char *const commands[] = { restore->copy.archive.archive_command, restore->copy.archive.restore_command };
    struct archive_reader reader = { 0 };
    struct archive_file file;

    take(ctx, restore->newest_wal);
    for (size_t i = 0; i < ARRAY_LEN(commands); i++) {
        (void)text_copy(reader.archive_command, sizeof reader.archive_command, commands[i]);
        archive_reader_find(&reader, "any", "", &file);
        for (size_t j = 0; j < file.path_count; j++) {
            AUTO(folder) folder = { 0 };
            if (file.paths[j][0] == '/' && folder_open(&folder, path_parent(file.paths[j]).text, NULL) == 0)
                while (folder_next(&folder))
                    take(ctx, folder.name);
        }
    }
}

/* -- the candidate's restore_command -- */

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
    return file_fill(to, fork.at - begin.at, bytes, 0, err);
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
    const struct path to = path[0] == '/' ? path_of("%s", path) : path_of("%s/%s", restore.places.data.text, path);
    if (supply_serve(&restore, name, to.text, &err) == 0)
        return 0;
    (void)file_drop(to.text, NULL);
    if (!err.text[0])
        return 1;
    (void)file_replace(copy_scratch(&restore, "refusal").text, err.text, strlen(err.text), 0600, NULL);
    return STATUS_FATAL;
}
