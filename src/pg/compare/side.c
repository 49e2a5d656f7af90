/* side.c - see side.h. */
#include "pg/compare/side.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "core/wal/wal_files.h"
#include "pg/files/formats_data.h"
#include "pg/files/wal.h"

#define SQL_BYTES_MAX (16U << 20)
#define CONTROL_BYTES 512
#define CONTROL_READS_MAX 5 /* a running server overwrites the file in place */
#define SEGMENT_BYTES_USUAL (16U << 20)
#define UNREADABLE_BYTE 0xFF

/* A cursor gives binary values without the extended protocol, which a walsender lacks. */
#define FETCH_BEGIN "DECLARE raftmgr BINARY NO SCROLL CURSOR FOR "
#define FETCH_END "; FETCH ALL FROM raftmgr"

struct span {
    uint64_t at;
    size_t length;
};

/* Takes ownership of the statement, which lacks FETCH_END. Returns NULL after a failure. */
static PGresult *side_fetch(struct side *side, struct buf *sql, uint32_t count)
{
    buf_put(sql, FETCH_END, sizeof FETCH_END);
    assert(!sql->failed);
    PGresult *rows = side->err.code ? NULL : PQexec(side->server, (const char *)sql->bytes);
    buf_release(sql);
    if (side->err.code || (PQresultStatus(rows) == PGRES_TUPLES_OK && PQntuples(rows) == (int)count))
        return rows;
    const char *state = PQresultErrorField(rows, PG_DIAG_SQLSTATE);
    const char *message = PQresultErrorField(rows, PG_DIAG_MESSAGE_PRIMARY);
    const bool passes = !state || strncmp(state, "57", 2) == 0 || strncmp(state, "40", 2) == 0; /* it was canceled */
    (void)client_set_error(&side->err, passes ? ERR_DB_CONN : ERR_DB_QUERY, "could not read its files",
                           message ? message : PQerrorMessage(side->server));
    PQclear(rows);
    return NULL;
}

static size_t side_fetch_spans(struct side *side, const char *path, const struct span *spans, uint32_t count,
                               uint8_t *ret_bytes)
{
    struct buf sql = { .max = SQL_BYTES_MAX };
    size_t done = 0;

    buf_print(&sql, FETCH_BEGIN "SELECT pg_read_binary_file('%s', at, length, true) FROM (VALUES ", path);
    for (uint32_t i = 0; i < count; i++)
        buf_print(&sql, "%s(%" PRIu64 "::int8, %zu::int8)", i ? "," : "", spans[i].at, spans[i].length);
    buf_add(&sql, ") AS span(at, length)");
    AUTO_ROWS rows = side_fetch(side, &sql, count);
    for (uint32_t i = 0; rows && i < count; i++) {
        const size_t length = (size_t)PQgetlength(rows, (int)i, 0);
        if (length > spans[i].length)
            break;
        memcpy(ret_bytes + done, PQgetvalue(rows, (int)i, 0), length);
        done += length;
        if (length < spans[i].length)
            break;
    }
    return done;
}

static size_t side_pread_spans(struct side *side, const char *path, const struct span *spans, uint32_t count,
                               uint8_t *ret_bytes)
{
    const struct path whole = path_of("%s/%s", side->directory, path);
    AUTO_FD file = open(whole.text, O_RDONLY | O_CLOEXEC);
    size_t done = 0;

    if (file < 0 && errno == ENOENT)
        return 0;
    for (uint32_t i = 0; i < count && !side->err.code; i++) {
        ssize_t length = file < 0 ? -1 : pread(file, ret_bytes + done, spans[i].length, (off_t)spans[i].at);
        if (length < 0 && !side->is_own) {
            (void)err_set_errno(&side->err, errno, "could not read '%s'", whole.text);
            break;
        }
        if (length < 0) {
            memset(ret_bytes + done, UNREADABLE_BYTE, spans[i].length);
            length = (ssize_t)spans[i].length;
        }
        done += (size_t)length;
        if ((size_t)length < spans[i].length)
            break;
    }
    return done;
}

/* Puts the spans behind each other, until the file ends. */
static size_t side_read_spans(struct side *side, const char *path, const struct span *spans, uint32_t count,
                              uint8_t *ret_bytes)
{
    if (count == 0)
        return 0;
    return (side->server ? side_fetch_spans : side_pread_spans)(side, path, spans, count, ret_bytes);
}

size_t side_read(struct side *side, const char *path, uint64_t at, void *ret_bytes, size_t length)
{
    return side_read_spans(side, path, &(struct span){ at, length }, 1, ret_bytes);
}

uint32_t side_read_blocks(struct side *side, const char *path, const uint32_t *blocks, uint32_t count,
                          uint8_t *ret_pages)
{
    const size_t bytes = side->control.block_bytes;
    struct span spans[SIDE_BLOCKS_MAX];
    uint32_t used = 0;

    assert(count <= SIDE_BLOCKS_MAX);
    for (uint32_t i = 0; i < count; i++) {
        if (i > 0 && blocks[i] == blocks[i - 1] + 1)
            spans[used - 1].length += bytes;
        else
            spans[used++] = (struct span){ blocks[i] * bytes, bytes };
    }
    return (uint32_t)(side_read_spans(side, path, spans, used, ret_pages) / bytes);
}

static void side_fetch_sizes(struct side *side, const char *folder, const char *names, int64_t *ret_sizes,
                             uint32_t count)
{
    struct buf sql = { .max = SQL_BYTES_MAX };

    buf_print(&sql, FETCH_BEGIN "SELECT (pg_stat_file('%s/' || name, true)).size FROM unnest('{", folder);
    buf_add(&sql, names);
    buf_add(&sql, "}'::text[]) AS name");
    AUTO_ROWS rows = side_fetch(side, &sql, count);
    for (uint32_t i = 0; rows && i < count; i++)
        if (PQgetlength(rows, (int)i, 0) == sizeof *ret_sizes)
            ret_sizes[i] = (int64_t)be64toh(u64_at(PQgetvalue(rows, (int)i, 0), 0));
}

void side_read_sizes(struct side *side, const char *folder, const char *names, int64_t *ret_sizes, uint32_t count)
{
    struct stat found;

    for (uint32_t i = 0; i < count; i++)
        ret_sizes[i] = -1;
    if (side->server) {
        side_fetch_sizes(side, folder, names, ret_sizes, count);
        return;
    }
    for (uint32_t i = 0; i < count && !side->err.code; i++) {
        const size_t length = strcspn(names, ",");
        const struct path path = path_of("%s/%s/%.*s", side->directory, folder, (int)length, names);
        names += length + 1;
        if (stat(path.text, &found) == 0)
            ret_sizes[i] = found.st_size;
        else if (errno != ENOENT)
            (void)err_set_errno(&side->err, errno, "could not look at '%s'", path.text);
    }
}

struct path side_folder(const struct side *side, uint32_t space, uint32_t database)
{
    if (space == OID_OF_GLOBAL_SPACE)
        return path_of("global");
    if (space == OID_OF_DEFAULT_SPACE)
        return path_of("base/%" PRIu32, database);
    return path_of("pg_tblspc/%" PRIu32 "/PG_%u_%" PRIu32 "/%" PRIu32, space, side->major, side->control.catalog,
                   database);
}

struct path side_file(const char *folder, uint32_t file, uint32_t segment)
{
    return segment ? path_of("%s/%" PRIu32 ".%" PRIu32, folder, file, segment) : path_of("%s/%" PRIu32, folder, file);
}

/* pg_upgrade renames the control file of the old data. */
static void side_read_control(struct side *side)
{
    uint8_t bytes[CONTROL_BYTES];

    side->has_control = false;
    for (int i = 0; i < CONTROL_READS_MAX && !side->has_control; i++) {
        size_t length = side_read(side, "global/pg_control", 0, bytes, sizeof bytes);
        if (length == 0 && side->is_own)
            length = side_read(side, "global/pg_control.old", 0, bytes, sizeof bytes);
        side->has_control = control_parse(bytes, length, &side->control, NULL) == 0;
    }
    struct control *control = &side->control;
    if (control->block_bytes == 0 || control->block_bytes > BLOCK_BYTES_MAX || control->blocks_a_file == 0) {
        control->block_bytes = BLOCK_BYTES_USUAL;
        control->blocks_a_file = BLOCKS_A_FILE_USUAL;
    }
    if (control->segment_bytes == 0)
        control->segment_bytes = SEGMENT_BYTES_USUAL;
}

/* The control file of a running standby learns of a new timeline only when a page is written. */
static void side_read_history(struct side *side)
{
    const struct control *control = &side->control;
    struct timeline timeline =
        control->minimum_timeline.no > control->timeline.no ? control->minimum_timeline : control->timeline;

    if (side->runs && side->directory)
        timeline = history_promoted(side->directory, timeline);
    if (timeline.no == side->timeline.no)
        return;
    char *text = malloc(HISTORY_BYTES_MAX);
    assert(text);
    const struct path path = path_of("pg_wal/%s", wal_file_name_history(timeline).text);
    side->timeline = timeline;
    side->history.count = 0;
    (void)history_parse(text, side_read(side, path.text, 0, text, HISTORY_BYTES_MAX), timeline, &side->history, NULL);
    free(text);
}

void side_open(struct side *side)
{
    char version[16] = "";

    assert(!side->directory != !side->server);
    (void)side_read(side, "PG_VERSION", 0, version, sizeof version - 1);
    side->major = (unsigned)strtoul(version, NULL, 10);
    side_read_control(side);
    if (side->has_control)
        side_read_history(side);
}
