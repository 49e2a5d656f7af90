/*
 * confirmed.h - the second line of defence (G3.16): which of this node's WAL each later primary must have.
 *
 * Most WAL beyond a fork was never acknowledged, and a rewind may remove it. But by G3 an election keeps all WAL of a
 * standby without which it could not take place, and all that k standbys of a requirement had. If such WAL is beyond
 * the fork nevertheless, commits are lost: by a fault of raftmgr, or because a disk has forgotten what it had flushed.
 *
 * The agreed state says what the elections had to preserve (core/log/preserved.h). The node itself observes how far
 * its WAL is confirmed, and saves that position with its high-water mark. It believes no position of the leader.
 */
#ifndef RAFTMGR_CORE_NODE_STATE_CONFIRMED_H
#define RAFTMGR_CORE_NODE_STATE_CONFIRMED_H

#include "core/log/preserved.h"

/* WAL that this node has copied from another fenced node. It confirms no commit, so no election has to preserve it. */
struct copied_wal {
    struct directory_id directory; /* 0: there is none */
    struct wal_point from;         /* the node's end of WAL before the copy */
    struct timeline last;          /* the fenced primary's timeline; no later one was copied */
};

struct confirmed {
    /* k standbys have this node's WAL up to here, by a requirement that may have ended; 0: not known */
    struct wal_point observed;
    struct directory_id missed; /* this data directory was found to have such WAL beyond the fork; 0: none was */
    struct copied_wal copied;
    /* The agreed state does not record elections before format 5, so the node records those that it applies. */
    struct preserved preserved;
    struct election_terms terms;
};

#endif
