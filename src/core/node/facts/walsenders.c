/* walsenders.c - judges whether the standby of a walsender replies. observe/walsenders.c notes the replies. */
#include "core/node/facts/walsenders.h"

#define REPLY_PATIENCE_US 2500000 /* standbys reply every second (wal_receiver_status_interval) */
/* A standby that still replies gets so much longer, in case its link is only congested. */
#define RETRANSMIT_US 1500000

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
bool node_walsender_hangs(const struct node_view *view, const struct cluster *cluster,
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
    return !node_walsender_hangs(view, cluster, walsender) && (!reply || view->pg.at_us - reply->at_us <= patience_us);
}

bool node_walsender_streams(const struct node_view *view, const struct cluster *cluster,
                            const struct walsender_status *walsender)
{
    return walsender->streaming && node_walsender_replies(view, cluster, walsender);
}
