/* test_node_change.c - what a standby does with its data while an upgrade is sealed, or after it as a delayed one. */
#include "agreed_change.h"
#include "core/node/decide.h"
#include "core/node/memory.h"
#include "core/node/observe/observe.h"
#include "core/operate/survivor.h"

#define SECOND INT64_C(1000000)

static struct cluster cluster;
static struct node_view view;
static struct node_plan plan;
static int64_t now_us;

/* C runs as a detached standby, and has replayed up to the seal. */
static void begin(enum change_phase phase, uint32_t delay_ms)
{
    agreed_four(&cluster, 1);
    cluster.members[2].replication.apply_delay_ms = delay_ms;
    ACCEPTED(&cluster, agreed_open(&cluster, (struct change_wish){ .major = 18 }, 0));
    while (cluster.change.phase != phase) {
        struct command next = agreed_change_next(&cluster);
        CU_ASSERT_FATAL(agreed_apply(&cluster, &next) == APPLY_OK);
    }
    now_us = 1000 * SECOND;
    view = (struct node_view){ .node_id = C, .raft_id = cluster.members[2].raft_id, .hello = true };
    view.directory = agreed_directory(C);
    view.pg = (struct pg_status){ .state = PG_STANDBY,
                                  .system_identifier = AGREED_SYSTEM,
                                  .timeline = { AGREED_TIMELINE },
                                  .end = { AGREED_SEAL },
                                  .replayed = { AGREED_SEAL },
                                  .conf_present = true,
                                  .conf_loaded = true,
                                  .conf = { .token = cluster.token, .apply_delay_ms = delay_ms } };
}

static void decide(enum pg_state state)
{
    view.pg.state = state;
    view.pg.at_us = now_us;
    node_observe_seal(&view, &cluster);
    node_decide(&cluster, &view, now_us, &plan);
    node_observe_work_plan(&view, &cluster, &plan);
}

static void expect_stop_and_build(void)
{
    decide(PG_STANDBY);
    CU_ASSERT(plan.action.kind == ACT_STOP && !plan.work_begins);
    decide(PG_STOPPED);
    CU_ASSERT_FATAL(plan.work_begins && plan.work_owns && plan.work.task == WORK_BUILD);
}

static void builds_only_at_the_seal(void)
{
    for (uint32_t delay_ms = 0; delay_ms <= 1; delay_ms++) {
        begin(delay_ms ? PHASE_COMMITTED : PHASE_BUILDING, delay_ms);
        view.pg.replayed.at--;
        decide(PG_STANDBY);
        CU_ASSERT(plan.action.kind != ACT_STOP && !plan.work_begins);
        view.pg.replayed.at++;
        expect_stop_and_build();
    }
}

/* raftmgrd has received WAL for the server, but not the seal. */
static void is_left_when_its_wal_ends_early(void)
{
    begin(PHASE_COMMITTED, 1);
    view.pg.replayed.at = view.pg.end.at = AGREED_SEAL - 1;
    view.pg.end_hidden = view.pg.replay_delayed = true;
    decide(PG_STANDBY);
    CU_ASSERT(!plan.work_left && plan.why == WHY_CHANGE_LATE);
    view.pg.replay_delayed = false;
    view.pg.replay_starved = true;
    decide(PG_STANDBY);
    CU_ASSERT(plan.work_left);
}

static void runs_again_after_a_failure(void)
{
    begin(PHASE_COMMITTED, 1);
    expect_stop_and_build();
    node_observe_work(&view, &cluster, &(struct work_result){ .code = -ERR_REFUSED }, now_us);
    decide(PG_STOPPED);
    CU_ASSERT_EQUAL(plan.action.kind, ACT_START_STANDBY);
    decide(PG_STANDBY);
    CU_ASSERT_EQUAL(plan.action.kind, ACT_NONE);
    now_us += 10 * SECOND;
    expect_stop_and_build();
}

static void builds_without_a_login(void)
{
    for (uint32_t delay_ms = 0; delay_ms <= 1; delay_ms++) {
        begin(delay_ms ? PHASE_COMMITTED : PHASE_BUILDING, delay_ms);
        view.pg.replayed.at = 0;
        view.pg.from_files = true;
        view.closed_under = cluster.token;
        expect_stop_and_build();
    }
}

static void starts_no_other_system(void)
{
    for (uint32_t delay_ms = 0; delay_ms <= 1; delay_ms++) {
        begin(delay_ms ? PHASE_COMMITTED : PHASE_BUILDING, delay_ms);
        view.pg.system_identifier++;
        decide(PG_STOPPED);
        CU_ASSERT(plan.action.kind == ACT_NONE && plan.work_begins);
        CU_ASSERT_EQUAL(plan.work.task, delay_ms ? WORK_SWITCH : WORK_BUILD);
    }
}

/* The delay counts as COMMIT has found it. */
static void keeps_the_parcel_for_a_late_standby(void)
{
    for (uint32_t delay_ms = 0; delay_ms <= 1; delay_ms++) {
        begin(PHASE_COMMITTED, delay_ms);
        cluster.members[2].replication.apply_delay_ms = !delay_ms;
        view.node_id = B;
        view.raft_id = cluster.members[1].raft_id;
        view.directory = agreed_directory(B);
        decide(PG_STOPPED);
        CU_ASSERT_FATAL(plan.work_begins && plan.work.task == WORK_SWITCH);
        CU_ASSERT_EQUAL(plan.work.none_late, delay_ms == 0);
    }
}

static void goes_on_alone_after_its_switch(void)
{
    static const struct assessment nobody;
    static const struct raft_status raft;
    const struct sight sight = {
        .cluster = &cluster, .applied = &cluster, .node = &view, .raft = &raft, .members = &nobody
    };
    struct survivor survivor;

    begin(PHASE_COMMITTED, 0);
    view.pg.system_identifier = AGREED_NEW_SYSTEM;
    CU_ASSERT_EQUAL(survivor_find(&sight, &cluster, &view.pg, &survivor), SURVIVOR_NO_DATA);
    view.hello = false; /* it switches after the new beginning */
    CU_ASSERT_EQUAL(survivor_find(&sight, &cluster, &view.pg, &survivor), SURVIVOR_MAY_GO_ON);
    CU_ASSERT_EQUAL(survivor.wal.end.at, AGREED_BASE);
    view.directory.no = 0;
    CU_ASSERT_EQUAL(survivor_find(&sight, &cluster, &view.pg, &survivor), SURVIVOR_NO_DATA);
    view.hello = true;
    view.directory = cluster.members[2].directory;
    CU_ASSERT_EQUAL(survivor_find(&sight, &cluster, &view.pg, &survivor), SURVIVOR_MAY_GO_ON);
}

static const struct unit_test tests[] = {
    { "a standby builds only when it has replayed up to the seal", builds_only_at_the_seal },
    { "a delayed standby whose WAL ends before the seal is left out", is_left_when_its_wal_ends_early },
    { "a delayed standby runs again when its build has failed", runs_again_after_a_failure },
    { "a server that takes no login is stopped, and the worker compares", builds_without_a_login },
    { "no server of another system is started", starts_no_other_system },
    { "a switch keeps the parcel only if a standby is late", keeps_the_parcel_for_a_late_standby },
    { "without a majority, a node may go on alone once it has switched", goes_on_alone_after_its_switch },
};

const struct unit_suite suite_node_change = UNIT_SUITE("node_change", tests);
