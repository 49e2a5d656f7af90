/*
 * comparison.h - how members compare their WAL with each other, and what a node does if it differs (G3.22, G3.23).
 *
 * Each data node names its last record in its report. The others look for that record in their own pg_wal, and put the
 * answer into theirs. These functions choose what to read and judge what was read; member/wal_comparison.c reads.
 */
#ifndef RAFTMGR_CORE_NODE_STATE_COMPARISON_H
#define RAFTMGR_CORE_NODE_STATE_COMPARISON_H

#include "core/wal/wal_record.h"

/* The record that another member has named, and what this node has found for it. */
struct wal_question {
    struct wal_answer answer;
    bool stuck;
    bool hidden;          /* continuity_hides() that record */
    bool of_standby;      /* this node is not the primary */
    int64_t asked_at_us;  /* when this node first saw the question */
    int64_t judged_at_us; /* at_us of the status under which it was last answered */
};

struct comparison_memory {
    struct directory_id directory;
    struct wal_record last;
    int64_t read_at_us;                         /* at_us of the status under which `last` was read */
    struct wal_question questions[MEMBERS_MAX]; /* by index in cluster->members */
    int64_t streamed_by;                        /* postmaster_started_us of the last server that was seen to stream */
    struct lsn replayed;                        /* where replay stands, */
    int64_t idle_since_us;                      /* and since when it has had no stream there */
    struct lsn saved;                           /* the WAL was saved up to here; 0: not by this daemon */
    bool tidy;                                  /* no saved WAL is left on disk */
    bool overwritten;                           /* the running server has replayed other WAL than pg_wal has now */
    bool beyond_source;                         /* the source lacked this WAL, and no member was followed since */
    enum saving saving;                         /* the task that runs */
    bool mend_tried;                            /* SAVING_MEND has begun since the difference was found */
    bool restartable;                           /* that task has succeeded, or the server was stopped since */
    int64_t waits_since_us;                     /* since when the plans have lacked an answer; 0: they do not */
    int64_t rescued_at_us;                      /* when the last checkpoint for lost WAL ended */
};

#endif
