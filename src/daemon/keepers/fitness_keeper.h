/*
 * fitness_keeper.h - keeps what this node knows about its differences from the primary up to date, and on disk: its
 * collations (core/problems/collations.h), and the shortfalls that the primary has found (core/problems/shortfalls.h).
 * An election needs both when the primary is gone, also if this daemon has restarted since.
 */
#ifndef RAFTMGR_DAEMON_KEEPERS_FITNESS_KEEPER_H
#define RAFTMGR_DAEMON_KEEPERS_FITNESS_KEEPER_H

#include "core/settings/settings.h"
#include "daemon/common/crank.h"
#include "member/differences.h"
#include "pg/pg.h"

#define FITNESS_FILE_SIZE 4096

struct fitness_keeper {
    struct pg *pg; /* NULL on a witness */
    const struct settings *settings;
    struct manager *manager;
    struct crank *crank;
    bool is_read;
    struct collations collations;
    struct shortfalls shortfalls;
    char noted[FITNESS_FILE_SIZE]; /* the lines that stand for these two */
    bool is_unsaved;
    int64_t retry_at_us;
};

/* Call after every turn of the manager. */
void fitness_keeper_turn(struct fitness_keeper *keeper, int64_t now_us);

#endif
