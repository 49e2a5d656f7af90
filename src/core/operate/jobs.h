/*
 * jobs.h - when a scheduled job begins, and when it is given up (core/log/schedule.h).
 *
 * The Raft leader takes a job that is due by its wall clock, and its daemon runs it as an operator would. A job never
 * runs much later than it was ordered for, and never after its purpose has gone.
 */
#ifndef RAFTMGR_CORE_OPERATE_JOBS_H
#define RAFTMGR_CORE_OPERATE_JOBS_H

#include "core/operate/sight.h"

/* A job waits so long for a Raft leader, for a failover to end, or for the job before it. */
#define JOB_LATE_US (10 * 60 * INT64_C(1000000))

enum jobs_step {
    JOBS_WAIT,
    JOBS_PROPOSE, /* `command`, again and again until the state shows it */
    JOBS_RUN,     /* `job`, once. Then propose jobs_make_end() */
};

struct jobs_plan {
    enum jobs_step step;
    const struct job *job;
    struct command_schedule command;
};

/* started: the id of the job that this daemon has run last, or still runs; 0: none. */
void jobs_decide(const struct sight *sight, int64_t wall_us, uint64_t started, struct jobs_plan *ret_plan);

/* problem: why the job has failed; NULL: it has not. */
struct command_schedule jobs_make_end(uint64_t id, const char *problem);

/* The newest end of a job, if that has failed within the last day; otherwise NULL. */
const struct record *jobs_find_failure(const struct cluster *cluster, int64_t wall_us);

#endif
