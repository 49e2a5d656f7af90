/* change.h - what a member remembers of its worker (core/data/work.h). roles/change.c decides on the tasks. */
#ifndef RAFTMGR_CORE_NODE_STATE_CHANGE_H
#define RAFTMGR_CORE_NODE_STATE_CHANGE_H

#include "core/data/work.h"
#include "core/log/cluster.h"

struct work_key {
    enum work_task task; /* WORK_NONE: there is none */
    uint64_t step;
};

struct work_memory {
    struct work_key running;
    bool canceled;
    bool owns;                /* the newest task needs the data directory for itself, */
    int64_t ended_at_us;      /* and has ended then; 0: it runs */
    char progress[TEXT_SIZE]; /* of the running task, for people */
    struct work_key ended;    /* the task whose result this is */
    struct work_result result;
    uint32_t failures[WORK_SEND]; /* of each task in a row, */
    int64_t failed_at_us[WORK_SEND];
    char failure[TEXT_SIZE]; /* and the newest error of one that is repeated */
    uint64_t at_seal;        /* the server has replayed all WAL of the generation that this change ends */
    uint64_t left;           /* or it never will */

    struct wal_point archived; /* the furthest archive mark of the present timeline, of any member */
};

/* raftmgrd leaves the data directory alone, and does not even look at it. */
static inline bool work_owns_data(const struct work_memory *memory)
{
    return memory->running.task != WORK_NONE && memory->owns;
}

/* The open change waits for these, so their failure is its failure. All others are repeated. */
static inline bool work_is_of_change(const struct cluster *cluster, struct work_key key)
{
    return key.task <= WORK_BUILD && change_is_open(&cluster->change) && key.step == cluster->change.phase_at;
}

#endif
