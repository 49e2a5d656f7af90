/* conditions.h - what has to be true before a switchover begins, so that it will not stop the primary for nothing. */
#ifndef RAFTMGR_CORE_OPERATE_CONDITIONS_H
#define RAFTMGR_CORE_OPERATE_CONDITIONS_H

#include "core/operate/sight.h"

#define CONDITION_RECEIVE_BYTES_MAX (16U << 20) /* one WAL segment, which a standby receives in a moment */
#define CONDITION_REPLAY_BYTES_MAX (64U << 20)

enum condition_kind {
    CONDITION_LEADER,   /* the Raft group has one */
    CONDITION_MAJORITY, /* figure: the voters that are reachable */
    CONDITION_NO_OPERATION,
    CONDITION_NO_PAUSE,
    CONDITION_ACTIVE,    /* this and the next four are about the primary */
    CONDITION_REACHABLE, /* the member's daemon; also for the target */
    CONDITION_WRITES,
    CONDITION_LEASE,
    CONDITION_GUARD,
    CONDITION_TARGET, /* there is one; it is only listed when it is not met. The next ones are about the target */
    CONDITION_ELIGIBLE,
    CONDITION_STANDBY,
    CONDITION_STREAMS,
    CONDITION_TIMELINE,
    CONDITION_RECEIVED, /* figure: the bytes that it is behind */
    CONDITION_REPLAYED, /* likewise */
    CONDITION_DIRECTORY,
    CONDITION_FIT,        /* it would give no wrong results; only listed when it is not met */
    CONDITION_NO_PROBLEM, /* the primary or the target reports `problem`; only listed when it is not met */
    CONDITION_FOLLOWERS, /* the others can stream from the target; listed for each member that cannot, with `problem` */
    CONDITION_KINDS,
};

struct condition {
    enum condition_kind kind;
    bool met;
    const struct member *member; /* that it is about; NULL: the cluster */
    const struct report *report; /* the current one of that member; NULL: none */
    const struct problem *problem;
    uint64_t figure;
};

struct conditions {
    uint32_t count, failed;
    struct condition list[2 * CONDITION_KINDS + MEMBERS_MAX]; /* those that could be checked, in the order for people */
};

/*
 * The cluster must have a primary, and `to` is another member; NULL: no standby could become primary.
 * ends_pause: a pause would be ended before the switchover.
 */
void conditions_check(const struct sight *sight, const struct member *to, bool ends_pause, struct conditions *ret);

/* An operator accepts that the target may give wrong results. */
void conditions_accept_flaw(struct conditions *conditions);

/* A healthy cluster has no Raft leader for a moment when one member hands that role on. The check waits for that. */
bool conditions_await_leader(const struct sight *sight);

/*
 * The primary loses packets, and only conditions fail that this loss breaks for moments, such as the target's stream.
 * The switchover then waits for them, because it is the way out of that state.
 */
bool conditions_await_link(const struct sight *sight, const struct conditions *conditions);

/* The command for a switchover that has to be over in timeout_ms, a return to the old primary included. */
struct command_switchover conditions_make_command(int32_t to, struct token token, int64_t timeout_ms);

#endif
