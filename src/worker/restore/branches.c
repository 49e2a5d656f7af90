/*
 * branches.c - the timelines of the archive: which one the copy follows, and whether another history is possible.
 *
 * A backup may be older than the few timelines that the nodes compare, so a history is read whole here. Where the log
 * does not know the system, the highest number proves nothing: a copy that somebody has promoted for a test has it too.
 */
#include "base/file.h"
#include "core/wal/history.h"
#include "pg/files/election_mark.h"
#include "worker/restore/recovery.h"

#define MARK_SEGMENTS 16

/* ERR_NOT_FOUND: neither the archive nor this node has it. */
static int branches_fetch(const struct restore *restore, struct timeline timeline, struct buf *ret, struct err *err)
{
    const struct path path = path_of("%s/asked.history", restore->work->home.text);
    struct history checked;
    struct answer answer;

    const struct wal_name name = wal_file_name_history(timeline);
    int failed = supply_file(restore, name.text, path.text, &answer) ? file_read(path.text, ret, err) : -ERR_NOT_FOUND;
    (void)file_remove(path.text, NULL);
    if (failed && answer.kind == ANSWER_FAILED)
        return err_set(err, ERR_NOT_FOUND, "the archive does not give %s. It says: %s", name.text, answer.said);
    if (failed)
        return err_set(err, ERR_NOT_FOUND,
                       "the archive has no history of timeline %" PRIu32 ": name another by --timeline", timeline.no);
    return history_parse((const char *)ret->bytes, ret->length, timeline, &checked, err);
}

int branches_read(const struct restore *restore, struct timeline timeline, struct descent *ret, struct err *err)
{
    AUTO(buf) text = { .max = (size_t)HISTORY_BYTES_MAX };

    ret->timeline = timeline;
    ret->count = 0;
    int failed = timeline.no == 1 ? 0 : branches_fetch(restore, timeline, &text, err);
    if (failed || text.length == 0)
        return failed;
    const char *end = (const char *)text.bytes + text.length;
    struct history_row row;
    for (const char *at = (const char *)text.bytes; history_next_row(&at, end, &row);) {
        if (ret->count == TIMELINES_MAX)
            return err_set(err, ERR_TOO_BIG, "timeline %" PRIu32 " has too many ancestors", timeline.no);
        ret->rows[ret->count++] = row;
    }
    /* As in history_parse(): a timeline that was never reached has no length. */
    for (size_t i = ret->count; i > 1; i--)
        if (ret->rows[i - 2].end.at > ret->rows[i - 1].end.at)
            ret->rows[i - 2].end = ret->rows[i - 1].end;
    return 0;
}

struct lsn branches_end_of(const struct descent *descent, struct timeline timeline)
{
    for (size_t i = 0; i < descent->count; i++)
        if (descent->rows[i].timeline.no == timeline.no)
            return descent->rows[i].end;
    return (struct lsn){ timeline.no == descent->timeline.no ? UINT64_MAX : 0 };
}

bool branches_contain(const struct descent *descent, struct wal_point point)
{
    struct lsn end = branches_end_of(descent, point.timeline);

    return end.at != 0 && point.lsn.at <= end.at;
}

struct timeline branches_timeline_at(const struct descent *descent, struct lsn end)
{
    for (size_t i = 0; i < descent->count; i++)
        if (end.at <= descent->rows[i].end.at)
            return descent->rows[i].timeline;
    return descent->timeline;
}

struct wal_name branches_name_segment(const struct restore *restore, struct lsn at)
{
    uint64_t bytes = restore->copy.segment_bytes;
    const struct lsn end = { at.at - at.at % bytes + bytes };

    return wal_file_name(branches_timeline_at(&restore->descent, end), at, bytes);
}

struct timeline branches_newest(const struct restore *restore, struct timeline from, struct timeline *ret_real)
{
    size_t length = strlen(HISTORY_RESERVED);

    *ret_real = from;
    for (unsigned i = 0; i < TIMELINES_MAX; i++, from.no++) {
        AUTO(buf) text = { .max = (size_t)HISTORY_BYTES_MAX };
        int failed = branches_fetch(restore, (struct timeline){ from.no + 1 }, &text, NULL);
        if (failed == -ERR_NOT_FOUND)
            break;
        if (!failed &&
            (text.length < length || memcmp(text.bytes + text.length - length, HISTORY_RESERVED, length) != 0))
            ret_real->no = from.no + 1;
    }
    return from;
}

int branches_save(const struct restore *restore, struct err *err)
{
    const struct descent *descent = &restore->descent;

    return file_replace(copy_scratch(restore, "descent").text, descent,
                        offsetof(struct descent, rows) + descent->count * sizeof descent->rows[0], 0600, err);
}

void branches_load(struct restore *restore)
{
    AUTO(buf) bytes = { .max = sizeof restore->descent };

    if (file_read(copy_scratch(restore, "descent").text, &bytes, NULL) == 0 && bytes.length > 0)
        memcpy(&restore->descent, bytes.bytes, bytes.length);
}

/* -- two histories -- */

int branches_refuse(const struct restore *restore, struct wal_point other, struct err *err)
{
    const struct descent *descent = &restore->descent;
    struct lsn fork = branches_end_of(descent, other.timeline);

    return err_set(err, ERR_REFUSED,
                   "the archive has two histories: timeline %" PRIu32 " has WAL after " LSN_FORMAT
                   " that timeline %" PRIu32
                   " lacks. One may come from a test, or have been abandoned: specify one with --timeline",
                   other.timeline.no, LSN_PARTS(fork.at != 0 ? fork : other.lsn), descent->timeline.no);
}

/* The archive has a record of this timeline at this position, or the next segment. */
static bool branches_goes_on(const struct restore *restore, struct wal_point from)
{
    const struct change_wish *wish = &restore->work->order.wish;
    uint64_t bytes = restore->copy.segment_bytes;

    if (wish->target_kind == TARGET_LSN && wish->target_lsn.at <= from.lsn.at)
        return false;
    if (supply_ask(restore, wal_file_name(from.timeline, from.lsn, bytes).text, from.lsn).record_bytes != 0)
        return true;
    return supply_ask(restore, wal_file_name(from.timeline, (struct lsn){ from.lsn.at + bytes }, bytes).text,
                      (struct lsn){ 0 })
               .kind == ANSWER_WHOLE;
}

/* Returns where the followed history has skipped this number, for example that of an elected node that was lost. */
static struct lsn branches_passed_at(const struct descent *descent, struct timeline skipped)
{
    struct lsn at = { 0 };

    for (size_t i = 0; i < descent->count && descent->rows[i].timeline.no < skipped.no; i++)
        at = descent->rows[i].end;
    return at;
}

/* Returns whether the followed history has the mark of an election at this fork, within its next few segments. */
static bool branches_fork_was_elected(const struct restore *restore, struct lsn fork)
{
    const struct path path = path_of("%s/asked", restore->work->home.text);
    const struct path mark = text_of(ELECTION_MARK, LSN_PARTS(fork));
    uint64_t bytes = restore->copy.segment_bytes;
    bool found = false;

    for (uint64_t i = 0; i < MARK_SEGMENTS && fork.at != 0 && !found; i++) {
        AUTO(buf) wal = { .max = (size_t)bytes + 1 };
        const struct wal_name name = branches_name_segment(restore, (struct lsn){ fork.at + i * bytes });
        if (!supply_file(restore, name.text, path.text, NULL) || file_read(path.text, &wal, NULL) < 0)
            break;
        found = memmem(wal.bytes, wal.length, mark.text, strlen(mark.text)) != NULL;
    }
    (void)file_drop(path.text, NULL);
    return found;
}

int branches_check_single(const struct restore *restore, struct err *err)
{
    static struct descent sibling;
    const struct descent *descent = &restore->descent;
    struct wal_point oldest = restore->copy.backup.begin; /* no backup leads to what has forked before it */

    for (const struct backup *at = restore->backups; at < restore->backups + restore->backup_count; at++) {
        if (at->system_identifier != restore->copy.backup.system_identifier || at->begin.timeline.no == 0)
            continue;
        if (!branches_contain(descent, at->begin) &&
            !branches_fork_was_elected(restore, branches_end_of(descent, at->begin.timeline)))
            return branches_refuse(restore, at->begin, err);
        oldest = at->begin.lsn.at < oldest.lsn.at ? at->begin : oldest;
    }
    for (size_t i = 0; i < descent->count; i++) {
        const struct wal_point end = { descent->rows[i].timeline, descent->rows[i].end };
        bool has_wal = i == 0 || descent->rows[i - 1].end.at < end.lsn.at;
        if (has_wal && end.lsn.at >= oldest.lsn.at && branches_goes_on(restore, end) &&
            !branches_fork_was_elected(restore, end.lsn))
            return branches_refuse(restore, end, err);
    }
    for (struct timeline at = { oldest.timeline.no + 1 }; at.no < descent->timeline.no; at.no++) {
        if (branches_end_of(descent, at).at != 0 || branches_read(restore, at, &sibling, NULL) < 0 ||
            sibling.count == 0)
            continue;
        const struct wal_point begin = { at, sibling.rows[sibling.count - 1].end };
        if (begin.lsn.at >= oldest.lsn.at && branches_goes_on(restore, begin) &&
            !branches_fork_was_elected(restore, branches_passed_at(descent, at)))
            return branches_refuse(restore, begin, err);
    }
    return 0;
}
