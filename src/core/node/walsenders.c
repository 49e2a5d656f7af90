/*
 * walsenders.c - what a member remembers of the connections that receive WAL from its server: which standbys answer,
 * and which foreign connection uses a member's name (R7).
 */
#include "core/node/memory.h"

#define REPLY_PATIENCE_US 2500000 /* standbys reply every second (wal_receiver_status_interval) */
/* A standby that still replies gets so much longer, in case its link is only congested. */
#define RETRANSMIT_US 1500000

static const struct walsender_reply *find_reply(const struct node_view *view, const struct walsender_status *walsender)
{
    for (uint32_t i = 0; i < MEMBERS_MAX; i++)
        if (view->replies[i].pid == walsender->pid)
            return &view->replies[i];
    return NULL;
}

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

/* A walsender changes its row when the synchronous standbys change, so it is found by its process. */
static void observe_replies(struct node_view *view, const struct pg_status *seen, int64_t now_us)
{
    struct walsender_reply replies[MEMBERS_MAX] = { 0 };

    for (uint32_t i = 0; i < seen->walsender_count && i < MEMBERS_MAX; i++) {
        const struct walsender_status *walsender = &seen->walsenders[i];
        const struct walsender_reply *known = find_reply(view, walsender);
        struct walsender_reply *reply = &replies[i];
        if (known && known->replied_us == walsender->replied_us)
            *reply = *known;
        else
            *reply =
                (struct walsender_reply){ .pid = walsender->pid, .replied_us = walsender->replied_us, .at_us = now_us };
        observe_confirmed(reply, known, walsender, seen);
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
    observe_replies(view, seen, now_us);
    if (seen->module.refused.pid != 0) {
        view->foreign_last = seen->module.refused;
        view->foreign_last_us = seen->at_us;
    }
    if (seen->at_us != view->pg.at_us)
        observe_foreign(view, cluster, seen);
}

/*
 * A standby confirms new WAL at once. The primary must have flushed more WAL meanwhile: if its own disk hangs, the
 * standby has to stay synchronous, so that it can be elected.
 */
bool node_walsender_hangs(const struct node_view *view, const struct cluster *cluster,
                          const struct walsender_status *walsender)
{
    const struct walsender_reply *reply = find_reply(view, walsender);

    if (!reply || !walsender->streaming)
        return false;
    if (reply->stuck_since_us != 0 && lsn_cmp(view->pg.end, reply->stuck_below) > 0 &&
        view->pg.at_us - reply->stuck_since_us >= assess_current_us(cluster) + RETRANSMIT_US)
        return true;
    return reply->owed_since_us != 0 && lsn_cmp(view->pg.end, reply->owed) > 0 &&
           view->pg.at_us - reply->owed_since_us >= assess_current_us(cluster);
}

/*
 * A walsender whose standby is gone shows "streaming" until wal_sender_timeout. Missing replies show the loss sooner.
 * Only a status can miss them: while the primary gives none, its standbys have to stay fit to replace it.
 */
bool node_walsender_replies(const struct node_view *view, const struct cluster *cluster,
                            const struct walsender_status *walsender)
{
    const struct walsender_reply *reply = find_reply(view, walsender);
    int64_t patience_us = assess_current_us(cluster);

    if (patience_us < REPLY_PATIENCE_US)
        patience_us = REPLY_PATIENCE_US;
    return !node_walsender_hangs(view, cluster, walsender) && (!reply || view->pg.at_us - reply->at_us <= patience_us);
}

bool node_walsender_streams(const struct node_view *view, const struct cluster *cluster,
                            const struct walsender_status *walsender)
{
    return walsender->streaming && node_walsender_replies(view, cluster, walsender);
}
