/* walsenders.c - judges whether the standby of a walsender replies. observe/walsenders.c notes the replies. */
#include "core/node/facts/walsenders.h"

#define REPLY_PATIENCE_US 2500000 /* standbys reply every second (wal_receiver_status_interval) */
/* A standby that still replies gets so much longer, in case its link is only congested. */
#define RETRANSMIT_US 1500000
#define REPLAY_SHOWS_US 1500000   /* a standby whose replay advances has said so by then */
#define NEXT_COMMIT_US 3000000    /* it takes a few queries to see that the next commit waits for replay too */
#define READERS_NOTICE_US 2000000 /* for a load balancer's next health check */
#define CONFLICT_US 35000000      /* the default of max_standby_streaming_delay, and the time to cancel a query */
#define CHANGE_US 4000000         /* to notice the wait, and to change the synchronous set */

const struct walsender_reply *node_find_reply(const struct node_view *view, const struct walsender_status *walsender)
{
    for (uint32_t i = 0; i < MEMBERS_MAX; i++)
        if (view->replies[i].pid == walsender->pid)
            return &view->replies[i];
    return NULL;
}

/*
 * A standby confirms new WAL at once. The primary must have flushed more WAL meanwhile: if its own disk hangs, the
 * standby has to stay synchronous, so that it can be elected.
 */
static bool walsender_owes_flush(const struct node_view *view, const struct cluster *cluster,
                                 const struct walsender_status *walsender)
{
    const struct walsender_reply *reply = node_find_reply(view, walsender);

    if (!reply || !walsender->streaming)
        return false;
    if (reply->stuck_since_us != 0 && lsn_cmp(view->pg.end, reply->stuck_below) > 0 &&
        view->pg.at_us - reply->stuck_since_us >= assess_current_us(cluster) + RETRANSMIT_US)
        return true;
    return reply->owed_since_us != 0 && lsn_cmp(view->pg.end, reply->owed) > 0 &&
           view->pg.at_us - reply->owed_since_us >= assess_current_us(cluster);
}

/* Long records and a short pause stop replay too. So it gets most of stall_timeout. */
static int64_t walsender_replay_limit_us(const struct cluster *cluster)
{
    const int64_t stall_us = policy_stall_us(&cluster->policy);

    return stall_us - (stall_us / 2 < CHANGE_US ? stall_us / 2 : CHANGE_US);
}

int64_t node_replay_patience_us(const struct cluster *cluster)
{
    const int64_t limit_us = walsender_replay_limit_us(cluster);

    return limit_us - (limit_us / 4 < READERS_NOTICE_US ? limit_us / 4 : READERS_NOTICE_US);
}

/* Any user can begin such a conflict, which PostgreSQL ends by itself. It must not cost the others their standby. */
int64_t node_replay_respite_us(const struct cluster *cluster, const struct replay_watch *watch)
{
    const int64_t patience_us = node_replay_patience_us(cluster);

    return watch->awaits_query && patience_us < CONFLICT_US ? CONFLICT_US - patience_us : 0;
}

static bool walsender_owes_replay(const struct node_view *view, const struct cluster *cluster,
                                  const struct walsender_status *walsender)
{
    const struct walsender_reply *reply = node_find_reply(view, walsender);

    return reply && walsender->streaming && reply->replay.given_up_at_us != 0 &&
           view->pg.at_us - reply->replay.given_up_at_us >=
               walsender_replay_limit_us(cluster) - node_replay_patience_us(cluster);
}

const struct walsender_status *node_find_held_replay(const struct node_view *view)
{
    const struct pg_status *pg = &view->pg;
    const struct walsender_status *found = NULL;
    uint32_t replaying = 0;

    for (const struct walsender_status *walsender = pg->walsenders; walsender < pg->walsenders + pg->walsender_count;
         walsender++) {
        const struct walsender_reply *reply = node_find_reply(view, walsender);
        if (!reply || !walsender->synchronous || !walsender->streaming)
            continue;
        if (reply->replay.held_at_us - reply->replay.holds_since_us >= REPLAY_SHOWS_US &&
            pg->at_us - reply->replay.held_at_us <= NEXT_COMMIT_US)
            found = walsender;
        else
            replaying++;
    }
    return replaying < pg->conf.sync_count ? found : NULL;
}

bool node_walsender_hangs(const struct node_view *view, const struct cluster *cluster,
                          const struct walsender_status *walsender)
{
    return walsender_owes_flush(view, cluster, walsender) || walsender_owes_replay(view, cluster, walsender);
}

/*
 * A walsender whose standby is gone shows "streaming" until wal_sender_timeout. Missing replies show the loss sooner.
 * Only a status can miss them: while the primary gives none, its standbys have to stay fit to replace it.
 */
bool node_walsender_replies(const struct node_view *view, const struct cluster *cluster,
                            const struct walsender_status *walsender)
{
    const struct walsender_reply *reply = node_find_reply(view, walsender);
    int64_t patience_us = assess_current_us(cluster);

    if (patience_us < REPLY_PATIENCE_US)
        patience_us = REPLY_PATIENCE_US;
    return !walsender_owes_flush(view, cluster, walsender) && (!reply || view->pg.at_us - reply->at_us <= patience_us);
}

bool node_walsender_streams(const struct node_view *view, const struct cluster *cluster,
                            const struct walsender_status *walsender)
{
    return walsender->streaming && node_walsender_replies(view, cluster, walsender) &&
           !walsender_owes_replay(view, cluster, walsender);
}
