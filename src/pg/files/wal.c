/* wal.c - segment files and the control file. See wal.h. */
#include "pg/files/wal.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/crc.h"
#include "base/file.h"
#include "base/path.h"
#include "pg/files/data_directory.h"
#include "pg/files/wal_page.h"

_Static_assert(_Alignof(uint64_t) == 8, "PostgreSQL's files have other offsets on this architecture, such as i386");

/* ControlFileData and CheckPoint of PostgreSQL 13 to 19, which keep these fields in front (catalog/pg_control.h). */
#define AT_SYSTEM_IDENTIFIER 0
#define AT_VERSION 8
#define AT_STATE 16
#define AT_CHECKPOINT 32
#define AT_REDO 40
#define AT_TIMELINE 48
/* From minRecoveryPoint on. Where that is depends on the version of the file. */
#define FROM_MINIMUM_TIMELINE 8
#define FROM_BACKUP_START 16
#define FROM_BACKUP_END 24
#define CONTROL_BYTES_NEEDED 176
#define CONTROL_BYTES_USED_MAX 512
#define CONTROL_BYTES_MAX 16384
#define CONTROL_VERSION_MIN 1300
#define CONTROL_VERSION_MAX 1999

static const struct {
    uint32_t version;
    size_t at_minimum;
} control_layouts[] = {
    { 1300, 136 }, /* PostgreSQL 13 to 16 */
    { 1700, 136 },
    { 1800, 136 },
    { 1905, 144 },
};

#define RECORD_SHUTDOWN 0x00 /* this record or one of the next two begins a timeline, and has the time */
#define RECORD_END_OF_RECOVERY 0x90
#define RECORD_OVERWRITE 0xD0
#define RECORD_CHECKSUM 20
#define RECORD_REDO 26 /* of a checkpoint: the first field of its data, behind a short data header */

static uint32_t wal_u32_at(const uint8_t *bytes, size_t at)
{
    uint32_t value;
    memcpy(&value, bytes + at, sizeof value); /* written by this machine in its own byte order */
    return value;
}

static uint64_t wal_u64_at(const uint8_t *bytes, size_t at)
{
    uint64_t value;
    memcpy(&value, bytes + at, sizeof value);
    return value;
}

/* Where the minimum recovery point is; 0: not known for this version. */
static size_t control_find_minimum(uint32_t version)
{
    for (size_t i = 0; i < ARRAY_LEN(control_layouts); i++)
        if (control_layouts[i].version == version)
            return control_layouts[i].at_minimum;
    return 0;
}

int control_parse(const void *bytes, size_t length, struct control *ret, struct err *err)
{
    const uint8_t *from = bytes;

    if (length < CONTROL_BYTES_NEEDED)
        return err_set(err, ERR_CORRUPT, "the control file has only %zu bytes", length);
    uint32_t version = wal_u32_at(from, AT_VERSION);
    if (version < CONTROL_VERSION_MIN || version > CONTROL_VERSION_MAX)
        return err_set(err, ERR_CORRUPT, "the control file has the unknown version %" PRIu32, version);
    uint32_t state = wal_u32_at(from, AT_STATE);
    if (state > CONTROL_IN_PRODUCTION)
        return err_set(err, ERR_CORRUPT, "the control file shows the unknown state %" PRIu32, state);
    *ret = (struct control){
        .system_identifier = wal_u64_at(from, AT_SYSTEM_IDENTIFIER),
        .state = state,
        .checkpoint = { wal_u64_at(from, AT_CHECKPOINT) },
        .redo = { wal_u64_at(from, AT_REDO) },
        .timeline = { wal_u32_at(from, AT_TIMELINE) },
    };
    size_t at_minimum = control_find_minimum(version);
    if (at_minimum > 0) {
        ret->minimum.at = wal_u64_at(from, at_minimum);
        ret->minimum_timeline.no = wal_u32_at(from, at_minimum + FROM_MINIMUM_TIMELINE);
        ret->backup_start.at = wal_u64_at(from, at_minimum + FROM_BACKUP_START);
        ret->backup_end.at = wal_u64_at(from, at_minimum + FROM_BACKUP_END);
    }
    return 0;
}

int wal_read_at(const char *path, uint64_t offset, void *bytes, size_t length, struct err *err)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);

    if (fd < 0 && errno == ENOENT)
        return err_set(err, ERR_NOT_FOUND, "file '%s' does not exist", path);
    if (fd < 0)
        return err_set_errno(err, errno, "could not open file '%s'", path);
    ssize_t got = pread(fd, bytes, length, (off_t)offset);
    int number = got < 0 ? errno : 0;
    (void)close(fd);
    if (number)
        return err_set_errno(err, number, "could not read file '%s'", path);
    if ((size_t)got != length)
        return err_set(err, ERR_CORRUPT, "file '%s' is too short", path);
    return 0;
}

int control_read(const char *data_directory, struct control *ret, struct err *err)
{
    uint8_t bytes[CONTROL_BYTES_NEEDED];

    int failed = wal_read_at(path_of("%s/global/pg_control", data_directory).text, 0, bytes, sizeof bytes, err);
    return failed ? failed : control_parse(bytes, sizeof bytes, ret, err);
}

/* The checksum is the last field, and covers all before it. 0: there is no such field. */
static size_t control_find_checksum(const struct buf *file)
{
    for (size_t at = CONTROL_BYTES_NEEDED; at < CONTROL_BYTES_USED_MAX && at + 4 <= file->length; at += 4)
        if (crc_of(file->bytes, at) == wal_u32_at(file->bytes, at))
            return at;
    return 0;
}

int control_note_recovered(const char *data_directory, struct lsn end, struct err *err)
{
    const struct path path = path_of("%s/global/pg_control", data_directory);
    const uint32_t state = CONTROL_SHUT_DOWN_IN_RECOVERY;
    struct control control = { 0 };
    AUTO(buf) file;

    buf_init(&file, CONTROL_BYTES_MAX);
    int failed = file_read(path.text, &file, err);
    if (!failed)
        failed = control_parse(file.bytes, file.length, &control, err);
    if (failed)
        return failed;
    size_t at_minimum = control_find_minimum(wal_u32_at(file.bytes, AT_VERSION));
    size_t at_checksum = control_find_checksum(&file);
    if (at_minimum == 0 || at_checksum == 0)
        return err_set(err, ERR_CORRUPT, "the control file has an unknown version, or a wrong checksum");
    memcpy(file.bytes + AT_STATE, &state, sizeof state);
    memcpy(file.bytes + at_minimum, &end.at, sizeof end.at);
    memcpy(file.bytes + at_minimum + FROM_MINIMUM_TIMELINE, &control.timeline.no, sizeof control.timeline.no);
    uint32_t checksum = crc_of(file.bytes, at_checksum);
    memcpy(file.bytes + at_checksum, &checksum, sizeof checksum);
    return data_directory_write(data_directory, path.text, file.bytes, file.length, err);
}

void wal_name(struct timeline timeline, struct lsn at, uint64_t segment_bytes, char *name)
{
    uint64_t per_file = UINT64_C(0x100000000) / segment_bytes;
    uint64_t segment = at.at / segment_bytes;

    (void)snprintf(name, WAL_NAME_SIZE, "%08" PRIX32 "%08" PRIX32 "%08" PRIX32, timeline.no,
                   (uint32_t)(segment / per_file), (uint32_t)(segment % per_file));
}

bool wal_name_parse(const char *name, struct timeline *ret_timeline, uint64_t *ret_high, uint64_t *ret_low)
{
    uint32_t part[3];

    if (strlen(name) != WAL_NAME_SIZE - 1 || strspn(name, "0123456789ABCDEF") != WAL_NAME_SIZE - 1 ||
        sscanf(name, "%8" SCNx32 "%8" SCNx32 "%8" SCNx32, &part[0], &part[1], &part[2]) != 3)
        return false;
    ret_timeline->no = part[0];
    *ret_high = part[1];
    *ret_low = part[2];
    return true;
}

int wal_segment_bytes(const char *data_directory, uint64_t *ret, struct err *err)
{
    AUTO(folder) files = folder_of(path_of("%s/pg_wal", data_directory).text);

    while (folder_next(&files)) {
        int64_t size = wal_file_is_segment(files.name) ? file_size(files.path.text) : 0;
        if (size >= 1024 * 1024 && (size & (size - 1)) == 0) {
            *ret = (uint64_t)size;
            return 0;
        }
    }
    return files.error ? folder_end(&files, 0, err)
                       : err_set(err, ERR_NOT_FOUND, "there is no WAL segment in '%s/pg_wal'", data_directory);
}

bool wal_exists(const char *data_directory, struct timeline timeline, struct lsn at, uint64_t segment_bytes)
{
    char name[WAL_NAME_SIZE];

    wal_name(timeline, at, segment_bytes, name);
    return file_exists(path_of("%s/pg_wal/%s", data_directory, name).text);
}

bool wal_is_written(const char *data_directory, const char *name, uint64_t segment_bytes)
{
    struct timeline timeline;
    uint64_t high;
    uint64_t low;
    uint64_t address;

    return !wal_name_parse(name, &timeline, &high, &low) ||
           wal_read_at(path_of("%s/pg_wal/%s", data_directory, name).text, PAGE_ADDRESS, &address, sizeof address,
                       NULL) < 0 ||
           address == (high << 32) + low * segment_bytes;
}

uint64_t wal_record_end(uint64_t at, uint64_t length, uint64_t segment_bytes)
{
    while (length > 0) {
        if (at % PAGE_BYTES == 0)
            at += at % segment_bytes == 0 ? PAGE_HEADER_FIRST_BYTES : PAGE_HEADER_BYTES;
        uint64_t room = PAGE_BYTES - at % PAGE_BYTES;
        uint64_t take = length < room ? length : room;
        at += take;
        length -= take;
    }
    return at;
}

static int wal_read_wal(const char *data_directory, struct timeline timeline, uint64_t at, uint64_t segment_bytes,
                        void *bytes, size_t length, struct err *err)
{
    char name[WAL_NAME_SIZE];

    wal_name(timeline, (struct lsn){ at }, segment_bytes, name);
    return wal_read_at(path_of("%s/pg_wal/%s", data_directory, name).text, at % segment_bytes, bytes, length, err);
}

/* The record fills its segment up: pg_switch_wal() writes it. */
static bool wal_is_switch(const char *data_directory, struct timeline timeline, uint64_t at, uint64_t segment_bytes)
{
    uint8_t info = 0;
    uint8_t manager = 1;

    /* A page header may lie between the parts of a record's header. */
    return wal_read_wal(data_directory, timeline, wal_record_end(at, RECORD_INFO + 1, segment_bytes) - 1, segment_bytes,
                        &info, 1, NULL) == 0 &&
           wal_read_wal(data_directory, timeline, wal_record_end(at, RECORD_MANAGER + 1, segment_bytes) - 1,
                        segment_bytes, &manager, 1, NULL) == 0 &&
           manager == 0 && (info & 0xF0) == RECORD_SWITCH;
}

uint64_t wal_read_stamp(const char *data_directory, struct timeline timeline, struct lsn at, struct lsn end,
                        uint64_t segment_bytes)
{
    uint8_t kind[2] = { 0, 1 }; /* RECORD_INFO and RECORD_MANAGER */
    uint32_t checksum = 0;
    /* Records are aligned, so no page header lies within these fields. */
    uint64_t kind_at = wal_record_end(at.at, RECORD_INFO + 1, segment_bytes) - 1;
    uint64_t checksum_at = kind_at - RECORD_INFO + RECORD_CHECKSUM;

    if (checksum_at + sizeof checksum > end.at ||
        wal_read_wal(data_directory, timeline, kind_at, segment_bytes, kind, sizeof kind, NULL) < 0 ||
        wal_read_wal(data_directory, timeline, checksum_at, segment_bytes, &checksum, sizeof checksum, NULL) < 0)
        return 0;
    uint8_t info = kind[0] & 0xF0;
    bool begins = info == RECORD_SHUTDOWN || info == RECORD_END_OF_RECOVERY || info == RECORD_OVERWRITE;
    return kind[1] == 0 && begins ? checksum : 0;
}

struct lsn wal_read_redo(const char *data_directory, struct timeline timeline, struct lsn at, uint64_t segment_bytes)
{
    uint8_t bytes[sizeof(uint64_t)];

    /* A page header may lie between any two of them. */
    for (size_t i = 0; i < sizeof bytes; i++)
        if (wal_read_wal(data_directory, timeline, wal_record_end(at.at, RECORD_REDO + i + 1, segment_bytes) - 1,
                         segment_bytes, &bytes[i], 1, NULL) < 0)
            return (struct lsn){ 0 };
    uint64_t redo = wal_u64_at(bytes, 0);
    return (struct lsn){ redo <= at.at ? redo : 0 };
}

int wal_read_record_end(const char *data_directory, struct timeline timeline, struct lsn at, uint64_t segment_bytes,
                        struct lsn *ret_end, struct err *err)
{
    uint32_t length = 0;
    int failed = wal_read_wal(data_directory, timeline, at.at, segment_bytes, &length, sizeof length, err);

    if (failed)
        return failed;
    if (length < RECORD_BYTES_MIN || length > RECORD_BYTES_MAX)
        return err_set(err, ERR_CORRUPT, "there is no WAL record at %" PRIX32 "/%" PRIX32, (uint32_t)(at.at >> 32),
                       (uint32_t)at.at);
    ret_end->at = wal_record_end(at.at, (length + 7) & ~UINT64_C(7), segment_bytes);
    if (wal_is_switch(data_directory, timeline, at.at, segment_bytes))
        ret_end->at += (segment_bytes - ret_end->at % segment_bytes) % segment_bytes;
    return 0;
}

int control_end(const char *data_directory, const struct control *control, struct lsn *ret_end, struct err *err)
{
    uint64_t segment_bytes = 1;
    int failed = wal_segment_bytes(data_directory, &segment_bytes, err);

    return failed ? failed
                  : wal_read_record_end(data_directory, control->timeline, control->checkpoint, segment_bytes, ret_end,
                                        err);
}
