/* command_change.h - the commands of an upgrade or a restore: see change.h. */
#ifndef RAFTMGR_CORE_LOG_COMMAND_CHANGE_H
#define RAFTMGR_CORE_LOG_COMMAND_CHANGE_H

#include "core/data/work.h"
#include "core/log/cluster.h"

enum change_step {
    CHANGE_OPEN = 0, /* or a restore that is held gets another target */
    CHANGE_GO = 1,   /* what is held goes on */
    CHANGE_CANCEL = 2,
    CHANGE_FINISH = 3,
};

/* Of an operator. */
struct command_change {
    enum change_step step;
    uint64_t phase_at; /* of the newest change, as the operator saw it */
    struct change_wish wish;
    int32_t maker;
    uint32_t without_count; /* OPEN, GO: these nodes do not take part */
    int32_t without[MEMBERS_MAX];
};

static inline bool change_is_without(const struct command_change *wanted, int32_t node_id)
{
    for (uint32_t i = 0; i < wanted->without_count; i++)
        if (wanted->without[i] == node_id)
            return true;
    return false;
}

enum advance_step { ADVANCE_STOP = 0, ADVANCE_SEAL = 1, ADVANCE_COMMIT = 2, ADVANCE_GIVE_UP = 3 };

/* Of the Raft leader. */
struct command_advance {
    enum advance_step step;
    uint64_t phase_at;
    struct token token;             /* the present one */
    uint64_t stopped_start_no;      /* SEAL: as in ELECT */
    struct wal_point seal;          /* SEAL */
    int32_t first;                  /* COMMIT: the node that should be elected, */
    struct requirement requirement; /* and the candidates that its commits require */
    char reason[TEXT_SIZE];         /* GIVE_UP */
};

/* Of a data node: how a task has ended. */
struct command_part {
    enum work_task task;
    uint64_t step; /* of its order */
    bool failed;
    struct work_result result; /* without `code` */
};

#endif
