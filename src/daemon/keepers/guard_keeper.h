/*
 * guard_keeper.h - connects the daemon with its guard: starts or takes over a guard, sends it orders, and replaces a
 * dead one, one that hangs, or one of another release.
 */
#ifndef RAFTMGR_DAEMON_GUARD_KEEPER_H
#define RAFTMGR_DAEMON_GUARD_KEEPER_H

#include <uv.h>

#include "daemon/common/crank.h"
#include "guard/guard.h"
#include "member/manager.h"

struct guard_keeper {
    uv_loop_t *loop;
    const struct settings *settings;
    struct manager *manager; /* receives the state of the guard */
    struct crank *crank;
    struct guard guard;
    uv_poll_t *poll;       /* on the guard's pidfd */
    int64_t retry_at_us;   /* no other guard is started before this time */
    int64_t stuck_at_us;   /* since when the guard takes no orders; 0: it takes them */
    int64_t relieve_at_us; /* a guard that hangs is not replaced before this time */
    int64_t renew_at_us;   /* when to check whether the guard runs the installed program; 0: it does */
    bool taken;            /* another daemon controls the guard: this daemon must end */
};

/* Starts a guard, or takes over the running one. The caller has set the first four members. */
int guard_keeper_start(struct guard_keeper *keeper, struct err *err);
void guard_keeper_order(struct guard_keeper *keeper, enum guard_wish wish, int64_t kill_at_us, int64_t fast_us,
                        int64_t grace_us, struct token token);
/* Call before every turn of the crank: checks the guard, and replaces a dead one. Returns the latest time for the next
 * call. */
int64_t guard_keeper_turn(struct guard_keeper *keeper, int64_t now_us);
/* Ends the guard, because its host shuts down. Does nothing while a PostgreSQL process is left. */
void guard_keeper_dismiss(struct guard_keeper *keeper);
/* Releases the guard, which keeps running. */
void guard_keeper_stop(struct guard_keeper *keeper);

#endif
