/*
 * plain.c - two sources: what pg_basebackup has written, as a directory or as tar files, and restore_backup_command,
 * which has to bring the same.
 */
#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/text.h"
#include "base/tree.h"
#include "core/words/units.h"
#include "pg/files/control.h"
#include "worker/restore/parts.h"

#define SMALL_FILE_MAX 65536

static const char extract_script[] =
#include "worker/restore/plain_extract.sh.inc"
    ;

static const struct {
    const char *ending;
    const char *option; /* of tar: "-I" and the decompressor */
} tars[] = {
    { ".tar", "--no-auto-compress" }, { ".tar.gz", "-Igzip" }, { ".tar.lz4", "-Ilz4" }, { ".tar.zst", "-Izstd" }
};

/* The tar file with this name in the backup; "": there is none. */
static struct path plain_find_tar(const char *backup, const char *name, const char **ret_option)
{
    for (size_t i = 0; i < ARRAY_LEN(tars); i++) {
        const struct path path = path_of("%s/%s%s", backup, name, tars[i].ending);
        *ret_option = tars[i].option;
        if (file_exists(path.text))
            return path;
    }
    return (struct path){ "" };
}

static int plain_read(const struct restore *restore, const char *backup, const char *name, struct buf *ret,
                      struct err *err)
{
    const char *option;
    const struct path tar = plain_find_tar(backup, "base", &option);
    const char *const argv[] = { "tar", option, "--occurrence", "-xOf", tar.text, name, NULL };

    if (!tar.text[0])
        return file_read_text(path_of("%s/%s", backup, name).text, SMALL_FILE_MAX, ret, err);
    buf_init(ret, SMALL_FILE_MAX);
    return source_run(restore, argv, ret, err);
}

static int plain_take_control(const struct buf *bytes, struct backup *backup, struct control *ret, struct err *err)
{
    int failed = control_parse(bytes->bytes, bytes->length, ret, err);
    if (failed)
        return failed;
    const int64_t changed_s = ret->changed_s; /* it is copied last, so that lies within the backup */
    backup->system_identifier = ret->system_identifier;
    if (backup->ended_us == 0)
        backup->ended_us = changed_s * SECOND_US;
    if (backup->begun_us == 0 || backup->begun_us > (changed_s + 1) * SECOND_US)
        backup->begun_us = (changed_s + 1) * SECOND_US;
    if (backup->begin.lsn.at == 0)
        backup->begin = (struct wal_point){ ret->timeline, ret->redo };
    return 0;
}

/* Returns ERR_USAGE for an incremental backup, which is sound but cannot be restored by itself. */
static int plain_take_label(const char *label, struct backup *backup, struct err *err)
{
    const char *begin = strstr(label, "START WAL LOCATION: ");
    const char *timeline = strstr(label, "START TIMELINE: ");

    if (strstr(label, "INCREMENTAL FROM LSN: "))
        return err_set(err, ERR_USAGE, "backup '%s' is incremental: name the result of pg_combinebackup",
                       path_brief(backup->name, 100).text);
    if (begin && timeline)
        backup->begin =
            (struct wal_point){ { (uint32_t)strtoul(strchr(timeline, ':') + 1, NULL, 10) }, lsn_behind(begin, ":") };
    return 0;
}

/* Of a directory without a label, only that of a stopped server is known to be whole. */
static int plain_describe(const struct restore *restore, const char *path, struct backup *backup, struct err *err)
{
    struct control control;
    AUTO(buf) label = { 0 };
    AUTO(buf) bytes = { 0 };

    bool labeled = plain_read(restore, path, "backup_label", &label, NULL) == 0;
    int failed = labeled ? plain_take_label((const char *)label.bytes, backup, err) : 0;
    if (!failed)
        failed = plain_read(restore, path, "global/pg_control", &bytes, err);
    if (!failed)
        failed = plain_take_control(&bytes, backup, &control, err);
    if (!failed && !labeled && control.state != CONTROL_SHUT_DOWN && control.state != CONTROL_SHUT_DOWN_IN_RECOVERY)
        return err_set(err, ERR_REFUSED,
                       "'%s' is not a base backup: it has no backup_label, and its server was running",
                       path_brief(backup->name, 100).text);
    return failed;
}

int plain_read_control(const char *directory, struct backup *backup, struct err *err)
{
    return plain_describe(NULL, directory, backup, err);
}

/* The first file of a backup is written right after its checkpoint. That time is finer than the control file's. */
static int plain_add(struct restore *restore, const char *path, struct err *err)
{
    struct backup backup = { 0 };
    const char *option;
    AUTO(buf) version = { 0 };
    const struct path tar = plain_find_tar(path, "base", &option);

    if (!text_copy(backup.name, sizeof backup.name, path))
        return err_set(err, ERR_REFUSED, "the path of the backup is too long");
    backup.begun_us = file_changed_us(tar.text[0] ? tar.text : path_of("%s/backup_label", path).text);
    int failed = plain_describe(restore, path, &backup, err);
    if (!failed)
        failed = plain_read(restore, path, "PG_VERSION", &version, err);
    if (failed)
        return failed;
    backup.major = (unsigned)strtoul((const char *)version.bytes, NULL, 10);
    if (backup.begun_us > backup.ended_us && backup.begun_us < backup.ended_us + SECOND_US)
        backup.ended_us = backup.begun_us;
    source_add(restore, &backup);
    return 0;
}

static bool plain_is_backup(const char *path)
{
    const char *option;

    return file_exists(control_path(path).text) || plain_find_tar(path, "base", &option).text[0];
}

/* One backup that cannot be read does not spoil the others. But if it is the newest, a drill has to fail. */
static int plain_add_all(struct restore *restore, struct folder *folder, struct err *err)
{
    struct err newest = { 0 };
    int64_t newest_us = 0;
    struct stat found;

    while (folder_next(folder)) {
        const char *path = folder->path.text;
        bool is_meant = plain_is_backup(path) || file_exists(path_of("%s/backup_label", path).text) ||
                        file_exists(path_of("%s/backup_manifest", path).text);
        if (!is_meant || plain_add(restore, path, err) == 0 || err->code == ERR_USAGE || stat(path, &found) < 0 ||
            (found.st_mtime + 1) * SECOND_US <= newest_us)
            continue;
        newest_us = (found.st_mtime + 1) * SECOND_US;
        (void)err_set(&newest, ERR_REFUSED, "backup '%s' cannot be used: %s", path_brief(folder->name, 100).text,
                      err->text);
    }
    if (restore->backup_count == 0 || newest_us <= restore->backups[0].ended_us)
        return 0;
    if (restore->work->order.wish.drill)
        return err_set(err, ERR_REFUSED, "%s", newest.text);
    work_note(restore->work, CHANGE_WARNING "%s", newest.text);
    return 0;
}

static int plain_list(struct restore *restore, struct err *err)
{
    const char *wanted = restore->work->order.wish.backup;
    const struct path path =
        strncmp(path_name(wanted), "base.tar", 8) == 0 ? path_parent(wanted) : path_of("%s", wanted);
    AUTO(folder) folder = { 0 };

    if (wanted[0] != '/')
        return -ERR_NOT_FOUND;
    if (folder_open(&folder, path.text, err) < 0) {
        (void)err_set(err, ERR_REFUSED, "the backup '%s' cannot be read here: %s", path_brief(wanted, 100).text,
                      access(path.text, R_OK) < 0 ? strerror(errno) : "it is not a directory");
        return source_lacks_backups(restore, err);
    }
    (void)err_set(err, ERR_REFUSED, "'%s' has no base backup: name what pg_basebackup has written, or a folder of such",
                  path_brief(wanted, 100).text);
    const struct err empty = *err; /* a backup that cannot be read replaces it */
    if (plain_is_backup(path.text))
        (void)plain_add(restore, path.text, err);
    else if (plain_add_all(restore, &folder, err) < 0)
        return -ERR_REFUSED;
    if (restore->backup_count > 0)
        return 0;
    err->code = ERR_REFUSED;
    return strcmp(err->text, empty.text) == 0 ? source_lacks_backups(restore, err) : -ERR_REFUSED;
}

/* Only a manifest says how large compressed files will be. */
static int plain_measure(struct restore *restore, struct backup *backup, struct err *err)
{
    (void)restore;
    (void)err;
    backup->bytes = tree_size(backup->name);
    uint64_t listed = verify_measure(path_of("%s/backup_manifest", backup->name).text);
    backup->bytes = listed > backup->bytes ? listed : backup->bytes;
    return 0;
}

/* The pipe lets no more through than there is room for. */
static int plain_decompress(struct restore *restore, const char *tool, const char *tar, const char *to, struct err *err)
{
    const struct path room = text_of("%" PRIu64, source_room(to));
    const struct path broken = copy_scratch(restore, "broken");
    const struct path more = copy_scratch(restore, "more");
    const char *const argv[] = { "sh",      "-c", extract_script, "tar",     tool, tar,
                                 room.text, to,   broken.text,    more.text, NULL };

    (void)file_drop(broken.text, NULL);
    (void)file_drop(more.text, NULL);
    int failed = source_run(restore, argv, NULL, err);
    if (file_size(more.text) > 0)
        return err_set(err, ERR_NO_SPACE, "the copy has nearly filled the disk of '%s': free some space there",
                       path_brief(to, 120).text);
    return failed;
}

static int plain_extract(struct restore *restore, const char *backup, const char *name, const char *to, struct err *err)
{
    const char *option;
    const struct path tar = plain_find_tar(backup, name, &option);
    const char *const argv[] = { "tar", option, "-xf", tar.text, "-C", to, NULL };

    if (!tar.text[0])
        return err_set(err, ERR_BACKUP, "backup '%s' lacks the file %s.tar", path_brief(backup, 100).text, name);
    return option[1] == 'I' ? plain_decompress(restore, option + 2, tar.text, to, err)
                            : source_run(restore, argv, NULL, err);
}

static int plain_extract_all(struct restore *restore, const char *backup, struct err *err)
{
    const char *data = restore->places.data.text;
    const struct path manifest = path_of("%s/backup_manifest", backup);
    const char *option;
    AUTO(buf) map = { 0 };

    int failed = plain_extract(restore, backup, "base", data, err);
    if (!failed)
        failed = file_copy(manifest.text, path_of("%s/backup_manifest", data).text, 0600 | FILE_IF_THERE, err);
    if (!failed && plain_find_tar(backup, "pg_wal", &option).text[0])
        failed = plain_extract(restore, backup, "pg_wal", path_of("%s/pg_wal", data).text, err);
    if (failed || file_read_text(path_of("%s/tablespace_map", data).text, SETTINGS_BYTES_MAX, &map, NULL) < 0)
        return failed;
    for (char *rest = (char *)map.bytes, *line; !failed && (line = strsep(&rest, "\n")) && line[0];) {
        const char *oid = strsep(&line, " ");
        struct path place;
        failed = source_link_tablespace(restore, (uint32_t)strtoul(oid, NULL, 10), line, &place, err);
        if (!failed)
            failed = plain_extract(restore, backup, oid, place.text, err);
    }
    return failed;
}

static int plain_unpack(struct restore *restore, struct err *err)
{
    const char *path = restore->copy.backup.name;
    const char *option;

    return plain_find_tar(path, "base", &option).text[0] ? plain_extract_all(restore, path, err)
                                                         : source_copy(restore, path, restore->places.data.text, err);
}

const struct source source_plain = { "the folder", plain_list, plain_measure, plain_unpack, NULL, NULL };

/* -- restore_backup_command -- */

static int command_list(struct restore *restore, struct err *err)
{
    struct backup backup = { .name = "the backup of restore_backup_command" };

    (void)err;
    if (!restore->work->settings.restore_backup_command[0])
        return -ERR_NOT_FOUND;
    source_add(restore, &backup);
    return 0;
}

static int command_add_word(struct words *words, const char *word, const char *directory, struct err *err)
{
    char text[WORDS_BYTES_MAX] = "";

    for (const char *at = word; *at; at++) {
        bool escape = at[0] == '%' && (at[1] == 'd' || at[1] == '%');
        at += escape;
        bool names_directory = escape && *at == 'd';
        size_t used = strlen(text);
        int length = snprintf(text + used, sizeof text - used, "%.*s", names_directory ? (int)strlen(directory) : 1,
                              names_directory ? directory : at);
        if ((size_t)length >= sizeof text - used)
            return err_set(err, ERR_TOO_BIG, "restore_backup_command is too long");
    }
    return words_add(words, text, err);
}

static int command_unpack(struct restore *restore, struct err *err)
{
    const struct change_wish *wish = &restore->work->order.wish;
    const char *data = restore->places.data.text;
    const struct path spaces = copy_scratch(restore, "spaces");
    const struct path tars_aside = copy_scratch(restore, "backup");
    struct words given = { .count = 0 };
    struct words command = { .count = 0 };
    char time[NAME_SIZE] = "";
    const char *option;

    if (wish->target_kind == TARGET_TIME)
        (void)text_copy(time, sizeof time, clock_wall_text(wish->target_us).text);
    (void)setenv("RAFTMGR_TARGET_TIME", time, 1);
    (void)setenv("RAFTMGR_BACKUP", wish->backup, 1);
    (void)setenv("RAFTMGR_TABLESPACES", spaces.text, 1);
    int failed = file_make_directory(spaces.text, 0700, err);
    if (!failed)
        failed = words_split(&given, restore->work->settings.restore_backup_command, err);
    for (size_t i = 0; i < given.count && !failed; i++)
        failed = command_add_word(&command, given.items[i], data, err);
    if (!failed && command.count > 0)
        failed = source_run_command(restore, command.items, NULL, err);
    if (!failed && !plain_is_backup(data))
        return err_set(err, ERR_BACKUP, "restore_backup_command has put no base backup into the directory %%d");
    if (failed || !plain_find_tar(data, "base", &option).text[0])
        return failed;
    failed = file_rename(data, tars_aside.text, 0, err);
    if (!failed)
        failed = file_make_directory(data, 0700, err);
    return failed ? failed : plain_extract_all(restore, tars_aside.text, err);
}

const struct source source_command = { "restore_backup_command", command_list, NULL, command_unpack, NULL, NULL };
