/* recoverable.c - see recoverable.h. */
#include "pg/status/recoverable.h"

#include "pg/files/wal_lookup.h"

#define SEGMENTS_PER_QUERY 4

static bool recoverable_lacks(enum lookup_result result)
{
    return result == LOOKUP_MISSING || result == LOOKUP_INVALID;
}

/* Returns a position at which WAL is missing, or 0. Only the server's own timeline is checked. */
static struct lsn recoverable_find_loss(struct probe *probe, const struct control *control, uint64_t segment_bytes)
{
    const struct pg_status *status = &probe->status;
    const struct history *history = &status->history;
    const struct segments segments = { probe->config->data_directory, status->timeline, segment_bytes };
    const struct lsn from =
        history->count > 0 ? lsn_max(control->redo, history->rows[history->count - 1].end) : control->redo;
    struct lsn *next = &probe->recoverable_at;

    if (lsn_cmp(from, status->flushed) >= 0)
        return (struct lsn){ 0 };
    if (recoverable_lacks(wal_lookup_record(&segments, status->flushed).result))
        return (struct lsn){ status->flushed.at - 1 };
    if (lsn_cmp(control->checkpoint, from) >= 0 &&
        recoverable_lacks(wal_lookup_record(&segments, (struct lsn){ control->checkpoint.at + 1 }).result))
        return control->checkpoint;
    if (lsn_cmp(*next, from) < 0 || lsn_cmp(*next, status->flushed) >= 0)
        *next = from;
    for (int i = 0; i < SEGMENTS_PER_QUERY && lsn_cmp(*next, status->flushed) < 0; i++, next->at += segment_bytes)
        if (recoverable_lacks(wal_lookup_segment(&segments, next->at)))
            return *next;
    return (struct lsn){ 0 };
}

void recoverable_check(struct probe *probe, uint64_t segment_bytes)
{
    struct lsn *lost = &probe->status.unrecoverable;
    struct control control;

    if (probe->status.state != PG_PRIMARY || segment_bytes == 0) {
        lost->at = 0;
        return;
    }
    if (control_read(probe->config->data_directory, &control, NULL) < 0)
        return;
    const struct lsn found = recoverable_find_loss(probe, &control, segment_bytes);
    /* A checkpoint may just have ended, and have recycled that segment. */
    if (found.at != 0 && control_read(probe->config->data_directory, &control, NULL) == 0)
        *lost = lsn_max(*lost, found);
    /* Processes that have a deleted file open keep writing to it, so the rest of that segment is unreliable too. */
    if (lost->at / segment_bytes < control.redo.at / segment_bytes)
        lost->at = 0;
}
