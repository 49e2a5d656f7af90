/*
 * comparison.h - how members compare their WAL with each other, and what a node does if it differs (G3.22, G3.23).
 *
 * Each data node names its last record in its report. The others look for that record in their own pg_wal, and put the
 * answer into theirs. These functions choose what to read and judge what was read; member/wal_comparison.c reads.
 */
#ifndef RAFTMGR_CORE_NODE_COMPARISON_H
#define RAFTMGR_CORE_NODE_COMPARISON_H

#include "core/log/cluster.h"
#include "core/report.h"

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

struct node_view;

/* Before each decision: follows the data directory's identity and the stream. */
void comparison_observe(struct node_view *view, int64_t now_us);

/* Returns the record that this node should name. Its checksum is 0 if it has to be read, and its end if there is none.
 */
struct wal_record comparison_choose_last(const struct node_view *view, const struct cluster *cluster);
/* Takes over what was read for that record. */
void comparison_take_last(struct node_view *view, struct wal_record last, struct wal_lookup found);
/* Takes over the question of the member with this index. Returns true if its record has to be looked up now. */
bool comparison_take_question(struct node_view *view, const struct cluster *cluster, uint32_t index, int64_t now_us);
/* Answers it by what pg_wal has at the end of that record and, for a standby that is stuck, just after it. */
void comparison_answer(struct node_view *view, struct wal_question *question, struct wal_lookup at,
                       struct wal_lookup next);
void comparison_report(const struct node_view *view, const struct cluster *cluster, struct comparison_report *ret);

/* What another member says about this node's last record. A member of an earlier release cannot compare. */
enum wal_match comparison_ask(const struct node_view *view, const struct report *other);
/* This node or the member with this index has found that their WAL differs. */
bool comparison_disagrees(const struct node_view *view, uint32_t index);

/* The running standby may not start again, because a WAL receiver may have overwritten what it has replayed. */
bool comparison_is_fragile(const struct node_view *view);
/* Returns whether the standby's replayed WAL should be saved now, or the copy be put back or removed. */
enum saving comparison_plan_saving(const struct node_view *view, const struct cluster *cluster, int64_t now_us);
/* Note that this task has begun, and that it has ended. */
void comparison_begin_saving(struct node_view *view, enum saving task);
void comparison_end_saving(struct node_view *view, bool done);
/* Returns whether a start of the standby has to wait for the running task. */
bool comparison_holds_start(const struct node_view *view);
/* Says how the WAL of the running primary is damaged, for people. Returns false if no damage is known. */
bool comparison_describe(const struct node_view *view, char ret_text[TEXT_SIZE]);

#endif
