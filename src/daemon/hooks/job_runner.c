/* job_runner.c - see job_runner.h. */
#include "daemon/hooks/job_runner.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/our_file.h"
#include "base/text.h"
#include "core/operate/jobs.h"
#include "member/sight.h"

#define PROPOSE_AGAIN_US 500000
#define ERRORS_BYTES_MAX 65536
#define LIMIT_MAX_S (7 * 24 * 3600)
#define VARIABLE_SIZE (PATH_SIZE + 64)

static struct path job_runner_errors_path(const struct job_runner *runner)
{
    return our_file_numbered(OUR_FILE_JOB_ERRORS, runner->settings->runtime_directory, runner->settings->node_id);
}

/* rmctl's first error is the cause; later ones follow from it. */
static void job_runner_ended(void *context, const char *problem)
{
    struct job_runner *runner = context;
    AUTO(buf) errors = { 0 };
    char text[TEXT_SIZE];

    const struct path path = job_runner_errors_path(runner);
    const char *error = file_read_text(path.text, ERRORS_BYTES_MAX, &errors, NULL) >= 0 && errors.bytes
                            ? strstr((const char *)errors.bytes, "ERROR: ")
                            : NULL;
    if (error)
        (void)text_print(text, sizeof text, "%.*s", (int)(strcspn(error, "\n") - strlen("ERROR: ")),
                         error + strlen("ERROR: "));
    else
        (void)text_print(text, sizeof text, "rmctl %s", problem ? problem : "");
    runner->end = jobs_make_end(runner->started, problem ? text : NULL);
    (void)file_remove(path.text, NULL);
    crank_wake(runner->crank);
}

static void job_runner_start(struct job_runner *runner, const struct cluster *cluster, const struct job *job)
{
    const struct member *member = cluster_member(cluster, job->node_id);
    char program[PATH_SIZE] = "";
    size_t size = sizeof program;
    char texts[4][VARIABLE_SIZE];
    const char *variables[] = { texts[0], texts[1], texts[2], texts[3] };
    char command[TEXT_SIZE];

    (void)uv_exepath(program, &size); /* if it fails, so does the command */
    const struct path errors = job_runner_errors_path(runner);
    (void)text_print(texts[0], VARIABLE_SIZE, "RAFTMGRD=%s", program);
    (void)text_print(texts[1], VARIABLE_SIZE, "CONFIG=%s", runner->config_path);
    (void)text_print(texts[2], VARIABLE_SIZE, "ERRORS=%s", errors.text);
    (void)text_print(texts[3], VARIABLE_SIZE, "TARGET=%s", member ? member->name : job->location);
    const char *target = member                         ? "-- \"$TARGET\""
                         : job->location[0]             ? "--to-location=\"$TARGET\""
                         : job->kind != JOB_RESTART_ALL ? ""
                         : job->force                   ? "--all --force"
                                                        : "--all";
    (void)text_print(command, sizeof command,
                     "exec \"${RAFTMGRD%%/*}/rmctl\" -q -f \"$CONFIG\" --timeout=%" PRIu32 " %s %s 2>\"$ERRORS\"",
                     job->timeout_s, job->kind == JOB_SWITCHOVER ? "switchover" : "restart", target);
    /* rmctl ends by its own limits: one for each node, and one for the wait before it. */
    uint64_t limit_s = ((uint64_t)job->timeout_s + 60) * 8 * cluster->member_count;
    runner->started = job->id;
    shell_run_start(runner->run, command, (uint32_t)(limit_s < LIMIT_MAX_S ? limit_s : LIMIT_MAX_S) * 1000, variables,
                    ARRAY_LEN(variables));
}

static void job_runner_follow_updates(struct job_runner *runner, int64_t now_us)
{
    struct command_schedule add;

    if (!updates_find_next(manager_snapshot(runner->manager).cluster, manager_snapshot(runner->manager).members)) {
        runner->updates.since_us = runner->updates.upgraded_us = 0;
        runner->updates.backups_us = runner->updates.backup_at_us = 0;
        return;
    }
    const struct sight sight = manager_sight(runner->manager, now_us);
    if (updates_decide(&runner->updates, &sight, clock_wall_us(), &add)) {
        struct command command = { .kind = COMMAND_SCHEDULE, .schedule = add };
        (void)manager_submit(runner->manager, &command, now_us, NULL);
    }
}

void job_runner_turn(struct job_runner *runner, int64_t now_us)
{
    struct jobs_plan plan;

    job_runner_follow_updates(runner, now_us);
    if (manager_snapshot(runner->manager).cluster->schedule.count == 0)
        return;
    const struct sight sight = manager_sight(runner->manager, now_us);
    jobs_decide(&sight, clock_wall_us(), runner->started, &plan);
    if (schedule_find(&sight.applied->schedule, runner->end.job.id))
        plan = (struct jobs_plan){ .step = JOBS_PROPOSE, .command = runner->end };
    if (plan.step == JOBS_RUN && !shell_run_is_busy(runner->run))
        job_runner_start(runner, sight.applied, plan.job);
    if (plan.step != JOBS_PROPOSE || now_us - runner->proposed_us < PROPOSE_AGAIN_US)
        return;
    struct command command = { .kind = COMMAND_SCHEDULE, .schedule = plan.command };
    runner->proposed_us = now_us;
    (void)manager_submit(runner->manager, &command, now_us, NULL);
}

void job_runner_open(struct job_runner *runner, uv_loop_t *loop)
{
    runner->run = shell_run_new(loop, runner->settings->runtime_directory, "job", job_runner_ended, runner);
}

void job_runner_close(struct job_runner *runner)
{
    shell_run_close(runner->run);
    runner->run = NULL;
}
