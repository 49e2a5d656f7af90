/*
 * walsenders.c - what a member remembers of the connections that receive WAL from its server: which standbys answer,
 * and which foreign connection uses a member's name (R7).
 */
#include "core/node/memory.h"

#define REPLY_PATIENCE_US 2500000 /* standbys reply every second (wal_receiver_status_interval) */

static void observe_replies(struct node_view *view, const struct pg_status *seen, int64_t now_us)
{
    for (uint32_t i = 0; i < MEMBERS_MAX; i++) {
        const struct walsender_status *walsender = &seen->walsenders[i];
        if (i >= seen->walsender_count) {
            view->replies[i].pid = 0;
        } else if (view->replies[i].pid != walsender->pid || view->replies[i].replied_us != walsender->replied_us) {
            view->replies[i].pid = walsender->pid;
            view->replies[i].replied_us = walsender->replied_us;
            view->replies[i].at_us = now_us;
        }
    }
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
}

void node_observe_walsenders(struct node_view *view, const struct cluster *cluster, const struct pg_status *seen,
                             int64_t now_us)
{
    observe_replies(view, seen, now_us);
    if (seen->at_us != view->pg.at_us)
        observe_foreign(view, cluster, seen);
}

/*
 * A walsender whose standby is gone shows "streaming" until wal_sender_timeout. Missing replies show the loss sooner.
 */
bool node_walsender_streams(const struct node_view *view, const struct cluster *cluster,
                            const struct walsender_status *walsender, int64_t now_us)
{
    int64_t patience_us = assess_current_us(cluster);

    if (patience_us < REPLY_PATIENCE_US)
        patience_us = REPLY_PATIENCE_US;
    for (uint32_t i = 0; i < MEMBERS_MAX; i++)
        if (view->replies[i].pid == walsender->pid)
            return walsender->streaming && now_us - view->replies[i].at_us <= patience_us;
    return walsender->streaming;
}
