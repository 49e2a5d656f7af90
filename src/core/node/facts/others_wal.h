/* others_wal.h - what other members report about their WAL and the archive. */
#ifndef RAFTMGR_CORE_NODE_FACTS_OTHERS_WAL_H
#define RAFTMGR_CORE_NODE_FACTS_OTHERS_WAL_H

#include "core/node/state/view.h"

/* The report, which may be NULL, shows that its node cannot send all WAL from this position on. */
bool wal_report_lacks(const struct report *report, struct lsn from);
/* This standby waits for WAL or a history file that the primary lacks. A line of its log alone never shows that. */
bool wal_report_shows_gone(const struct node_view *view, const struct pg_status *seen);
/* What the primary says about the archive, if that is another node; NULL: nothing. All zero: it does not archive. */
const struct archive_mark *wal_report_heard_mark(const struct node_view *view);
/* The member could archive all that this primary has not archived yet. So the primary need not do it before it stops.
 */
bool wal_report_takes_archive(const struct cluster *cluster, const struct node_view *view, int32_t node_id);

#endif
