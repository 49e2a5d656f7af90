/* waiting.h - which row of the table of waits (core/words/wait.def) applies to this node's own server. */
#ifndef RAFTMGR_CORE_NODE_REPORT_WAITING_H
#define RAFTMGR_CORE_NODE_REPORT_WAITING_H

#include "core/node/state/view.h"

/* Fills in this node's report. why: the reason of its last plan. */
void waiting_report(const struct node_view *view, const struct cluster *cluster, enum why why, int64_t now_us,
                    struct wait_report *ret_report);

#endif
