/* history.c - timeline histories: finds the timeline of a position, and makes placeholders for numbers. See wal.h. */

#include "core/wal/history.h"
#include "base/buf.h"
#include "base/file.h"
#include "pg/files/data_directory.h"
#include "pg/files/wal.h"

#define RESERVED_TEXT "1\t0/28" HISTORY_RESERVED /* R9 */
#define STAMP_WITHIN_BYTES 128                   /* of the beginning of its timeline, page headers included */
#define RESERVED_SPAN_MAX 10000                  /* a greater distance can only be a mistake */

struct path history_path(const char *data_directory, struct timeline timeline)
{
    return path_of("%s/pg_wal/%08" PRIX32 ".history", data_directory, timeline.no);
}

/* PostgreSQL's own note about archiving the file: "ready" or "done". */
static struct path history_status_path(const char *data_directory, struct timeline timeline, const char *status)
{
    return path_of("%s/pg_wal/archive_status/%08" PRIX32 ".history.%s", data_directory, timeline.no, status);
}

int history_read(const char *data_directory, struct timeline timeline, struct history *ret, struct err *err)
{
    AUTO(buf) text = { .max = HISTORY_BYTES_MAX };

    if (timeline.no == 1) {
        *ret = (struct history){ 0 };
        return 0;
    }
    const struct path path = history_path(data_directory, timeline);
    int failed = file_read(path.text, &text, err);
    if (failed)
        return failed;
    failed = history_parse((const char *)text.bytes, text.length, timeline, ret, err);
    return failed ? err_wrap(err, "file '%s' is not a timeline history", path.text) : 0;
}

struct history_rows history_read_whole(const char *data_directory, struct timeline timeline, struct buf *storage)
{
    AUTO(buf) text = { .max = HISTORY_BYTES_MAX };

    if (file_read(history_path(data_directory, timeline).text, &text, NULL) < 0 || text.length == 0)
        return (struct history_rows){ 0 };
    return history_parse_whole((const char *)text.bytes, text.length, storage);
}

/* If a later timeline begins in the same segment, pg_wal may have only that one's file. */
static uint64_t history_find_stamp(const char *data_directory, const struct history *history, struct timeline timeline,
                                   uint32_t row, struct lsn end, uint64_t segment_bytes)
{
    struct lsn begin = history->rows[row].end;
    uint64_t segment = (begin.at + STAMP_WITHIN_BYTES) / segment_bytes;
    uint64_t stamp = 0;

    for (uint32_t i = row + 1; i <= history->count && stamp == 0; i++) {
        if (history->rows[i - 1].end.at / segment_bytes > segment)
            break;
        if (i == history->count || lsn_cmp(history->rows[i].end, begin) > 0)
            stamp = wal_read_stamp(data_directory, i < history->count ? history->rows[i].timeline : timeline, begin,
                                   end, segment_bytes);
    }
    return stamp;
}

void history_read_stamps(const char *data_directory, struct history *history, struct timeline timeline, struct lsn end,
                         struct lsn *from)
{
    uint64_t segment_bytes = 0;
    struct lsn tried = *from;

    for (uint32_t i = 0; i < history->count && lsn_cmp(history->rows[i].end, end) < 0; i++) {
        struct history_row *row = &history->rows[i];
        if (lsn_cmp(row->end, tried) < 0)
            continue;
        if (segment_bytes == 0 && wal_segment_bytes(data_directory, &segment_bytes, NULL) < 0)
            return;
        row->stamp = history_find_stamp(data_directory, history, timeline, i, end, segment_bytes);
        if (row->stamp != 0 || end.at - row->end.at > STAMP_WITHIN_BYTES)
            from->at = row->end.at + 1;
    }
}

bool history_exists(const char *data_directory, struct timeline timeline)
{
    return file_exists(history_path(data_directory, timeline).text);
}

/*
 * Writes one file, and gives it the other numbers as further names. After thousands of failed elections, a file for
 * each number would take longer to sync than a lease lasts.
 */
static int history_hold_places(const char *data_directory, uint32_t from, uint32_t below, struct err *err)
{
    struct path first = { "" };

    for (uint32_t no = from; no < below; no++) {
        if (history_exists(data_directory, (struct timeline){ no }))
            continue;
        /* An earlier file with this name may have left it. */
        (void)file_drop(history_status_path(data_directory, (struct timeline){ no }, "done").text, NULL);
        const struct path path = history_path(data_directory, (struct timeline){ no });
        if (first.text[0] && file_link(first.text, path.text, 0, NULL) == 0)
            continue;
        int failed = data_directory_write(data_directory, path.text, RESERVED_TEXT, strlen(RESERVED_TEXT), err);
        if (failed)
            return failed;
        first = path;
    }
    return first.text[0] ? file_sync_parent(first.text, err) : 0;
}

int history_reserve(const char *data_directory, struct timeline own, struct timeline reserved, struct err *err)
{
    if (own.no == 0 || reserved.no <= own.no || reserved.no - own.no > RESERVED_SPAN_MAX)
        return err_set(err, ERR_REFUSED, "timeline %" PRIu32 " cannot follow timeline %" PRIu32, reserved.no, own.no);
    if (history_exists(data_directory, reserved))
        return err_set(err, ERR_REFUSED, "timeline %" PRIu32 " exists already", reserved.no);
    return history_hold_places(data_directory, own.no + 1, reserved.no, err);
}

/* The ancestors come first: after a crash, a placeholder must not be found in the place of one. */
int history_recall(const char *data_directory, struct timeline first, struct timeline own, struct err *err)
{
    AUTO(buf) text = { .max = HISTORY_BYTES_MAX };
    struct history_row row;

    assert(first.no > 1);
    int failed = file_read(history_path(data_directory, own).text, &text, err);
    const char *begin = (const char *)text.bytes;
    const char *next = begin;
    for (size_t length = 0; !failed && history_next_row(&next, begin + text.length, &row);
         length = (size_t)(next - begin)) {
        if (row.timeline.no < first.no || history_exists(data_directory, row.timeline))
            continue;
        (void)file_drop(history_status_path(data_directory, row.timeline, "done").text, NULL);
        failed =
            data_directory_write(data_directory, history_path(data_directory, row.timeline).text, begin, length, err);
    }
    return failed ? failed : history_hold_places(data_directory, first.no, own.no, err);
}

int history_move_ends(const char *data_directory, struct timeline timeline, struct lsn at, struct err *err)
{
    AUTO(buf) text = { 0 };

    const struct path path = history_path(data_directory, timeline);
    int failed = file_read_text(path.text, HISTORY_BYTES_MAX, &text, err);
    if (failed)
        return failed;
    for (char *line = (char *)text.bytes; line; line = strchr(line + 1, '\n')) {
        uint32_t high;
        uint32_t low;
        int length = 0;
        /* Records are aligned, so the last digit is 0 or 8. */
        if (sscanf(line, "%*u %" SCNx32 "/%" SCNx32 "%n", &high, &low, &length) == 2 &&
            ((uint64_t)high << 32 | low) == at.at && low % 8 == 0)
            line[length - 1]++;
    }
    return data_directory_write(data_directory, path.text, text.bytes, strlen((const char *)text.bytes), err);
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

/* PostgreSQL writes whole lines, and at least one. */
static bool history_is_damaged(const char *path, struct timeline timeline)
{
    AUTO(buf) text = { .max = HISTORY_BYTES_MAX };
    struct history history;

    return file_read(path, &text, NULL) == 0 &&
           (text.length == 0 || text.bytes[text.length - 1] != '\n' ||
            history_parse((const char *)text.bytes, text.length, timeline, &history, NULL) < 0);
}

int history_drop_damaged(const char *data_directory, struct timeline own, struct err *err)
{
    int failed = 0;

    for (struct timeline next = { own.no + 1 }; !failed && history_exists(data_directory, next); next.no++) {
        const struct path path = history_path(data_directory, next);
        if (history_is_damaged(path.text, next))
            failed = file_remove(path.text, err);
    }
    return failed;
}

static bool history_is_placeholder(const char *path)
{
    AUTO(buf) text = { .max = HISTORY_BYTES_MAX };

    size_t length = strlen(HISTORY_RESERVED);
    return file_read(path, &text, NULL) == 0 && text.length >= length &&
           memcmp(text.bytes + text.length - length, HISTORY_RESERVED, length) == 0;
}

/* The timeline whose history a promotion has extended: the parent, or the last one of a bridge (bridge.h). */
static struct timeline history_find_base(const char *data_directory, struct timeline timeline, struct timeline parent,
                                         struct lsn begin)
{
    const struct timeline previous = { timeline.no - 1 };
    struct history history;

    if (!history_is_placeholder(history_path(data_directory, previous).text) ||
        history_read(data_directory, previous, &history, NULL) < 0 || history.count == 0)
        return parent;
    return history.rows[history.count - 1].end.at == begin.at ? previous : parent;
}

bool history_is_lost(const char *data_directory, struct timeline timeline)
{
    const struct path path = history_path(data_directory, timeline);

    return timeline.no > 1 && (!file_exists(path.text) || history_is_damaged(path.text, timeline));
}

bool history_restore(const char *data_directory, struct timeline timeline, struct timeline parent, struct lsn begin)
{
    const struct path path = history_path(data_directory, timeline);
    AUTO(buf) text = { .max = HISTORY_BYTES_MAX };

    const struct timeline base = history_find_base(data_directory, timeline, parent, begin);
    const struct path earlier = history_path(data_directory, base);
    if (base.no > 1 && (history_is_damaged(earlier.text, base) || file_read(earlier.text, &text, NULL) < 0))
        return false;
    /* The same bytes as PostgreSQL writes, because the archive may have the original. */
    buf_print(&text, "%s%" PRIu32 "\t" LSN_FORMAT "\tno recovery target specified\n", text.length > 0 ? "\n" : "",
              base.no, LSN_PARTS(begin));
    return !text.failed && data_directory_write(data_directory, path.text, text.bytes, text.length, NULL) == 0;
}

int history_clean(const char *data_directory, struct timeline own, struct err *err)
{
    struct timeline newest = own;

    while (history_exists(data_directory, (struct timeline){ newest.no + 1 }))
        newest.no++;
    for (; newest.no > own.no; newest.no--) {
        const struct path path = history_path(data_directory, newest);
        if (!history_is_placeholder(path.text))
            return 0;
        int failed = file_drop(path.text, err);
        if (failed)
            return failed;
    }
    return 0;
}
