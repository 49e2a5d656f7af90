/* source.c - finds where the backups are, and makes any tool's copy of one a directory in the candidate's places. */
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/shell.h"
#include "base/text.h"
#include "base/tree.h"
#include "pg/connections/environment.h"
#include "pg/connections/programs.h"
#include "pg/files/settings_file.h"
#include "worker/restore/parts.h"

#define SPARE_BYTES (128 * UINT64_C(1048576)) /* for the running server */
#define FILE_SYSTEMS_MAX 64
#define WATCH_MS 10 /* a fast disk takes that spare room in a fraction of a second */
#define CHILDREN_SIZE 4096

/* The first that a node has counts. */
static const struct source *const sources[] = { &source_delayed, &source_plain, &source_command, &source_barman,
                                                &source_pgbackrest };

void source_add(struct restore *restore, const struct backup *backup)
{
    size_t at = 0;

    while (at < restore->backup_count && restore->backups[at].ended_us > backup->ended_us)
        at++;
    if (at == LISTED_MAX)
        return;
    restore->backup_count += restore->backup_count < LISTED_MAX;
    memmove(&restore->backups[at + 1], &restore->backups[at], (restore->backup_count - 1 - at) * sizeof *backup);
    restore->backups[at] = *backup;
}

int source_find(struct restore *restore, struct err *err)
{
    const char *wanted = restore->work->order.wish.backup;

    for (size_t i = 0; i < ARRAY_LEN(sources); i++) {
        restore->source = sources[i];
        restore->program[0] = '\0';
        int failed = sources[i]->list(restore, err);
        if (failed == -ERR_NOT_FOUND)
            continue;
        if (!failed && restore->backup_count == 0 && wanted[0])
            return err_set(err, ERR_REFUSED, "%s has no backup '%s': name a label of its list, or an absolute path",
                           sources[i]->name, wanted);
        if (!failed && restore->backup_count == 0)
            return err_set(err, ERR_REFUSED, "%s has no backup: name another one by --backup PATH", sources[i]->name);
        return failed;
    }
    return err_set(err, ERR_REFUSED,
                   "no backup is known here: name a base backup by --backup and its absolute path, or set barman_host, "
                   "restore_backup_command, or pgBackRest's restore_command in raftmgr.conf");
}

/* -- programs -- */

struct copying {
    const struct restore *restore;
    uint64_t free_before;
    int64_t tell_at_us;
    struct err full;
};

uint64_t source_room(const char *directory)
{
    uint64_t left = file_room(directory, 0);

    return left > SPARE_BYTES ? left - SPARE_BYTES : 0;
}

int source_check_full(const struct places *places, struct err *err)
{
    AUTO(folder) spaces = { 0 };
    const char *path =
        places->wal.text[0] && file_room(places->wal.text, 0) < SPARE_BYTES / 2 ? places->wal.text : places->data.text;

    (void)folder_open(&spaces, path_of("%s/pg_tblspc", places->data.text).text, NULL);
    for (; path; path = folder_next(&spaces) ? spaces.path.text : NULL)
        if (file_exists(path) && file_room(path, 0) < SPARE_BYTES / 2)
            return err_set(err, ERR_NO_SPACE, "the copy has nearly filled the disk of '%.120s': make room there", path);
    return 0;
}

/* The program may be a script, or work with several processes. No server is a child of this process meanwhile. */
static void source_end_programs(void)
{
    char left[CHILDREN_SIZE];
    char children[CHILDREN_SIZE];

    (void)text_print(left, sizeof left, "%d ", (int)getpid());
    for (char *at = left; strtol(at, NULL, 10) > 1;) {
        pid_t pid = (pid_t)strtol(at, &at, 10);
        const struct path list = path_of("/proc/%d/task/%d/children", (int)pid, (int)pid);
        ssize_t length = file_read_start(AT_FDCWD, list.text, children, sizeof children);
        if (length > 0 && strlen(left) + (size_t)length + 1 < sizeof left) /* no number is cut */
            (void)text_append(left, sizeof left, children);
        if (pid != getpid())
            (void)kill(pid, SIGKILL);
    }
}

static int source_watch_copy(void *ctx, struct err *err)
{
    struct copying *copying = ctx;
    const struct backup *backup = &copying->restore->copy.backup;
    uint64_t left = file_room(copying->restore->places.data.text, 0);
    uint64_t copied = left < copying->free_before ? copying->free_before - left : 0; /* others may write there too */
    char whole[NAME_SIZE] = "";

    int failed = source_check_full(&copying->restore->places, err);
    if (failed || clock_boot_us() < copying->tell_at_us)
        return failed;
    copying->tell_at_us = clock_boot_us() + SECOND_US;
    if (backup->bytes)
        (void)text_print(whole, sizeof whole, " of %" PRIu64 " MB", backup->bytes >> 20);
    work_progress("copies %s: about %" PRIu64 " MB%s", backup->name,
                  (backup->bytes && copied > backup->bytes ? backup->bytes : copied) >> 20, whole);
    return 0;
}

static void source_watch_program(void *ctx)
{
    if (source_watch_copy(ctx, &((struct copying *)ctx)->full) < 0)
        source_end_programs();
}

static struct copying source_begin_copying(const struct restore *restore)
{
    return (struct copying){ restore, file_room(restore->places.data.text, 0),
                             .tell_at_us = clock_boot_us() + SECOND_US };
}

int source_copy(const struct restore *restore, const char *from, const char *to, struct err *err)
{
    struct copying copying = source_begin_copying(restore);

    return tree_copy(from, to, TREE_INSIDE, &(struct file_watch){ source_watch_copy, &copying }, err);
}

int source_run(const struct restore *restore, const char *const *argv, struct buf *output, struct err *err)
{
    struct copying copying = source_begin_copying(restore);
    AUTO(environment) environment;
    char file[FILE_PATH_SIZE];

    settings_file_environment_path(&restore->work->config, file, sizeof file);
    environment_of_program(&environment, file);
    environment_put(&environment, "LC_ALL=C");
    const struct program run = { .argv = argv,
                                 .env = (const char *const *)environment.pairs,
                                 .output = output,
                                 .tick = output ? NULL : source_watch_program,
                                 .ctx = &copying,
                                 .tick_ms = output ? 0 : WATCH_MS,
                                 .name = strcmp(argv[0], "sh") == 0 && argv[1] && strcmp(argv[1], "-c") == 0 && argv[2]
                                             ? argv[3]
                                             : NULL };
    int failed = work_run(restore->work, &run, err);
    return failed && copying.full.code != ERR_OK ? err_set(err, ERR_NO_SPACE, "%s", copying.full.text) : failed;
}

/* As the candidate, it is an ordinary victim when memory runs out. */
int source_run_check(const struct restore *restore, const char *const *argv, struct buf *output, struct err *err)
{
    const char *const shell[] = { "sh", "-c", "echo 0 >/proc/self/oom_score_adj; exec \"$@\" 2>&1", path_name(argv[0]),
                                  NULL };
    struct words words = { .count = 0 };

    int failed = source_add_words(&words, shell, err);
    if (!failed)
        failed = source_add_words(&words, argv, err);
    return failed ? failed : source_run(restore, words.items, output, err);
}

int source_add_words(struct words *words, const char *const *more, struct err *err)
{
    int failed = 0;

    for (; *more && !failed; more++)
        failed = words_add(words, *more, err);
    return failed;
}

void source_join_words(const struct words *words, const char *rest, char *ret, size_t size)
{
    bool fits = true;

    ret[0] = '\0';
    for (size_t i = 0; i < words->count && fits; i++)
        fits = shell_append(ret, size, words->items[i]) && text_append(ret, size, " ");
    if (!text_append(ret, size, rest) || !fits)
        ret[0] = '\0';
}

struct lsn source_read_lsn(const char *text)
{
    char *low;
    uint64_t high = strtoull(text ? text : "", &low, 16);

    return (struct lsn){ *low == '/' ? high << 32 | strtoull(low + 1, NULL, 16) : 0 };
}

/* -- places -- */

/* No source says how large each tablespace is. So all file systems of the node's data count together. */
int source_check_room(const struct work *work, const struct places *places, uint64_t bytes, struct err *err)
{
    dev_t seen[FILE_SYSTEMS_MAX];
    size_t count = 0;
    uint64_t room = 0;
    AUTO(folder) spaces = { 0 };

    bool has_spaces = folder_open(&spaces, path_of("%s/pg_tblspc", work->config.data_directory).text, NULL) == 0;
    for (const char *path = places->data.text; path && count < FILE_SYSTEMS_MAX;
         path = has_spaces && folder_next(&spaces) ? spaces.path.text : NULL) {
        struct stat found;
        bool counts = stat(path, &found) == 0;
        for (size_t i = 0; i < count && counts; i++)
            counts = seen[i] != found.st_dev;
        if (counts) {
            seen[count++] = found.st_dev;
            room += file_room(path, 0);
        }
    }
    if (room >= bytes + SPARE_BYTES)
        return 0;
    return err_set(err, ERR_NO_SPACE,
                   "the restored copy needs %" PRIu64 " MB beside the present data, and %" PRIu64
                   " MB are free: make room in '%.80s'",
                   (bytes + SPARE_BYTES) >> 20, room >> 20, path_parent(places->data.text).text);
}

int source_link_tablespace(struct restore *restore, uint32_t oid, const char *hint, struct path *ret, struct err *err)
{
    const struct path link = path_of("%s/pg_tblspc/%" PRIu32, restore->places.data.text, oid);
    int failed = places_tablespace(restore->work, &restore->places, oid, hint, ret, err);

    return failed ? failed : file_symlink(ret->text, link.text, FILE_SYNC, err);
}

/* A backup may have been made read-only, or open to others. */
static int source_give_mode(void *ctx, const struct tree_entry *entry, struct err *err)
{
    mode_t was = entry->status.st_mode;
    mode_t rights = (S_ISDIR(was) || was & 0111 ? 0750 : 0640) & (*(const mode_t *)ctx & S_IRGRP ? 0770 : 0700);
    mode_t mode = rights | (S_ISDIR(was) ? was & S_ISGID : 0);

    return S_ISLNK(was) || (was & FILE_MODE) == mode ? 0 : file_set_mode(entry->path, mode, err);
}

/* A link that does not lead to the candidate's place leads to a part of the backup. */
static int source_adopt_tablespace(struct restore *restore, const struct folder *link, mode_t mode, struct err *err)
{
    const struct path theirs = file_read_link(link->path.text);
    struct path own;

    if (file_is_same(link->path.text,
                     path_of("%s/pg_tblspc/%s", restore->work->config.data_directory, link->name).text))
        return err_set(err, ERR_REFUSED,
                       "the backup's link pg_tblspc/%s leads to the tablespace in use, '%.80s': let it lead to the "
                       "backup's own copy",
                       link->name, theirs.text);
    int failed = source_link_tablespace(restore, (uint32_t)strtoul(link->name, NULL, 10), theirs.text, &own, err);
    if (!failed && !file_is_same(own.text, theirs.text))
        failed = source_copy(restore, theirs.text, own.text, err);
    return failed ? failed : tree_walk(own.text, 0, source_give_mode, &mode, err);
}

static int source_adopt_wal(const struct restore *restore, struct err *err)
{
    const struct places *places = &restore->places;
    const struct path wal = path_of("%s/pg_wal", places->data.text);

    int failed = file_rename(wal.text, copy_scratch(restore, "wal").text, FILE_IF_THERE, err);
    if (!failed)
        failed = places->wal.text[0] ? file_symlink(places->wal.text, wal.text, 0, err)
                                     : data_directory_make(places->data.text, wal.text, err);
    return failed ? failed : data_directory_make(places->data.text, path_of("%s/archive_status", wal.text).text, err);
}

static bool source_is_for_recovery(const void *ctx, const char *name)
{
    (void)ctx;
    return settings_text_owns(name) || strncmp(name, "recovery_", strlen("recovery_")) == 0;
}

/* By tablespace_map, the server would link the tablespaces to where they were: that is where they are in use. */
static int source_remove_recovery(struct restore *restore, struct err *err)
{
    static const char *const names[] = { "tablespace_map", "recovery.signal", "postmaster.pid" };
    struct pg_config config = restore->work->config;
    bool changed = false;
    int failed = 0;

    (void)text_copy(config.data_directory, sizeof config.data_directory, restore->places.data.text);
    config.config_directory[0] = '\0';
    for (size_t i = 0; i < ARRAY_LEN(names) && !failed; i++)
        failed = file_remove(path_of("%s/%s", config.data_directory, names[i]).text, err);
    /* A node that has lost its configuration with its data finds the archive in that of the backup. */
    supply_learn(restore, &config);
    return failed ? failed : settings_file_edit_auto_conf(&config, source_is_for_recovery, NULL, &changed, err);
}

static int source_adopt(struct restore *restore, mode_t mode, struct err *err)
{
    const char *data = restore->places.data.text;
    AUTO(folder) links = { 0 };

    int failed = tree_walk(data, 0, source_give_mode, &mode, err);
    if (!failed)
        failed = source_remove_recovery(restore, err);
    if (!failed)
        failed = source_adopt_wal(restore, err);
    if (!failed)
        failed = folder_open(&links, path_of("%s/pg_tblspc", data).text, err);
    while (!failed && folder_next(&links))
        failed = links.type == DT_LNK ? source_adopt_tablespace(restore, &links, mode, err) : 0;
    return failed ? failed : plain_read_control(data, &restore->copy.backup, err);
}

/* The candidate has no segment yet that would tell. */
static int source_read_segment_size(struct restore *restore, struct err *err)
{
    struct control control = { 0 };

    int failed = control_read_whole(restore->places.data.text, &control, err);
    restore->copy.segment_bytes = control.segment_bytes;
    return failed == -ERR_CORRUPT ? err_set(err, ERR_BACKUP, "its control file is damaged") : failed;
}

/* A command may have brought another version than was expected. Then this is all done again. */
static int source_verify(struct restore *restore, struct err *err)
{
    const struct path manifest = path_of("%s/backup_manifest", restore->places.data.text);

    if (programs_major(restore->places.data.text) != restore->places.major)
        return programs_major(restore->places.data.text) != 0 ? 0 : err_set(err, ERR_BACKUP, "it lacks PG_VERSION");
    int failed = restore->copy.verified ? 0 : verify_backup(restore, manifest.text, err);
    if (!failed)
        failed = file_remove(manifest.text, err);
    return failed ? failed : source_read_segment_size(restore, err);
}

int source_unpack(struct restore *restore, struct err *err)
{
    static const char *const notes[] = { "wal", "spaces", "backup", "screened", "prepared" };
    struct stat data = { 0 };

    work_progress("copies %s", restore->copy.backup.name);
    int failed = copy_save(restore, COPY_NONE, err);
    if (!failed)
        failed = places_clear(restore->work, &restore->places, err);
    for (size_t i = 0; i < ARRAY_LEN(notes) && !failed; i++)
        failed = tree_remove(copy_scratch(restore, notes[i]).text, 0, err);
    if (!failed)
        failed = source_check_room(restore->work, &restore->places, restore->copy.backup.bytes, err);
    bool had_mode = stat(restore->work->config.data_directory, &data) == 0;
    if (!failed)
        failed = restore->source->unpack(restore, err);
    if (!had_mode)
        (void)stat(restore->places.data.text, &data);
    if (!failed)
        failed = source_adopt(restore, data.st_mode, err);
    if (!failed)
        failed = source_verify(restore, err);
    if (failed)
        (void)places_clear(restore->work, &restore->places, NULL);
    /* These two codes would say that another backup may serve. */
    return failed == -ERR_NOT_FOUND || failed == -ERR_STALE ? -(int)(err->code = ERR_BACKUP) : failed;
}
