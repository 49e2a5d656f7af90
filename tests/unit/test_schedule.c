/* test_schedule.c - a scheduled job runs once, at its time or not at all; and times are read as people write them. */
#include <stdlib.h>

#include "base/moment.h"
#include "core/log/apply.h"
#include "core/operate/jobs.h"

#include "status_world.h"
#include "unit.h"

#define SECOND INT64_C(1000000)
#define AT_US (1800000000 * SECOND) /* 2027-01-15 08:00:00 UTC */

static struct world world;
static struct cluster *const cluster = &world.manager.cluster;
static struct jobs_plan plan;

static enum apply_result apply(int32_t by, struct command_schedule change)
{
    struct command command = agreed_by(cluster, by, COMMAND_SCHEDULE);

    command.schedule = change;
    command.wall_us = AT_US;
    return cluster_apply(cluster, &command, NULL);
}

static struct command_schedule adding(enum job_kind kind, int32_t node_id, int64_t at_us)
{
    return (struct command_schedule){ .job = { .kind = kind, .at_us = at_us, .node_id = node_id, .timeout_s = 60 },
                                      .version = cluster->schedule.version };
}

/* The witness leads, and a switchover to this node is scheduled. */
static void begin_with(int32_t node_id)
{
    world_make(&world);
    cluster->format = FORMAT_NEWEST;
    world.manager.lead.raft.leader = true;
    CU_ASSERT_EQUAL(apply(A, adding(JOB_SWITCHOVER, node_id, AT_US)), APPLY_OK);
}

static enum jobs_step decide(int64_t wall_us, uint64_t started)
{
    const struct sight sight = status_sight(&world.facts);

    jobs_decide(&sight, wall_us, started, &plan);
    return plan.step;
}

static void expect_end(int64_t wall_us, bool successful, const char *words)
{
    CU_ASSERT_STRING_EQUAL(decide(wall_us, 0) == JOBS_PROPOSE ? words : "no end", words);
    CU_ASSERT(plan.command.step == SCHEDULE_END && plan.command.successful == successful);
    CU_ASSERT_PTR_NOT_NULL(strstr(plan.command.text, words));
}

static void jobs_are_kept_by_time_and_once(void)
{
    begin_with(B);
    struct command_schedule early = adding(JOB_RESTART, C, AT_US - SECOND);
    CU_ASSERT_EQUAL(apply(B, early), APPLY_OK);
    CU_ASSERT_EQUAL(apply(B, early), APPLY_NOTHING);
    CU_ASSERT(cluster->schedule.count == 2 && cluster->schedule.jobs[0].node_id == C);
    CU_ASSERT_EQUAL(apply(B, (struct command_schedule){ .step = SCHEDULE_CANCEL, .job = cluster->schedule.jobs[0] }),
                    APPLY_OK);
    CU_ASSERT_EQUAL(apply(B, early), APPLY_REFUSED); /* a late copy does not undo that */
    CU_ASSERT_EQUAL(apply(B, adding(JOB_RESTART, W, AT_US)), APPLY_REFUSED);
    CU_ASSERT_EQUAL(apply(B, adding(JOB_RESTART, 0, AT_US)), APPLY_REFUSED);
    for (int i = 1; i <= JOBS_MAX; i++)
        CU_ASSERT_EQUAL(apply(B, adding(JOB_RESTART_ALL, 0, AT_US + i)), i < JOBS_MAX ? APPLY_OK : APPLY_REFUSED);
}

static void a_job_runs_once_at_its_time(void)
{
    begin_with(B);
    uint64_t id = cluster->schedule.jobs[0].id;
    CU_ASSERT_EQUAL(decide(AT_US - 1, 0), JOBS_WAIT);
    world.manager.lead.raft.leader = false;
    CU_ASSERT_EQUAL(decide(AT_US, 0), JOBS_WAIT);
    world.manager.lead.raft.leader = true;
    CU_ASSERT_EQUAL_FATAL(decide(AT_US, 0), JOBS_PROPOSE);
    const struct command_schedule begin = plan.command;
    CU_ASSERT_EQUAL(apply(W, begin), APPLY_OK);
    CU_ASSERT_EQUAL(apply(C, begin), APPLY_REFUSED);
    CU_ASSERT_EQUAL(apply(C, (struct command_schedule){ .step = SCHEDULE_CANCEL, .job.id = id }), APPLY_REFUSED);
    expect_end(AT_US + JOB_LATE_US + 1, false, "could not begin");
    CU_ASSERT_EQUAL(decide(AT_US, 0), JOBS_RUN);
    CU_ASSERT_EQUAL(decide(AT_US + JOB_LATE_US + 1, id), JOBS_WAIT);
    CU_ASSERT_EQUAL(apply(W, jobs_make_end(id, "it is behind")), APPLY_OK);
    CU_ASSERT_EQUAL(cluster->schedule.count, 0);
    const struct record *failure = jobs_find_failure(cluster, AT_US);
    CU_ASSERT(failure && strstr(failure->text, "has failed: it is behind"));
    CU_ASSERT_PTR_NULL(jobs_find_failure(cluster, AT_US + 25 * SECOND * 3600));
}

static void a_job_without_purpose_or_runner_ends(void)
{
    begin_with(A);
    expect_end(AT_US, true, "the primary is there already");
    begin_with(0);
    cluster->schedule.jobs[0].primary = B;
    expect_end(AT_US, true, "another node has become primary");
    begin_with(B);
    expect_end(AT_US + JOB_LATE_US + 1, false, "could not begin");
    CU_ASSERT_EQUAL(apply(C, (struct command_schedule){ .step = SCHEDULE_BEGIN, .job = cluster->schedule.jobs[0] }),
                    APPLY_OK);
    CU_ASSERT_EQUAL(decide(AT_US, 0), JOBS_WAIT);
    (void)world_hear(&world, C, 60 * SECOND);
    world_link(&world);
    expect_end(AT_US, false, "was interrupted");
    begin_with(B);
    agreed_do_fence(cluster);
    CU_ASSERT_EQUAL(decide(AT_US, 0), JOBS_WAIT);
}

static void times_as_people_write_them(void)
{
    static const char *const rows[][2] = {
        { "2027-01-31 03:00", "2027-01-31 02:00:00 UTC" },
        { "2027-07-31T03:00:30", "2027-07-31 01:00:30 UTC" },
        { "2027-01-31T03:00Z", "2027-01-31 03:00:00 UTC" },
        { "2027-01-31 03:00:00 UTC", "2027-01-31 03:00:00 UTC" },
        { "2027-01-31 03:00:00.114+00", "2027-01-31 03:00:00 UTC" },
        { "2027-01-31T03:00:00,123456789-05:30", "2027-01-31 08:30:00 UTC" },
        { "2027-01-31 03:00 +0200", "2027-01-31 01:00:00 UTC" },
        { "2027-01-31 03:00:17-5", "2027-01-31 08:00:17 UTC" },
        { "2027-01-31 06:00+530", "2027-01-31 00:30:00 UTC" },
        { "9:01", "2027-01-15 08:01:00 UTC" },
        { "09:00", "2027-01-16 08:00:00 UTC" },
        { "23:30-10", "2027-01-15 09:30:00 UTC" },
        { "2027-10-31 02:30+02", "2027-10-31 00:30:00 UTC" },
        { "2027-10-31 02:30", "comes twice" },
        { "2027-03-28 02:30", "there is no time" },
        { "2027-02-29 03:00Z", "there is no time" },
        { "24:00", "there is no time" },
        { "2027-01-31", "is not a time" },
        { "03:00 CET", "is not a time" },
        { "3:00pm", "is not a time" },
        { "", "is not a time" },
    };

    CU_ASSERT_EQUAL(setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1), 0);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct err err = { 0 };
        int64_t at_us = 0;
        bool is_read = moment_read(rows[i][0], AT_US, &at_us, &err) == 0;
        const struct label text = moment_text(at_us);
        const char *got = is_read ? text.text : err.text;
        CU_ASSERT_STRING_EQUAL(strstr(got, rows[i][1]) ? rows[i][1] : got, rows[i][1]);
    }
    CU_ASSERT_EQUAL(unsetenv("TZ"), 0);
}

static const struct unit_test tests[] = {
    { "jobs are kept by time, and once", jobs_are_kept_by_time_and_once },
    { "a job runs once, at its time", a_job_runs_once_at_its_time },
    { "a job without purpose or runner ends", a_job_without_purpose_or_runner_ends },
    { "times as people write them", times_as_people_write_them },
};
const struct unit_suite suite_schedule = UNIT_SUITE("schedule", tests);
