/* stall.c - notes the signs of a primary's progress. See state/stall.h. */
#include "core/node/observe/observe.h"

#define LONG_STALL_US INT64_C(5000000) /* half of the wal_receiver_timeout that raftmgr sets */
#define SERIES_GAP_US (LONG_STALL_US + STALL_RECONNECT_US + STALL_SIGN_LASTS_US)

/*
 * Notes long stalls. One that begins within STALL_RECONNECT_US after the last one continues a series. A disk that
 * answers for a moment leaves signs of progress for some seconds, so signs end a series only if they last longer than
 * that.
 */
static void stall_observe_series(struct stall_memory *stall, const struct pg_status *pg, int64_t now_us)
{
    if (!pg->hung || now_us - stall_later(stall->flushed_at_us, pg->answered_at_us) < LONG_STALL_US)
        return;
    if (pg->answered_at_us - stall_later(stall->stood_at_us, stall->frozen_at_us) > STALL_RECONNECT_US)
        stall->frozen_at_us = 0;
    stall->stood_at_us = now_us;
    if (now_us - stall_later(pg->got_on_at_us, stall->sent_at_us) < LONG_STALL_US)
        return;
    if (stall->frozen_at_us == 0 || now_us - stall->frozen_at_us > SERIES_GAP_US)
        stall->frozen_since_us = now_us - LONG_STALL_US;
    stall->frozen_at_us = now_us;
}

/*
 * Counts a long absence of the daemon as a stall of the series, because it may have waited for the same disk. Only a
 * stall that the daemon then sees itself can end the wait.
 */
static void stall_observe_absence(struct stall_memory *stall, int64_t now_us)
{
    stall->awake_at_us = now_us;
    if (now_us - stall->observed_at_us < LONG_STALL_US)
        return;
    if (stall->frozen_at_us == 0 || stall->observed_at_us - stall->frozen_at_us > SERIES_GAP_US)
        stall->frozen_since_us = stall_later(stall->observed_at_us, now_us - SERIES_GAP_US);
    stall->frozen_at_us = now_us - 1;
}

/* Notes the server's own flushes. A slow commit may outlast raftmgrd's session, and is then seen only here. */
static void stall_observe_flushes(struct stall_memory *stall, const struct pg_status *pg, int64_t now_us)
{
    uint32_t streams = 0;

    if (pg->from_files) {
        stall->lost_at_us = 0;
        return;
    }
    if (pg->end.at > stall->flushed.at) {
        if (stall->flushed.at != 0)
            stall->flushed_at_us = now_us;
        if (stall->next_xid != 0 && pg->next_xid > stall->next_xid)
            stall->ended_at_us = now_us;
        stall->flushed = pg->end;
        stall->next_xid = pg->next_xid;
        stall->lost_at_us = 0;
    }
    for (uint32_t i = 0; i < pg->walsender_count; i++)
        streams += pg->walsenders[i].synchronous && pg->walsenders[i].streaming;
    if (streams < stall->streams)
        stall->lost_at_us = pg->at_us;
    stall->streams = streams;
}

void stall_observe(struct node_view *view, int64_t now_us)
{
    struct stall_memory *stall = &view->stall;
    const struct pg_status *pg = &view->pg;
    struct lsn sent = stall->sent;

    if (pg->state != PG_PRIMARY) {
        *stall = (struct stall_memory){ 0 };
        return;
    }
    if (stall->observed_at_us != 0 && now_us - stall->observed_at_us > STALL_ABSENCE_US)
        stall_observe_absence(stall, now_us);
    stall->observed_at_us = now_us;
    stall_observe_flushes(stall, pg, now_us);
    stall_observe_series(stall, pg, now_us);
    for (uint32_t i = 0; i < MEMBERS_MAX; i++) {
        const struct report *other = view->reports[i];
        if (other && other->following && other->upstream == view->node_id && other->receiver_streaming)
            sent = lsn_max(sent, other->end);
    }
    /* A standby that only catches up says nothing about the present. */
    if (stall->sent.at != 0 && sent.at > stall->sent.at && sent.at > pg->end.at) {
        /* Without a session there are no test commits, so the WAL is that of clients, if any are active. */
        if (pg->from_files && !pg->clients_silent)
            stall->committed_at_us = stall_later(stall->committed_at_us, stall->sent_at_us);
        stall->sent_at_us = now_us;
    }
    stall->sent = sent;
    stall->committed_at_us = stall_later(stall->committed_at_us, pg->committed_at_us);
}
