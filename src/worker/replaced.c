/*
 * replaced.c - removes from an old directory what is known to be replaced. See kept.h.
 *
 * That is what PostgreSQL or raftmgr has made, by its exact name, and files of which the present directories have a
 * copy. All else stays, with the folders above it.
 */
#include <sys/stat.h>
#include <unistd.h>

#include "base/our_file.h"
#include "base/tree.h"
#include "pg/files/data_place.h"
#include "worker/kept.h"

#define DIGITS "0123456789"
#define SEGMENT_LETTERS 24
#define TIMELINE_LETTERS 8

static bool replaced_is_among(const char *name, const char *list)
{
    return strstr(list, text_of(" %s ", name).text) != NULL && !strchr(name, ' ');
}

static bool replaced_is_numbered(const char *name, const char *stem, const char *letters)
{
    return strncmp(name, stem, strlen(stem)) == 0 && name[strlen(stem)] &&
           !name[strlen(stem) + strspn(name + strlen(stem), letters)];
}

static bool replaced_is_own(enum our_place place, const char *name)
{
    const struct our_file_row *row = our_file_find(place, name);

    return row && row->new_data == NEW_DATA_REMOVED;
}

bool kept_is_of_server(const char *name)
{
    static const char names[] =
        " PG_VERSION base global pg_commit_ts pg_dynshmem pg_logical pg_multixact pg_notify pg_replslot pg_serial"
        " pg_snapshots pg_stat pg_stat_tmp pg_subtrans pg_tblspc pg_twophase pg_wal pg_xact pg_upgrade_output.d"
        " postgresql.conf postgresql.auto.conf postgresql.auto.conf.tmp pg_hba.conf pg_ident.conf pg_hosts.conf"
        " postmaster.pid postmaster.opts current_logfiles current_logfiles.tmp backup_label backup_label.old"
        " backup_manifest tablespace_map tablespace_map.old promote logrotate recovery.signal ";

    if (strlen(name) > strlen(FILE_DRAFT) && strcmp(name + strlen(name) - strlen(FILE_DRAFT), FILE_DRAFT) == 0)
        return true;
    return replaced_is_among(name, names) || replaced_is_own(OUR_IN_DATA, name);
}

/* All in pg_wal but archive_status, by which such a folder is known until the end. */
static bool replaced_is_of_wal(const char *name)
{
    size_t letters = strspn(name, DIGITS "ABCDEF");
    const char *rest = name + letters;
    bool backup =
        rest[0] == '.' && strlen(rest) > TIMELINE_LETTERS && strcmp(rest + 1 + TIMELINE_LETTERS, ".backup") == 0;

    if (letters == SEGMENT_LETTERS)
        return !rest[0] || strcmp(rest, ".partial") == 0 || backup;
    return (letters == TIMELINE_LETTERS && strcmp(rest, ".history") == 0) ||
           replaced_is_numbered(name, "xlogtemp.", DIGITS) ||
           replaced_is_among(name, " summaries RECOVERYXLOG RECOVERYHISTORY ") || replaced_is_own(OUR_IN_WAL, name);
}

/* A file of the configuration has got the new paths, and a link its new target. */
static bool replaced_has_copy(const struct work *work, const struct folder *entry, const char *within)
{
    const char *const roots[] = { work->config.data_directory, work->config.config_directory };
    const char *ending = strrchr(entry->name, '.');
    bool adapted =
        entry->type == DT_LNK || (ending && strcmp(ending, ".conf") == 0) || strcmp(entry->name, "environment") == 0;
    struct stat found;

    for (size_t i = 0; i < ARRAY_LEN(roots); i++) {
        const struct path copy = path_of("%s/%s%s", roots[i], within, entry->name);
        const char *const argv[] = { "cmp", "-s", entry->path.text, copy.text, NULL };
        if (roots[i][0] && lstat(copy.text, &found) == 0 &&
            (adapted ||
             (entry->type == DT_REG && S_ISREG(found.st_mode) && !file_is_same(entry->path.text, copy.text) &&
              work_run(work, &(struct program){ .argv = argv }, NULL) == 0)))
            return true;
    }
    return false;
}

/* NOLINTNEXTLINE(misc-no-recursion): the length of a path bounds the depth */
static int replaced_remove_in(const struct work *work, const char *path, const char *within, struct err *err)
{
    const struct path notes = path_of("%s/archive_status", path);
    bool near = !within[0] || !strchr(within, '/')[1];
    bool is_wal = near && (file_exists(notes.text) || strcmp(within, "pg_wal/") == 0);
    bool has_twin = file_exists(path_of("%s/%s", work->config.data_directory, within).text);
    int failed = 0;

    for (AUTO(folder) folder = folder_of(path); !failed && folder_next(&folder);) {
        const char *name = folder.name;
        bool is_folder = folder.type == DT_DIR;
        bool known = (!within[0] && kept_is_of_server(name) && !(is_folder && strcmp(name, "pg_wal") == 0)) ||
                     (is_wal && replaced_is_of_wal(name)) ||
                     (is_folder && (has_twin || !within[0]) && replaced_is_numbered(name, "PG_", DIGITS "_"));
        if (known || (!is_folder && replaced_has_copy(work, &folder, within)))
            failed = tree_remove(folder.path.text, 0, err);
        else if (is_folder && !(is_wal && strcmp(name, "archive_status") == 0))
            failed = replaced_remove_in(work, folder.path.text, path_of("%s%s/", within, name).text, err);
    }
    if (!failed && is_wal)
        failed = tree_remove(notes.text, 0, err);
    if (failed || file_drop_directory(path, NULL) == 0 || access(path, R_OK | W_OK) < 0)
        return failed;
    return file_sync_dir(path, err); /* after a power cut, nothing would list what comes back */
}

int kept_remove_replaced(const struct work *work, const char *path, struct err *err)
{
    int failed = replaced_remove_in(work, path, "", err);

    return failed || file_exists(path) ? failed : data_place_remove_own(path, err); /* syncs, and tries its holder */
}
