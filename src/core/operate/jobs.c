/* jobs.c - see jobs.h. */
#include "core/operate/jobs.h"

#include "base/text.h"

#define FAILURE_SHOWN_US (24 * 3600 * INT64_C(1000000))
#define LEADER_KNOWS_US (10 * INT64_C(1000000)) /* a runner whose last report is older than this has gone */

static void jobs_end(struct jobs_plan *plan, const struct job *job, bool successful, const char *text)
{
    plan->step = JOBS_PROPOSE;
    plan->command = (struct command_schedule){ .step = SCHEDULE_END, .job.id = job->id, .successful = successful };
    (void)text_copy(plan->command.text, sizeof plan->command.text, text);
}

/* Ends a job that must not run any more. False: it may run. */
static bool jobs_give_up(const struct cluster *cluster, const struct job *job, int64_t wall_us, struct jobs_plan *plan)
{
    const struct member *primary = cluster_member(cluster, cluster->primary.node_id);
    bool settled = cluster->operation.kind == OPERATION_NONE && primary;
    bool switches = job->kind == JOB_SWITCHOVER && settled;

    if (wall_us - job->at_us > JOB_LATE_US)
        jobs_end(plan, job, false, "has not run: it could not begin within 10 minutes of its time");
    else if (job->node_id != 0 && !cluster_member(cluster, job->node_id))
        jobs_end(plan, job, false, "has not run: that node is no longer a member");
    else if (switches &&
             (job->node_id == primary->node_id || (job->location[0] && !strcmp(job->location, primary->location))))
        jobs_end(plan, job, true, "is not needed: the primary is there already");
    /* It was meant to move the primary away from a host, and might move it back there. */
    else if (switches && job->node_id == 0 && !job->location[0] && job->primary != primary->node_id)
        jobs_end(plan, job, true, "is not needed: another node has become primary since");
    return plan->step != JOBS_WAIT;
}

static bool jobs_runner_has_gone(const struct sight *sight, const struct job *job)
{
    const struct member *runner = cluster_member_by_raft(sight->cluster, job->runner);

    if (!runner || runner->start_no != job->runner_start_no)
        return true;
    const struct peer_report *peer = &sight->peers[runner - sight->cluster->members];
    return !sight_recent(sight, runner) && (!peer->report || peer->age_us > LEADER_KNOWS_US);
}

void jobs_decide(const struct sight *sight, int64_t wall_us, uint64_t started, struct jobs_plan *ret_plan)
{
    const struct cluster *cluster = sight->applied;
    const struct schedule *schedule = &cluster->schedule;
    const struct job *job = &schedule->jobs[0];

    *ret_plan = (struct jobs_plan){ .step = JOBS_WAIT };
    if (schedule->count == 0 || !sight->node->hello)
        return;
    for (uint32_t i = 0; i < schedule->count; i++)
        if (schedule->jobs[i].runner != 0)
            job = &schedule->jobs[i];
    ret_plan->job = job;
    bool settled = cluster->operation.kind == OPERATION_NONE;
    /* The beginning may have been committed long after it was proposed. */
    if (job->runner == sight->node->raft_id && job->runner_start_no == sight->node->start_no) {
        if (job->id != started && !jobs_give_up(cluster, job, wall_us, ret_plan) && settled)
            ret_plan->step = JOBS_RUN;
        return;
    }
    if (!sight->raft->leader)
        return;
    if (job->runner != 0) {
        if (jobs_runner_has_gone(sight, job))
            jobs_end(ret_plan, job, false, "was interrupted: the raftmgrd that ran it has ended, or does not answer");
        return;
    }
    if (wall_us < job->at_us || jobs_give_up(cluster, job, wall_us, ret_plan) || !settled)
        return;
    ret_plan->step = JOBS_PROPOSE;
    ret_plan->command = (struct command_schedule){ .step = SCHEDULE_BEGIN, .job.id = job->id };
}

struct command_schedule jobs_make_end(uint64_t id, const char *problem)
{
    struct command_schedule end = { .step = SCHEDULE_END, .job.id = id, .successful = !problem };

    (void)text_print(end.text, sizeof end.text, "%s%s", problem ? "has failed: " : "has succeeded",
                     problem ? problem : "");
    return end;
}

const struct record *jobs_find_failure(const struct cluster *cluster, int64_t wall_us)
{
    struct records records = records_since(cluster, 0);

    for (const struct record *record; (record = records_take_newest(&records));)
        if (record->kind == RECORD_SCHEDULE_END)
            return !record->successful && wall_us - record->wall_us < FAILURE_SHOWN_US ? record : NULL;
    return NULL;
}
