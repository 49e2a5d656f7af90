/* volume_stamps.c - see volume_stamps.h. */
#include "pg/files/volume_stamps.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/file.h"
#include "base/rand.h"
#include "base/text.h"
#include "pg/connections/programs.h"
#include "pg/files/clone_paths.h"
#include "pg/files/control.h"
#include "pg/files/data_directory.h"
#include "pg/files/volume_record.h"
#include "pg/files/wal.h"

#define LOST_PATH "%s/global/" VOLUME_STAMP "lost"
#define SECOND_NS UINT64_C(1000000000)
#define BORN_UNKNOWN 1  /* the file system keeps no creation times */
#define READ_IN_ROUND 4 /* so many volumes have their turn in a round */
#define DEVICES_MAX 32  /* the tablespaces on further devices are read in each round */
#define VACANT_LINKS 2  /* of a directory without subdirectories. File systems that do not count them show 1 */

/* The devices of which this scan has read a stamped tablespace. */
struct read_devices {
    dev_t devices[DEVICES_MAX];
    size_t count;
};

/* The creation time in nanoseconds. Where that is not kept: the inode number, or BORN_UNKNOWN. */
static uint64_t stamps_birth_of(const struct statx *found, bool or_inode)
{
    if (found->stx_mask & STATX_BTIME && found->stx_btime.tv_sec > 0)
        return (uint64_t)found->stx_btime.tv_sec * SECOND_NS + found->stx_btime.tv_nsec;
    return or_inode ? found->stx_ino : BORN_UNKNOWN;
}

/* 0: there is no such file. */
static uint64_t stamps_stat_birth(const char *path, int flags, bool or_inode)
{
    struct statx found;

    return statx(AT_FDCWD, path, flags, STATX_BTIME | STATX_INO, &found) < 0 ? 0 : stamps_birth_of(&found, or_inode);
}

static uint64_t stamps_read_birth(const char *path, bool or_inode)
{
    return stamps_stat_birth(path, 0, or_inode);
}

static struct path stamps_link_path(const struct volume_scan *scan, uint32_t oid)
{
    return oid == 0 ? path_of("%s/pg_wal", scan->data_directory)
                    : path_of("%s/pg_tblspc/%" PRIu32, scan->data_directory, oid);
}

static struct path stamps_directory_path(const struct volume_scan *scan, const struct volume *volume)
{
    const struct path top =
        volume->found.unlinked ? path_of("%s", volume->target) : stamps_link_path(scan, volume->oid);

    return volume->oid == 0 ? top : path_of("%s/%s", top.text, scan->version);
}

static struct path stamps_path(const char *directory, uint64_t id, uint64_t count)
{
    return path_of("%s/" VOLUME_STAMP "%" PRIx64 "-%" PRIx64, directory, id, count);
}

static bool stamps_parse_name(const char *name, uint64_t *ret_id, uint64_t *ret_count)
{
    char *end;

    if (strncmp(name, VOLUME_STAMP, strlen(VOLUME_STAMP)) != 0)
        return false;
    *ret_id = strtoull(name + strlen(VOLUME_STAMP), &end, 16);
    *ret_count = *end == '-' ? strtoull(end + 1, &end, 16) : 0;
    return *ret_count != 0 && *end == '\0';
}

static bool stamps_wal_is_separate(const char *data_directory)
{
    const struct path wal = path_of("%s/pg_wal", data_directory);

    return file_read_link(wal.text).text[0] || file_is_mount_point(wal.text) || file_begins_device(wal.text);
}

bool volume_stamps_apply(const char *data_directory)
{
    AUTO(folder) spaces = folder_of(path_of("%s/pg_tblspc", data_directory).text);

    return folder_next(&spaces) || file_exists(path_of(VOLUME_RECORD_PATH, data_directory).text) ||
           stamps_wal_is_separate(data_directory);
}

uint64_t volume_stamps_identify_data(const char *data_directory)
{
    return stamps_read_birth(path_of("%s/global", data_directory).text, true);
}

uint64_t volume_stamps_name_data(const char *data_directory)
{
    uint64_t birth = stamps_read_birth(path_of("%s/global", data_directory).text, false);

    return birth == BORN_UNKNOWN ? 0 : birth;
}

uint64_t volume_stamps_name_server(const char *data_directory, pid_t postmaster)
{
    return stamps_read_birth(path_of("%s/postmaster.pid", data_directory).text, true) ^ (uint64_t)postmaster << 32;
}

/* --- reading the volumes --- */

/* A dropped relation leaves an empty file until the next checkpoint, so only a file with content counts. */
static void stamps_read_database(const char *path, const struct record_head *head, struct volume *volume)
{
    struct volume_found *found = &volume->found;
    uint64_t born = stamps_read_birth(path, false);
    AUTO(folder) files = folder_of(path);

    if (born != 0 && (born <= volume->record.data_born || born < head->written))
        found->has_survivor = true;
    while ((found->data_born == 0 || born < found->data_born) && born != 0 && folder_next(&files))
        if (volume_is_numbered(files.name) && file_size(files.path.text) > 0)
            found->data_born = born;
    found->unreadable = found->unreadable || (files.error && files.error != ENOENT);
}

/* A copy that has kept the modification time of its original was created after that time. */
static bool stamps_may_have_kept_time(const char *path, uint64_t changed_ns)
{
    uint64_t birth = stamps_read_birth(path, false);

    return birth == BORN_UNKNOWN || changed_ns < birth;
}

/*
 * Looks at each file of a tablespace, so it is not done with each scan. is_copy: only the modification times that the
 * copy has kept count, because "cp -r" makes the files of any old backup look new.
 */
static struct volume_files stamps_count_files(const char *directory, bool is_copy)
{
    struct volume_files count = { 0 };
    struct stat found;

    for (AUTO(folder) databases = folder_of(directory); folder_next(&databases);) {
        if (!volume_is_numbered(databases.name))
            continue;
        for (AUTO(folder) files = folder_of(databases.path.text); folder_next(&files);) {
            if (!volume_is_numbered(files.name) || stat(files.path.text, &found) < 0)
                continue;
            uint64_t changed_ns = (uint64_t)found.st_mtim.tv_sec * SECOND_NS + (uint64_t)found.st_mtim.tv_nsec;
            count.empty += found.st_size == 0;
            count.filled += found.st_size != 0;
            if (found.st_size != 0 && changed_ns > count.changed_ns &&
                (!is_copy || stamps_may_have_kept_time(files.path.text, changed_ns)))
                count.changed_ns = changed_ns;
        }
    }
    return count;
}

static void stamps_read_wal_entry(const char *name, const struct control *control, struct volume_found *found)
{
    struct lsn at;

    if (wal_file_is_segment(name) || strcmp(name, "archive_status") == 0)
        found->data_born = BORN_UNKNOWN;
    if (control->segment_bytes != 0 && wal_file_position(name, control->segment_bytes, &at) &&
        at.at / control->segment_bytes == control->checkpoint.at / control->segment_bytes)
        found->has_checkpoint = true;
}

static void stamps_read_directory(const char *path, const struct record_head *head, bool runs, struct volume *volume)
{
    struct volume_found *found = &volume->found;
    AUTO(folder) entries = folder_of(path);
    uint64_t id;
    uint64_t count;

    while (folder_next(&entries)) {
        if (!stamps_parse_name(entries.name, &id, &count)) {
            if (volume->oid == 0)
                stamps_read_wal_entry(entries.name, &head->control, found);
            else if (entries.type == DT_DIR && volume_is_numbered(entries.name))
                stamps_read_database(entries.path.text, head, volume);
        } else if (id == volume->record.id) {
            found->lowest = found->lowest != 0 && found->lowest < count ? found->lowest : count;
            found->highest = found->highest > count ? found->highest : count;
        } else {
            found->foreign = true;
        }
    }
    if (entries.error && entries.error != ENOENT && entries.error != ENOTDIR)
        found->unreadable = true;
    found->birth = entries.error ? 0 : stamps_read_birth(path, true);
    found->is_new = stamps_read_birth(path, false) > head->written;
    if (volume->oid == 0 || found->highest != 0 || volume->record.data_born == 0)
        return;
    found->files = stamps_count_files(path, !runs); /* a running server changes the times itself */
    if (found->files.changed_ns % SECOND_NS == 0)   /* tar keeps only whole seconds */
        found->files.changed_ns += SECOND_NS - 1;
}

static void stamps_read_volume(struct volume_scan *scan, const struct record_head *head, struct volume *volume)
{
    const struct path link = stamps_link_path(scan, volume->oid);
    struct stat unused;

    volume->found.unlinked = volume->oid != 0 && lstat(link.text, &unused) < 0 && errno == ENOENT;
    if (!volume->found.unlinked) {
        const struct path content = file_read_link(link.text);
        struct path target = content.text[0] ? path_beside(link.text, content.text) : link;
        target.text[strcspn(target.text, "\n")] = '\0';
        volume->found.link_born = stamps_stat_birth(link.text, AT_SYMLINK_NOFOLLOW, true);
        volume->found.relinked = strncmp(target.text, volume->target, sizeof volume->target - 1) != 0;
        (void)text_copy(volume->target, sizeof volume->target, target.text);
        scan->fixed = scan->fixed || (content.text[0] && clone_paths_is_fixed(target.text));
    }
    stamps_read_directory(stamps_directory_path(scan, volume).text, head, scan->runs, volume);
}

/* A failure of a device, or an older snapshot of it, shows in any of its stamped tablespaces. So one of them is read.
 */
static bool stamps_device_was_read(struct read_devices *read, dev_t device, bool is_stamped)
{
    for (size_t i = 0; i < read->count; i++)
        if (read->devices[i] == device)
            return true;
    if (is_stamped && read->count < DEVICES_MAX)
        read->devices[read->count++] = device;
    return !is_stamped;
}

/*
 * Returns whether one system call shows that a tablespace is as recorded: its link leads to the same directory, and
 * that has the present stamp. One that had no data must have no subdirectory.
 */
static bool stamps_glance(const struct volume_scan *scan, struct read_devices *read, struct volume *volume)
{
    const struct volume_record *record = &volume->record;
    const struct path directory = stamps_directory_path(scan, volume);
    const bool is_stamped = record->data_born != 0;
    const struct path path = is_stamped ? path_of("%s/..", stamps_path(directory.text, record->id, record->count).text)
                                        : path_of("%s/.", directory.text);
    struct statx found;

    if (volume->oid == 0 || statx(AT_FDCWD, path.text, 0, STATX_BTIME | STATX_INO | STATX_NLINK, &found) < 0 ||
        stamps_birth_of(&found, true) != record->birth || (!is_stamped && found.stx_nlink != VACANT_LINKS) ||
        !stamps_device_was_read(read, makedev(found.stx_dev_major, found.stx_dev_minor), is_stamped))
        return false;
    const uint64_t count = is_stamped ? record->count : 0;
    volume->found = (struct volume_found){ .lowest = count,
                                           .highest = count,
                                           .birth = record->birth,
                                           .data_born = record->data_born,
                                           .link_born = record->link_born };
    return true;
}

/* Returns whether all were read. */
static bool stamps_read_volumes(struct volume_scan *scan, const struct record_head *head, bool in_turns)
{
    const uint32_t rounds = in_turns ? (scan->count + READ_IN_ROUND - 1) / READ_IN_ROUND : 1;
    struct read_devices read = { 0 };
    bool all = true;

    for (uint32_t i = 0; i < scan->count; i++) {
        struct volume *volume = &scan->volumes[i];
        volume->glanced = i % rounds != scan->round % rounds && stamps_glance(scan, &read, volume);
        if (!volume->glanced)
            stamps_read_volume(scan, head, volume);
        all = all && !volume->glanced;
    }
    return all;
}

/*
 * A standby that replays the creation of a tablespace again links its location, although a later tablespace may be
 * there by now. The directory then keeps one stamp: that of the link with recorded data, or else of the newer one.
 */
static void stamps_find_alias(struct volume_scan *scan, struct volume *volume)
{
    if (volume->found.birth == 0 || volume->found.unlinked || volume->record.data_born != 0)
        return;
    for (struct volume *other = scan->volumes; other < scan->volumes + scan->count; other++)
        if (other->found.birth == volume->found.birth && !other->found.unlinked &&
            (other->record.data_born != 0 || other->oid > volume->oid) &&
            file_is_same(stamps_directory_path(scan, other).text, stamps_directory_path(scan, volume).text))
            volume->is_alias = other->shared = true;
}

static void stamps_judge_volume(struct volume_scan *scan, const struct volume *volume, struct volume_context context)
{
    enum volume_fault fault = volume_judge(&volume->record, &volume->found, context);

    if (fault == VOLUME_OK && scan->fault == VOLUME_OK && volume->found.birth == 0 && !volume->found.unlinked) {
        scan->vacant = true;
        scan->faulty = *volume;
    }
    if (fault <= scan->fault)
        return;
    scan->vacant = false;
    scan->fault = fault;
    scan->faulty = *volume;
}

static bool stamps_is_tolerated(const struct volume *volume)
{
    return !volume->found.unlinked && volume->found.highest == 0 &&
           (volume->record.data_born != 0 || (volume->found.birth == 0 && volume->record.birth != 0));
}

/* The files in a shared directory may belong to the earlier tablespace, which replay is about to drop again. */
static bool stamps_is_in_flux(const struct volume_scan *scan, const struct volume *volume)
{
    return scan->starts && volume->shared;
}

static bool stamps_is_outdated(const struct volume *volume)
{
    const struct volume_found *found = &volume->found;

    if (volume->is_alias)
        return volume->record.id == 0 || volume->record.birth != 0;
    return found->unlinked || found->relinked || found->birth != volume->record.birth ||
           found->data_born != volume->record.data_born || (found->data_born != 0 && found->highest == 0);
}

static void stamps_add_tablespaces(struct volume_scan *scan, const struct record_head *head)
{
    for (AUTO(folder) links = folder_of(path_of("%s/pg_tblspc", scan->data_directory).text); folder_next(&links);) {
        char *end;
        struct volume further = { .oid = (uint32_t)strtoul(links.name, &end, 10) };
        if (!volume_is_numbered(links.name) || *end != '\0' || volume_record_find(scan, further.oid))
            continue;
        stamps_read_volume(scan, head, &further);
        stamps_judge_volume(scan, &further, (struct volume_context){ 0 });
    }
}

/*
 * pg_control is read first, so each stamp that follows this scan is younger than the checkpoint in its record.
 * Returns false if it has found news without reading all volumes.
 */
static bool stamps_scan(struct volume_scan *scan, bool in_turns)
{
    unsigned major = programs_major(scan->data_directory);
    struct record_head head = { 0 };
    struct control control;

    scan->count = 0;
    scan->fault = VOLUME_OK;
    scan->vacant = scan->tolerated = false;
    scan->global_birth = stamps_read_birth(path_of("%s/global", scan->data_directory).text, true);
    scan->valid = major != 0 && control_read(scan->data_directory, &control, NULL) == 0;
    if (!scan->valid)
        return true;
    (void)text_print(scan->version, sizeof scan->version, "PG_%u_%" PRIu32, major, control.catalog);
    scan->checkpoint = control.checkpoint.at;
    head.control = control;
    scan->valid = volume_record_read(scan, &head);
    scan->record_unreadable = !scan->valid;
    if (!scan->valid)
        return true;
    if (scan->count > 0)
        head.written = stamps_read_birth(path_of(VOLUME_RECORD_PATH, scan->data_directory).text, false);
    bool clean = control.state == CONTROL_SHUT_DOWN || control.state == CONTROL_SHUT_DOWN_IN_RECOVERY;
    const struct volume_context context = {
        .same_server = scan->server != 0 && scan->server == head.server,
        .checkpointed = scan->checkpoint != head.checkpoint,
        .crashed = !scan->runs && !clean,
    };
    if (stamps_wal_is_separate(scan->data_directory))
        (void)volume_record_find(scan, 0);
    stamps_add_tablespaces(scan, &head);
    scan->outdated = scan->count > 0 && (scan->checkpoint != head.checkpoint || scan->server != head.server);
    const bool all = stamps_read_volumes(scan, &head, in_turns && !scan->outdated);
    for (uint32_t i = 0; i < scan->count; i++)
        stamps_find_alias(scan, &scan->volumes[i]);
    for (uint32_t i = 0; i < scan->count; i++) {
        const struct volume *volume = &scan->volumes[i];
        if (!volume->is_alias)
            stamps_judge_volume(scan, volume, context);
        scan->tolerated = scan->tolerated || stamps_is_tolerated(volume);
        scan->outdated = scan->outdated || (stamps_is_outdated(volume) && !stamps_is_in_flux(scan, volume));
    }
    return all || (scan->fault == VOLUME_OK && !scan->outdated);
}

void volume_stamps_scan(struct volume_scan *scan)
{
    if (!stamps_scan(scan, scan->round != 0 && scan->runs && !scan->starts))
        (void)stamps_scan(scan, false);
}

size_t volume_stamps_count(const char *data_directory)
{
    size_t count = stamps_wal_is_separate(data_directory);

    for (AUTO(folder) links = folder_of(path_of("%s/pg_tblspc", data_directory).text); folder_next(&links);)
        count += volume_is_numbered(links.name);
    return count;
}

void volume_scan_release(struct volume_scan *scan)
{
    free(scan->volumes);
    scan->volumes = NULL;
    scan->room = 0;
}

/* --- writing --- */

static void stamps_remove_others(const char *directory, const char *kept)
{
    uint64_t id;
    uint64_t count;

    for (AUTO(folder) entries = folder_of(directory); folder_next(&entries);)
        if (stamps_parse_name(entries.name, &id, &count) && strcmp(entries.name, kept) != 0)
            (void)file_drop_directory(entries.path.text, NULL);
}

/*
 * A tablespace without data is left alone, so that DROP TABLESPACE never sees an entry appear or vanish. A volume that
 * cannot be written keeps its counter, and does not hold up the others.
 */
static int stamps_advance_volume(const struct volume_scan *scan, struct volume *volume)
{
    const struct path directory = stamps_directory_path(scan, volume);
    const struct volume_found *found = &volume->found;
    struct volume_record *record = &volume->record;

    if (found->unlinked || stamps_is_in_flux(scan, volume))
        return 0;
    if (record->id == 0)
        record->id = rand_identity();
    if (volume->is_alias) {
        *record = (struct volume_record){ .id = record->id };
        return 0;
    }
    if (volume->oid != 0 && (scan->outdated || !scan->runs || found->data_born == 0))
        record->files = stamps_count_files(directory.text, false);
    record->link_born = found->link_born;
    record->birth = found->birth;
    record->data_born = found->data_born;
    const struct path present = stamps_path(directory.text, record->id, found->highest);
    const struct path next = stamps_path(directory.text, record->id, record->count + 1);
    if (found->foreign || found->lowest != found->highest)
        stamps_remove_others(directory.text, path_name(present.text));
    if (found->data_born == 0)
        return 0;
    int failed = found->highest != 0 ? file_rename(present.text, next.text, 0, NULL)
                                     : data_directory_make(scan->data_directory, next.text, NULL);
    if (!failed)
        failed = file_sync_dir(directory.text, NULL);
    if (!failed)
        record->count++;
    return failed;
}

int volume_stamps_advance(struct volume_scan *scan, struct err *err)
{
    const char *unstamped = NULL;

    assert(scan->valid && scan->fault == VOLUME_OK);
    for (uint32_t i = 0; i < scan->count; i++) {
        struct volume *volume = &scan->volumes[i];
        if (volume->glanced)
            continue;
        /* The record would otherwise vouch for this volume up to the new checkpoint. */
        if (!volume->found.unlinked &&
            stamps_read_birth(stamps_directory_path(scan, volume).text, true) != volume->found.birth)
            return err_set(err, ERR_REFUSED, "'%s' was replaced", volume->target);
        if (stamps_advance_volume(scan, volume) < 0)
            unstamped = volume->target;
    }
    if (stamps_read_birth(path_of("%s/global", scan->data_directory).text, true) != scan->global_birth)
        return err_set(err, ERR_REFUSED, "the data directory was replaced");
    int failed = volume_record_write(scan, err);
    return failed || !unstamped ? failed : err_set(err, ERR_SYSTEM, "could not write a stamp in '%s'", unstamped);
}

/* The name alone is the mark, so a full disk can take it. */
int volume_stamps_mark_lost(const char *data_directory, const char *text, struct err *err)
{
    const struct path path = path_of(LOST_PATH, data_directory);

    int failed = data_directory_touch(data_directory, path.text, err);
    if (failed)
        return failed;
    (void)file_write(path.text, text, strlen(text), FILE_SYNC, NULL);
    return file_sync_parent(path.text, err);
}

bool volume_stamps_read_lost(const char *data_directory, char ret_text[TEXT_SIZE])
{
    const struct path path = path_of(LOST_PATH, data_directory);

    if (!file_exists(path.text))
        return false;
    if (file_read_start(AT_FDCWD, path.text, ret_text, TEXT_SIZE) <= 0)
        (void)text_copy(ret_text, TEXT_SIZE, "a volume was missing");
    return true;
}

int volume_stamps_forget(const char *data_directory, struct err *err)
{
    const struct path record = path_of(VOLUME_RECORD_PATH, data_directory);
    const struct path lost = path_of(LOST_PATH, data_directory);

    int failed = file_exists(record.text) ? file_remove(record.text, err) : 0;
    return failed || !file_exists(lost.text) ? failed : file_remove(lost.text, err);
}

int volume_stamps_remove(const char *data_directory, struct err *err)
{
    AUTO(volume_scan) scan = { 0 };

    int failed = volume_stamps_forget(data_directory, err);
    (void)text_copy(scan.data_directory, sizeof scan.data_directory, data_directory);
    if (!failed)
        volume_stamps_scan(&scan);
    for (uint32_t i = 0; i < scan.count; i++)
        stamps_remove_others(stamps_directory_path(&scan, &scan.volumes[i]).text, "");
    return failed;
}
