/* unpack.c - finds where the backups are, and makes any tool's copy of one a directory in the candidate's places. */
#include <stdlib.h>

#include "base/tree.h"
#include "pg/connections/programs.h"
#include "pg/files/settings_file.h"
#include "worker/restore/parts.h"

/* The first that a node has counts. */
static const struct source *const sources[] = { &source_delayed, &source_plain, &source_command, &source_barman,
                                                &source_pgbackrest };

int source_find(struct restore *restore, struct err *err)
{
    const char *wanted = restore->work->order.wish.backup;

    for (size_t i = 0; i < ARRAY_LEN(sources); i++) {
        restore->source = sources[i];
        restore->program[0] = '\0';
        int failed = sources[i]->list(restore, err);
        if (failed == -ERR_NOT_FOUND)
            continue;
        if (failed || restore->backup_count > 0)
            return failed;
        if (wanted[0])
            (void)err_set(err, ERR_REFUSED, "%s has no backup '%s': name a label of its list, or an absolute path",
                          sources[i]->name, wanted);
        else
            (void)err_set(err, ERR_REFUSED, "%s has no backup: name another one by --backup PATH", sources[i]->name);
        return source_lacks_backups(restore, err);
    }
    (void)err_set(err, ERR_REFUSED,
                  "no backup is known here: name a base backup by --backup and its absolute path, or set barman_host, "
                  "restore_backup_command, or pgBackRest's restore_command in raftmgr.conf");
    return source_lacks_backups(restore, err);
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
                       "the backup's link pg_tblspc/%s leads to the tablespace in use, '%s': let it lead to the "
                       "backup's own copy",
                       link->name, path_brief(theirs.text, 80).text);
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

    work_progress("copying %s", restore->copy.backup.name);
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
