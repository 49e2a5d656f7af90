/*
 * closed.c - a failover does not need a login to PostgreSQL (G6.13, R46).
 *
 * A server may refuse each new connection for as long as it is a standby: a lock on a catalog, a role without LOGIN or
 * a dropped database came with the old primary's WAL, or other clients have taken all connections. No session then
 * shows that the server has loaded its settings, so it could neither be called detached nor be promoted. But a server
 * that is stopped receives nothing, its WAL is on disk, and it starts with the settings of its file.
 *
 * The same is done with a delayed standby for which raftmgrd has received WAL: its server does not know where that
 * ends.
 */
#include "core/node/facts/high_water.h"
#include "core/node/steps/steps.h"

#define CLOSED_STOP_FAST_US 1000000

bool node_read_stopped(struct node_turn *turn, enum why why)
{
    const struct pg_status *pg = &turn->view->pg;

    if (pg->state == PG_STOPPED && pg->end_final)
        return true;
    if (pg->state == PG_STOPPED && high_water_check(turn->view).broken) {
        node_because_of(turn, WHY_WAL_DAMAGED, PROBLEM_STANDBY_DAMAGED, NULL);
        return false;
    }
    struct pg_action *stop = node_want(turn, ACT_STOP, LONG_TIMEOUT_US, NULL);
    stop->stop_fast_us = CLOSED_STOP_FAST_US;
    stop->read_end = true;
    node_because(turn, why,
                 pg->end_hidden ? "its server has not seen all its WAL: stops it and reads that from disk"
                                : "its server accepts no connection: stops it and reads its WAL from disk");
    return false;
}
