/*
 * continuity.h - decides when a missing segment is evidence against a node (G3.24).
 *
 * Normally a segment is missing because the server has recycled it, and a standby that needs it has only fallen behind.
 * But raftmgrd knows that only for WAL that it has watched. If another program has started the server, and the record
 * of the high-water mark is gone afterwards, pg_resetwal or writes to a standby would look the same. The mark notes
 * such a "blind spot" until a stream or a comparison shows that the node has the cluster's WAL.
 */
#ifndef RAFTMGR_CORE_NODE_STATE_CONTINUITY_H
#define RAFTMGR_CORE_NODE_STATE_CONTINUITY_H

#include "core/types.h"

/* Is stored with the high-water mark. */
struct continuity {
    int64_t server_us;     /* postmaster_started_us of the last server that a daemon has watched; 0: not known */
    struct lsn unproved;   /* see struct comparison_report */
    struct timeline blind; /* there is a blind spot on this timeline; 0: there is none */
    bool needs_proof;      /* the node was a primary, or the slots that should have kept that WAL were gone too */
};

/* What the daemon remembers in addition. */
struct continuity_memory {
    struct lsn judged;     /* the missing record with this end has been judged */
    struct lsn stopped_at; /* the end of the WAL when the server was last seen stopped; 0: it has run since */
    bool own_start;        /* this daemon has started the server that runs */
    bool suspect;
};

#endif
