/* wal_end_search.h - a search for the end of WAL with pg_waldump, and its result. wal_end.h has the functions. */
#ifndef RAFTMGR_PG_STATUS_WAL_END_SEARCH_H
#define RAFTMGR_PG_STATUS_WAL_END_SEARCH_H

#include <time.h>

#include "pg/connections/child.h"
#include "pg/files/wal.h"

struct wal_end {
    struct probe *probe;
    struct child *waldump;
    struct lsn replayed; /* the replay position for which pg_waldump was run */
    struct lsn end;      /* the end of WAL that it found; 0: not yet */
    struct timeline timeline;
    struct lsn from;            /* timeline and start of the present run */
    struct lsn till;            /* the end of the last segment that is there */
    struct timespec stopped_at; /* of a stopped server: when its control file changed last; 0: the server runs */
};

#endif
