/*
 * worker.h - a fake raftmgr-worker, with the tasks of core/data/work.h. Each takes some steps, and may fail or be cut
 * off between any two. A power cut loses a candidate that was not synced.
 *
 * An upgrade makes a new root in the tree of WAL, on timeline 1. A restore goes back to a point of the tree.
 */
#ifndef RAFTMGR_TESTS_SIM_WORKER_H
#define RAFTMGR_TESTS_SIM_WORKER_H

#include "core/data/work.h"
#include "server.h"

#define FIRST_MAJOR 15

/* What a data directory holds. */
struct content {
    uint64_t system;
    uint32_t major;
    struct wal wal;
};

/* What a MAKE has frozen. */
struct image {
    enum change_kind kind;
    struct content content;
    struct wal sealed;      /* an upgrade: the old WAL that it stands for */
    uint32_t first_branch;  /* the branches from this one on were begun after its COMMIT */
    uint64_t logical_slots; /* those that an upgrade preserves, as bits */
};

struct candidate {
    uint64_t change; /* 0: there is none */
    uint64_t made;   /* 0: it is not complete */
    bool synced;
    bool is_original; /* this node has made it */
    struct content content;
    struct wal linked; /* an upgrade: the old data whose files it shares, as far as that was replayed */
    char slots[MEMBERS_MAX * NAME_SIZE];
    uint64_t logical_slots; /* those of the image, unless it was built after the COMMIT */
};

struct worker {
    /* on disk */
    struct candidate candidate;
    uint64_t made;   /* of the generation that this node has, or is switching to */
    uint64_t parcel; /* that it keeps of an upgrade */
    bool switching, has_data;
    struct directory_id directory; /* for the candidate that moves in */
    struct wal old;                /* the newest data that was set aside; end 0: none */
    bool old_starts;               /* that shares files with the present data, and has its control file */
    /* the process */
    bool running, owns, canceled;
    bool switched; /* the daemon has started with other data than there is now */
    uint64_t serial;
    uint32_t step;
    int64_t since_us;
    struct work_order order;
    struct work_result result;
};

/* The ports `work` and `work_cancel`. */
void worker_begin(void *ctx, const struct work_order *order, bool owns);
void worker_cancel(void *ctx);
void worker_step(struct host *host, const struct moment *moment);
/* Its daemon has ended. */
void worker_abandon(struct host *host);
void worker_lose_power(struct host *host);
/* The data directory is gone, with all that lay beside it. */
void worker_lose_data(struct host *host);

#endif
