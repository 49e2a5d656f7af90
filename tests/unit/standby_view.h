/* standby_view.h - what a standby sees and remembers, before a test describes its server. */
#ifndef RAFTMGR_STANDBY_VIEW_H
#define RAFTMGR_STANDBY_VIEW_H

#include "agreed_steps.h"
#include "core/node/decide.h"
#include "core/node/facts/slots.h"
#include "core/node/observe/observe.h"
#include "core/node/report/report.h"

/* A member whose HELLO is applied, whose guard runs, and whose server the test describes. */
static inline struct node_view standby_view(const struct cluster *cluster, int32_t node_id,
                                            const struct report *primary)
{
    const struct member *self = cluster_member(cluster, node_id);

    return (struct node_view){ .node_id = node_id,
                               .raft_id = self->raft_id,
                               .start_no = self->start_no,
                               .hello = true,
                               .guard_alive = true,
                               .guard_mode = WISH_STANDBY,
                               .directory = self->directory,
                               .primary = primary };
}

#endif
