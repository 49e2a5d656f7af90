/*
 * survivor.h - may this node go on alone after the majority was lost for good (R18)?
 *
 * `rmctl standby promote` asks this, and tells the operator the rest: which servers must be off, and what may be lost.
 */
#ifndef RAFTMGR_CORE_OPERATE_SURVIVOR_H
#define RAFTMGR_CORE_OPERATE_SURVIVOR_H

#include "core/operate/sight.h"
#include "core/wal/wal_held.h"

enum survivor_obstacle {
    SURVIVOR_MAY_GO_ON,
    SURVIVOR_UNREGISTERED, /* it may lack most of the data */
    SURVIVOR_WITNESS,
    SURVIVOR_NO_DATA,     /* it has no data of the cluster */
    SURVIVOR_FORMER_DATA, /* its log has the COMMIT of a change, and it has no candidate */
    SURVIVOR_UNFINISHED,  /* its data was being rewound, and lacks WAL of a server that is lost */
    SURVIVOR_COPYING,     /* a rewind or clone runs, so the last status may show data that is gone */
    SURVIVOR_RECEIVES,    /* its standby still receives data, so another server runs */
    SURVIVOR_READING,     /* this node or another one that answers has not found the end of its WAL yet */
    SURVIVOR_MORE_DATA,   /* another member that answers has more data, wrote this timeline, or has the restored data */
    SURVIVOR_WRITER,      /* the server of another member that answers may still accept writes */
    SURVIVOR_MAJORITY,    /* a majority of the voters answers */
};

struct survivor {
    const struct cluster *cluster; /* as far as this node knows it */
    const struct member *self;
    const struct member *other; /* the member that the obstacle is about; NULL: this node */
    struct wal_held wal;        /* of this node; timeline 0: not known, because its server takes no login */
    bool undoes_restore;        /* its data is from before the last restore, or may be if the timeline is not known */
    struct stays stays;         /* the members that answer, and follow this node without an operator */
};

/* Enough voters answer for a Raft leader and for a lease. */
bool survivor_has_majority(const struct sight *sight);
/* No majority of the voters answers, so the cluster elects no Raft leader, or gives no lease to a primary. */
bool survivor_is_cut_off(const struct sight *sight);
/* This member has known no Raft leader for longer than any election takes. */
bool survivor_is_leaderless(int64_t leaderless_since_us, int64_t now_us);
/*
 * An untrusted witness with whom a majority answers, and yet elects nobody; NULL: none. It has entries that the others
 * lack and cannot get from it, so it gives them no vote, and it cannot lead itself (decision 0025).
 */
const struct member *survivor_find_blocker(const struct sight *sight);
/*
 * If this member is cut off while the others are seen to work without it, returns the member whose status knows most:
 * the Raft leader, if that can be told. Otherwise returns NULL.
 */
const struct member *survivor_find_informed(const struct sight *sight);
/* The member may have more data than its report shows. */
bool survivor_shows_too_little(const struct report *report);
/*
 * `logged` is the state after all entries of this node's Raft log: a new beginning commits them. `pg` is the newest
 * status of its server. ret->self is NULL if the agreed state does not name this node.
 */
enum survivor_obstacle survivor_find(const struct sight *sight, const struct cluster *logged,
                                     const struct pg_status *pg, struct survivor *ret);

#endif
