/* jobs.c - scheduled work, as the daemons' job_runner runs it. See planned.h. */
#include "planned.h"

#include "core/operate/jobs.h"
#include "member/sight.h"
#include "world.h"

#define JOB_TIMEOUT_S 20
#define PROPOSE_AGAIN_US (500 * MS)
#define BEGIN_US SEC /* a command is committed by then, or it was lost */

static int64_t jobs_wall_us(struct host *host)
{
    return host->manager.ports.wall_us(host->manager.ports.ctx);
}

bool planned_schedule(struct host *through, int32_t to, int64_t in_us)
{
    struct command command = { .kind = COMMAND_SCHEDULE,
                               .schedule = { .version = through->manager.cluster.schedule.version, .text = "later" } };

    command.schedule.job =
        (struct job){ .at_us = jobs_wall_us(through) + in_us, .node_id = to, .timeout_s = JOB_TIMEOUT_S };
    world_trace(through, "operator: schedules a switchover");
    through->world->planned.jobs_until_us = through->world->now_us + in_us + JOB_LATE_US;
    planned_keep_stepping(through->world);
    return operator_submit(through, &command);
}

static void jobs_run(struct host *host, struct job_run *run, const struct job *job)
{
    struct world *world = host->world;

    if (job->id == world->planned.last_job)
        check_fail(world, "G5", "a scheduled job runs twice");
    if (jobs_wall_us(host) - job->at_us > JOB_LATE_US)
        check_fail(world, "G5", "a scheduled job runs too late");
    world->planned.last_job = run->started = job->id;
    run->since_us = world->now_us;
    run->refused = !planned_switchover(host, job->node_id, job->timeout_s * INT64_C(1000));
}

void planned_run_jobs(struct host *host)
{
    struct job_run *run = &host->world->planned.runs[host->index];
    const struct cluster *cluster = &host->manager.cluster;
    int64_t now_us = host->world->now_us;
    struct jobs_plan plan;

    if (run->life != host->life)
        *run = (struct job_run){ .life = host->life };
    if (cluster->schedule.count == 0)
        return;
    host_turn(host);
    const struct sight sight = manager_sight(&host->manager, clock_of(host));
    jobs_decide(&sight, jobs_wall_us(host), run->started, &plan);
    if (schedule_find(&cluster->schedule, run->started) &&
        (run->refused || (now_us - run->since_us > BEGIN_US && cluster->operation.kind == OPERATION_NONE)))
        plan = (struct jobs_plan){ .step = JOBS_PROPOSE,
                                   .command =
                                       jobs_make_end(run->started, run->refused ? "a condition is not met" : NULL) };
    if (plan.step == JOBS_RUN)
        jobs_run(host, run, plan.job);
    if (plan.step != JOBS_PROPOSE || now_us - run->proposed_us < PROPOSE_AGAIN_US)
        return;
    struct command command = { .kind = COMMAND_SCHEDULE, .schedule = plan.command };
    run->proposed_us = now_us;
    (void)operator_submit(host, &command);
}
