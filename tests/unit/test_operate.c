/*
 * test_operate.c - the rules of core/operate give the right reasons: for overrides, switchovers, shutdowns, failovers
 * and rebuilds. The cluster has A (primary), B, C and the witness W, and its commits wait for one of B and C.
 */
#include "core/operate/conditions.h"
#include "core/operate/reinit.h"
#include "core/operate/replace.h"
#include "core/operate/shutdown.h"
#include "core/operate/situation.h"
#include "core/wal/wal_held.h"

#include "agreed_following.h"
#include "status_world.h"
#include "unit.h"

#define SECOND INT64_C(1000000)
#define SILENT_US (60 * SECOND)

static struct world world;

static const struct member *member_of(int32_t node_id)
{
    return cluster_member(&world.manager.cluster, node_id);
}

static void wal_has_one_order(void)
{
    const struct wal_held rising[] = {
        { .timeline = { 1 }, .end = { 900 } }, { .timeline = { 2 }, .end = { 100 } },
        { .timeline = { 2 }, .end = { 200 } }, { .timeline = { 2 }, .end = { 50 }, .wrote = true },
        { .timeline = { 3 }, .end = { 10 } },
    };

    for (size_t i = 0; i < ARRAY_LEN(rising); i++)
        for (size_t j = 0; j < ARRAY_LEN(rising); j++) {
            int order = wal_held_cmp(rising[i], rising[j]);
            CU_ASSERT((order > 0) == (i > j) && (order < 0) == (i < j));
        }
}

/* -- overrides ---------------------------------------------------------------------------------------------------- */

/* A and C are cut off together. B has reported its end of WAL. */
static void fence(enum fence_wait wait, bool lease_over)
{
    world_make(&world);
    world.manager.cluster.policy.fence_wait = wait;
    agreed_do_fence(&world.manager.cluster);
    struct token token = world.manager.cluster.token;
    /* Three of the four vote. */
    world.manager.cluster.members[member_of(C) - world.manager.cluster.members].voter = false;
    (void)world_hear(&world, A, SILENT_US);
    (void)world_hear(&world, C, SILENT_US);
    struct report *report = world_hear(&world, B, 0);
    report->fence = (struct fence_report){ .token = token,
                                           .data = true,
                                           .directory = report->directory,
                                           .timeline = report->timeline,
                                           .end = { 0x5000100 },
                                           .grants_over = lease_over };
    world.manager.node.fence = (struct fence_report){ .token = token, .grants_over = lease_over };
    world_link(&world);
}

static enum override_obstacle ask(enum command_kind kind, int32_t node_id, struct command *ret_command)
{
    static struct leader_plan plan;
    const struct sight sight = status_sight(&world.facts);

    status_plan(&world.facts, &plan);
    const struct situation situation = situation_find(&sight, &plan);
    return situation_override(&situation, kind, member_of(node_id), ret_command);
}

/* C still confirms the commits of A, also if the failover itself would not wait for the lease. */
static void no_loss_is_named_while_the_old_primary_may_acknowledge(void)
{
    static struct command command;
    const enum fence_wait waits[] = { FENCE_WAIT_LEASE, FENCE_WAIT_NONE };

    for (size_t i = 0; i < ARRAY_LEN(waits); i++) {
        fence(waits[i], false);
        CU_ASSERT_EQUAL(ask(COMMAND_WRITE_OFF, C, &command), OVERRIDE_WRITER);
        CU_ASSERT_EQUAL(ask(COMMAND_ACCEPT_LOSS, 0, &command), OVERRIDE_WRITER);
        fence(waits[i], true);
        CU_ASSERT_EQUAL(ask(COMMAND_WRITE_OFF, C, &command), OVERRIDE_POSSIBLE);
        CU_ASSERT(command.override.node_id == C && command.override.position.at == 0x5000100);
        CU_ASSERT_EQUAL(ask(COMMAND_ACCEPT_LOSS, 0, &command), OVERRIDE_POSSIBLE);
        CU_ASSERT(command.kind == COMMAND_ACCEPT_LOSS && command.override.node_id == B);
    }
}

static void other_overrides_are_refused_with_their_reason(void)
{
    static struct command command;

    fence(FENCE_WAIT_LEASE, true);
    CU_ASSERT_EQUAL(ask(COMMAND_WRITE_OFF, B, &command), OVERRIDE_REPORTED);
    CU_ASSERT_EQUAL(ask(COMMAND_HOST_OFF, C, &command), OVERRIDE_OTHER_HOST);
    CU_ASSERT_EQUAL(ask(COMMAND_HOST_OFF, A, &command), OVERRIDE_NOT_AWAITED);
    world.manager.peers[member_of(B) - world.manager.cluster.members].report.fence.data = false;
    CU_ASSERT_EQUAL(ask(COMMAND_ACCEPT_LOSS, 0, &command), OVERRIDE_NO_DATA);
    fence(FENCE_WAIT_LEASE, false);
    CU_ASSERT_EQUAL(ask(COMMAND_HOST_OFF, A, &command), OVERRIDE_POSSIBLE);
    CU_ASSERT_EQUAL(command.host_off.start_no, member_of(A)->start_no);
    (void)world_hear(&world, A, 0);
    world_link(&world);
    CU_ASSERT_EQUAL(ask(COMMAND_HOST_OFF, A, &command), OVERRIDE_HOST_ANSWERS);
}

/* -- switchover --------------------------------------------------------------------------------------------------- */

/* Exactly this condition keeps `to` from becoming primary; CONDITION_KINDS: none does. The world is healthy again. */
static bool fails_by(int32_t to, enum condition_kind kind)
{
    struct conditions conditions;
    bool found = false;

    world_link(&world);
    const struct sight sight = status_sight(&world.facts);
    conditions_check(&sight, member_of(to), false, &conditions);
    for (uint32_t i = 0; i < conditions.count; i++)
        found = found || (conditions.list[i].kind == kind && !conditions.list[i].met);
    world_make(&world);
    return conditions.failed == found && found == (kind != CONDITION_KINDS);
}

static void a_switchover_needs_a_sound_cluster_and_primary(void)
{
    world_make(&world);
    CU_ASSERT(fails_by(B, CONDITION_KINDS));
    world.manager.lead.raft.leader_id = 0;
    CU_ASSERT(fails_by(B, CONDITION_LEADER));
    world.manager.cluster.pause = PAUSE_ON;
    CU_ASSERT(fails_by(B, CONDITION_NO_PAUSE));
    world_hear(&world, A, 0)->trouble = TROUBLE_HUNG;
    CU_ASSERT(fails_by(B, CONDITION_WRITES));
    for (int spared = 0; spared < 2; spared++) {
        struct report *primary = world_hear(&world, A, 0);
        primary->pg_answering = false;
        primary->service.hindered = HINDERED(NETWORK);
        primary->service.spared = spared ? HINDERED(NETWORK) : 0;
        CU_ASSERT(fails_by(B, spared ? CONDITION_KINDS : CONDITION_WRITES));
    }
    world_hear(&world, A, 0)->lease_valid = false;
    CU_ASSERT(fails_by(B, CONDITION_LEASE));
    world_hear(&world, A, 0)->guard_armed = false;
    CU_ASSERT(fails_by(B, CONDITION_GUARD));
    problems_add(&world_hear(&world, A, 0)->problems, PROBLEM_ARCHIVE_COMMAND_HANGS, "archive_command does not return");
    CU_ASSERT(fails_by(B, CONDITION_KINDS)); /* the stop ends that command */
}

static void a_switchover_needs_a_target_that_is_close_behind(void)
{
    world_make(&world);
    CU_ASSERT(fails_by(0, CONDITION_TARGET));
    CU_ASSERT(fails_by(W, CONDITION_ELIGIBLE));
    world_hear(&world, B, 0)->hello = false;
    CU_ASSERT(fails_by(B, CONDITION_REACHABLE));
    world_hear(&world, B, 0)->pg_answering = false;
    CU_ASSERT(fails_by(B, CONDITION_STANDBY));
    world_hear(&world, A, 0)->walsender_count = 0;
    CU_ASSERT(fails_by(B, CONDITION_STREAMS));
    world_hear(&world, B, 0)->timeline.no++;
    CU_ASSERT(fails_by(B, CONDITION_TIMELINE));
    world_hear(&world, B, 0)->directory.no++;
    CU_ASSERT(fails_by(B, CONDITION_DIRECTORY));
    for (uint32_t beyond = 0; beyond <= 1; beyond++) {
        world_hear(&world, A, 0)->end.at += CONDITION_RECEIVE_BYTES_MAX + beyond;
        CU_ASSERT(fails_by(B, beyond ? CONDITION_RECEIVED : CONDITION_KINDS));
        world_hear(&world, B, 0)->replayed.at -= CONDITION_REPLAY_BYTES_MAX + beyond;
        CU_ASSERT(fails_by(B, beyond ? CONDITION_REPLAYED : CONDITION_KINDS));
    }
}

/* -- shutdown ----------------------------------------------------------------------------------------------------- */

static bool waits_in(enum departure_step step, int64_t waited_us)
{
    const struct sight sight = status_sight(&world.facts);

    return shutdown_waits(&sight, step, waited_us);
}

static void each_step_of_a_shutdown_has_an_aim_and_a_limit(void)
{
    struct manager *manager = world_be(&world, A);

    CU_ASSERT(waits_in(DEPARTURE_LISTEN, 0) && !waits_in(DEPARTURE_LISTEN, SECOND));
    CU_ASSERT(waits_in(DEPARTURE_HAND_OVER, 0) && !waits_in(DEPARTURE_RELEASE, 0));
    manager->cluster.primary.phase = PRIMARY_ELECTED; /* the target shuts down too */
    CU_ASSERT_FALSE(waits_in(DEPARTURE_HAND_OVER, 0));
    manager->cluster.primary.phase = PRIMARY_ACTIVE;
    manager->lead.leaderless_since_us = WORLD_NOW_US - SECOND;
    CU_ASSERT_FALSE(waits_in(DEPARTURE_HAND_OVER, 0));
    manager = world_be(&world, B);
    CU_ASSERT_FALSE(waits_in(DEPARTURE_HAND_OVER, 0));
    CU_ASSERT_FALSE(waits_in(DEPARTURE_LISTEN, 0));
    CU_ASSERT(waits_in(DEPARTURE_STOP, 60 * SECOND) && !waits_in(DEPARTURE_STOP, 61 * SECOND));
    manager->node.pg.state = PG_STOPPED;
    manager->node.acting = ACT_START_STANDBY;
    CU_ASSERT(waits_in(DEPARTURE_STOP, 0));
    manager->node.acting = ACT_NONE;
    CU_ASSERT_FALSE(waits_in(DEPARTURE_STOP, 0));
    CU_ASSERT(waits_in(DEPARTURE_RELEASE, SECOND) && !waits_in(DEPARTURE_RELEASE, 2 * SECOND));
    CU_ASSERT(waits_in(DEPARTURE_STAND_DOWN, 2 * SECOND) && !waits_in(DEPARTURE_STAND_DOWN, 3 * SECOND));
}

static void a_primary_without_a_successor_stops_at_once(void)
{
    (void)world_be(&world, A);
    (void)world_hear(&world, B, SILENT_US);
    world_link(&world);
    CU_ASSERT(waits_in(DEPARTURE_LISTEN, 0));
    (void)world_hear(&world, C, SILENT_US);
    world_link(&world);
    CU_ASSERT_FALSE(waits_in(DEPARTURE_LISTEN, 0));
}

/* -- replacing the primary ---------------------------------------------------------------------------------------- */

static void a_failover_that_may_not_help_needs_a_code(void)
{
    const struct {
        enum wait_kind wait;
        bool needs_code;
    } rows[] = {
        { WAIT_NONE, false },
        { WAIT_CLIENTS_REFUSED, true },
        { WAIT_LESSER_FAULT, true },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        world_make(&world);
        world.manager.cluster.format = FORMAT_NEWEST;
        struct report *primary = world_hear(&world, A, 0);
        if (rows[i].wait != WAIT_NONE)
            (void)text_copy(primary->wait.name, sizeof primary->wait.name, wait_row(rows[i].wait)->name);
        world_link(&world);
        const struct sight sight = status_sight(&world.facts);
        CU_ASSERT_EQUAL(replace_needs_code(&sight), rows[i].needs_code);
    }
}

static enum replace_step step_towards(int32_t node_id, struct command *ret_command)
{
    static struct leader_plan plan;
    const struct sight sight = status_sight(&world.facts);

    status_plan(&world.facts, &plan);
    return replace_next_step(&sight, &plan, member_of(node_id), ret_command);
}

static void only_a_node_that_answers_is_nominated(void)
{
    static struct command command;

    fence(FENCE_WAIT_LEASE, true);
    CU_ASSERT_EQUAL(step_towards(C, &command), REPLACE_UNFIT);
    CU_ASSERT_EQUAL(step_towards(B, &command), REPLACE_PROPOSE);
    CU_ASSERT(command.kind == COMMAND_NOMINATE && command.nominate.node_id == B);

    world_make(&world);
    ACCEPTED(&world.manager.cluster, agreed_switchover(&world.manager.cluster, C));
    CU_ASSERT_EQUAL(step_towards(B, &command), REPLACE_SWITCHOVER);
}

/* -- rebuilding a node -------------------------------------------------------------------------------------------- */

/* Only an order that may begin has a command. */
static enum reinit_obstacle judge_order(int32_t node_id, enum reinit_task task, uint32_t permits, bool force)
{
    static struct command command;
    const struct reinit order = { .task = task, .permits = permits };

    world_link(&world);
    const struct sight sight = status_sight(&world.facts);
    command = (struct command){ 0 };
    const enum reinit_obstacle obstacle = reinit_prepare(&sight, member_of(node_id), order, force, &command);
    CU_ASSERT_EQUAL(command.kind == COMMAND_REINIT && command.reinit.node_id == node_id, obstacle == REINIT_MAY_BEGIN);
    return obstacle;
}

static void a_rebuild_deletes_commits_only_by_force(void)
{
    world_make(&world);
    CU_ASSERT_EQUAL(judge_order(W, REINIT_CLONE, 0, true), REINIT_IS_WITNESS);
    CU_ASSERT_EQUAL(judge_order(A, REINIT_CLONE, 0, true), REINIT_IS_PRIMARY);
    (void)world_hear(&world, C, SILENT_US);
    CU_ASSERT_EQUAL(judge_order(C, REINIT_CLONE, 0, true), REINIT_IS_SILENT);
    CU_ASSERT_EQUAL(judge_order(B, REINIT_CLONE, REINIT_DISCARD, false), REINIT_MAY_BEGIN);

    struct report *own = world_hear(&world, B, 0);
    own->pg_state = PG_STOPPED;
    CU_ASSERT_EQUAL(judge_order(B, REINIT_CLONE, REINIT_DISCARD, false), REINIT_MAY_BEGIN);
    CU_ASSERT_EQUAL(judge_order(B, REINIT_CLEANUP, 0, false), REINIT_LACKS_DATA);
    own->comparison.foreign = true;
    CU_ASSERT_EQUAL(judge_order(B, REINIT_CLONE, REINIT_DISCARD, false), REINIT_DELETES_WAL);
    own->comparison.foreign = false;
    own->pg_was_primary = true;
    CU_ASSERT_EQUAL(judge_order(B, REINIT_CLONE, REINIT_DISCARD, false), REINIT_DELETES_WAL);
    CU_ASSERT_EQUAL(judge_order(B, REINIT_CLONE, REINIT_DISCARD, true), REINIT_MAY_BEGIN);
    CU_ASSERT_EQUAL(judge_order(B, REINIT_CLONE, 0, false), REINIT_MAY_BEGIN);
}

static void a_rebuild_in_a_standby_cluster_needs_its_source(void)
{
    const struct {
        enum source_state state;
        enum reinit_task task;
        uint32_t permits;
        enum reinit_obstacle asked, forced;
    } rows[] = {
        { FOLLOW_STREAMING, REINIT_CLONE, REINIT_DISCARD, REINIT_MAY_BEGIN, REINIT_MAY_BEGIN },
        { FOLLOW_WAL_GONE, REINIT_CLONE, REINIT_DISCARD, REINIT_MAY_BEGIN, REINIT_MAY_BEGIN },
        { FOLLOW_DIVERGED, REINIT_CLONE, REINIT_DISCARD, REINIT_DELETES_WAL, REINIT_MAY_BEGIN },
        { FOLLOW_DIVERGED, REINIT_CLONE, 0, REINIT_MAY_BEGIN, REINIT_MAY_BEGIN },
        { FOLLOW_OTHER_SYSTEM, REINIT_CLONE, 0, REINIT_NO_SOURCE, REINIT_NO_SOURCE },
        { FOLLOW_STREAMING, REINIT_CLEANUP, 0, REINIT_MAY_BEGIN, REINIT_MAY_BEGIN },
        { FOLLOW_DIVERGED, REINIT_CLEANUP, 0, REINIT_LACKS_DATA, REINIT_MAY_BEGIN },
    };

    world_make(&world);
    agreed_standby_cluster(&world.manager.cluster);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        world_hear(&world, B, 0)->source.state = rows[i].state;
        CU_ASSERT_EQUAL(judge_order(B, rows[i].task, rows[i].permits, false), rows[i].asked);
        CU_ASSERT_EQUAL(judge_order(B, rows[i].task, rows[i].permits, true), rows[i].forced);
    }
    world.manager.cluster.following.link = (struct source_link){ .archive = "cp archive/%f %p" };
    CU_ASSERT_EQUAL(judge_order(B, REINIT_CLONE, 0, true), REINIT_NO_SERVER);
    (void)world_hear(&world, B, SILENT_US);
    CU_ASSERT_EQUAL(judge_order(B, REINIT_CLONE, 0, true), REINIT_IS_SILENT);
}

static const struct unit_test tests[] = {
    { "WAL has one order", wal_has_one_order },
    { "no loss is named while the old primary may acknowledge",
      no_loss_is_named_while_the_old_primary_may_acknowledge },
    { "other overrides are refused with their reason", other_overrides_are_refused_with_their_reason },
    { "a switchover needs a sound cluster and primary", a_switchover_needs_a_sound_cluster_and_primary },
    { "a switchover needs a target that is close behind", a_switchover_needs_a_target_that_is_close_behind },
    { "each step of a shutdown has an aim and a limit", each_step_of_a_shutdown_has_an_aim_and_a_limit },
    { "a primary without a successor stops at once", a_primary_without_a_successor_stops_at_once },
    { "a failover that may not help needs a code", a_failover_that_may_not_help_needs_a_code },
    { "only a node that answers is nominated", only_a_node_that_answers_is_nominated },
    { "a rebuild deletes commits only by force", a_rebuild_deletes_commits_only_by_force },
    { "a rebuild in a standby cluster needs its source", a_rebuild_in_a_standby_cluster_needs_its_source },
};
const struct unit_suite suite_operate = UNIT_SUITE("operate", tests);
