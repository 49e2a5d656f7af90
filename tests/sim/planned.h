/* planned.h - work that an operator plans, run by the rules of core/operate: switchovers, shutdowns, `restart --all`.
 */
#ifndef RAFTMGR_TESTS_SIM_PLANNED_H
#define RAFTMGR_TESTS_SIM_PLANNED_H

#include "core/operate/rolling.h"
#include "core/operate/shutdown.h"
#include "profile.h"
#include "unit/seeded.h"

struct host;
struct world;

struct planned {
    struct rand rand;
    bool quiet;      /* the run has no faults, so `restart --all` has to succeed */
    bool stepping;   /* an AT_PLANNED is on the agenda */
    int64_t next_us; /* of the next work; 0: the run has none */
    struct leaving {
        enum departure_step step;
        int64_t since_us;
        int64_t asked_us; /* for its switchover; 0: not yet */
        uint32_t life;    /* of the daemon that ends */
    } leaving[HOSTS_MAX];
    struct roll {
        struct host *through; /* where rmctl runs; NULL: it does not */
        uint32_t life;
        struct rolling rolling;
        uint32_t attempts;
        bool restarting;    /* the next node was told to; otherwise it is waited for */
        int64_t since_us;   /* of that */
        int64_t started_us; /* of its server before */
    } roll;
    struct job_run {
        uint32_t life;
        uint64_t started; /* id of the scheduled job that this daemon has run last */
        bool refused;
        int64_t since_us, proposed_us;
    } runs[HOSTS_MAX];
    uint64_t last_job;     /* that any daemon has run */
    int64_t jobs_until_us; /* a job may be in the schedule until then */
};

void planned_draw(struct world *world);
/* Begins new work when it is due. */
void planned_moment(struct world *world);
void planned_step(struct world *world);
void planned_keep_stepping(struct world *world);

/* `rmctl propose-switchover` on this host; to 0: the best standby. False: a condition is not met. */
bool planned_switchover(struct host *through, int32_t to, int64_t timeout_ms);
/* jobs.c: the same with --at, and a turn of this host's job_runner. */
bool planned_schedule(struct host *through, int32_t to, int64_t in_us);
void planned_run_jobs(struct host *host);
/* Both are false if the host's daemon does not run, or such work is under way. */
bool planned_shut_down(struct host *host);
bool planned_restart_all(struct host *through);
/* Not planned: guard and daemon die together. The caller starts the next daemon. */
void planned_kill_both(struct host *host);

#endif
