/* volume_stamps.c - see volume_stamps.h. docs/internals/formats.md describes the record. */
#include "pg/files/volume_stamps.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/crc.h"
#include "base/file.h"
#include "base/rand.h"
#include "base/state_file.h"
#include "base/text.h"
#include "pg/connections/programs.h"
#include "pg/files/clone_paths.h"
#include "pg/files/control.h"
#include "pg/files/data_directory.h"
#include "pg/files/wal.h"

#define STAMP "pgsql_tmp.raftmgr-"
#define RECORD_PATH "%s/global/" STAMP "volumes"
#define LOST_PATH "%s/global/" STAMP "lost"
#define FILES_FIELD "files_"
#define RECORD_BYTES_MAX (1U << 20)
#define SECOND_NS UINT64_C(1000000000)
#define BORN_UNKNOWN 1 /* the file system keeps no creation times */

/* The fields of the record that concern all volumes. */
struct record_head {
    uint64_t server;
    uint64_t checkpoint;
    uint64_t written;       /* the record's own creation time */
    struct control control; /* the present one */
};

/* The creation time in nanoseconds. Where that is not kept: the inode number, or BORN_UNKNOWN. 0: no such file. */
static uint64_t stamps_stat_birth(const char *path, int flags, bool or_inode)
{
    struct statx found;

    if (statx(AT_FDCWD, path, flags, STATX_BTIME | STATX_INO, &found) < 0)
        return 0;
    if (found.stx_mask & STATX_BTIME && found.stx_btime.tv_sec > 0)
        return (uint64_t)found.stx_btime.tv_sec * SECOND_NS + found.stx_btime.tv_nsec;
    return or_inode ? found.stx_ino : BORN_UNKNOWN;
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

static bool stamps_parse_name(const char *name, uint64_t *ret_id, uint64_t *ret_count)
{
    char *end;

    if (strncmp(name, STAMP, strlen(STAMP)) != 0)
        return false;
    *ret_id = strtoull(name + strlen(STAMP), &end, 16);
    *ret_count = *end == '-' ? strtoull(end + 1, &end, 16) : 0;
    return *ret_count != 0 && *end == '\0';
}

/* The name begins with an OID, as those of tablespaces, databases and permanent relations do. */
static bool stamps_is_numbered(const char *name)
{
    return name[0] >= '1' && name[0] <= '9';
}

static bool stamps_wal_is_separate(const char *data_directory)
{
    const struct path wal = path_of("%s/pg_wal", data_directory);

    return file_read_link(wal.text).text[0] || file_is_mount_point(wal.text) || file_begins_device(wal.text);
}

bool volume_stamps_apply(const char *data_directory)
{
    AUTO(folder) spaces = folder_of(path_of("%s/pg_tblspc", data_directory).text);

    return folder_next(&spaces) || file_exists(path_of(RECORD_PATH, data_directory).text) ||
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

/* --- the record --- */

/* Returns the volume with this OID, and adds it if necessary. NULL: there are too many. */
static struct volume *stamps_find_volume(struct volume_scan *scan, uint32_t oid)
{
    for (uint32_t i = 0; i < scan->count; i++)
        if (scan->volumes[i].oid == oid)
            return &scan->volumes[i];
    if (scan->count == VOLUMES_MAX)
        return NULL;
    struct volume *volumes = realloc(scan->volumes, (scan->count + 1) * sizeof *volumes);
    assert(volumes); /* out of memory */
    scan->volumes = volumes;
    volumes[scan->count] = (struct volume){ .oid = oid };
    return &volumes[scan->count++];
}

static void stamps_parse_volume(struct volume_scan *scan, char *at)
{
    struct volume *volume = stamps_find_volume(scan, (uint32_t)strtoul(at, &at, 10));

    if (!volume)
        return;
    volume->record.id = strtoull(at, &at, 16);
    volume->record.count = strtoull(at, &at, 16);
    volume->record.birth = strtoull(at, &at, 16);
    volume->record.data_born = strtoull(at, &at, 16);
    (void)text_copy(volume->target, sizeof volume->target, at + (*at == ' '));
}

/* These numbers have a line of their own, which earlier releases skip. */
static void stamps_parse_files(struct volume_scan *scan, char *at)
{
    struct volume *volume = stamps_find_volume(scan, (uint32_t)strtoul(at, &at, 10));

    if (!volume)
        return;
    volume->record.files.filled = strtoull(at, &at, 16);
    volume->record.files.empty = strtoull(at, &at, 16);
    volume->record.files.changed_ns = strtoull(at, &at, 16);
    volume->record.link_born = strtoull(at, &at, 16);
}

/*
 * A record that is damaged, or that has come with a copy of another node's files, counts as none. False: it must not be
 * replaced, because a later release has written it, or because it cannot be read at the moment.
 */
static bool stamps_read_record(struct volume_scan *scan, struct record_head *ret)
{
    const struct path path = path_of(RECORD_PATH, scan->data_directory);
    AUTO(buf) text = { 0 };
    uint64_t node_id;
    uint64_t crc;
    char *rest = NULL;

    int failed = state_file_read(path.text, &text, NULL);
    if (failed)
        return failed == -ERR_NOT_FOUND || failed == -ERR_CORRUPT;
    if (!state_file_number(&text, "node", &node_id) || node_id != (uint64_t)scan->node_id ||
        !state_file_number(&text, "checksum", &crc))
        return true;
    char *lines = (char *)text.bytes;
    const char *end = strstr(lines, "\nchecksum ");
    if (!end || crc_of(text.bytes, (size_t)(end + 1 - lines)) != crc)
        return true;
    (void)state_file_number(&text, "server", &ret->server);
    (void)state_file_number(&text, "checkpoint", &ret->checkpoint);
    ret->written = stamps_read_birth(path.text, false);
    for (char *line = strtok_r(lines, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest))
        if (line[0] == '0' || stamps_is_numbered(line))
            stamps_parse_volume(scan, line);
        else if (strncmp(line, FILES_FIELD, strlen(FILES_FIELD)) == 0)
            stamps_parse_files(scan, line + strlen(FILES_FIELD));
    return true;
}

static int stamps_write_record(const struct volume_scan *scan, struct err *err)
{
    const struct path path = path_of(RECORD_PATH, scan->data_directory);
    AUTO(buf) text = { .max = RECORD_BYTES_MAX - 1 };

    buf_print(&text, "node %" PRIx32 "\nserver %" PRIx64 "\ncheckpoint %" PRIx64 "\n", (uint32_t)scan->node_id,
              scan->runs ? scan->server : 0, scan->checkpoint);
    size_t head_length = text.length;
    for (uint32_t i = 0; i < scan->count; i++) {
        const struct volume *volume = &scan->volumes[i];
        const struct volume_record *record = &volume->record;
        if (volume->found.unlinked)
            continue;
        buf_print(&text, "%" PRIu32 " %" PRIx64 " %" PRIx64 " %" PRIx64 " %" PRIx64 " %s\n", volume->oid, record->id,
                  record->count, record->birth, record->data_born, volume->target);
        buf_print(&text, FILES_FIELD "%" PRIu32 " %" PRIx64 " %" PRIx64 " %" PRIx64 " %" PRIx64 "\n", volume->oid,
                  record->files.filled, record->files.empty, record->files.changed_ns, record->link_born);
    }
    if (text.length == head_length)
        return file_remove(path.text, err);
    buf_print(&text, "checksum %" PRIx32 "\n" STATE_FILE_VERSION_LINE, crc_of(text.bytes, text.length));
    if (text.failed)
        return err_set(err, ERR_TOO_BIG, "file '%s' would be too large", path.text);
    return data_directory_write(scan->data_directory, path.text, text.bytes, text.length, err);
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
        if (stamps_is_numbered(files.name) && file_size(files.path.text) > 0)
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
        if (!stamps_is_numbered(databases.name))
            continue;
        for (AUTO(folder) files = folder_of(databases.path.text); folder_next(&files);) {
            if (!stamps_is_numbered(files.name) || stat(files.path.text, &found) < 0)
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
            else if (entries.type == DT_DIR && stamps_is_numbered(entries.name))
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
        if (!stamps_is_numbered(links.name) || *end != '\0' || stamps_find_volume(scan, further.oid))
            continue;
        stamps_read_volume(scan, head, &further);
        stamps_judge_volume(scan, &further, (struct volume_context){ 0 });
    }
}

/* pg_control is read first, so each stamp that follows this scan is younger than the checkpoint in its record. */
void volume_stamps_scan(struct volume_scan *scan)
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
        return;
    (void)text_print(scan->version, sizeof scan->version, "PG_%u_%" PRIu32, major, control.catalog);
    scan->checkpoint = control.checkpoint.at;
    head.control = control;
    scan->valid = stamps_read_record(scan, &head);
    scan->record_unreadable = !scan->valid;
    if (!scan->valid)
        return;
    bool clean = control.state == CONTROL_SHUT_DOWN || control.state == CONTROL_SHUT_DOWN_IN_RECOVERY;
    const struct volume_context context = {
        .same_server = scan->server != 0 && scan->server == head.server,
        .checkpointed = scan->checkpoint != head.checkpoint,
        .crashed = !scan->runs && !clean,
    };
    if (stamps_wal_is_separate(scan->data_directory))
        (void)stamps_find_volume(scan, 0);
    stamps_add_tablespaces(scan, &head);
    scan->outdated = scan->count > 0 && (scan->checkpoint != head.checkpoint || scan->server != head.server);
    for (uint32_t i = 0; i < scan->count; i++)
        stamps_read_volume(scan, &head, &scan->volumes[i]);
    for (uint32_t i = 0; i < scan->count; i++)
        stamps_find_alias(scan, &scan->volumes[i]);
    for (uint32_t i = 0; i < scan->count; i++) {
        const struct volume *volume = &scan->volumes[i];
        if (!volume->is_alias)
            stamps_judge_volume(scan, volume, context);
        scan->tolerated = scan->tolerated || stamps_is_tolerated(volume);
        scan->outdated = scan->outdated || (stamps_is_outdated(volume) && !stamps_is_in_flux(scan, volume));
    }
}

size_t volume_stamps_count(const char *data_directory)
{
    size_t count = stamps_wal_is_separate(data_directory);

    for (AUTO(folder) links = folder_of(path_of("%s/pg_tblspc", data_directory).text); folder_next(&links);)
        count += stamps_is_numbered(links.name);
    return count;
}

void volume_scan_release(struct volume_scan *scan)
{
    free(scan->volumes);
    scan->volumes = NULL;
}

/* --- writing --- */

static struct path stamps_path(const char *directory, uint64_t id, uint64_t count)
{
    return path_of("%s/" STAMP "%" PRIx64 "-%" PRIx64, directory, id, count);
}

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
        /* The record would otherwise vouch for this volume up to the new checkpoint. */
        if (!volume->found.unlinked &&
            stamps_read_birth(stamps_directory_path(scan, volume).text, true) != volume->found.birth)
            return err_set(err, ERR_REFUSED, "'%s' was replaced", volume->target);
        if (stamps_advance_volume(scan, volume) < 0)
            unstamped = volume->target;
    }
    if (stamps_read_birth(path_of("%s/global", scan->data_directory).text, true) != scan->global_birth)
        return err_set(err, ERR_REFUSED, "the data directory was replaced");
    int failed = stamps_write_record(scan, err);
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
    const struct path record = path_of(RECORD_PATH, data_directory);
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
