/*
 * running_look.h - asks the server for its backups, index builds and old transactions (core/server/running_jobs.h).
 *
 * It looks once for each round of trials, and every second while an automatic restart is due. Otherwise it costs
 * nothing.
 */
#ifndef RAFTMGR_PG_RUNNING_LOOK_H
#define RAFTMGR_PG_RUNNING_LOOK_H

#include "core/server/pg_status.h"
#include "core/server/running_jobs.h"

struct pg;

struct running_look {
    struct running_jobs jobs;
    enum pg_state state;  /* of the server that they are about */
    bool watches;         /* see pg_watch_backups() */
    uint64_t begun_round; /* the newest round of trials, */
    int64_t asked_at_us;  /* and when it came; 0: never */
    uint64_t round;       /* the newest one that `jobs` answers */
    int64_t next_at_us;   /* after a failure */
};

/* Call it in every turn. runs: the server answers queries. */
void running_look_turn(struct pg *pg, uint64_t round, bool runs);

#endif
