/* schedule.c - schedules a switchover or a restart, or calls that off. The Raft leader runs it (core/operate/jobs.h).
 */
#include "control/request.h"

#include "base/clock.h"
#include "base/moment.h"
#include "view/schedule_json.h"

#define JOB_TIMEOUT_S 60
#define PAST_US (60 * INT64_C(1000000)) /* the client has checked the time a moment ago */

struct scheduling {
    char work[NAME_SIZE]; /* "switchover" or "restart" */
    char at[MOMENT_TEXT_SIZE];
    char node_name[NAME_SIZE];
    char to_location[NAME_SIZE];
    bool all, force, dry_run;
    int32_t timeout_s;
    bool begun;
    struct job job;
    uint32_t count; /* of the jobs to call off */
    struct job found[JOBS_MAX];
};

static const struct argument scheduling_arguments[] = {
    { ARGUMENT(scheduling, work, TEXT), .needed = true },
    { ARGUMENT(scheduling, at, TEXT) },
    { ARGUMENT(scheduling, node_name, TEXT) },
    { ARGUMENT(scheduling, to_location, TEXT) },
    { ARGUMENT(scheduling, all, FLAG) },
    { ARGUMENT(scheduling, force, FLAG) },
    { ARGUMENT(scheduling, dry_run, FLAG) },
    { ARGUMENT(scheduling, timeout_s, NUMBER), .fallback = JOB_TIMEOUT_S },
    { .name = NULL },
};

/* Fills task->job from the arguments. False: the request is refused. */
static bool scheduling_read(struct request *request)
{
    struct scheduling *task = request->task;
    const struct member *member = task->node_name[0] ? request_find_node(request, task->node_name) : NULL;
    bool switches = strcmp(task->work, "switchover") == 0;
    struct err err = { 0 };

    task->begun = true;
    task->job = (struct job){ .kind = switches    ? JOB_SWITCHOVER
                                      : task->all ? JOB_RESTART_ALL
                                                  : JOB_RESTART,
                              .node_id = member ? member->node_id : 0,
                              .timeout_s = (uint32_t)task->timeout_s,
                              .force = task->force };
    (void)text_copy(task->job.location, sizeof task->job.location, task->to_location);
    if (!switches && strcmp(task->work, "restart") != 0)
        request_refuse(request, ERR_USAGE, NULL, "only a switchover or a restart can be scheduled");
    else if ((member != NULL) + (task->to_location[0] != '\0') + task->all > 1 ||
             (switches ? task->all : task->to_location[0] != '\0'))
        request_refuse(request, ERR_USAGE, NULL, "these arguments do not go together");
    else if (task->node_name[0] && !member)
        request_refuse_node(request, task->node_name);
    else if (task->at[0] && moment_read(task->at, clock_wall_us(), &task->job.at_us, &err) < 0)
        request_fail(request, &err, NULL);
    return request->open;
}

static void scheduling_answer(struct request *request, const struct job *jobs, uint32_t count)
{
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;

    request_answer(request, json_pack("{s:o}", "jobs", schedule_json(cluster, jobs, count, clock_wall_us())));
}

static void schedule_step(struct request *request)
{
    struct scheduling *task = request->task;
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;

    if (!request_knows_cluster(request) || (!task->begun && !scheduling_read(request)))
        return;
    struct command command = { .kind = COMMAND_SCHEDULE,
                               .schedule = {
                                   .step = SCHEDULE_ADD, .job = task->job, .version = cluster->schedule.version } };
    const struct job *added = schedule_find_equal(&cluster->schedule, &task->job);
    (void)text_copy(command.schedule.text, MOMENT_TEXT_SIZE, moment_text(task->job.at_us).text);
    request_wait(request, "the schedule to be committed");
    if (added)
        scheduling_answer(request, added, 1);
    else if (task->job.at_us < clock_wall_us() - PAST_US)
        request_refuse(request, ERR_USAGE, NULL, "the time %s has passed", command.schedule.text);
    else if (task->dry_run && request_try(request, &command))
        scheduling_answer(request, &task->job, 1);
    else if (!task->dry_run)
        (void)request_propose(request, &command);
}

/* What the operator has not named may be anything. */
static bool unschedule_means(const struct job *named, const struct job *job)
{
    return (named->kind == job->kind || (named->kind == JOB_RESTART && job->kind == JOB_RESTART_ALL)) &&
           (named->at_us == 0 || named->at_us == job->at_us) &&
           (named->node_id == 0 || named->node_id == job->node_id) &&
           (!named->location[0] || strcmp(named->location, job->location) == 0);
}

static void unschedule_step(struct request *request)
{
    struct scheduling *task = request->task;
    const struct schedule *schedule = &manager_snapshot(request->control->manager).cluster->schedule;
    bool first = !task->begun;

    if (!request_knows_cluster(request) || (first && !scheduling_read(request)))
        return;
    for (uint32_t i = 0; first && i < schedule->count; i++)
        if (unschedule_means(&task->job, &schedule->jobs[i]))
            task->found[task->count++] = schedule->jobs[i];
    /* The last one goes first: only the first one can have begun, and the others are called off all the same. */
    for (uint32_t i = task->count; i > 0 && !task->dry_run; i--) {
        struct command command = { .kind = COMMAND_SCHEDULE,
                                   .schedule = { .step = SCHEDULE_CANCEL, .job.id = task->found[i - 1].id } };
        if (!schedule_find(schedule, command.schedule.job.id))
            continue;
        request_wait(request, "the schedule to be committed");
        (void)request_propose(request, &command);
        return;
    }
    scheduling_answer(request, task->found, task->count);
}

const struct request_kind requests_schedule[] = {
    { .name = "schedule",
      .needs_primary = true,
      .timeout_ms = REQUEST_QUICK_MS,
      .arguments = scheduling_arguments,
      .task_size = sizeof(struct scheduling),
      .step = schedule_step },
    { .name = "unschedule",
      .timeout_ms = REQUEST_QUICK_MS,
      .arguments = scheduling_arguments,
      .task_size = sizeof(struct scheduling),
      .step = unschedule_step },
    { .name = NULL },
};
