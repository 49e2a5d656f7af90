/*
 * schedule.h - work that an operator has ordered for a later time. It is a part of the agreed state from format 3 on.
 *
 * A job waits until one daemon begins it, and stays until that has ended. No job is begun twice, and one runs at a
 * time. core/operate/jobs.h decides when.
 */
#ifndef RAFTMGR_CORE_LOG_SCHEDULE_H
#define RAFTMGR_CORE_LOG_SCHEDULE_H

#include "core/types.h"

#define JOBS_MAX 8
#define JOB_TEXT_SIZE (NAME_SIZE + 32)

struct cluster;

enum job_kind { JOB_SWITCHOVER = 0, JOB_RESTART = 1, JOB_RESTART_ALL = 2 };

struct job {
    uint64_t id; /* cluster version when it was added */
    enum job_kind kind;
    int64_t at_us;            /* on the wall clock */
    int32_t node_id;          /* the next primary, or the node that restarts; 0: none is named */
    char location[NAME_SIZE]; /* SWITCHOVER: of the next primary; "": any */
    int32_t primary;          /* when it was added */
    uint32_t timeout_s;
    bool force;      /* RESTART_ALL: also nodes that do not wait for a restart */
    uint64_t runner; /* raft id of the member that has begun it; 0: it waits */
    uint64_t runner_start_no;
};

struct schedule {
    uint64_t version; /* of the cluster when a job was last added or taken out */
    uint32_t count;
    struct job jobs[JOBS_MAX]; /* by time */
};

enum schedule_step { SCHEDULE_ADD = 0, SCHEDULE_CANCEL = 1, SCHEDULE_BEGIN = 2, SCHEDULE_END = 3 };

struct command_schedule {
    enum schedule_step step;
    struct job job;       /* ADD: what the operator has given. Otherwise only its id counts */
    uint64_t version;     /* ADD: of the schedule that it changes */
    bool successful;      /* END */
    char text[TEXT_SIZE]; /* for people. ADD: the time. END: what came of it */
};

/* NULL: there is none. */
const struct job *schedule_find(const struct schedule *schedule, uint64_t id);
/* The job that does the same at the same time; NULL: there is none. */
const struct job *schedule_find_equal(const struct schedule *schedule, const struct job *wanted);
/* "switchover to db2", "restart of all nodes". Returns `text`. */
const char *job_text(const struct cluster *cluster, const struct job *job, char text[JOB_TEXT_SIZE]);

#endif
