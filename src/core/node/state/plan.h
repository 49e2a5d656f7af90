/* plan.h - what a member does now: the output of node_decide(), which member/manager.c carries out. */
#ifndef RAFTMGR_CORE_NODE_STATE_PLAN_H
#define RAFTMGR_CORE_NODE_STATE_PLAN_H

#include "core/node/state/view.h"

#define PLAN_COMMANDS 4

/* What a member does now. */
struct node_plan {
    enum why why;
    enum source_state source; /* in a standby cluster */
    char waiting[TEXT_SIZE];
    enum problem_name problem; /* what keeps a standby from streaming, if `why` does not tell */
    enum act_kind withheld;    /* a rule has planned this action, and final_gate.c has dropped it */
    bool cancel;               /* cancel the running action first */
    bool prepare_stop;         /* the server stops for a switchover as soon as node_observe_prepared() is called */
    bool restart;              /* restart the server, as if an operator had ordered it */
    uint32_t asks;             /* to hand over, for these hindrances (service.h) */
    bool lease;                /* keep a lease */
    int64_t lease_us;          /* of this length; 0: lease_ttl */
    bool healthy; /* its PostgreSQL serves as primary, or will in a moment: lease renewals are its signs of life */
    enum guard_wish guard;
    int64_t guard_kill_at_us;
    bool guard_by_lease;         /* that moment is from the lease, as it was at the decision */
    int64_t guard_fast_us;       /* the guard begins with a fast shutdown, so long before that moment; 0: it does not */
    int64_t guard_grace_us;      /* the guard does all that so much later, because the fence module is in force */
    bool module_closed;          /* the fence module keeps clients waiting for the lease */
    bool forget_directory;       /* the identity is removed before a rewind or clone begins */
    bool mark_unpermitted;       /* the server is a primary without permission: only a rewind or clone repairs this */
    struct fence_report fence;   /* to be reported from now on */
    enum trouble trouble;        /* likewise */
    struct token diverged_under; /* to be remembered, */
    struct lsn diverged_at;      /* with this */
    bool foreign_shown;          /* likewise */
    bool keeps_commits;          /* likewise: see confirmed.h */
    bool forked;                 /* likewise: see comparison.h */
    bool awaits_answer;          /* likewise */
    bool new_identity;           /* the data directory has none and needs one */
    bool query_status;           /* query the status again soon: the plan waits for a change of it */
    bool work_begins;            /* the worker gets `work`, */
    bool work_owns;              /* and the data directory for itself */
    bool work_cancel;            /* its running task is not wanted any more */
    bool work_left;              /* to be remembered: this delayed standby will never reach the seal */
    uint32_t command_count;
    int64_t wake_at_us;
    struct pg_action action;                /* kind ACT_NONE: nothing new */
    struct command commands[PLAN_COMMANDS]; /* proposals of this member itself; not cleared beyond command_count */
    struct work_order work;                 /* not cleared either */
};

#endif
