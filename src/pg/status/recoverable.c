/* recoverable.c - see recoverable.h. */
#include "pg/status/recoverable.h"

#include "base/background.h"
#include "pg/files/wal_lookup.h"

#define SEGMENTS_PER_QUERY 4

/* The background job that reads the older WAL. Only the server's own timeline is checked. */
struct older_wal {
    char data_directory[PATH_SIZE];
    struct segments segments;
    int64_t server_started_us;
    struct lsn from, checkpoint, flushed;
    struct lsn next; /* the segment whose turn it is */
    struct lsn lost; /* the result: a position at which WAL is missing, or 0 */
};

static bool recoverable_lacks(enum lookup_result result)
{
    return result == LOOKUP_MISSING || result == LOOKUP_INVALID;
}

static void recoverable_read_older(void *job)
{
    struct older_wal *older = job;
    struct lsn *next = &older->next;

    older->lost.at = 0;
    if (lsn_cmp(older->checkpoint, older->from) >= 0 &&
        recoverable_lacks(wal_lookup_record(&older->segments, (struct lsn){ older->checkpoint.at + 1 }).result))
        older->lost = older->checkpoint;
    if (lsn_cmp(*next, older->from) < 0 || lsn_cmp(*next, older->flushed) >= 0)
        *next = older->from;
    for (int i = 0; i < SEGMENTS_PER_QUERY && older->lost.at == 0 && lsn_cmp(*next, older->flushed) < 0; i++) {
        if (recoverable_lacks(wal_lookup_segment(&older->segments, next->at)))
            older->lost = *next;
        else
            next->at += older->segments.bytes;
    }
}

/* Begins the next check of the older WAL, and returns a loss that it, or a late one of this server, has found. */
static struct lsn recoverable_check_older(struct probe *probe, const struct segments *segments, struct lsn from,
                                          struct lsn checkpoint)
{
    if (!probe->older_wal)
        probe->older_wal = background_new(sizeof *probe->older_wal, NULL);
    struct older_wal *older = probe->older_wal;
    if (!background_await(older, 0))
        return (struct lsn){ 0 };
    const struct lsn late = { older->server_started_us == probe->status.postmaster_started_us ? older->lost.at : 0 };
    *older = (struct older_wal){ .segments = { older->data_directory, segments->timeline, segments->bytes },
                                 .server_started_us = probe->status.postmaster_started_us,
                                 .from = from,
                                 .checkpoint = checkpoint,
                                 .flushed = probe->status.flushed,
                                 .next = older->next };
    (void)text_copy(older->data_directory, sizeof older->data_directory, segments->data_directory);
    background_start(older, recoverable_read_older);
    return background_await(older, BACKGROUND_GLANCE_US) ? lsn_max(late, older->lost) : late;
}

/* Returns a position at which WAL is missing, or 0. */
static struct lsn recoverable_find_loss(struct probe *probe, const struct control *control, uint64_t segment_bytes)
{
    const struct pg_status *status = &probe->status;
    const struct history *history = &status->history;
    const struct segments segments = { probe->config->data_directory, status->timeline, segment_bytes };
    const struct lsn from =
        history->count > 0 ? lsn_max(control->redo, history->rows[history->count - 1].end) : control->redo;

    if (lsn_cmp(from, status->flushed) >= 0)
        return (struct lsn){ 0 };
    if (recoverable_lacks(wal_lookup_record(&segments, status->flushed).result))
        return (struct lsn){ status->flushed.at - 1 };
    return recoverable_check_older(probe, &segments, from, control->checkpoint);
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
