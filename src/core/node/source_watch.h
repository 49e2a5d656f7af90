/* source_watch.h - when a node of a standby cluster looks at the source, and what it remembers and reports of that. */
#ifndef RAFTMGR_CORE_NODE_SOURCE_WATCH_H
#define RAFTMGR_CORE_NODE_SOURCE_WATCH_H

#include "core/instance.h"
#include "core/log/cluster.h"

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

struct node_view;

/* Before each decision: follows the settings and the stream. */
void source_observe(struct node_view *view, int64_t now_us);

void source_observe_result(struct node_view *view, const struct pg_result *result);

/* Fills in a question about this link that changes nothing at the source, and compares nothing. */
void source_make_question(const struct pg_status *pg, const struct source_link *link, struct source_question *ret);

/* Returns true, with the question, if a look is due now. */
bool source_inquire(const struct node_view *view, const struct cluster *cluster, int64_t now_us,
                    struct source_inquiry *ret);

void source_observe_look(struct node_view *view, const struct cluster *cluster, const struct source_inquiry *inquiry,
                         const struct source_look *look, int64_t now_us);

/* Returns the newest look if it is recent, and was asked for under the present token. Otherwise NULL. */
const struct source_look *source_recent_look(const struct node_view *view, const struct cluster *cluster,
                                             int64_t now_us);

/* The server receives nothing, and the status shows the exact end of its WAL. */
bool source_knows_end(const struct node_view *view);

/* The newest look has compared the WAL that the node has now, since it was last detached. */
bool source_has_compared(const struct node_view *view);

/* The node's data is whole, and nothing but the source or an elected primary has written to it. */
bool source_data_is_sound(const struct node_view *view, const struct cluster *cluster);

/* The data is also consistent, and its server starts. */
bool source_data_is_usable(const struct node_view *view, const struct cluster *cluster);

/* The server must remove no WAL, because a rewind may need it. */
bool source_keeps_wal(const struct node_view *view, const struct cluster *cluster, int64_t now_us);

/* By the newest look, pg_rewind can bring this diverged node onto the source's history. */
bool source_allows_rewind(const struct node_view *view);

void source_make_report(const struct node_view *view, const struct cluster *cluster, enum source_state state,
                        int64_t now_us, struct source_report *ret);

#endif
