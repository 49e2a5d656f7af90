/*
 * rule.h - decides when the guard stops PostgreSQL, and with which signal. Pure: orders and times in, the next action
 * out.
 *
 * Where no commit waits for a standby, a fast shutdown begins some time before the deadline. So connected standbys get
 * everything.
 *
 * The rule of G1 (R14): from the deadline on, the guard stops all processes of the instance, again and again. Only
 * three things end this: a deadline in the future, a pause, or a STANDBY order with standby.signal in place. It
 * continues after the daemon's death, after all processes were stopped once, and after an order that it cannot read.
 */
#ifndef RAFTMGR_GUARD_RULE_H
#define RAFTMGR_GUARD_RULE_H

#include "guard/page.h"

#define RULE_NEVER INT64_MAX
#define RULE_STEP_US 5000 /* between two passes while processes are left */
/* The pause between two passes while no process is left. It also applies when processes have survived for so long
 * that they must be in uninterruptible sleep, where more signals do not help. The pause is RULE_WATCH_US. It grows,
 * up to RULE_WATCH_MAX_US, where many processes make a pass costly, so that a guard with real-time priority leaves
 * the CPU to others. */
#define RULE_DISMISS_AGAIN_US INT64_C(10000000)
#define RULE_WATCH_US 25000
#define RULE_WATCH_MAX_US 50000
#define RULE_COST_SHARE 20
#define RULE_PATIENCE_US 1000000

struct rule {
    int64_t deadline_us;     /* RULE_NEVER = nothing to stop */
    int64_t kill_time_us;    /* of the order that set the deadline */
    int64_t fast_time_us;    /* likewise */
    int64_t dismiss_at_us;   /* when the clients of a silent server are sent away; 0: they are not */
    int64_t dismiss_next_us; /* and when that is done next */
    int64_t hold_at_us;      /* when its archiver is told to wait; 0: that is not due */
    bool standby_wanted;     /* STANDBY was ordered, and the guard waits for standby.signal */
    bool stopping;           /* the guard has begun to stop PostgreSQL */
};

enum rule_do {
    RULE_WAIT,
    RULE_FAST, /* SIGINT to the postmaster: a fast shutdown, while there is time before the deadline */
    RULE_QUIT, /* SIGQUIT to the postmaster, or to its orphans if it is gone */
    RULE_KILL, /* SIGKILL to all processes */
};

/* Nothing to stop. */
void rule_init(struct rule *rule);

/* Continues the work of another guard, which had this deadline. An order STANDBY does not name it. */
void rule_inherit(struct rule *rule, int64_t deadline_us, int64_t kill_time_us);

/* Applies the order in force. It may be the same as before. */
void rule_take(struct rule *rule, const struct guard_order *order, int64_t now_us);

/* True when the guard must check for standby.signal: STANDBY is ordered, a deadline is set, and the check cannot
 * delay a stop (the file's disk may be dead). That is so before the deadline, and when no process is left. */
bool rule_asks_for_signal(const struct rule *rule, int32_t left, int64_t now_us);

/* standby.signal is in place: the deadline ends. */
void rule_signal_seen(struct rule *rule);

/* True once, when the lease of a server with the fence module has ended. Its archiver has to wait from then on. */
bool rule_holds_archiver(struct rule *rule, int64_t now_us);

/* True at intervals, once a server that the fence module keeps silent has let its clients wait long enough. */
bool rule_dismisses(struct rule *rule, int64_t now_us);

/* The action for this moment. Any action but RULE_WAIT begins the stop. */
enum rule_do rule_now(struct rule *rule, int64_t now_us);

/* The latest time of the next pass. left: processes at the last pass (-1 = it failed), which took cost_us.
 * RULE_NEVER = only when the daemon wakes the guard. */
int64_t rule_wake_at(const struct rule *rule, int32_t left, int64_t cost_us, int64_t now_us);

#endif
