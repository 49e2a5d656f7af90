/*
 * work_keeper.h - runs raftmgr-worker for the manager (core/data/work.h), and reads its progress and its result.
 *
 * After a SWITCH the paths, the programs and all that this daemon remembers of the data are outdated. So the daemon
 * executes itself again, as it would start after a crash at that moment. The next one finds the switch done.
 */
#ifndef RAFTMGR_DAEMON_KEEPERS_WORK_KEEPER_H
#define RAFTMGR_DAEMON_KEEPERS_WORK_KEEPER_H

#include <uv.h>

#include "daemon/common/crank.h"
#include "member/manager.h"
#include "pg/connections/child.h"
#include "pg/files/generation_file.h"
#include "pg/pg.h"

struct work_keeper {
    /* Set by the caller before work_keeper_open(). */
    uv_loop_t *loop;
    const struct settings *settings;
    const char *config_path;
    struct manager *manager;
    struct pg *pg;
    struct crank *crank;

    struct pool pool;
    struct child *run; /* NULL: no task runs */
    enum work_task task;
    struct work_result result;
    struct generation_file started; /* with which this daemon has started */
    bool switched;                  /* the daemon has to execute itself again */
};

void work_keeper_open(struct work_keeper *keeper);
/* As ports.work and ports.work_cancel. */
void work_keeper_begin(struct work_keeper *keeper, const struct work_order *order, bool owns);
void work_keeper_cancel(struct work_keeper *keeper);
/* Ends a running task without a result. Accepts a keeper that was never opened. */
void work_keeper_close(struct work_keeper *keeper);

#endif
