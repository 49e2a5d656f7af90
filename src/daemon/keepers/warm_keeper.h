/*
 * warm_keeper.h - runs raftmgr-worker for each round in which this standby reads the primary's hot pages, and puts the
 * result into this member's report. core/host/warmth.h has the rules.
 *
 * The worker changes nothing, so it is killed as soon as this node has anything else to do.
 */
#ifndef RAFTMGR_DAEMON_KEEPERS_WARM_KEEPER_H
#define RAFTMGR_DAEMON_KEEPERS_WARM_KEEPER_H

#include "core/host/warmth.h"
#include "daemon/common/crank.h"
#include "member/manager.h"
#include "pg/connections/child.h"

struct warm_keeper {
    /* Set by the caller, as is the loop of the pool. */
    const struct settings *settings;
    struct manager *manager;
    struct crank *crank;

    struct pool pool;
    struct child *run;             /* NULL: no round runs, or a killed one has not ended */
    bool killed;                   /* so that a disk that hangs holds only one process */
    bool hurried;                  /* a switchover waits, and a round has begun for it */
    struct warm_round heard, told; /* the lines of the next state, and the last whole one */
    struct warm_schedule schedule;
    struct token token; /* of the primary, and the start of this node's server, at the last round */
    int64_t server_started_us;
    struct warm_report report;
};

/* Call after every turn of a data node's manager. */
void warm_keeper_turn(struct warm_keeper *keeper, int64_t now_us);
/* Accepts a keeper that has never run. */
void warm_keeper_close(struct warm_keeper *keeper);

#endif
