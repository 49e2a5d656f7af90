/* source_watch.h - what a node of a standby cluster remembers of its looks at the source. */
#ifndef RAFTMGR_CORE_NODE_STATE_SOURCE_WATCH_H
#define RAFTMGR_CORE_NODE_STATE_SOURCE_WATCH_H

#include "core/wal/source.h"

#define SOURCE_LOOK_EVERY_US INT64_C(2000000)

/* A question, and the circumstances for which its answer counts. */
struct source_inquiry {
    struct source_question question;
    struct token token;
    struct directory_id directory;
    int64_t at_us; /* when it was asked; 0: never */
};

struct source_memory {
    struct source_inquiry inquiry; /* the newest one that was answered, */
    struct source_look look;       /* its answer, */
    int64_t looked_at_us;          /* and when that came */
    int64_t tried_stream_us;       /* when a replication login last succeeded */
    bool observed;                 /* this memory is in use */
    bool contradicts;
    bool only_standbys; /* all listed hosts have answered as standbys, and none as a primary since */
    struct token drained_under;
    struct token rewinds_under;
    uint32_t failed_rewinds; /* under that token */
    bool rewind_unreached;   /* the last of them could not connect, which says nothing about the data */
    uint32_t crashes;        /* how often in a row the server has ended by itself before it had replayed its WAL */
    int64_t runs_since_us;   /* since when it has been seen as a standby; 0: it is none */
    int64_t moved_us;        /* when a look last began at another end of WAL than the one before */
    int64_t stands_since_us; /* since when the source has had WAL that the idle server does not replay */
    struct {                 /* the last answer of the right system */
        int64_t at_us;
        char host[ADDRESS_SIZE];
        struct wal_point end;
    } contact;
    struct { /* a position of the source that replay has not reached yet */
        struct lsn end;
        int64_t at_us;
    } target;
    int64_t level_at_us; /* replay has all that the source had at this moment; 0: not known */
    int64_t attached_us; /* since when the settings name the source; 0: they do not */
    int64_t detached_us; /* since when they do not */
    int64_t streamed_us; /* when the server was last seen to stream from it */
    uint32_t attempts;   /* connections in a row that have brought no stream */
    struct {             /* the last record of this node */
        struct wal_point end;
        struct lsn checkpoint;
    } last;
};

#endif
