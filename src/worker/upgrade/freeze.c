/*
 * freeze.c - makes the parcel: all that pg_upgrade has written, before a server changes it.
 *
 * A file of the candidate that has the inode of an old one is a part of a table. It stays out, and its relation gets a
 * line in the list. The other files of databases are linked, and the rest is copied. Tablespaces and pg_wal are plain
 * folders in the parcel.
 */
#include "worker/upgrade/parts.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/file.h"
#include "base/text.h"
#include "base/tree.h"
#include "pg/files/wal.h"
#include "worker/kept.h"

#define RELATIONS_BYTES_MAX ((size_t)1 << 31)
#define RELATION_PATH_SIZE 80 /* "pg_tblspc/OID/PG_15_202209061/OID/NUMBER" */

struct old_relation {
    dev_t device;
    ino_t inode;
    char path[RELATION_PATH_SIZE];
};

struct freeze {
    const struct upgrade *upgrade;
    struct buf old; /* struct old_relation, sorted */
    struct buf list;
    char last_segment[WAL_NAME_SIZE];
    uint64_t last_segment_bytes; /* that are used */
};

static int freeze_compare(const void *left, const void *right)
{
    const struct old_relation *one = left;
    const struct old_relation *other = right;

    if (one->inode != other->inode)
        return one->inode < other->inode ? -1 : 1;
    return one->device < other->device ? -1 : one->device > other->device;
}

/* The first segment of a main fork. */
static bool freeze_is_relation(const char *name)
{
    return name[strspn(name, "0123456789")] == '\0';
}

/* A tablespace has a folder for each version that uses it: "PG_15_202209061". */
static bool freeze_is_of_other_major(const char *name, unsigned major)
{
    return strncmp(name, "PG_", 3) == 0 && strcmp(name, "PG_VERSION") != 0 && strtoul(name + 3, NULL, 10) != major;
}

/* Links are followed only where PostgreSQL has them. */
static bool freeze_is_folder(const struct folder *folder, const char *within)
{
    return folder->type == DT_DIR ||
           (folder->type == DT_LNK && (strcmp(within, "pg_tblspc") == 0 || strcmp(folder->name, "pg_wal") == 0));
}

/* A tablespace's location may have other things, such as lost+found. */
static bool freeze_is_foreign(const char *within, const char *name, unsigned major)
{
    bool in_location = strcmp(path_parent(within).text, "pg_tblspc") == 0;

    return in_location && (strncmp(name, "PG_", 3) != 0 || freeze_is_of_other_major(name, major));
}

/* NOLINTNEXTLINE(misc-no-recursion): a data directory has few levels */
static int freeze_find_old(struct freeze *freeze, const char *within, struct err *err)
{
    AUTO(folder) folder = { 0 };
    struct stat file;

    int failed = folder_open(&folder, path_of("%s/%s", freeze->upgrade->old_data, within).text, err);
    while (!failed && folder_next(&folder)) {
        const struct path path = path_of("%s/%s", within, folder.name);
        if (freeze_is_foreign(within, folder.name, freeze->upgrade->old_major))
            continue;
        if (freeze_is_folder(&folder, within)) {
            if (freeze_is_relation(folder.name) || strncmp(folder.name, "PG_", 3) == 0)
                failed = freeze_find_old(freeze, path.text, err);
        } else if (freeze_is_relation(folder.name) && stat(folder.path.text, &file) == 0 && file.st_nlink > 1) {
            struct old_relation relation = { .device = file.st_dev, .inode = file.st_ino };
            (void)text_copy(relation.path, sizeof relation.path, path.text);
            buf_put(&freeze->old, &relation, sizeof relation);
        }
    }
    return folder_end(&folder, failed, err);
}

/* A standby has no data of an unlogged relation, which has an init fork. */
static int freeze_list_relation(struct freeze *freeze, const struct folder *folder, const struct stat *file,
                                const char *path, struct err *err)
{
    const struct old_relation key = { .device = file->st_dev, .inode = file->st_ino };

    if (!freeze_is_relation(folder->name) || file_exists(path_of("%s_init", folder->path.text).text))
        return 0;
    const struct old_relation *old =
        freeze->old.length
            ? bsearch(&key, freeze->old.bytes, freeze->old.length / sizeof key, sizeof key, freeze_compare)
            : NULL;
    if (!old)
        return err_set(err, ERR_CORRUPT, "'%s' is a link to no file of the old data", folder->path.text);
    const struct path line = text_of("%s %s\n", old->path, path);
    buf_add(&freeze->list, line.text);
    return 0;
}

static int freeze_file(struct freeze *freeze, const struct folder *folder, const char *path, struct err *err)
{
    bool is_wal = strcmp(path_parent(path).text, "pg_wal") == 0 && wal_file_is_segment(folder->name);
    int order = strcmp(folder->name, freeze->last_segment);
    struct stat file;

    if (stat(folder->path.text, &file) < 0)
        return err_set_errno(err, errno, "could not look at '%s'", folder->path.text);
    if (file.st_nlink > 1 && freeze_shares(path))
        return freeze_list_relation(freeze, folder, &file, path, err);
    if (is_wal && order > 0)
        return 0; /* prepared for later WAL */
    return file_copy_part(folder->path.text, path_of("%s/%s", freeze->upgrade->places.parcel.text, path).text,
                          is_wal && order == 0 ? freeze->last_segment_bytes : FILE_WHOLE,
                          freeze_shares(path) ? 0600 | FILE_LINK : 0600, NULL, err);
}

/* At the top only PostgreSQL's own folders count: the rest is this node's configuration, or pg_upgrade's logs. */
static bool freeze_is_wanted(const struct freeze *freeze, const struct folder *folder, const char *within)
{
    const char *name = folder->name;

    if (within[0])
        return !freeze_is_foreign(within, name, freeze->upgrade->places.major);
    return strcmp(name, "PG_VERSION") == 0 ||
           (kept_is_of_server(name) && freeze_is_folder(folder, within) && !strchr(name, '.'));
}

/* NOLINTNEXTLINE(misc-no-recursion): a data directory has few levels */
static int freeze_folder(struct freeze *freeze, const char *within, struct err *err)
{
    const struct places *places = &freeze->upgrade->places;
    AUTO(folder) folder = { 0 };

    int failed = file_make_directory(path_of("%s/%s", places->parcel.text, within).text, 0700, err);
    if (!failed)
        failed = folder_open(&folder, path_of("%s/%s", places->data.text, within).text, err);
    while (!failed && folder_next(&folder)) {
        const struct path path = path_of("%s%s%s", within, within[0] ? "/" : "", folder.name);
        if (!freeze_is_wanted(freeze, &folder, within))
            continue;
        failed = freeze_is_folder(&folder, within) ? freeze_folder(freeze, path.text, err)
                                                   : freeze_file(freeze, &folder, path.text, err);
    }
    return folder_end(&folder, failed, err);
}

static int freeze_with(struct freeze *freeze, const struct made *made, struct err *err)
{
    const struct places *places = &freeze->upgrade->places;
    uint64_t segment_bytes = 1;

    int failed = wal_segment_bytes(places->data.text, &segment_bytes, err);
    if (failed)
        return failed;
    (void)text_copy(freeze->last_segment, WAL_NAME_SIZE,
                    wal_file_name(made->base.timeline, (struct lsn){ made->base.lsn.at - 1 }, segment_bytes).text);
    freeze->last_segment_bytes = (made->base.lsn.at - 1) % segment_bytes + 1;
    failed = tree_remove(places->parcel.text, 0, err);
    if (!failed)
        failed = freeze_find_old(freeze, "base", err);
    if (!failed)
        failed = freeze_find_old(freeze, "pg_tblspc", err);
    if (!failed && freeze->old.length)
        qsort(freeze->old.bytes, freeze->old.length / sizeof(struct old_relation), sizeof(struct old_relation),
              freeze_compare);
    if (!failed)
        failed = freeze_folder(freeze, "", err);
    if (!failed && (freeze->old.failed || freeze->list.failed))
        failed = err_set(err, ERR_MEMORY, "there are too many relations");
    if (failed)
        return failed;
    return file_replace(path_of("%s/" UPGRADE_RELATIONS, places->parcel.text).text, freeze->list.bytes,
                        freeze->list.length, 0600, err);
}

int freeze_candidate(const struct upgrade *upgrade, const struct made *made, struct err *err)
{
    struct freeze freeze = { .upgrade = upgrade, .old.max = RELATIONS_BYTES_MAX, .list.max = RELATIONS_BYTES_MAX };

    work_progress("packing the new files for the standbys");
    int failed = freeze_with(&freeze, made, err);
    buf_release(&freeze.old);
    buf_release(&freeze.list);
    return failed;
}
