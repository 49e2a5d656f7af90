/*
 * high_water.h - notices that a node's WAL has become shorter or different, whatever the cause (G3.21, G3.22).
 *
 * The high-water mark is the furthest position that the node's server was seen to have flushed. It is kept outside the
 * data directory, and belongs to one identity of that directory, so a rewind or a clone begins a new mark. Whenever the
 * end of the WAL is known, it is compared with the mark. A node that has less is "short" until it has caught up.
 * The mark also identifies a record, and rises only while pg_wal does not contradict that record.
 */
#ifndef RAFTMGR_CORE_NODE_STATE_HIGH_WATER_H
#define RAFTMGR_CORE_NODE_STATE_HIGH_WATER_H

#include "core/node/state/continuity.h"
#include "core/wal/wal_record.h"

/* The content of the file "high-water" in the state directory. */
struct high_water {
    struct directory_id directory; /* 0: there is no mark */
    struct wal_point end;          /* the end of a whole record */
    bool wrote;                    /* the server wrote that record itself, as the primary */
    struct token unserved;         /* the node was elected under this token, and fenced before it could serve */
    struct wal_point confirmed;    /* the synchronous standbys have confirmed its WAL up to here (confirmed.h) */
    struct wal_record record;      /* the one that ends at `end`, or an earlier one if that could not be read */
    bool forked;                   /* a running primary had other WAL on this timeline (comparison.h) */
    bool strayed;                  /* the standby has run as a primary, on a timeline that belongs to another node */
    struct continuity continuity;
};

/* What was read from pg_wal together with the newest status. */
struct mark_evidence {
    struct wal_record expected; /* high_water_record() at that time, */
    struct wal_lookup found;    /* and what is there now */
    struct wal_record flushed;  /* the record at pg_status.flushed */
    /* Outlasts the status, because slow files that are read for each status would leave no time for the peers. */
    struct {
        struct lsn record_end; /* the slots were read because this record was missing, */
        struct lsn stopped_at; /* while the WAL ended here; 0: the server ran */
        bool slotless;
    } slots;
};

/* What this daemon has found out about the WAL of one data directory. */
struct wal_memory {
    struct directory_id directory;
    struct wal_point end; /* where the WAL ends; 0: not known, or the WAL is growing */
    struct lsn short_at;  /* the WAL ends here, below the mark; 0: the node is not short */
    bool differs;         /* it does not continue the record of the mark */
    bool broken;          /* it ends before the data directory is consistent */
    bool unreadable;      /* pg_waldump could not read it */
    bool unopened;        /* the server has read all of it, and accepted no connections */
    int64_t read_at_us;   /* when the WAL was last read from disk */
    int64_t reached_by;   /* postmaster_started_us of the last server that was seen at the mark */
    struct {              /* the last position at which replay has waited for WAL that the server had received */
        struct lsn at;
        int64_t since_us;
        int64_t server; /* postmaster_started_us at that time */
        bool lasts;     /* it still stands there, and has for some seconds */
    } stuck;
    struct continuity_memory continuity;
};

#endif
