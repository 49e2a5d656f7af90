/*
 * sight.h - what one member sees of its cluster at one moment. The rules of this folder judge from it what an operator,
 * or a host that shuts down, may do. They return reasons; the callers have the words for them.
 */
#ifndef RAFTMGR_CORE_OPERATE_SIGHT_H
#define RAFTMGR_CORE_OPERATE_SIGHT_H

#include "core/leader/decide.h"
#include "core/node/decide.h"

struct sight {
    const struct cluster *cluster; /* as far as this member knows it: before its HELLO, what its Raft log says */
    const struct cluster *applied; /* the same after its HELLO */
    const struct node_view *node;
    const struct raft_status *raft;
    const struct assessment *members;      /* of `applied`, as of the last turn */
    struct peer_report peers[MEMBERS_MAX]; /* by index in cluster->members, its own report included */
    int64_t leaderless_since_us;           /* since when it knows no Raft leader; 0: it knows one */
    bool in_raft;                          /* it is a member, and its Raft log is open */
    int64_t now_us;
};

/* The report of this member, if it shows that its daemon runs. NULL: it does not, or there is no such member. */
const struct report *sight_recent(const struct sight *sight, const struct member *member);
/* How long this member has known no Raft leader; 0: it knows one. */
int64_t sight_leaderless_us(const struct sight *sight);
/* The same, when that is longer than an election takes; 0: it takes part. */
int64_t sight_cut_off_us(const struct sight *sight);
/* The same, or how long it has heard from no majority of the voters, if that is longer. */
int64_t sight_isolated_us(const struct sight *sight);
/* How long the primary's lease lasts, as last said by it; 0: it has none. */
int64_t sight_lease_left_us(const struct sight *sight);
/* The primary accepts writes, as far as its last report tells. */
bool sight_shows_writes(const struct sight *sight);
/* Enough voters answer for a Raft leader and for a lease. with_self: this member counts too. */
bool sight_shows_majority(const struct sight *sight, bool with_self);
/* This server was started in place, and is closed to clients until its standbys have confirmed its WAL (R22). */
bool sight_is_closed(const struct node_view *node);
/* Each data node that reports has the release of this report. One that is not upgraded would load its old module. */
bool sight_has_one_release(const struct sight *sight, const struct report *own);

#endif
