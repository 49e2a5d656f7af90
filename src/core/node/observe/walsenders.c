/*
 * walsenders.c - what a member remembers of the connections that receive WAL from its server: which standbys answer,
 * and which foreign connection uses a member's name (R7).
 */
#include "core/node/facts/walsenders.h"
#include "core/assess/sync_set.h"
#include "core/node/observe/observe.h"

#define RELEASE_US INT64_C(400000) /* a commit that the standbys have released has run again by then */
#define REPLAY_NEAR_BYTES (1U << 20)

/* A standby keeps replying while WAL is lost on the way to it, as on a link that drops large packets. */
static void observe_confirmed(struct walsender_reply *reply, const struct walsender_reply *known,
                              const struct walsender_status *walsender, const struct pg_status *seen)
{
    bool stays = known && known->stuck_since_us != 0 && lsn_cmp(walsender->flushed, known->flushed) == 0;
    bool lacks = lsn_cmp(walsender->flushed, seen->end) < 0;

    reply->flushed = walsender->flushed;
    reply->stuck_below = stays ? known->stuck_below : seen->end;
    reply->stuck_since_us = stays ? known->stuck_since_us : 0;
    if (!stays && lacks)
        reply->stuck_since_us = seen->at_us;
}

static void observe_waiting_commit(struct waiting_commit *commit, const struct pg_status *seen)
{
    uint32_t flushed = 0;

    if (seen->waiting_commit != commit->mark)
        *commit = (struct waiting_commit){ .mark = seen->waiting_commit, .end = seen->end };
    for (uint32_t i = 0; i < seen->walsender_count; i++)
        flushed += seen->walsenders[i].synchronous && seen->walsenders[i].streaming &&
                   lsn_cmp(seen->walsenders[i].flushed, commit->end) >= 0;
    if (commit->mark == 0 || flushed == 0 || flushed < seen->conf.sync_count)
        commit->flushed_at_us = 0;
    else if (commit->flushed_at_us == 0)
        commit->flushed_at_us = seen->at_us;
}

static bool observe_conflict(const struct node_view *view, const struct cluster *cluster, const char *name)
{
    const struct member *member = cluster_member_by_name(cluster, name);
    const struct report *report = member ? view->reports[member - cluster->members] : NULL;

    return report && problems_named(&report->problems, PROBLEM_REPLAY_AWAITS_QUERY);
}

/*
 * Returns whether commits would go on without a standby's replay. With strict, that takes another standby. Otherwise
 * they keep waiting for it, so its readers miss none.
 */
static bool observe_way_out(const struct node_view *view, const struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *member = &cluster->members[i];
        if (view->reports[i] && view->reports[i]->receiver_streaming && member->replication.apply_delay_ms == 0 &&
            sync_set_strict_may_add(cluster, member))
            return true;
    }
    return cluster->policy.durability != DURABILITY_STRICT;
}

/* The time goes on from one waiting commit to the next, because clients may cancel theirs after a timeout. */
static struct replay_watch observe_replay(const struct node_view *view, const struct cluster *cluster,
                                          const struct walsender_status *walsender, int64_t at_us)
{
    const struct waiting_commit *commit = &view->waiting_commit;
    const struct walsender_reply *known = node_find_reply(view, walsender);
    struct replay_watch watch = known ? known->replay : (struct replay_watch){ 0 };

    if (!known || lsn_cmp(walsender->replayed, watch.replayed) != 0) {
        /* A busy standby is never level, but it reaches what it had flushed a moment ago. */
        const bool lags = known && walsender->replayed.at + REPLAY_NEAR_BYTES < known->flushed.at;
        return (struct replay_watch){ .replayed = walsender->replayed,
                                      .given_up_at_us = lags ? watch.given_up_at_us : 0 };
    }
    if (!walsender->synchronous || commit->flushed_at_us == 0 || at_us - commit->flushed_at_us < RELEASE_US ||
        lsn_cmp(walsender->flushed, commit->end) < 0 || lsn_cmp(walsender->replayed, commit->end) >= 0)
        return watch;
    watch.held_at_us = at_us;
    if (watch.holds_since_us == 0)
        watch.holds_since_us = at_us;
    watch.awaits_query = watch.awaits_query || observe_conflict(view, cluster, walsender->name);
    if (watch.given_up_at_us == 0 && observe_way_out(view, cluster) &&
        at_us - watch.holds_since_us >= node_replay_patience_us(cluster) + node_replay_respite_us(cluster, &watch))
        watch.given_up_at_us = at_us;
    return watch;
}

/* A walsender changes its row when the synchronous standbys change, so it is found by its process. */
static void observe_replies(struct node_view *view, const struct cluster *cluster, const struct pg_status *seen,
                            int64_t now_us)
{
    struct walsender_reply replies[MEMBERS_MAX] = { 0 };

    for (uint32_t i = 0; i < seen->walsender_count && i < MEMBERS_MAX; i++) {
        const struct walsender_status *walsender = &seen->walsenders[i];
        const struct walsender_reply *known = node_find_reply(view, walsender);
        struct walsender_reply *reply = &replies[i];
        if (known && known->replied_us == walsender->replied_us)
            *reply = *known;
        else
            *reply =
                (struct walsender_reply){ .pid = walsender->pid, .replied_us = walsender->replied_us, .at_us = now_us };
        observe_confirmed(reply, known, walsender, seen);
        reply->replay = observe_replay(view, cluster, walsender, seen->at_us);
        if (reply->owed_since_us == 0 && lsn_cmp(walsender->flushed, seen->end) < 0) {
            reply->owed_since_us = seen->at_us;
            reply->owed = seen->end;
        }
    }
    memcpy(view->replies, replies, sizeof replies);
}

/*
 * A status query may see a standby that is connected but does not use its slot yet. So a connection counts as foreign
 * only if the next query shows it too.
 */
static void observe_foreign(struct node_view *view, const struct cluster *cluster, const struct pg_status *seen)
{
    const struct walsender_status *foreign = sync_set_foreign(cluster, seen);

    if (!foreign) {
        view->foreign_walsender = (struct connection_id){ 0 };
        view->foreign_walsender_again = false;
        return;
    }
    view->foreign_walsender_again =
        foreign->pid == view->foreign_walsender.pid && foreign->started_us == view->foreign_walsender.started_us;
    view->foreign_walsender = (struct connection_id){ foreign->pid, foreign->started_us };
    /* A running standby that registers still has its former connection. That is ended too, but is no problem. */
    const struct member *named = cluster_member_by_name(cluster, foreign->name);
    if (view->foreign_walsender_again && named->registered) {
        view->foreign_last = *foreign;
        view->foreign_last_us = seen->at_us;
    }
}

void node_observe_walsenders(struct node_view *view, const struct cluster *cluster, const struct pg_status *seen,
                             int64_t now_us)
{
    observe_waiting_commit(&view->waiting_commit, seen);
    observe_replies(view, cluster, seen, now_us);
    if (seen->module.refused.pid != 0) {
        view->foreign_last = seen->module.refused;
        view->foreign_last_us = seen->at_us;
    }
    if (seen->at_us != view->pg.at_us)
        observe_foreign(view, cluster, seen);
}
