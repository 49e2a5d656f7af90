/*
 * screen.c - takes CREATE TABLESPACE out of the WAL that the candidate replays.
 *
 * That record names a path, and no setting maps it. The candidate would link to the folder that the running server
 * uses, and replay old WAL into its tables. So the record becomes one that does nothing, with the same length and data,
 * and the link to the candidate's own place is made here. That also holds for each later start, on each node.
 *
 * PostgreSQL stops just before the first commit after a time. If that is the DROP TABLE that is to be undone, the table
 * is locked already, and --look cannot read it. DROP DATABASE has removed its files by then. So the WAL ends here
 * before each such record that no earlier commit follows.
 */
#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include "base/crc.h"
#include "base/file.h"
#include "pg/files/formats.h"
#include "worker/restore/recovery.h"

#define YEAR_2000_US (946684800 * SECOND_US)
#define RECORD_BEGINNING_BYTES 48 /* enough for the time of a commit */
#define CREATION_BYTES_MAX (2 * PATH_SIZE)
#define AHEAD_SEGMENTS_MAX 64 /* that are searched for the next commit */

struct segment {
    uint8_t *bytes;
    size_t size;
    struct lsn begin;
    struct lsn floor; /* the candidate needs the WAL up to here in any case */
    struct lsn harm;  /* the first record since the last transaction that takes effect without a commit; 0: none */
    bool has_commit;  /* a transaction or the backup ends here before the target, */
    bool has_later;   /* and one after it */
};

/* A link that was made, as the file "screened" has it. */
struct screened {
    struct lsn at;
    uint64_t oid;
};

static uint32_t screen_checksum(const uint8_t *record, size_t length)
{
    return crc_add(crc_of(record + RECORD_HEADER_BYTES, length - RECORD_HEADER_BYTES), record, RECORD_CHECKSUM);
}

/* Goes `length` bytes on from `at`, over the headers of pages. Copies them out or in, if `bytes` is given. Returns
 * where that ends; beyond the size if the segment, or what was written of it, ends before. */
static size_t screen_walk(const struct segment *segment, size_t at, size_t length, uint8_t *bytes, bool writes)
{
    while (length > 0) {
        if (at % PAGE_BYTES == 0) {
            uint64_t address = segment->begin.at + at;
            if (at >= segment->size || memcmp(segment->bytes + at + PAGE_ADDRESS, &address, sizeof address) != 0)
                return segment->size + 1;
            at += at == 0 ? PAGE_HEADER_FIRST_BYTES : PAGE_HEADER_BYTES;
        }
        size_t part = PAGE_BYTES - at % PAGE_BYTES < length ? PAGE_BYTES - at % PAGE_BYTES : length;
        if (bytes) {
            memcpy(writes ? segment->bytes + at : bytes, writes ? bytes : segment->bytes + at, part);
            bytes += part;
        }
        at += part;
        length -= part;
    }
    return at;
}

/* kind: the bytes from RECORD_INFO on. A backup may have WAL that an earlier restore has screened. */
static bool screen_is_creation(const uint8_t *kind)
{
    return (kind[1] == MANAGER_TABLESPACE && (kind[0] & INFO_MASK) == INFO_CREATE) ||
           (kind[1] == MANAGER_XLOG && (kind[0] & INFO_MASK) == INFO_NOTHING);
}

static int screen_link(struct restore *restore, struct screened made, const char *location, struct err *err)
{
    const char *data = restore->places.data.text;
    struct control control = { 0 };
    struct path place;
    AUTO(buf) list = { .max = SETTINGS_BYTES_MAX };

    (void)file_read(copy_scratch(restore, "screened").text, &list, NULL);
    if (list.length == 0 || !memmem(list.bytes, list.length, &made, sizeof made))
        buf_put(&list, &made, sizeof made);
    int failed = control_read(data, &control, err);
    if (!failed)
        failed = file_replace(copy_scratch(restore, "screened").text, list.bytes, list.length, 0600, err);
    if (!failed)
        failed = source_link_tablespace(restore, (uint32_t)made.oid, location, &place, err);
    return failed
               ? failed
               : data_directory_make(
                     data, path_of("%s/PG_%u_%" PRIu32, place.text, restore->places.major, control.catalog).text, err);
}

/* Of a record that names no page. */
static const uint8_t *screen_find_data(const uint8_t *record)
{
    const uint8_t *data = record + RECORD_HEADER_BYTES;

    data += *data == DATA_ORIGIN ? 3 : 0;
    data += *data == DATA_TOP ? 1 + sizeof(uint32_t) : 0;
    return data + (*data == DATA_SHORT ? 2 : 1 + sizeof(uint32_t));
}

static bool screen_is_harmful(const uint8_t *kind)
{
    return (kind[1] == MANAGER_STANDBY && (kind[0] & INFO_MASK) == INFO_LOCK) || kind[1] == MANAGER_DATABASE ||
           (kind[1] == MANAGER_TABLESPACE && (kind[0] & INFO_MASK) != INFO_CREATE) ||
           (kind[1] == MANAGER_HEAP && (kind[0] & INFO_IN_PLACE) == INFO_IN_PLACE);
}

static void screen_take_commit(struct segment *segment)
{
    segment->has_commit = true;
    segment->harm.at = 0;
}

/* For a target's time. */
static void screen_watch_commits(const struct copy *copy, struct segment *segment, size_t at, const uint8_t *kind)
{
    uint8_t record[RECORD_BEGINNING_BYTES] = { 0 };
    unsigned operation = kind[0] & INFO_TRANSACTION_MASK;
    bool ends_transaction = kind[1] == MANAGER_TRANSACTION && operation <= INFO_LAST_WITH_TIME;
    int64_t time_us = 0;

    if (segment->has_later || copy->wish.target_kind != TARGET_TIME)
        return;
    if (segment->harm.at == 0 && segment->begin.at + at >= segment->floor.at && screen_is_harmful(kind))
        segment->harm.at = segment->begin.at + at;
    if (!ends_transaction && (kind[1] != MANAGER_XLOG || (kind[0] & INFO_MASK) != INFO_BACKUP_END))
        return;
    (void)screen_walk(segment, at, sizeof record, record, false);
    memcpy(&time_us, screen_find_data(record), sizeof time_us);
    segment->has_later = ends_transaction && operation != INFO_PREPARE && time_us > copy->wish.target_us - YEAR_2000_US;
    if (!segment->has_later)
        screen_take_commit(segment);
}

static void screen_note_prepared(const struct restore *restore, const struct segment *segment, size_t at)
{
    uint8_t record[RECORD_BEGINNING_BYTES + PREPARED_BYTES];

    memset(record, '?', sizeof record); /* a name that goes on in the next segment has no end then */
    (void)screen_walk(segment, at, sizeof record, record, false);
    inspect_note_prepared(restore, (struct lsn){ segment->begin.at + at }, u32_at(record, RECORD_XID),
                          screen_find_data(record));
}

/* A record with a wrong checksum is none, and one without a path is for a folder in pg_tblspc itself. */
static int screen_record(struct restore *restore, const struct segment *segment, size_t at, size_t length,
                         struct err *err)
{
    uint8_t record[CREATION_BYTES_MAX + 16] = { 0 };

    if (length > CREATION_BYTES_MAX || screen_walk(segment, at, length, record, false) > segment->size ||
        screen_checksum(record, length) != u32_at(record, RECORD_CHECKSUM))
        return 0;
    const uint8_t *data = screen_find_data(record);
    const char *location = (const char *)data + sizeof(uint32_t);
    if (location[0] != '/')
        return 0;
    record[RECORD_INFO] = (uint8_t)((record[RECORD_INFO] & ~INFO_MASK) | INFO_NOTHING);
    record[RECORD_MANAGER] = MANAGER_XLOG;
    uint32_t checksum = screen_checksum(record, length);
    memcpy(record + RECORD_CHECKSUM, &checksum, sizeof checksum);
    (void)screen_walk(segment, at, RECORD_HEADER_BYTES, record, true);
    return screen_link(restore, (struct screened){ { segment->begin.at + at }, u32_at(data, 0) }, location, err);
}

static int screen_refuse(const struct segment *segment, size_t at, struct err *err)
{
    return err_set(err, ERR_REFUSED,
                   "a tablespace was created near " LSN_FORMAT
                   ", and the copy cannot be given its own: name a later backup by --backup, or an earlier target",
                   LSN_PARTS((struct lsn){ segment->begin.at + at }));
}

/* The segment before may have had only 8 or 16 bytes of a header, and so not its kind. */
static bool screen_begins_within_creation(const struct segment *segment, size_t rest)
{
    for (size_t kind = 0; kind <= 8; kind += 8) {
        const uint8_t *at = segment->bytes + PAGE_HEADER_FIRST_BYTES + kind;
        if (at[1] == MANAGER_TABLESPACE && (at[0] & INFO_MASK) == INFO_CREATE && at[2] == 0 && at[3] == 0 &&
            ((at[8] == DATA_SHORT && rest == kind + 10 + at[9] && at[14] == '/') ||
             (at[8] == DATA_LONG && rest == kind + 13 + u32_at(at, 9) && at[17] == '/')))
            return true;
    }
    return false;
}

/* A record that a crash has torn is followed by a page that does not continue it. The next record begins there. */
static size_t screen_skip(const struct segment *segment, size_t at, size_t length)
{
    size_t end = screen_walk(segment, at, length, NULL, false);

    for (size_t page = at - at % PAGE_BYTES + PAGE_BYTES; page < end && page < segment->size; page += PAGE_BYTES)
        if (u32_at(segment->bytes + page, PAGE_CONTINUED) == 0)
            return page;
    return (end + 7) / 8 * 8;
}

/* only_looks: the server does not get this segment yet. */
static int screen_records(struct restore *restore, struct segment *segment, bool only_looks, struct err *err)
{
    size_t rest = u32_at(segment->bytes, PAGE_CONTINUED);
    int failed = !only_looks && screen_begins_within_creation(segment, rest) ? screen_refuse(segment, 0, err) : 0;

    for (size_t at = screen_skip(segment, 0, rest); !failed && at < segment->size;) {
        uint8_t header[RECORD_HEADER_BYTES] = { 0 };
        const uint8_t *kind = header + RECORD_INFO;
        bool has_kind = screen_walk(segment, at, sizeof header, header, false) <= segment->size;
        size_t length = u32_at(header, 0);
        if (length < RECORD_HEADER_BYTES)
            break;
        if (has_kind)
            screen_watch_commits(&restore->copy, segment, at, kind);
        else if (!segment->has_later) /* it may be a commit */
            screen_take_commit(segment);
        if (has_kind && !only_looks && restore->serves && kind[1] == MANAGER_TRANSACTION &&
            (kind[0] & INFO_TRANSACTION_MASK) == INFO_PREPARE)
            screen_note_prepared(restore, segment, at);
        if (has_kind && !only_looks && screen_is_creation(kind))
            failed = length <= CREATION_BYTES_MAX && at + length > segment->size
                         ? screen_refuse(segment, at, err)
                         : screen_record(restore, segment, at, length, err);
        at = screen_skip(segment, at, length);
    }
    return failed;
}

static void segment_release(struct segment *segment)
{
    if (segment->bytes)
        (void)munmap(segment->bytes, segment->size);
}

/* shares: changes go to the file. */
static int screen_open(struct segment *segment, const char *name, const char *path, bool shares, struct err *err)
{
    struct stat found = { 0 };
    void *bytes = MAP_FAILED;
    AUTO_FD file = open(path, (shares ? O_RDWR : O_RDONLY) | O_CLOEXEC);

    if (file >= 0 && fstat(file, &found) == 0)
        bytes = mmap(NULL, (size_t)found.st_size, PROT_READ | PROT_WRITE, shares ? MAP_SHARED : MAP_PRIVATE, file, 0);
    if (bytes == MAP_FAILED)
        return err_set_errno(err, errno, "could not read file '%s'", path);
    *segment = (struct segment){ .bytes = bytes, .size = (size_t)found.st_size };
    (void)wal_file_position(name, segment->size, &segment->begin);
    return 0;
}

static struct lsn screen_read_position(const struct restore *restore, const char *name)
{
    char bytes[sizeof(struct lsn) + 1] = { 0 };
    struct lsn at;

    (void)file_read_start(AT_FDCWD, copy_scratch(restore, name).text, bytes, sizeof bytes);
    memcpy(&at, bytes, sizeof at);
    return at;
}

struct lsn screen_read_end(const struct restore *restore)
{
    return screen_read_position(restore, "end");
}

void screen_begin(const struct restore *restore)
{
    (void)file_drop(copy_scratch(restore, "end").text, NULL);
    (void)file_drop(copy_scratch(restore, "passed").text, NULL);
}

/* The next commit is in a later segment, and after the target. A segment that the server has got whole stays so. */
static bool screen_looks_ahead(struct restore *restore, const struct segment *from)
{
    const struct path path = copy_scratch(restore, "ahead");
    bool is_later = false;

    if (screen_read_end(restore).at == from->harm.at)
        return true;
    if (!restore->serves || restore->descent.timeline.no == 0 ||
        screen_read_position(restore, "passed").at >= from->begin.at)
        return false;
    for (uint64_t i = 1; i <= AHEAD_SEGMENTS_MAX && !is_later; i++) {
        AUTO(segment) next = { 0 };
        const struct wal_name name = branches_name_segment(restore, (struct lsn){ from->begin.at + i * from->size });
        if (!supply_file(restore, name.text, path.text, NULL) ||
            screen_open(&next, name.text, path.text, false, NULL) < 0 || !next.bytes ||
            screen_records(restore, &next, true, NULL) < 0 || next.has_commit)
            break;
        is_later = next.has_later;
    }
    (void)file_drop(path.text, NULL);
    if (!is_later)
        (void)file_replace(copy_scratch(restore, "passed").text, &from->begin, sizeof from->begin, 0600, NULL);
    return is_later;
}

/* The server waits at that end as at the end of the archive. The file "end" tells replay.c that this is the target. */
int64_t screen_find_last_commit(const char *name, const char *path)
{
    AUTO(segment) segment = { 0 };
    int64_t last_us = 0;

    if (screen_open(&segment, name, path, false, NULL) < 0 || !segment.bytes || !page_is_known(segment.bytes))
        return 0;
    for (size_t at = screen_skip(&segment, 0, u32_at(segment.bytes, PAGE_CONTINUED)); at < segment.size;) {
        uint8_t record[RECORD_BEGINNING_BYTES] = { 0 };
        int64_t time_us = 0;
        (void)screen_walk(&segment, at, sizeof record, record, false);
        const size_t length = u32_at(record, 0);
        const unsigned operation = record[RECORD_INFO] & INFO_TRANSACTION_MASK;
        if (length < RECORD_HEADER_BYTES ||
            (record[RECORD_MANAGER] == MANAGER_XLOG && (record[RECORD_INFO] & INFO_MASK) == INFO_SWITCH))
            break;
        if (record[RECORD_MANAGER] == MANAGER_TRANSACTION && operation <= INFO_LAST_WITH_TIME &&
            operation != INFO_PREPARE && screen_walk(&segment, at, length, NULL, false) <= segment.size)
            memcpy(&time_us, screen_find_data(record), sizeof time_us);
        if (time_us > 0 && time_us < INT64_MAX - YEAR_2000_US)
            last_us = time_us + YEAR_2000_US;
        at = screen_skip(&segment, at, length);
    }
    return last_us;
}

int screen_segment(struct restore *restore, const char *name, const char *path, struct err *err)
{
    AUTO(segment) segment = { 0 };
    struct control control;

    int failed = screen_open(&segment, name, path, true, err);
    if (failed || !segment.bytes)
        return failed;
    if (!page_is_known(segment.bytes))
        return err_set(err, ERR_REFUSED, "%s is of a version of PostgreSQL that this raftmgr does not know", name);
    bool knows = control_read_whole(restore->places.data.text, &control, NULL) == 0;
    segment.floor = knows ? lsn_max(control.minimum, control.backup_end) : (struct lsn){ UINT64_MAX };
    failed = screen_records(restore, &segment, false, err);
    if (failed || segment.harm.at == 0 || (!segment.has_later && !screen_looks_ahead(restore, &segment)))
        return failed;
    size_t from = wal_record_end(segment.harm.at, 1, segment.size) - 1 - segment.begin.at;
    memset(segment.bytes + from, 0, segment.size - from);
    return file_replace(copy_scratch(restore, "end").text, &segment.harm, sizeof segment.harm, 0600, err);
}

bool screen_settle(const struct restore *restore, bool remove)
{
    uint64_t segment_bytes = restore->copy.segment_bytes;
    struct lsn base = restore->copy.base.lsn;
    struct screened made;
    bool in_last_segment = false;
    AUTO(buf) list = { .max = SETTINGS_BYTES_MAX };

    (void)file_read(copy_scratch(restore, "screened").text, &list, NULL);
    for (size_t at = 0; at + sizeof made <= list.length; at += sizeof made) {
        memcpy(&made, list.bytes + at, sizeof made);
        if (made.at.at >= base.at && remove)
            (void)file_drop(path_of("%s/pg_tblspc/%" PRIu64, restore->places.data.text, made.oid).text, NULL);
        in_last_segment |= made.at.at < base.at && made.at.at / segment_bytes == base.at / segment_bytes;
    }
    return in_last_segment;
}
