/* logical_orders.h - the steps that carry out the orders of a struct slot_plan which only logical slots get. */
#ifndef RAFTMGR_PG_ACTIONS_LOGICAL_ORDERS_H
#define RAFTMGR_PG_ACTIONS_LOGICAL_ORDERS_H

#include "pg/actions/action.h"

/* Before the start of a standby: sets or clears `synced` in the files of its failover slots. */
bool logical_orders_mark_any(const struct action *action);
int logical_orders_mark(struct action *action, struct err *err);

/* On the primary: begins the orders SLOT_CONFIRM. This gives the action's connection away. */
bool logical_orders_confirm_any(const struct action *action);
int logical_orders_confirm(struct action *action, struct err *err);

#endif
