/* walsenders.h - whether the standby of a walsender replies. */
#ifndef RAFTMGR_CORE_NODE_FACTS_WALSENDERS_H
#define RAFTMGR_CORE_NODE_FACTS_WALSENDERS_H

#include "core/node/state/view.h"

/* Returns what is remembered of this walsender, or NULL. */
const struct walsender_reply *node_find_reply(const struct node_view *view, const struct walsender_status *walsender);
/* This walsender of the newest status query has waited too long for a confirmation: without any reply, failure_timeout.
 */
bool node_walsender_hangs(const struct node_view *view, const struct cluster *cluster,
                          const struct walsender_status *walsender);
/* This walsender of the newest status query sends to a standby that replies. */
bool node_walsender_streams(const struct node_view *view, const struct cluster *cluster,
                            const struct walsender_status *walsender);
/* The same, but the standby may still be catching up. */
bool node_walsender_replies(const struct node_view *view, const struct cluster *cluster,
                            const struct walsender_status *walsender);

#endif
