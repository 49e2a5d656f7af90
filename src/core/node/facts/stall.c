/* stall.c - judges whether a primary hangs. See state/stall.h. */
#include "core/node/facts/stall.h"

#include "core/node/facts/walsenders.h"

#define AWAKE_US INT64_C(3000000) /* after its own absence, it first asks the server again */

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

    fresh_us = stall_later(fresh_us, commit_us + STALL_ABSENCE_US);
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
    return stall_compute_wait(view, &cluster->policy, now_us - STALL_SIGN_LASTS_US);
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
    bool recovers = stall->stood_at_us != 0 && now_us - stall->stood_at_us < STALL_RECONNECT_US;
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
