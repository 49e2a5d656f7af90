/* rules_schedule.c - SCHEDULE: a job is added, called off, begun or ended. See schedule.h. */
#include "core/log/rules.h"

#include "base/text.h"
#include "core/log/proposal.h"
#include "core/settings/settings.h"

const struct job *schedule_find(const struct schedule *schedule, uint64_t id)
{
    for (uint32_t i = 0; i < schedule->count; i++)
        if (schedule->jobs[i].id == id)
            return &schedule->jobs[i];
    return NULL;
}

const struct job *schedule_find_equal(const struct schedule *schedule, const struct job *wanted)
{
    for (uint32_t i = 0; i < schedule->count; i++) {
        const struct job *job = &schedule->jobs[i];
        if (job->kind == wanted->kind && job->at_us == wanted->at_us && job->node_id == wanted->node_id &&
            strcmp(job->location, wanted->location) == 0)
            return job;
    }
    return NULL;
}

const char *job_text(const struct cluster *cluster, const struct job *job, char text[JOB_TEXT_SIZE])
{
    const struct member *member = cluster_member(cluster, job->node_id);
    const char *work = job->kind == JOB_SWITCHOVER ? "switchover to" : "restart of";

    if (member)
        (void)text_print(text, JOB_TEXT_SIZE, "%s %s", work, member->name);
    else if (job->node_id != 0)
        (void)text_print(text, JOB_TEXT_SIZE, "%s node %d", work, job->node_id);
    else if (job->location[0])
        (void)text_print(text, JOB_TEXT_SIZE, "%s location %s", work, job->location);
    else
        (void)text_print(text, JOB_TEXT_SIZE, "%s %s", work,
                         job->kind == JOB_SWITCHOVER ? "the best standby" : "all nodes");
    return text;
}

void walk_job(struct walk *walk, struct job *job)
{
    walk_u64(walk, &job->id);
    WALK_ENUM(walk, &job->kind, JOB_RESTART_ALL);
    walk_i64(walk, &job->at_us);
    walk_i32(walk, &job->node_id);
    walk_text(walk, job->location, sizeof job->location);
    walk_i32(walk, &job->primary);
    walk_u32(walk, &job->timeout_s);
    walk_bool(walk, &job->force);
    walk_u64(walk, &job->runner);
    walk_u64(walk, &job->runner_start_no);
}

void fields_schedule(struct walk *walk, struct command *command)
{
    struct command_schedule *change = &command->schedule;

    WALK_ENUM(walk, &change->step, SCHEDULE_END);
    walk_job(walk, &change->job);
    walk_u64(walk, &change->version);
    walk_bool(walk, &change->successful);
    walk_text(walk, change->text, sizeof change->text);
}

static enum apply_result schedule_add(struct cluster *cluster, const struct command *command, char *reason)
{
    struct schedule *schedule = &cluster->schedule;
    struct job job = command->schedule.job;
    const struct member *member = cluster_member(cluster, job.node_id);
    char text[JOB_TEXT_SIZE];

    if (schedule_find_equal(schedule, &job))
        return APPLY_NOTHING;
    if (command->schedule.version != schedule->version)
        return rules_refuse(reason, "the schedule has changed since");
    if (job.at_us <= 0 || job.timeout_s == 0 || job.timeout_s > SWITCHOVER_MS_MAX / 1000 || !text_is_line(job.location))
        return rules_refuse(reason, "its time or its time limit is out of range");
    if ((job.node_id != 0 || job.kind == JOB_RESTART) && (!member || member->kind != NODE_DATA))
        return rules_refuse(reason, "%s is not a member with PostgreSQL", rules_node(cluster, job.node_id).text);
    if (schedule->count == JOBS_MAX)
        return rules_refuse(reason, "%d jobs are scheduled already, which is the limit", JOBS_MAX);
    job.id = schedule->version = cluster->version;
    job.primary = cluster->primary.node_id;
    job.runner = job.runner_start_no = 0;
    uint32_t at = schedule->count++;
    for (; at > 0 && schedule->jobs[at - 1].at_us > job.at_us; at--)
        schedule->jobs[at] = schedule->jobs[at - 1];
    schedule->jobs[at] = job;
    rules_record(cluster, command, job.node_id, RECORD_SCHEDULE, "a %s is scheduled for %s",
                 job_text(cluster, &job, text), command->schedule.text);
    return APPLY_OK;
}

static enum apply_result schedule_begin(struct cluster *cluster, const struct command *command, struct job *job,
                                        char *reason)
{
    char text[JOB_TEXT_SIZE];

    for (uint32_t i = 0; i < cluster->schedule.count; i++)
        if (cluster->schedule.jobs[i].runner != 0)
            return rules_refuse(reason, "a scheduled job runs already");
    job->runner = command->raft_id;
    job->runner_start_no = command->start_no;
    rules_record(cluster, command, job->node_id, RECORD_SCHEDULE, "the scheduled %s begins",
                 job_text(cluster, job, text));
    return APPLY_OK;
}

static void schedule_take_out(struct cluster *cluster, uint32_t at)
{
    struct schedule *schedule = &cluster->schedule;

    for (schedule->count--; at < schedule->count; at++)
        schedule->jobs[at] = schedule->jobs[at + 1];
    memset(&schedule->jobs[at], 0, sizeof schedule->jobs[at]);
    schedule->version = cluster->version;
}

enum apply_result rules_schedule(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct command_schedule *change = &command->schedule;
    const struct job *job = schedule_find(&cluster->schedule, change->job.id);
    char text[JOB_TEXT_SIZE];

    if (change->step == SCHEDULE_ADD)
        return schedule_add(cluster, command, reason);
    if (!job)
        return APPLY_NOTHING;
    uint32_t at = (uint32_t)(job - cluster->schedule.jobs);
    if (change->step == SCHEDULE_BEGIN)
        return schedule_begin(cluster, command, &cluster->schedule.jobs[at], reason);
    job_text(cluster, job, text);
    if (change->step == SCHEDULE_CANCEL && job->runner != 0)
        return rules_refuse(reason, "the %s has begun already", text);
    if (change->step == SCHEDULE_CANCEL) {
        rules_record(cluster, command, job->node_id, RECORD_SCHEDULE, "the scheduled %s is %s", text,
                     rules_wording(cluster, "called off", "canceled"));
    } else {
        rules_record(cluster, command, job->node_id, RECORD_SCHEDULE_END, "the scheduled %s %s", text, change->text);
        rules_last_record(cluster)->successful = change->successful;
    }
    schedule_take_out(cluster, at);
    return APPLY_OK;
}
