/* stall.c - see stall.h. */
#include "core/node/memory.h"

#define ABSENCE_US INT64_C(2000000)    /* a daemon has a turn each second */
#define AWAKE_US INT64_C(3000000)      /* after its own absence, it first asks the server again */
#define SIGN_LASTS_US INT64_C(5000000) /* a sign of progress that is younger is expected to go on */
#define LONG_STALL_US INT64_C(5000000) /* half of the wal_receiver_timeout that raftmgr sets */
#define RECONNECT_US INT64_C(3000000)  /* for a standby, after such a stall */
#define SERIES_GAP_US (LONG_STALL_US + RECONNECT_US + SIGN_LASTS_US)

static int64_t stall_later(int64_t left_us, int64_t right_us)
{
    return left_us > right_us ? left_us : right_us;
}

/*
 * Notes long stalls. One that begins within RECONNECT_US after the last one continues a series. A disk that answers for
 * a moment leaves signs of progress for some seconds, so signs end a series only if they last longer than that.
 */
static void stall_observe_series(struct stall_memory *stall, const struct pg_status *pg, int64_t now_us)
{
    if (!pg->hung || now_us - stall_later(stall->flushed_at_us, pg->answered_at_us) < LONG_STALL_US)
        return;
    if (pg->answered_at_us - stall_later(stall->stood_at_us, stall->frozen_at_us) > RECONNECT_US)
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
    if (stall->observed_at_us != 0 && now_us - stall->observed_at_us > ABSENCE_US)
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

/* A postmaster that stands still lets no client in, whatever its sessions do. */
int64_t stall_waited_us(const struct node_view *view, int64_t now_us)
{
    const struct pg_status *pg = &view->pg;
    int64_t served_us = stall_later(pg->answered_at_us, view->stall.sent_at_us);

    if (pg->stands_since_us != 0 && pg->stands_since_us < served_us)
        served_us = pg->stands_since_us;
    return pg->hung ? now_us - stall_later(served_us, view->primary_since_us) : 0;
}

/*
 * A sign of progress starts stall_timeout again, but not beyond the limit of its row, which counts from the last
 * commit. Replaces *wait if this sign allows more time.
 */
static void stall_extend(struct wait *wait, struct wait bound, struct wait from_sign, bool goes_on)
{
    const struct wait allowed = goes_on || bound.until_us < from_sign.until_us ? bound : from_sign;

    if (allowed.until_us > wait->until_us)
        *wait = allowed;
}

/* Signs that are newer than fresh_us are expected to go on. */
static struct wait stall_compute_wait(const struct node_view *view, const struct policy *policy, int64_t fresh_us)
{
    const struct pg_status *pg = &view->pg;
    int64_t commit_us = stall_later(stall_later(pg->answered_at_us, view->primary_since_us),
                                    stall_later(view->stall.committed_at_us, view->stall.ended_at_us));
    int64_t worked_us = stall_later(pg->worked_at_us, view->stall.sent_at_us);
    struct wait wait = wait_since(WAIT_PRIMARY_STALLS, policy, commit_us);

    fresh_us = stall_later(fresh_us, commit_us + ABSENCE_US);
    stall_extend(&wait, wait_since(WAIT_PRIMARY_BUSY, policy, commit_us),
                 wait_since(WAIT_PRIMARY_STALLS, policy, pg->got_on_at_us), pg->got_on_at_us > fresh_us);
    stall_extend(&wait, wait_since(WAIT_PRIMARY_SLOW, policy, commit_us),
                 wait_since(WAIT_PRIMARY_STALLS, policy, worked_us), worked_us > fresh_us);

    const struct wait series = wait_since(WAIT_PRIMARY_FLAPS, policy, view->stall.frozen_since_us);
    if (view->stall.frozen_at_us != 0 && view->stall.frozen_at_us == view->stall.observed_at_us &&
        series.until_us < wait.until_us)
        wait = series;
    const struct wait postmaster =
        wait_since(WAIT_PRIMARY_STALLS, policy, stall_later(pg->stands_since_us, view->primary_since_us));
    return pg->stands_since_us != 0 && postmaster.until_us < wait.until_us ? postmaster : wait;
}

struct wait stall_find_wait(const struct node_view *view, const struct cluster *cluster, int64_t now_us)
{
    return stall_compute_wait(view, &cluster->policy, now_us - SIGN_LASTS_US);
}

bool stall_is_overdue(const struct node_view *view, const struct cluster *cluster, int64_t now_us)
{
    return view->pg.hung && (view->stall.awake_at_us == 0 || now_us - view->stall.awake_at_us >= AWAKE_US) &&
           now_us > stall_compute_wait(view, &cluster->policy, INT64_MAX).until_us;
}

enum primary_doubt stall_find_doubt(const struct node_view *view, const struct cluster *cluster, int64_t now_us)
{
    const struct stall_memory *stall = &view->stall;
    const struct pg_status *pg = &view->pg;
    uint32_t faults = view->service.report.hindered & ~view->service.report.spared;
    bool streams = false;
    bool read_hangs = false;

    if (pg->conf.sync_count == 0)
        return pg->hung ? DOUBT_WRITING : DOUBT_NONE;
    /* Right after a long stall, the standbys have yet to reconnect. That is no reason to drop them, or to fail over. */
    bool recovers = stall->stood_at_us != 0 && now_us - stall->stood_at_us < RECONNECT_US;
    if (pg->write_failed || recovers || pg->answered_at_us < stall->lost_at_us ||
        (pg->hung && now_us - stall->flushed_at_us > assess_current_us(cluster)))
        return DOUBT_WRITING;
    for (uint32_t i = 0; i < pg->walsender_count && !pg->from_files; i++) {
        const struct walsender_status *walsender = &pg->walsenders[i];
        bool replies = node_walsender_replies(view, cluster, walsender);
        streams = streams || replies;
        read_hangs = read_hangs || (!replies && walsender->reads && walsender->synchronous);
    }
    if (read_hangs || faults & (HINDERED(DISK) | HINDERED(NETWORK) | HINDERED(SESSION)) ||
        (pg->from_files && pg->login == LOGIN_UNREACHED))
        return DOUBT_SENDING;
    return pg->clients_silent && !pg->from_files && !streams ? DOUBT_UNVISITED : DOUBT_NONE;
}

bool stall_clients_commit(const struct node_view *view, const struct cluster *cluster, int64_t since_us, int64_t now_us)
{
    int64_t at_us = view->stall.committed_at_us;

    return at_us != 0 && at_us >= since_us && now_us - at_us < policy_stall_us(&cluster->policy);
}
