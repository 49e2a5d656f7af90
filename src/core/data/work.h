/*
 * work.h - the tasks of a change (log/change.h): the interface between the deciding code and raftmgr-worker, or the
 * simulator's fake of it.
 *
 * One task runs at a time on a node. It may be ended after any line, and then it, or DISCARD, runs again. So each task
 * first clears what an earlier try has left, and what it has made is durable before it succeeds. A task that has
 * succeeded may run again too. A task for a new change first discards the candidate of an earlier one.
 */
#ifndef RAFTMGR_CORE_DATA_WORK_H
#define RAFTMGR_CORE_DATA_WORK_H

#include "base/err.h"
#include "core/data/data_loss.h"
#include "core/log/change.h"

/* How the problem of a task begins that is repeated, and fails each time. */
#define WORK_FAILS "a task of the last upgrade or restore keeps failing"

enum work_task {
    WORK_NONE = 0,
    /* An upgrade, beside the running server: finds each reason why it would fail. The maker gives `pause_ms`. */
    WORK_CHECK = 1,
    /*
     * A restore, on the maker: makes the candidate, and leaves it running at the target. It gives `last_commit_us`. It
     * runs again under the same `change` for another target. A drill also checks the copy, and gives `made.base`. A dry
     * run only names the backup.
     */
    WORK_FETCH = 2,
    /*
     * On the maker: ends its candidate and the parcel, and gives `made`. The candidate is stopped then, has run as a
     * standby at the base, and has `slots`. For an upgrade the old server is stopped at `seal`, and raftmgrd leaves its
     * directory alone.
     */
    WORK_MAKE = 3,
    /*
     * On the others: the same from the parcel `made.id` of node `source`. For an upgrade the old server is stopped, and
     * CHECK may never have run: this may be a delayed standby, long after the others.
     */
    WORK_BUILD = 4,
    /* Removes candidate and parcel of a change that was called off. The data directory is as before it.
     * `change` may be a later one: each candidate that no SWITCH has taken goes. */
    WORK_DISCARD = 5,
    /*
     * The server is stopped, or its data is gone. Sets the old data aside, and moves the node to `generation`: to the
     * candidate of `made.id` with the identity `directory`. Without such a candidate, or if `directory` is 0, the node
     * gets the paths and the configuration of `made.major`, and no data. It says which by `has_candidate`. The
     * parcel of an upgrade ends here, unless a delayed standby needs it.
     */
    WORK_SWITCH = 6,
    /* On each node, when the new generation has a primary. It is repeated until it succeeds. For a restore, CHORES is
       done. */
    WORK_SETTLE = 7,
    /* Likewise, on that primary. */
    WORK_CHORES = 8,
    /* Removes the data and the parcels of all generations before `generation`. The server runs meanwhile. */
    WORK_FINISH = 9,
    /* Not ordered by the deciding code: answers another node, whose stream is its standard input. */
    WORK_SEND = 10,
    /* Nor is this: becomes psql on the candidate, for rmctl. RAFTMGR_QUERY and RAFTMGR_DATABASE are its arguments. */
    WORK_LOOK = 11,
    /* Nor is this: asks the backup tool, beside any other task. It reads `branches`, and writes backup_answer.h. */
    WORK_BACKUPS = 12,
};

struct work_order {
    enum work_task task;
    uint64_t change; /* its `at`: it names the candidate */
    uint64_t step;   /* with the task, this tells one order from the next */
    struct change_wish wish;
    bool maker;
    bool all_compare;            /* it is an upgrade. The daemon and the worker of 0.9.0 use this field too */
    bool none_late;              /* SWITCH: no delayed standby is still to fetch the parcel */
    struct wal_point seal;       /* an upgrade, from MAKE on: the end of the old primary's shutdown checkpoint */
    struct made made;            /* from BUILD on */
    int32_t source;              /* BUILD */
    char source_path[TEXT_SIZE]; /* or, by hand, the state directory of a node on this host */
    uint32_t generation;         /* SWITCH and later */
    uint64_t cluster_id;
    struct directory_id directory;       /* SWITCH */
    char slots[MEMBERS_MAX * NAME_SIZE]; /* MAKE, BUILD: the physical slots of the other members, with commas */
    uint32_t accepted_loss;              /* FINISH: see data_loss_permits() */
    char primary[CONNINFO_SIZE];         /* FETCH, FINISH: the conninfo of the present primary; "": there is none */
    char archive_command[CONNINFO_SIZE]; /* FETCH: the cluster's parameters, for a node that has lost its files */
    char restore_command[CONNINFO_SIZE];
    uint32_t branch_count; /* FETCH: oldest first; the last one is the present generation */
    struct past_branch branches[PAST_BRANCHES_MAX + 1];
};

struct work_result {
    int code;             /* 0 or a negative err_code */
    char text[TEXT_SIZE]; /* the error: cause and remedy */
    struct made made;
    uint32_t pause_ms;
    int64_t last_commit_us;
    bool has_candidate;
    char notes[CHANGE_NOTES_SIZE];    /* for people: one on each line */
    char refusals[CHANGE_NOTES_SIZE]; /* likewise: each reason why a task of an upgrade has failed */
    struct data_loss loss;            /* FINISH: why the old data stays */
};

/* "check", for example. */
const char *work_name(enum work_task task);
/* WORK_NONE: no task has this name. */
enum work_task work_named(const char *name);

/*
 * The order as words "name=value", for the worker's command line; the result likewise, as lines of its output. The
 * names are those of the members, without "wish.": major=18 seal.lsn=0x3000060 branches=SYSTEM:TIMELINE:ENDED,...
 * put() gets each word. Values that are 0 or empty are left out.
 */
typedef void (*work_put_fn)(void *ctx, const char *word);
void work_order_write(const struct work_order *order, work_put_fn put, void *ctx);
void work_result_write(const struct work_result *result, work_put_fn put, void *ctx);
/* Takes one word over. ERR_USAGE. */
int work_order_read(struct work_order *order, const char *word, struct err *err);
int work_result_read(struct work_result *result, const char *word, struct err *err);

#endif
