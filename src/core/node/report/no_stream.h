/*
 * no_stream.h - names what keeps a standby from streaming.
 *
 * The name decides whether status offers a rebuild, and whether `rmctl node rejoin` keeps waiting. Only the node itself
 * has the evidence, so it sends the name in its report.
 */
#ifndef RAFTMGR_CORE_NODE_REPORT_NO_STREAM_H
#define RAFTMGR_CORE_NODE_REPORT_NO_STREAM_H

#include "core/node/state/plan.h"

/* Returns the problem that status shows if this node does not stream. PROBLEM_NONE: it is no standby. */
enum problem_name no_stream_find(const struct node_view *view, const struct cluster *cluster,
                                 const struct node_plan *plan, int64_t now_us);

#endif
