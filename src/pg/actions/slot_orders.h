/* slot_orders.h - the steps of ACT_SLOTS that carry out a struct slot_plan. */
#ifndef RAFTMGR_PG_ACTIONS_SLOT_ORDERS_H
#define RAFTMGR_PG_ACTIONS_SLOT_ORDERS_H

#include "pg/actions/action.h"

/* The state of the action. */
struct slot_work {
    uint32_t next;         /* order */
    uint32_t replaced;     /* members whose former slots are dealt with */
    uint32_t tries;        /* to drop slots that are in use */
    uint64_t catalog_xmin; /* with its epoch, for the slot that is being placed; 0: none */
    struct err failure;    /* the first one; the action goes on, and ends with it */
};

/* For the answer to a statement about slots. Only a lost connection ends the action. */
int slot_orders_answered(struct action *action, const struct conn_answer *answer, struct err *err);
/* The statement has failed because a client has taken or dropped the slot since it was seen. */
bool slot_orders_is_outdated(const struct conn_answer *answer);

/* Writes down what has to be known after a crash, before any slot changes. */
int slot_orders_note(struct action *action, struct err *err);
/* All orders but SLOT_PLACE, and those of logical_orders.h. */
int slot_orders_run(struct action *action, struct err *err);

bool slot_orders_have_limit(const struct action *action);
int slot_orders_set_limit(struct action *action, struct err *err);

bool slot_orders_place_any(const struct action *action);
int slot_orders_connect(struct action *action, struct err *err);
int slot_orders_place(struct action *action, struct err *err);

bool slot_orders_want_checkpoint(const struct action *action);
int slot_orders_checkpoint(struct action *action, struct err *err);

int slot_orders_end(struct action *action, struct err *err);

/* Sets wal_keep_size by slot_plan.keeps_wal. It is raised before any slot moves, and reset after all are in place. */
int slot_orders_set_keeping(struct action *action, struct err *err);
bool slot_orders_keep_all(const struct action *action);
bool slot_orders_suffice(const struct action *action);

#endif
