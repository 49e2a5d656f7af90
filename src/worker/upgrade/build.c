/*
 * build.c - the task BUILD: makes a standby's candidate from the parcel and from links to its own tables.
 *
 * That is sound only if the standby has stopped exactly at the seal. PostgreSQL would not notice any other position.
 * The sizes of files are not compared with the maker's: a primary extends files ahead of its WAL.
 */
#include "worker/upgrade/parts.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/file.h"
#include "base/tree.h"
#include "pg/files/data_directory.h"
#include "pg/files/wal.h"
#include "worker/parcel.h"

#define RELATIONS_BYTES_MAX ((size_t)1 << 31)
#define PROGRESS_RELATIONS 10000

struct build {
    struct upgrade upgrade;
    unsigned file_mode, folder_mode; /* as in the old directory */
    uint64_t segment_bytes;
};

static int build_fetch(struct upgrade *upgrade, struct err *err)
{
    const char *parcel = upgrade->places.parcel.text;

    work_progress("receiving the new files");
    int failed = parcel_withdraw(upgrade->work, upgrade->work->order.made.id, err);
    if (!failed)
        failed = tree_remove(parcel, 0, err);
    if (!failed)
        failed = file_make_directory(parcel, 0700, err);
    return failed ? failed : parcel_fetch(upgrade->work, &(struct parcel_target){ .directory = parcel }, err);
}

/* pg_wal and tablespaces lead to this node's own places. */
static int build_make_folder(struct build *build, const char *path, struct err *err)
{
    const struct places *places = &build->upgrade.places;
    const struct path folder = path_of("%s/%s", places->data.text, path);
    struct path target = strcmp(path, "pg_wal") == 0 ? places->wal : (struct path){ "" };
    bool is_space = strcmp(path_parent(path).text, "pg_tblspc") == 0;

    uint32_t oid = (uint32_t)strtoul(path_name(path), NULL, 10);
    int failed = is_space ? places_tablespace(build->upgrade.work, places, oid, NULL, &target, err) : 0;
    if (!failed)
        failed = target.text[0] ? file_symlink(target.text, folder.text, FILE_NEW, err)
                                : file_make_directory(folder.text, 0700, err);
    return failed || is_space ? failed : file_set_mode(folder.text, build->folder_mode, err);
}

/* A link has the mode that the maker's file has. */
static int build_take_file(const struct build *build, const char *from, const char *to, bool shares, struct err *err)
{
    int failed = file_copy(from, to, build->file_mode | (shares ? FILE_LINK : 0), err);

    return failed || !shares ? failed : file_set_mode(to, build->file_mode, err);
}

/* NOLINTNEXTLINE(misc-no-recursion): a data directory has few levels */
static int build_unpack(struct build *build, const char *within, struct err *err)
{
    const struct places *places = &build->upgrade.places;
    AUTO(folder) folder = { 0 };

    int failed = build_make_folder(build, within, err);
    if (!failed)
        failed = folder_open(&folder, path_of("%s/%s", places->parcel.text, within).text, err);
    while (!failed && folder_next(&folder)) {
        const struct path path = path_of("%s%s%s", within, within[0] ? "/" : "", folder.name);
        const struct path to = path_of("%s/%s", places->data.text, path.text);
        if (folder.type == DT_DIR)
            failed = build_unpack(build, path.text, err);
        else if (strcmp(path.text, UPGRADE_RELATIONS) != 0)
            failed = build_take_file(build, folder.path.text, to.text, freeze_shares(path.text), err);
        /* The parcel has only the used part of the last segment. A full disk must show now, not at a write of WAL. */
        if (!failed && folder.type != DT_DIR && strcmp(within, "pg_wal") == 0 && wal_file_is_segment(folder.name))
            failed = file_fill(to.text, FILE_WHOLE, build->segment_bytes, 0, err);
    }
    return folder_end(&folder, failed, err);
}

/* The list comes from another host, and must name nothing but files of relations. */
static bool build_is_relation(const char *path)
{
    return path &&
           (strncmp(path, "base/", strlen("base/")) == 0 || strncmp(path, "pg_tblspc/", strlen("pg_tblspc/")) == 0) &&
           !strchr(path, '.') && !strchr(path, ' ');
}

static int build_link_relation(const struct upgrade *upgrade, const char *old, const char *new, struct err *err)
{
    static const char *const forks[] = { "", "_fsm", "_vm" };

    for (size_t fork = 0; fork < ARRAY_LEN(forks); fork++) {
        for (unsigned segment = 0;; segment++) {
            const struct path suffix = segment ? path_of("%s.%u", forks[fork], segment) : path_of("%s", forks[fork]);
            const struct path from = path_of("%s/%s%s", upgrade->old_data, old, suffix.text);
            const struct path to = path_of("%s/%s%s", upgrade->places.data.text, new, suffix.text);
            if (file_link(from.text, to.text, 0, NULL) == 0)
                continue;
            if (errno == ENOENT && suffix.text[0])
                break;
            return err_set_errno(err, errno, "this standby needs a new clone: could not link '%s'", from.text);
        }
    }
    return 0;
}

static int build_link(const struct upgrade *upgrade, struct err *err)
{
    AUTO(buf) list = { 0 };
    unsigned count = 0;

    int failed = file_read_text(path_of("%s/" UPGRADE_RELATIONS, upgrade->places.parcel.text).text, RELATIONS_BYTES_MAX,
                                &list, err);
    for (char *rest = (char *)list.bytes, *new; !failed && (new = strsep(&rest, "\n")) && new[0];) {
        const char *old = strsep(&new, " ");
        if (++count % PROGRESS_RELATIONS == 0)
            work_progress("linking its tables (%u done)", count);
        failed = build_is_relation(old) && build_is_relation(new)
                     ? build_link_relation(upgrade, old, new, err)
                     : err_set(err, ERR_CORRUPT, "line %u of the parcel's list is damaged", count);
    }
    return failed;
}

/* pg_checksums works on one node. The new server would find each page of such a standby damaged. */
static int build_check_checksums(const struct upgrade *upgrade, struct err *err)
{
    struct control fresh = { 0 };
    struct control old = { 0 };

    int failed = control_read_whole(upgrade->places.data.text, &fresh, err);
    if (!failed && fresh.has_checksums)
        failed = control_read_whole(upgrade->old_data, &old, err);
    return failed || old.has_checksums || !fresh.has_checksums ? failed
                                                               : err_set(err, ERR_REFUSED, UPGRADE_NO_CHECKSUMS);
}

static int build_compare(struct upgrade *upgrade, struct err *err)
{
    (void)plan_load(upgrade, NULL); /* only for what has been told */
    slots_judge_standby(upgrade);
    host_check_settings(upgrade->work);
    return work_verdict(upgrade->work, 0, err);
}

int upgrade_build(struct work *work, struct err *err)
{
    static struct build build;
    struct upgrade *upgrade = &build.upgrade;
    const struct work_order *order = &work->order;
    /* A delayed standby builds after the commit, when a refusal calls nothing off. */
    bool late = order->branch_count > 0 &&
                order->branches[order->branch_count - 1].system_identifier == order->made.system_identifier;

    int failed = old_directory_check_seal(work, CONTROL_SHUT_DOWN_IN_RECOVERY, err);
    if (!failed)
        failed = upgrade_begin(work, upgrade, err);
    if (!failed && !late)
        failed = build_compare(upgrade, err);
    if (!failed)
        failed = wal_segment_bytes(upgrade->old_data, &build.segment_bytes, err);
    if (!failed)
        failed = places_clear(work, &upgrade->places, err);
    if (!failed)
        failed = build_fetch(upgrade, err);
    if (failed)
        return failed;
    work_progress("linking its tables");
    build.file_mode = data_directory_file_mode(upgrade->old_data);
    build.folder_mode = build.file_mode & S_IRGRP ? 0750 : 0700;
    failed = build_unpack(&build, "", err);
    if (!failed)
        failed = build_check_checksums(upgrade, err);
    if (!failed)
        failed = slots_adopt(upgrade, late, err);
    if (!failed)
        failed = build_link(upgrade, err);
    if (!failed)
        failed = places_configure(work, &upgrade->places, err);
    return failed ? failed : upgrade_complete(upgrade, &work->order.made, err);
}
