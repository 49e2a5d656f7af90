/* control.c - global/pg_control. See control.h. */
#include "pg/files/control.h"

#include <unistd.h>

#include "base/crc.h"
#include "base/file.h"
#include "pg/files/data_directory.h"
#include "pg/files/formats.h"

#define CONTROL_BYTES_USED_MAX 512 /* one sector */
#define CONTROL_BYTES_MAX 16384
#define CONTROL_VERSION_MIN 1300
#define TORN_READS_MAX 10
#define TORN_WAIT_US 1000
/* pgBackRest restores this in place of the checkpoint's position, so that the copy cannot start without its
 * backup_label. The redo position is then the nearest one that is known. */
#define ERASED_CHECKPOINT 0xDEAD

static const struct control_layout {
    uint32_t version;
    size_t recovery, segment_bytes, data_checksums, checksum, oldest_xid, block_bytes;
} control_layouts[] = {
#define ROW(...) { __VA_ARGS__ },
    CONTROL_LAYOUTS(ROW)
#undef ROW
};

struct path control_path(const char *data_directory)
{
    return path_of("%s/global/pg_control", data_directory);
}

/* NULL: the version is not known, or this build of PostgreSQL has more fields, or the file is damaged. */
static const struct control_layout *control_find_layout(const uint8_t *bytes)
{
    for (const struct control_layout *row = control_layouts; row < control_layouts + ARRAY_LEN(control_layouts); row++)
        if (row->version == u32_at(bytes, offsetof(struct control_head, version)) &&
            crc_of(bytes, row->checksum) == u32_at(bytes, row->checksum))
            return row;
    return NULL;
}

/* The checksum is the last field, and covers all before it. */
static bool control_has_checksum(const uint8_t *bytes)
{
    for (size_t at = control_layouts[0].checksum; at < CONTROL_BYTES_USED_MAX; at += sizeof(uint32_t))
        if (crc_of(bytes, at) == u32_at(bytes, at))
            return true;
    return false;
}

static void control_take_rest(const uint8_t *bytes, const struct control_layout *layout, struct control *ret)
{
    static const char *const levels[] = { "minimal", "replica", "logical" };
    struct control_recovery rest;

    memcpy(&rest, bytes + layout->recovery, sizeof rest);
    ret->is_whole = true;
    ret->minimum.at = rest.minimum;
    ret->minimum_timeline.no = rest.minimum_timeline;
    ret->backup_start.at = rest.backup_start;
    ret->backup_end.at = rest.backup_end;
    ret->required = (struct parameters){ { rest.connections, rest.locks, rest.prepared, rest.senders, rest.workers } };
    ret->wal_level = levels[rest.wal_level % ARRAY_LEN(levels)];
    ret->wal_log_hints = rest.wal_log_hints != 0;
    ret->commit_timestamps = rest.commit_timestamps != 0;
    ret->has_checksums = u32_at(bytes, layout->data_checksums) == CONTROL_HAS_CHECKSUMS;
    ret->segment_bytes = u32_at(bytes, layout->segment_bytes);
    ret->block_bytes = u32_at(bytes, layout->block_bytes);
    ret->blocks_a_file = u32_at(bytes, layout->block_bytes + sizeof(uint32_t));
    ret->oldest_xid = u32_at(bytes, layout->oldest_xid);
}

int control_parse(const void *bytes, size_t length, struct control *ret, struct err *err)
{
    struct control_head head;

    if (length < CONTROL_BYTES_USED_MAX)
        return err_set(err, ERR_CORRUPT, "the control file has only %zu bytes", length);
    memcpy(&head, bytes, sizeof head);
    const struct control_layout *layout = control_find_layout(bytes);
    if (head.version < CONTROL_VERSION_MIN)
        return err_set(err, ERR_CORRUPT, "the control file has the unknown version %" PRIu32, head.version);
    if (!layout && !control_has_checksum(bytes))
        return err_set(err, ERR_CORRUPT, "the control file is damaged: its checksum is wrong");
    if (head.state > CONTROL_IN_PRODUCTION)
        return err_set(err, ERR_CORRUPT, "the control file shows the unknown state %" PRIu32, head.state);
    *ret = (struct control){
        .system_identifier = head.system_identifier,
        .catalog = head.catalog,
        .state = head.state,
        .changed_s = head.changed_s,
        .checkpoint = { head.checkpoint == ERASED_CHECKPOINT ? head.redo : head.checkpoint },
        .redo = { head.redo },
        .timeline = { head.timeline },
    };
    if (layout)
        control_take_rest(bytes, layout, ret);
    return 0;
}

/* A running server overwrites the file in place, and ext4 lets a reader see half of that. */
int control_read_file(const char *path, struct control *ret, struct err *err)
{
    uint8_t bytes[CONTROL_BYTES_USED_MAX];

    for (int reads = 1;; reads++) {
        int failed = file_read_at(path, 0, bytes, sizeof bytes, err);
        if (failed)
            return failed;
        failed = control_parse(bytes, sizeof bytes, ret, err);
        if (!failed || reads == TORN_READS_MAX)
            return failed;
        (void)usleep(TORN_WAIT_US);
    }
}

int control_read(const char *data_directory, struct control *ret, struct err *err)
{
    return control_read_file(control_path(data_directory).text, ret, err);
}

int control_read_whole(const char *data_directory, struct control *ret, struct err *err)
{
    int failed = control_read(data_directory, ret, err);

    return failed || ret->is_whole ? failed : err_set(err, ERR_CORRUPT, CONTROL_UNKNOWN);
}

/* Reads a control file whose layout is known, in order to change it. */
static int control_load(const char *data_directory, struct buf *file, struct control *ret, struct err *err)
{
    int failed = file_read(control_path(data_directory).text, file, err);

    if (!failed)
        failed = control_parse(file->bytes, file->length, ret, err);
    return failed || ret->is_whole ? failed : err_set(err, ERR_CORRUPT, CONTROL_UNKNOWN);
}

static int control_store(const char *data_directory, const struct control_layout *layout, struct buf *file,
                         struct err *err)
{
    const uint32_t checksum = crc_of(file->bytes, layout->checksum);

    memcpy(file->bytes + layout->checksum, &checksum, sizeof checksum);
    return data_directory_write(data_directory, control_path(data_directory).text, file->bytes, file->length, err);
}

int control_note_recovered(const char *data_directory, struct lsn end, struct err *err)
{
    const uint32_t state = CONTROL_SHUT_DOWN_IN_RECOVERY;
    struct control control = { 0 };
    AUTO(buf) file = { .max = CONTROL_BYTES_MAX };

    int failed = control_load(data_directory, &file, &control, err);
    if (failed)
        return failed;
    const struct control_layout *layout = control_find_layout(file.bytes);
    uint8_t *rest = file.bytes + layout->recovery;
    memcpy(file.bytes + offsetof(struct control_head, state), &state, sizeof state);
    memcpy(rest + offsetof(struct control_recovery, minimum), &end.at, sizeof end.at);
    memcpy(rest + offsetof(struct control_recovery, minimum_timeline), &control.timeline.no, sizeof(uint32_t));
    return control_store(data_directory, layout, &file, err);
}

int control_allow_recovery(const char *data_directory, struct err *err)
{
    const uint32_t replica = 1;
    struct control control = { 0 };
    AUTO(buf) file = { .max = CONTROL_BYTES_MAX };

    if (control_load(data_directory, &file, &control, NULL) != 0 || !control.wal_level ||
        strcmp(control.wal_level, "minimal") != 0 || control.redo.at != control.checkpoint.at ||
        control.minimum.at > control.checkpoint.at)
        return 0;
    const struct control_layout *layout = control_find_layout(file.bytes);
    uint8_t *rest = file.bytes + layout->recovery;
    memcpy(rest + offsetof(struct control_recovery, wal_level), &replica, sizeof replica);
    return control_store(data_directory, layout, &file, err);
}
