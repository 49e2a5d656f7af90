/*
 * collation_look.h - the side task that gathers the facts for core/problems/collations.h.
 *
 * It runs as soon as a server answers, whether or not anybody looks at the status. Only a node whose libraries are in
 * doubt connects to the databases of applications, because only their catalogs show which collations the indexes use.
 * pg_hba.conf need not admit raftmgr's role there, so the second attempt is that of an administrator on this host: over
 * the socket, as the owner of the data directory. Both only read system catalogs.
 */
#ifndef RAFTMGR_PG_COLLATION_LOOK_H
#define RAFTMGR_PG_COLLATION_LOOK_H

#include "core/problems/collations.h"
#include "core/server/pg_status.h"

struct collation_look {
    struct collations *collations; /* the caller's */
    bool follows;
    uint64_t round;     /* of a switchover's trials, for which the last look began */
    enum pg_state role; /* of the server then, */
    int64_t started_us; /* and its start */
    bool has_facts;     /* of that start, in that role */
    int64_t next_at_us;
};

#endif
