/*
 * supply.c - brings a file of WAL: from the archive, or else from this node's own pg_wal, or else from the backup.
 *
 * A target is often minutes old, and the archive may be slow or broken. The node's own WAL makes up for that.
 * restore_wal() is the candidate's restore_command.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "core/history.h"
#include "pg/connections/environment.h"
#include "pg/connections/postmaster.h"
#include "pg/files/named_paths.h"
#include "pg/files/settings_file.h"
#include "worker/restore/parts.h"

#define MISSING_US (20 * SECOND_US) /* so long, and so often, WAL may be missing that the backup itself needs */
#define ASK_EVERY_US 200000
#define MISSING_ASKS 10
#define SEGMENT_AT_ADDRESS 8
#define SEGMENT_AT_SIZE 32
#define SEGMENT_BYTES_MIN 1048576
#define SAID_SIZE 120
#define TIMELINES_MAX 10000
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

static bool supply_copy(const char *from, const char *to)
{
    int in = open(from, O_RDONLY | O_CLOEXEC);
    int out = in < 0 ? -1 : open(to, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    ssize_t length = out < 0 ? -1 : 1;

    while (length > 0)
        length = sendfile(out, in, NULL, 1 << 30);
    if (in >= 0)
        (void)close(in);
    return out >= 0 && close(out) == 0 && length == 0;
}

/* Relative paths in the commands mean the data directory, and pgBackRest wants its control file. */
static const char *supply_directory(const struct restore *restore)
{
    return restore->copy.stage == COPY_NONE ? restore->copy.own_data.text : restore->places.data.text;
}

/* The messages of the last command stay in a file, for the operator. */
static bool supply_run(const struct restore *restore, const char *command)
{
    const char *const argv[] = { "sh", "-c", command, NULL };
    AUTO(environment) environment;
    char file[FILE_PATH_SIZE];
    int status = 1;

    settings_file_environment_path(&restore->work->config, file, sizeof file);
    environment_of_program(&environment, file);
    pid_t pid = fork();
    if (pid == 0) {
        int said = open(path_of("%s/archive-said", restore->work->home.text).text, O_WRONLY | O_CREAT | O_TRUNC, 0600);
        if (dup2(said, STDOUT_FILENO) >= 0 && dup2(said, STDERR_FILENO) >= 0 &&
            (chdir(supply_directory(restore)) == 0 || chdir("/") == 0))
            (void)execve("/bin/sh", (char *const *)argv, environment.pairs);
        _exit(1);
    }
    return pid > 0 && waitpid(pid, &status, 0) == pid && status == 0;
}

/* A server keeps old segments under the names of later ones. A file that is being written may be short. */
static bool supply_is_whole(const char *name, const char *path)
{
    char page[SEGMENT_AT_SIZE + sizeof(uint32_t) + 1];
    struct stat file;
    struct lsn address;
    struct lsn named;
    uint32_t size;

    if (stat(path, &file) < 0 || wal_file_is_history(name))
        return file_read_start(AT_FDCWD, path, page, sizeof page) > 0;
    if (file_read_start(AT_FDCWD, path, page, sizeof page) != sizeof page - 1)
        return false;
    memcpy(&address.at, page + SEGMENT_AT_ADDRESS, sizeof address.at);
    memcpy(&size, page + SEGMENT_AT_SIZE, sizeof size);
    return file.st_size == size && size % SEGMENT_BYTES_MIN == 0 && wal_file_position(name, size, &named) &&
           named.at == address.at;
}

/* An archive_command may name its file with the ending of a compressor. */
static bool supply_from_path(const struct restore *restore, const char *from, const char *to)
{
    static const char *const tools[][2] = {
        { ".gz", "gzip" }, { ".zst", "zstd" }, { ".lz4", "lz4" }, { ".bz2", "bzip2" }, { ".xz", "xz" }
    };
    const char *ending = strrchr(from, '.');
    const struct path path =
        from[0] == '/' ? path_of("%s", from) : path_of("%s/%s", restore->work->config.data_directory, from);

    for (size_t i = 0; i < ARRAY_LEN(tools) && ending; i++)
        if (strcmp(ending, tools[i][0]) == 0)
            return file_exists(path.text) &&
                   supply_run(restore, path_of("%s -dc <'%s' >'%s'", tools[i][1], path.text, to).text);
    return supply_copy(path.text, to);
}

/* `as`: the name under which the archive may have it. */
static bool supply_from_archive(const struct restore *restore, const char *name, const char *as, const char *to)
{
    struct archive_file file;

    archive_reader_find(&restore->copy.archive, as, to, &file);
    (void)unlink(to);
    if (file.restore[0] && supply_run(restore, file.restore) && supply_is_whole(name, to))
        return true;
    for (size_t i = 0; i < file.path_count; i++) {
        (void)unlink(to); /* a command may have made it a link into the archive */
        if (supply_from_path(restore, file.paths[i], to) && supply_is_whole(name, to))
            return true;
    }
    (void)unlink(to);
    return false;
}

/* What raftmgrd has received for a delayed standby is newer than that standby's own file. */
static bool supply_file(const struct restore *restore, const char *name, const char *to)
{
    const char *own = restore->copy.own_data.text;
    const struct path paths[] = {
        path_of("%s/pg_wal/raftmgr-received/%s", own, name),
        path_of("%s/pg_wal/raftmgr-received/%s.partial", own, name),
        path_of("%s/pg_wal/%s", own, name),
        path_of("%s/wal/%s", restore->places.scratch.text, name),
    };

    if (supply_from_archive(restore, name, name, to))
        return true;
    for (size_t i = own[0] ? 0 : ARRAY_LEN(paths) - 1; i < ARRAY_LEN(paths) - (restore->copy.stage == COPY_NONE); i++)
        if (supply_copy(paths[i].text, to) && supply_is_whole(name, to))
            return true;
    return false;
}

bool supply_is_archived(const struct restore *restore, const char *name, int64_t patience_us)
{
    const struct archive_reader *archive = &restore->copy.archive;
    const struct path path = path_of("%s/asked", restore->work->home.text);
    int64_t until_us = clock_boot_us() + patience_us;
    bool found = false;

    while (supply_knows_archive(archive) && !(found = supply_from_archive(restore, name, name, path.text)) &&
           clock_boot_us() < until_us)
        (void)usleep(ASK_EVERY_US);
    (void)unlink(path.text);
    return found;
}

/* -- histories -- */

int supply_history(const struct restore *restore, struct timeline timeline, struct history *ret, bool *ret_reserved,
                   struct err *err)
{
    const struct path path = path_of("%s/asked.history", restore->work->home.text);
    char name[WAL_NAME_SIZE];
    AUTO(buf) text = { .max = HISTORY_BYTES_MAX };
    size_t length = strlen(HISTORY_RESERVED);

    *ret = (struct history){ 0 };
    *ret_reserved = false;
    if (timeline.no == 1)
        return 0;
    wal_file_name_history(timeline, name);
    int failed = supply_file(restore, name, path.text) ? file_read(path.text, &text, err) : -ERR_NOT_FOUND;
    (void)unlink(path.text);
    if (failed)
        return err_set(err, ERR_NOT_FOUND,
                       "the archive has no history of timeline %" PRIu32 ": name another by --timeline", timeline.no);
    *ret_reserved = text.length >= length && memcmp(text.bytes + text.length - length, HISTORY_RESERVED, length) == 0;
    return history_parse((const char *)text.bytes, text.length, timeline, ret, err);
}

struct timeline supply_newest(const struct restore *restore, struct timeline from, struct timeline *ret_real)
{
    struct history history;
    bool reserved = false;

    *ret_real = from;
    for (unsigned i = 0; i < TIMELINES_MAX; i++, from.no++) {
        int failed = supply_history(restore, (struct timeline){ from.no + 1 }, &history, &reserved, NULL);
        if (failed == -ERR_NOT_FOUND)
            break;
        if (!failed && !reserved)
            ret_real->no = from.no + 1;
    }
    return from;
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
    char said[SAID_SIZE] = "";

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
    (void)file_read_start(AT_FDCWD, path_of("%s/archive-said", restore->work->home.text).text, said, sizeof said);
    said[strcspn(said, "\n")] = '\0';
    return err_set(err, ERR_BACKUP,
                   "the backup needs segment %s, which no archive gives: check restore_command in raftmgr.conf%s%s",
                   now.furthest, said[0] ? ". It says: " : "", said);
}

static int supply_serve(struct restore *restore, const char *name, const char *to, struct err *err)
{
    struct stat link;

    if (!wal_file_is_segment(name))
        return supply_file(restore, name, to) ? 0 : -ERR_NOT_FOUND;
    int failed = source_check_full(&restore->places, err);
    if (!failed)
        failed = supply_check_waiting(restore, name, err);
    if (failed)
        return failed;
    /* The newest segment of a streamed archive has this name. */
    if (!supply_file(restore, name, to) && !supply_from_archive(restore, name, path_of("%s.partial", name).text, to))
        return -ERR_NOT_FOUND;
    /* This file will be changed and used again, so it must not be the archive's own. */
    const struct path own = path_of("%s.own", to);
    if (lstat(to, &link) == 0 && (S_ISLNK(link.st_mode) || link.st_nlink > 1) &&
        (!supply_copy(to, own.text) || rename(own.text, to) < 0))
        return err_set_errno(err, errno, "could not copy '%s'", to);
    (void)chmod(to, data_directory_file_mode(restore->places.data.text));
    return screen_segment(restore, name, to, err);
}

int restore_wal(struct work *work, const char *name, const char *path)
{
    static struct restore restore;
    struct err err = { 0 };

    restore.work = work;
    if (copy_open(&restore, &err) < 0)
        return STATUS_FATAL;
    const struct path to = path[0] == '/' ? path_of("%s", path) : path_of("%s/%s", restore.places.data.text, path);
    if (supply_serve(&restore, name, to.text, &err) == 0)
        return 0;
    (void)unlink(to.text);
    if (!err.text[0])
        return 1;
    (void)file_replace(copy_scratch(&restore, "refusal").text, err.text, strlen(err.text), 0600, NULL);
    return STATUS_FATAL;
}
