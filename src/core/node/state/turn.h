/* turn.h - what one call of node_decide() works on. Only steps and rules see the inside of the plan. */
#ifndef RAFTMGR_CORE_NODE_STATE_TURN_H
#define RAFTMGR_CORE_NODE_STATE_TURN_H

#include "core/node/state/view.h"

struct node_plan;

/* The work that a role leaves to node_care_for_role(), once nothing is left to do for safety. */
enum chore {
    CHORE_NOTHING,
    CHORE_FORMER_SLOT, /* the primary loads no settings until the former server of a readmitted node is gone */
    CHORE_PRIMARY,     /* the primary runs with the right settings */
    CHORE_STAGGER,     /* the plan points the standby at the primary, and that may wait */
    CHORE_STANDBY,     /* the standby is pointed at the primary, and has only its WAL */
    CHORE_STUCK,       /* the same, but its replay stands at damaged WAL even after a restart */
    CHORE_START,       /* the standby's server is starting */
    CHORE_FOLLOWER,    /* the node of a standby cluster runs, and needs no action */
};

/* The faults of its server that a role lets the node report as trouble. */
enum care_trouble { TELLS_NOTHING, TELLS_FULL_DISK, TELLS_HANG, TELLS_ALL };

/* All zero while a role acts for safety, for example while it stops a server that may not write. */
struct care_scope {
    enum chore chore;
    enum care_trouble trouble;
    bool catches_up; /* the standby may get WAL from another standby */
};

/* What one call of node_decide() works on: the known facts, and the plan that grows. */
struct node_turn {
    const struct cluster *cluster;
    const struct node_view *view;
    const struct member *self;
    int64_t now_us;
    struct node_plan *plan;
    struct care_scope care;
    bool other_system; /* the data directory is another PostgreSQL system's: the view shows no data */
};

#endif
