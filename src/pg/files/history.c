/* history.c - timeline histories: finds the timeline of a position, and makes placeholders for numbers. See wal.h. */
#include <errno.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/file.h"
#include "core/history.h"
#include "pg/files/data_directory.h"
#include "pg/files/wal.h"

#define HISTORY_PATH_SIZE (PATH_SIZE + 64)
#define RESERVED_TEXT "1\t0/28\treserved\n" /* R9 */
#define RESERVED_SPAN_MAX 10000             /* a greater distance can only be a mistake */

static void history_path(const char *data_directory, struct timeline timeline, char *path)
{
    (void)snprintf(path, HISTORY_PATH_SIZE, "%s/pg_wal/%08" PRIX32 ".history", data_directory, timeline.no);
}

/* PostgreSQL's own note about archiving the file: "ready" or "done". */
static void history_status_path(const char *data_directory, struct timeline timeline, const char *status, char *path)
{
    (void)snprintf(path, HISTORY_PATH_SIZE, "%s/pg_wal/archive_status/%08" PRIX32 ".history.%s", data_directory,
                   timeline.no, status);
}

int history_read(const char *data_directory, struct timeline timeline, struct history *ret, struct err *err)
{
    char path[HISTORY_PATH_SIZE];
    AUTO(buf) text;

    buf_init(&text, HISTORY_BYTES_MAX);
    if (timeline.no == 1) {
        *ret = (struct history){ 0 };
        return 0;
    }
    history_path(data_directory, timeline, path);
    int failed = file_read(path, &text, err);
    if (failed)
        return failed;
    failed = history_parse((const char *)text.bytes, text.length, timeline, ret, err);
    return failed ? err_wrap(err, "file '%s' is not a timeline history", path) : 0;
}

struct timeline history_timeline_at(const struct history *history, struct timeline timeline, struct lsn end)
{
    for (uint32_t i = 0; i < history->count; i++) {
        if (end.at <= history->rows[i].end.at)
            return history->rows[i].timeline;
    }
    return timeline;
}

bool history_exists(const char *data_directory, struct timeline timeline)
{
    char path[HISTORY_PATH_SIZE];

    history_path(data_directory, timeline, path);
    return file_exists(path);
}

/*
 * Writes one file, and gives it the other numbers as further names. After thousands of failed elections, a file for
 * each number would take longer to sync than a lease lasts.
 */
int history_reserve(const char *data_directory, struct timeline own, struct timeline reserved, struct err *err)
{
    char path[HISTORY_PATH_SIZE];
    char first[HISTORY_PATH_SIZE] = "";

    if (own.no == 0 || reserved.no <= own.no || reserved.no - own.no > RESERVED_SPAN_MAX)
        return err_set(err, ERR_REFUSED, "timeline %" PRIu32 " cannot follow timeline %" PRIu32, reserved.no, own.no);
    if (history_exists(data_directory, reserved))
        return err_set(err, ERR_REFUSED, "timeline %" PRIu32 " exists already", reserved.no);
    for (uint32_t no = own.no + 1; no < reserved.no; no++) {
        if (history_exists(data_directory, (struct timeline){ no }))
            continue;
        history_status_path(data_directory, (struct timeline){ no }, "done", path);
        (void)unlink(path); /* of an earlier file with this name */
        history_path(data_directory, (struct timeline){ no }, path);
        if (first[0] && link(first, path) == 0)
            continue;
        int failed = data_directory_write(data_directory, path, RESERVED_TEXT, strlen(RESERVED_TEXT), err);
        if (failed)
            return failed;
        (void)text_copy(first, sizeof first, path);
    }
    return first[0] ? file_sync_parent(first, err) : 0;
}

static bool history_descends(const struct history *history, struct timeline known, struct lsn end)
{
    bool found = false;

    for (uint32_t i = 0; i < history->count; i++)
        found = found || history->rows[i].timeline.no == known.no;
    return found && history->rows[history->count - 1].end.at < end.at;
}

struct timeline history_follow(const char *data_directory, struct timeline known, struct lsn end,
                               uint64_t segment_bytes)
{
    struct timeline best = known;
    struct timeline next = { known.no + 1 };
    struct history history;

    if (known.no == 0 || end.at == 0 || segment_bytes == 0)
        return known;
    for (; history_exists(data_directory, next); next.no++) {
        if (wal_exists(data_directory, next, (struct lsn){ end.at - 1 }, segment_bytes) &&
            history_read(data_directory, next, &history, NULL) == 0 && history_descends(&history, best, end))
            best = next;
    }
    return best;
}

struct timeline history_promoted(const char *data_directory, struct timeline known)
{
    const struct lsn any = { UINT64_MAX };
    struct timeline best = known;
    struct timeline next = { known.no + 1 };
    struct history history;
    uint64_t segment_bytes;

    if (wal_segment_bytes(data_directory, &segment_bytes, NULL) < 0)
        return known;
    for (; history_exists(data_directory, next); next.no++) {
        if (history_read(data_directory, next, &history, NULL) == 0 && history_descends(&history, best, any) &&
            wal_exists(data_directory, next, history.rows[history.count - 1].end, segment_bytes))
            best = next;
    }
    return best;
}

static bool history_is_placeholder(const char *path)
{
    AUTO(buf) text;

    buf_init(&text, HISTORY_BYTES_MAX);
    return file_read(path, &text, NULL) == 0 && text.length == strlen(RESERVED_TEXT) &&
           memcmp(text.bytes, RESERVED_TEXT, text.length) == 0;
}

int history_clean(const char *data_directory, struct timeline own, struct err *err)
{
    char path[HISTORY_PATH_SIZE];
    struct timeline newest = own;

    while (history_exists(data_directory, (struct timeline){ newest.no + 1 }))
        newest.no++;
    for (; newest.no > own.no; newest.no--) {
        history_path(data_directory, newest, path);
        if (!history_is_placeholder(path))
            return 0;
        if (unlink(path) < 0)
            return err_set_errno(err, errno, "could not remove file '%s'", path);
    }
    return 0;
}
