/* walsenders.h - whether the standby of a walsender replies. */
#ifndef RAFTMGR_CORE_NODE_FACTS_WALSENDERS_H
#define RAFTMGR_CORE_NODE_FACTS_WALSENDERS_H

#include "core/node/state/view.h"

/* Returns what is remembered of this walsender, or NULL. */
const struct walsender_reply *node_find_reply(const struct node_view *view, const struct walsender_status *walsender);
/* This walsender of the newest status query has waited too long for a confirmation: without any reply, failure_timeout.
 * Or commits have waited for its standby's replay for most of stall_timeout, and that has not caught up since. */
bool node_walsender_hangs(const struct node_view *view, const struct cluster *cluster,
                          const struct walsender_status *walsender);
/* This walsender of the newest status query sends to a standby that replies. */
bool node_walsender_streams(const struct node_view *view, const struct cluster *cluster,
                            const struct walsender_status *walsender);
/* The same, but the standby may still be catching up, or its replay may hang. */
bool node_walsender_replies(const struct node_view *view, const struct cluster *cluster,
                            const struct walsender_status *walsender);
/* How long a replay may hold commits up before it is given up. Its readers get a moment more, and then it hangs. */
int64_t node_replay_patience_us(const struct cluster *cluster);
/* How much longer this replay may do so. */
int64_t node_replay_respite_us(const struct cluster *cluster, const struct replay_watch *watch);
/* Returns a walsender whose standby's replay keeps commits with remote_apply from returning, or NULL. */
const struct walsender_status *node_find_held_replay(const struct node_view *view);

#endif
