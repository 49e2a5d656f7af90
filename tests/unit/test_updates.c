/* test_updates.c - after an update of PostgreSQL, the leader restarts one server at a time, and only when it is safe.
 */
#include "core/operate/updates.h"

#include "core/operate/running_work.h"
#include "status_world.h"
#include "unit.h"

#define SECOND INT64_C(1000000)

static struct world world;
static struct cluster *const cluster = &world.manager.cluster;
static struct report *reports[3]; /* of the primary A, and the standbys B and C */
static struct updates_memory memory;
static int64_t passed_us;

static void begin(enum binaries primary, enum binaries standbys)
{
    world_make(&world);
    world.manager.lead.raft.leader = true;
    for (int32_t i = 0; i < 3; i++) {
        reports[i] = &world.manager.peers[cluster_member(cluster, A + i) - cluster->members].report;
        reports[i]->binaries = i == 0 ? primary : standbys;
    }
    memory = (struct updates_memory){ 0 };
}

/* The first job within so many seconds; "": none. */
static const char *job_within(int seconds)
{
    static char text[JOB_TEXT_SIZE];
    struct command_schedule add;

    world_link(&world);
    for (int i = 0; i < seconds; i++) {
        struct sight sight = status_sight(&world.facts);
        sight.now_us += passed_us += SECOND;
        if (updates_decide(&memory, &sight, SECOND, &add))
            return job_text(cluster, &add.job, text);
    }
    return "";
}

static void standbys_go_first(void)
{
    begin(BINARIES_INCOMPATIBLE, BINARIES_INCOMPATIBLE);
    reports[2]->receiver_streaming = false;
    CU_ASSERT_STRING_EQUAL(job_within(5), "restart of node3");
    reports[2]->binaries = BINARIES_SAME;
    CU_ASSERT_STRING_EQUAL(job_within(10), "");
    reports[2]->receiver_streaming = true;
    CU_ASSERT_STRING_EQUAL(job_within(5), "restart of node2");
    reports[1]->binaries = BINARIES_SAME;
    CU_ASSERT_STRING_EQUAL(job_within(5), "restart of node1");
}

static void the_operator_decides(void)
{
    begin(BINARIES_UPDATED, BINARIES_UPDATED);
    CU_ASSERT_STRING_EQUAL(job_within(100), "");
    cluster->policy.restart_after_update = UPDATE_RESTART_ALWAYS;
    CU_ASSERT_STRING_EQUAL(job_within(5), "restart of node2");
    begin(BINARIES_INCOMPATIBLE, BINARIES_INCOMPATIBLE);
    cluster->policy.restart_after_update = UPDATE_RESTART_OFF;
    CU_ASSERT_STRING_EQUAL(job_within(100), "");
    begin(BINARIES_INCOMPATIBLE, BINARIES_INCOMPATIBLE);
    cluster->pause = PAUSE_ON;
    CU_ASSERT_STRING_EQUAL(job_within(100), "");
}

static void begin_with_old_modules(void)
{
    begin(BINARIES_SAME, BINARIES_SAME);
    for (int i = 0; i < 3; i++)
        problems_add(&reports[i]->problems, PROBLEM_MODULE_OUTDATED, "old");
}

static void an_old_module_is_replaced_after_the_upgrade(void)
{
    begin_with_old_modules();
    reports[2]->release.format_max--;
    CU_ASSERT_STRING_EQUAL(job_within(1000), "");
    reports[2]->release.format_max++;
    CU_ASSERT_STRING_EQUAL(job_within(299), "");
    CU_ASSERT_STRING_EQUAL(job_within(10), "restart of node2");
    reports[1]->problems.count = 0;
    CU_ASSERT_STRING_EQUAL(job_within(5), "restart of node3");
    reports[2]->problems.count = 0;
    CU_ASSERT_STRING_EQUAL(job_within(5), "restart of node1");
    begin_with_old_modules();
    cluster->policy.restart_after_update = UPDATE_RESTART_OFF;
    CU_ASSERT_STRING_EQUAL(job_within(1000), "");
    begin_with_old_modules();
    reports[0]->binaries = BINARIES_INCOMPATIBLE;
    CU_ASSERT_STRING_EQUAL(job_within(5), "restart of node1");
}

static void a_missing_module_waits_for_the_operator(void)
{
    begin(BINARIES_SAME, BINARIES_SAME);
    reports[0]->module = MODULE_PENDING; /* its start has tried to load the module */
    CU_ASSERT_STRING_EQUAL(job_within(1000), "");
    reports[0]->restart_need = RESTART_NEEDED;
    cluster->member_count--;
    CU_ASSERT_STRING_EQUAL(job_within(200), "");
    cluster->member_count++;
    CU_ASSERT_STRING_EQUAL(job_within(299), "");
    CU_ASSERT_STRING_EQUAL(job_within(10), "restart of node1");
    cluster->schedule.jobs[cluster->schedule.count++] = (struct job){ .kind = JOB_RESTART, .at_us = 9999 * SECOND };
    CU_ASSERT_STRING_EQUAL(job_within(1000), "");
    cluster->schedule.jobs[0].kind = JOB_SWITCHOVER;
    CU_ASSERT_STRING_EQUAL(job_within(400), "restart of node1");
}

static void back_up(struct report *report)
{
    const struct running_jobs jobs = { .count = 1, .list = { { .kind = RUNNING_DUMP } } };

    running_work_report(&jobs, cluster, report);
}

static void a_restart_waits_for_a_backup(void)
{
    begin_with_old_modules();
    back_up(reports[0]);
    CU_ASSERT_STRING_EQUAL(job_within(310), "restart of node2");
    reports[1]->problems.count = reports[2]->problems.count = 0;
    CU_ASSERT_STRING_EQUAL(job_within(1000), "");
    reports[0]->problems.count--;
    CU_ASSERT_STRING_EQUAL(job_within(5), "restart of node1");
    begin(BINARIES_UPDATED, BINARIES_SAME);
    cluster->policy.restart_after_update = UPDATE_RESTART_ALWAYS;
    back_up(reports[0]);
    CU_ASSERT_STRING_EQUAL(job_within(6 * 3600), "");
    CU_ASSERT_STRING_EQUAL(job_within(10), "restart of node1");
}

static void broken_servers_wait_a_minute_in_all(void)
{
    begin(BINARIES_INCOMPATIBLE, BINARIES_INCOMPATIBLE);
    for (int i = 0; i < 3; i++)
        back_up(reports[i]);
    CU_ASSERT_STRING_EQUAL(job_within(60), "");
    CU_ASSERT_STRING_EQUAL(job_within(5), "restart of node2");
    reports[1]->binaries = reports[2]->binaries = BINARIES_SAME;
    CU_ASSERT_STRING_EQUAL(job_within(5), "restart of node1");
    begin(BINARIES_SAME, BINARIES_INCOMPATIBLE);
    back_up(reports[2]);
    reports[2]->receiver_streaming = false;
    CU_ASSERT_STRING_EQUAL(job_within(5), "restart of node3");
}

/* The time in which something else has kept the restart back is no wait for a backup. */
static void only_the_wait_for_backups_counts(void)
{
    begin(BINARIES_INCOMPATIBLE, BINARIES_SAME);
    back_up(reports[0]);
    CU_ASSERT_STRING_EQUAL(job_within(10), "");
    cluster->operation.kind = OPERATION_SWITCHOVER;
    CU_ASSERT_STRING_EQUAL(job_within(100), "");
    cluster->operation.kind = OPERATION_NONE;
    CU_ASSERT_STRING_EQUAL(job_within(50), "");
    CU_ASSERT_STRING_EQUAL(job_within(10), "restart of node1");
}

static void a_working_module_is_not_risked(void)
{
    begin_with_old_modules();
    reports[0]->module = reports[2]->module = MODULE_ON;
    reports[1]->module = MODULE_FAILED;
    reports[1]->problems.count = 0;
    CU_ASSERT_STRING_EQUAL(job_within(1000), "");
    reports[1]->module = MODULE_OFF;
    CU_ASSERT_STRING_EQUAL(job_within(5), "restart of node3");
    begin(BINARIES_SAME, BINARIES_SAME);
    reports[1]->module = MODULE_FAILED;
    reports[0]->module = MODULE_PENDING; /* it has none to lose */
    reports[0]->restart_need = RESTART_NEEDED;
    CU_ASSERT_STRING_EQUAL(job_within(310), "restart of node1");
}

static void the_delay_begins_when_a_node_returns(void)
{
    begin_with_old_modules();
    struct received_report *peer = &world.manager.peers[cluster_member(cluster, C) - cluster->members];
    const struct received_report before = *peer;
    *peer = (struct received_report){ 0 };
    CU_ASSERT_STRING_EQUAL(job_within(1000), "");
    *peer = before;
    CU_ASSERT_STRING_EQUAL(job_within(299), "");
    CU_ASSERT_STRING_EQUAL(job_within(10), "restart of node2");
}

static void a_server_that_stays_down_stops_the_restarts(void)
{
    begin(BINARIES_INCOMPATIBLE, BINARIES_INCOMPATIBLE);
    reports[1]->pg_state = PG_STOPPED;
    CU_ASSERT_STRING_EQUAL(job_within(1000), "");
}

static void a_primary_waits_for_its_standbys(void)
{
    begin(BINARIES_INCOMPATIBLE, BINARIES_SAME);
    reports[1]->receiver_streaming = reports[2]->receiver_streaming = false;
    CU_ASSERT_STRING_EQUAL(job_within(30), "");
    CU_ASSERT_STRING_EQUAL(job_within(5), "restart of node1");
}

static void failures_are_repeated_less_often(void)
{
    begin(BINARIES_INCOMPATIBLE, BINARIES_SAME);
    CU_ASSERT_STRING_EQUAL(job_within(5), "restart of node1");
    CU_ASSERT_STRING_EQUAL(job_within(29), "");
    CU_ASSERT_STRING_EQUAL(job_within(5), "restart of node1");
    CU_ASSERT_STRING_EQUAL(job_within(59), "");
    CU_ASSERT_STRING_EQUAL(job_within(5), "restart of node1");
}

static const struct unit_test tests[] = {
    { "a missing module waits for the operator", a_missing_module_waits_for_the_operator },
    { "an old module is replaced after the upgrade", an_old_module_is_replaced_after_the_upgrade },
    { "a restart waits for a backup, for six hours at most", a_restart_waits_for_a_backup },
    { "broken servers wait a minute in all, and a stranded one does not", broken_servers_wait_a_minute_in_all },
    { "only the wait for backups counts toward its limit", only_the_wait_for_backups_counts },
    { "a working module is not risked after a failure to load", a_working_module_is_not_risked },
    { "the delay begins anew when a node returns", the_delay_begins_when_a_node_returns },
    { "standbys go first", standbys_go_first },
    { "the setting and a pause are respected", the_operator_decides },
    { "a server that stays down stops the restarts", a_server_that_stays_down_stops_the_restarts },
    { "a broken primary waits a limited time for its standbys", a_primary_waits_for_its_standbys },
    { "failures are repeated less often", failures_are_repeated_less_often },
};
const struct unit_suite suite_updates = UNIT_SUITE("updates", tests);
