/* history.c - timeline arithmetic. See history.h. */
#include "core/wal/history.h"

#include <stdlib.h>

#define BLANKS " \t\r\f\v"
#define ROW_READ_MAX 256 /* of a line; the rest is its reason */
#define BRIDGED_MAX 16u
#define EMPTY_ROWS_MAX 4u /* that are kept in a sequence */

/* Moves *at behind the number. */
static bool read_number(const char **at, int base, uint32_t *ret_number)
{
    char *stop;
    unsigned long long number = strtoull(*at, &stop, base);
    bool found = stop > *at && number <= UINT32_MAX;

    *at = stop;
    *ret_number = (uint32_t)number;
    return found;
}

/*
 * Reads one line as PostgreSQL does, by "%u %X/%X". Returns true with *ret_row->timeline 0 for a line without a row,
 * false for one that is wrong.
 */
static bool read_row(const char *line, const char *end, struct history_row *ret_row)
{
    char copy[ROW_READ_MAX] = "";
    uint32_t high, low;

    *ret_row = (struct history_row){ 0 };
    memcpy(copy, line, end - line < ROW_READ_MAX ? (size_t)(end - line) : ROW_READ_MAX - 1);
    const char *at = copy + strspn(copy, BLANKS);
    if (*at == '\0' || *at == '#')
        return true;
    if (!read_number(&at, 10, &ret_row->timeline.no) || ret_row->timeline.no == 0 || !read_number(&at, 16, &high) ||
        *at++ != '/' || !read_number(&at, 16, &low))
        return false;
    ret_row->end.at = (uint64_t)high << 32 | low;
    return true;
}

static int check_rows(const char *text, const char *end, struct timeline timeline, struct err *err)
{
    uint32_t last = 0;

    for (unsigned line_no = 1; text < end; line_no++) {
        const char *stop = memchr(text, '\n', (size_t)(end - text));
        struct history_row row;

        if (!read_row(text, stop ? stop : end, &row))
            return err_set(err, ERR_CORRUPT, "history of timeline %" PRIu32 ", line %u: cannot be read", timeline.no,
                           line_no);
        if (row.timeline.no != 0 && (row.timeline.no <= last || row.timeline.no >= timeline.no))
            return err_set(err, ERR_CORRUPT,
                           "history of timeline %" PRIu32 ", line %u: timeline %" PRIu32 " is out of order",
                           timeline.no, line_no, row.timeline.no);
        last = row.timeline.no != 0 ? row.timeline.no : last;
        text = stop ? stop + 1 : end;
    }
    return 0;
}

/*
 * Puts a row before the others. Of rows with the same end only the oldest has WAL, so it takes the place of a row
 * without WAL when there are many. False: the history is full.
 */
static bool add_older_row(struct history *history, struct history_row row)
{
    if (history->count > 0 && lsn_cmp(row.end, history->rows[0].end) > 0)
        row.end = history->rows[0].end;
    if (history->count <= EMPTY_ROWS_MAX || lsn_cmp(row.end, history->rows[EMPTY_ROWS_MAX].end) != 0) {
        if (history->count == HISTORY_MAX)
            return false;
        memmove(&history->rows[1], &history->rows[0], history->count++ * sizeof history->rows[0]);
    }
    history->rows[0] = row;
    return true;
}

int history_parse(const char *text, size_t length, struct timeline timeline, struct history *ret_history,
                  struct err *err)
{
    int failed = length > 0 ? check_rows(text, text + length, timeline, err) : 0;

    if (failed)
        return failed;
    *ret_history = (struct history){ 0 };
    for (size_t end = length; end > 0;) {
        size_t begin = end;
        struct history_row row;

        while (begin > 0 && text[begin - 1] != '\n')
            begin--;
        if (read_row(text + begin, text + end, &row) && row.timeline.no != 0 && !add_older_row(ret_history, row))
            break;
        end = begin > 0 ? begin - 1 : 0;
    }
    return 0;
}

bool history_next_row(const char **text, const char *end, struct history_row *ret_row)
{
    while (*text < end) {
        const char *stop = memchr(*text, '\n', (size_t)(end - *text));
        bool found = read_row(*text, stop ? stop : end, ret_row) && ret_row->timeline.no != 0;
        *text = stop ? stop + 1 : end;
        if (found)
            return true;
    }
    return false;
}

struct history_rows history_parse_whole(const char *text, size_t length, struct buf *storage)
{
    const char *end = text + length;

    buf_release(storage);
    buf_init(storage, (length + 1) * sizeof(struct history_row));
    for (struct history_row row; history_next_row(&text, end, &row);)
        buf_put(storage, &row, sizeof row);
    struct history_row *rows = (struct history_row *)(void *)storage->bytes;
    const size_t count = storage->failed ? 0 : storage->length / sizeof *rows;
    for (size_t i = count; i > 1; i--)
        if (rows[i - 2].end.at > rows[i - 1].end.at)
            rows[i - 2].end = rows[i - 1].end;
    return (struct history_rows){ rows, count };
}

const struct history_row *history_find_row(struct history_rows history, struct lsn end)
{
    size_t low = 0;

    for (size_t high = history.count; low < high;) {
        const size_t middle = low + (high - low) / 2;
        if (history.rows[middle].end.at < end.at)
            low = middle + 1;
        else
            high = middle;
    }
    return low < history.count ? &history.rows[low] : NULL;
}

void history_reach_back(struct history *history, struct history_rows whole, struct timeline timeline)
{
    if (!history_may_omit(history, timeline))
        return;
    for (size_t i = 0; i < whole.count && whole.rows[i].timeline.no <= timeline.no; i++)
        history->rows[0] = whole.rows[i];
}

bool history_may_omit(const struct history *history, struct timeline timeline)
{
    return history->count == HISTORY_MAX && timeline.no < history->rows[0].timeline.no;
}

bool history_leaves_before(const struct history *history, struct timeline timeline, struct lsn at)
{
    for (uint32_t i = 0; i < history->count; i++)
        if (history->rows[i].timeline.no >= timeline.no)
            return lsn_cmp(history->rows[i].end, at) < 0;
    return false;
}

bool history_contains(const struct history *target, struct timeline target_timeline, struct timeline timeline,
                      struct lsn end)
{
    if (timeline.no == 0)
        return false;
    if (timeline.no == target_timeline.no)
        return true;
    for (uint32_t i = 0; i < target->count; i++)
        if (target->rows[i].timeline.no == timeline.no)
            return lsn_cmp(end, target->rows[i].end) <= 0;
    return false;
}

static uint32_t row_count(struct lineage lineage)
{
    return lineage.timeline.no == 0 ? 0 : lineage.history->count + 1;
}

/* The rows of the history, then the present timeline up to the server's end. */
static struct history_row row_at(struct lineage lineage, uint32_t index)
{
    if (index < lineage.history->count)
        return lineage.history->rows[index];
    struct lsn without_limit = { UINT64_MAX };
    return (struct history_row){ lineage.timeline, lineage.end.at == 0 ? without_limit : lineage.end, 0 };
}

/* Skips the rows that the other history may have dropped as too old: they are common by construction. */
static uint32_t first_row(struct lineage lineage, struct lineage other)
{
    uint32_t index = 0;

    if (row_count(other) <= HISTORY_MAX)
        return 0;
    while (index < row_count(lineage) && row_at(lineage, index).timeline.no < row_at(other, 0).timeline.no)
        index++;
    return index;
}

bool history_stamps_differ(const struct history *server, const struct history *target, struct lsn before)
{
    for (const struct history_row *left = server->rows; left < server->rows + server->count; left++)
        for (const struct history_row *right = target->rows; right < target->rows + target->count; right++)
            if (left->timeline.no == right->timeline.no && left->end.at == right->end.at && left->end.at < before.at &&
                left->stamp != 0 && right->stamp != 0 && left->stamp != right->stamp)
                return true;
    return false;
}

struct fork history_fork(struct lineage server, struct lineage target)
{
    uint32_t i = first_row(server, target), j = first_row(target, server);
    struct fork fork = { .diverged = row_count(server) > 0 };

    for (; i < row_count(server) && j < row_count(target); i++, j++) {
        struct history_row left = row_at(server, i), right = row_at(target, j);
        if (left.timeline.no != right.timeline.no)
            break;
        fork.timeline = left.timeline;
        fork.at = lsn_cmp(left.end, right.end) < 0 ? left.end : right.end;
        fork.diverged = i + 1 < row_count(server) || lsn_cmp(left.end, fork.at) > 0;
        /* Timelines with the same number are different ones if they did not begin at the same position. */
        if (lsn_cmp(left.end, right.end) != 0)
            break;
    }
    if (fork.at.at == UINT64_MAX)
        fork.at.at = 0;
    return fork;
}

bool history_may_bridge(struct timeline own, struct timeline next)
{
    return own.no != 0 && next.no > own.no + 1 && next.no - own.no - 1 <= BRIDGED_MAX;
}

/* The first timeline with WAL after this position, and where it begins. */
static struct history_row timeline_after(struct lineage lineage, struct lsn at)
{
    struct history_row found = { 0 };
    uint32_t i = 0;

    for (; i < lineage.history->count && lsn_cmp(lineage.history->rows[i].end, at) <= 0; i++)
        found.end = lineage.history->rows[i].end;
    found.timeline = row_at(lineage, i).timeline;
    return found;
}

enum twin history_twin(struct lineage server, struct lineage target, struct lsn at)
{
    struct history_row own = timeline_after(server, at);

    for (uint32_t i = 1; i < row_count(target); i++)
        if (row_at(target, i).timeline.no == own.timeline.no)
            return lsn_cmp(row_at(target, i - 1).end, own.end) == 0 ? TWIN_POSITION : TWIN_NUMBER;
    return server.timeline.no == target.timeline.no ? TWIN_NUMBER : TWIN_NO;
}

struct timeline history_timeline_at(const struct history *history, struct timeline timeline, struct lsn end)
{
    for (uint32_t i = 0; i < history->count; i++) {
        if (end.at <= history->rows[i].end.at)
            return history->rows[i].timeline;
    }
    return timeline;
}
