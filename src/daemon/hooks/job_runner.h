/*
 * job_runner.h - runs the scheduled jobs that core/operate/jobs.h gives this daemon.
 *
 * It runs the rmctl that is installed beside raftmgrd. So a job makes the same checks and steps as the typed command.
 */
#ifndef RAFTMGR_DAEMON_HOOKS_JOB_RUNNER_H
#define RAFTMGR_DAEMON_HOOKS_JOB_RUNNER_H

#include "core/operate/updates.h"
#include "daemon/common/crank.h"
#include "daemon/hooks/shell_run.h"
#include "member/manager.h"

struct job_runner {
    const struct settings *settings;
    const char *config_path;
    struct manager *manager;
    struct crank *crank;
    struct shell_run *run;
    uint64_t started;            /* id of the last job that it has run; 0: none */
    struct command_schedule end; /* of that job, once rmctl has ended */
    int64_t proposed_us;
    struct updates_memory updates;
};

/* The caller has set the first four fields. Ends the rmctl of an earlier raftmgrd. */
void job_runner_open(struct job_runner *runner, uv_loop_t *loop);
/* Call after every turn of the manager. */
void job_runner_turn(struct job_runner *runner, int64_t now_us);
void job_runner_close(struct job_runner *runner);

#endif
