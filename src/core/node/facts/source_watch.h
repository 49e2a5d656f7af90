/* source_watch.h - questions about the source of a standby cluster. */
#ifndef RAFTMGR_CORE_NODE_FACTS_SOURCE_WATCH_H
#define RAFTMGR_CORE_NODE_FACTS_SOURCE_WATCH_H

#include "core/node/state/view.h"

/* The server receives nothing, and the status shows the exact end of its WAL. */
bool source_knows_end(const struct node_view *view);
/* The newest look has compared the WAL that the node has now, since it was last detached. */
bool source_has_compared(const struct node_view *view);
/* The node's data is whole, and nothing but the source or an elected primary has written to it. */
bool source_data_is_sound(const struct node_view *view, const struct cluster *cluster);
/* The data is also consistent, and its server starts. */
bool source_data_is_usable(const struct node_view *view, const struct cluster *cluster);
/* The server must remove no WAL, because a rewind may need it. */
bool source_keeps_wal(const struct node_view *view, const struct cluster *cluster, int64_t now_us);
/* By the newest look, pg_rewind can bring this diverged node onto the source's history. */
bool source_allows_rewind(const struct node_view *view);
/* Fills in a question about this link that changes nothing at the source, and compares nothing. */
void source_make_question(const struct pg_status *pg, const struct source_link *link, struct source_question *ret);
/* Returns true, with the question, if a look is due now. */
bool source_inquire(const struct node_view *view, const struct cluster *cluster, int64_t now_us,
                    struct source_inquiry *ret);
/* Returns the newest look if it is recent, and was asked for under the present token. Otherwise NULL. */
const struct source_look *source_recent_look(const struct node_view *view, const struct cluster *cluster,
                                             int64_t now_us);

#endif
