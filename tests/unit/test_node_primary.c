/*
 * test_node_primary.c - the primary, and the winner that has promoted: what each may still do when one condition fails.
 * R8, R10, R16.
 */
#include "node_views.h"

static struct cluster cluster;
static struct node_view view;
static struct node_plan plan;

/* A's server runs as a primary on the log's timeline, with lease and guard, by the settings that the log asks for. */
static void in_order(void)
{
    active(&cluster);
    choose_view(0, &cluster, A, &view);
    view.pg.state = PG_PRIMARY;
    view.pg.timeline = cluster.primary.timeline;
    view.directory = agreed_directory(A);
    view.lease.token = cluster.token;
    view.lease.end_us = NOW + 4 * SECOND;
    view.guard_alive = true;
    view.guard_mode = WISH_PRIMARY;
    view.guard_kill_at_us = NOW + 3 * SECOND;
    view.pg.conf_present = view.pg.conf_loaded = true;
    sync_set_conf(&cluster, A, &view.pg.conf);
    view.pg.conf.token = cluster.token;
    view.sync.settled = view.sync.version = cluster.requirement_version;
}

static enum act_kind decide_at(int64_t now_us)
{
    node_decide(&cluster, &view, now_us, &plan);
    return plan.action.kind;
}

/*
 * The server was promoted again by hand, or another directory is in its place. It is not the primary that the log
 * names.
 */
static void another_timeline_is_stopped(void)
{
    in_order();
    CU_ASSERT_EQUAL(decide_at(NOW), ACT_NONE);
    CU_ASSERT_EQUAL(plan.why, WHY_PRIMARY);
    view.pg.timeline.no++;
    CU_ASSERT(decide_at(NOW) == ACT_KILL && plan.why == WHY_UNPERMITTED_PRIMARY);
}

/* The server has been shut down, and its WAL has been read from disk (G3.20). */
static void stop_with_complete_wal(void)
{
    view.pg.state = PG_STOPPED;
    view.stop_watched = view.pg.was_primary = view.pg.clean = view.pg.end_final = true;
}

/* A permission from before the last stop belonged to the start that ended with this stop. */
static void a_start_is_permitted_after_the_stop(void)
{
    in_order();
    stop_with_complete_wal();
    view.stopped_at = cluster.primary.permitted_at - 1;
    CU_ASSERT_EQUAL(decide_at(NOW), ACT_START_PRIMARY);
    view.stopped_at = cluster.primary.permitted_at;
    CU_ASSERT_EQUAL(decide_at(NOW), ACT_NONE);
    CU_ASSERT_EQUAL(plan.why, WHY_PRIMARY_DOWN);
}

/* pg_ctl has started the server as a standby. Only one that cannot have received WAL may continue as the primary. */
static void a_standby_of_its_own_wal_starts_in_place(void)
{
    enum { OWN_WAL, UPSTREAM, OLD_SETTINGS, OTHER_TIMELINE, BACKUP, CASES };

    for (int kind = OWN_WAL; kind < CASES; kind++) {
        in_order();
        stop_with_complete_wal();
        cluster.pause = PAUSE_ON;
        view.guard_mode = WISH_PAUSED;
        view.pg.was_primary = false;
        view.pg.conf.upstream = kind == UPSTREAM ? B : 0;
        view.pg.conf.token.no -= kind == OLD_SETTINGS;
        view.pg.timeline.no += kind == OTHER_TIMELINE;
        view.pg.unstarted_copy = kind == BACKUP;
        CU_ASSERT_EQUAL(decide_at(NOW) == ACT_START_PRIMARY, kind == OWN_WAL);
    }
}

/*
 * A smart shutdown waits for all sessions, and that of raftmgrd never ends. Clients would be shut out for ever.
 */
static void a_smart_shutdown_becomes_a_fast_one(void)
{
    in_order();
    view.pg.stopping = true;
    CU_ASSERT(decide_at(NOW) == ACT_STOP && plan.why == WHY_STOPPED_BY_HAND);
    CU_ASSERT(plan.action.stop_fast_us >= plan.action.timeout_us); /* a checkpoint may take its time */
    view.acting = ACT_CHECKPOINT;
    CU_ASSERT(decide_at(NOW) == ACT_NONE && plan.cancel);
    view.acting = ACT_STOP;
    view.acting_why = WHY_SERVER_RESTARTS;
    CU_ASSERT(decide_at(NOW) == ACT_NONE && plan.why != WHY_STOPPED_BY_HAND);
    view.acting_why = WHY_STOPPED_BY_HAND;
    CU_ASSERT(decide_at(NOW) == ACT_NONE && !plan.cancel && plan.why == WHY_STOPPED_BY_HAND);
    view.lease.end_us = NOW;
    CU_ASSERT_EQUAL(decide_at(NOW), ACT_NONE);
    CU_ASSERT(plan.cancel && plan.why != WHY_STOPPED_BY_HAND); /* without a lease it ends at once */
}

/*
 * R22: the server has recovered commits that standbys may not have flushed yet. Until then only the agent and
 * replication may connect.
 */
static void a_start_in_place_hides_unconfirmed_commits(void)
{
    in_order();
    stop_with_complete_wal();
    CU_ASSERT_EQUAL(decide_at(NOW), ACT_START_PRIMARY);
    CU_ASSERT_TRUE(plan.action.conf.agent_only);
    view.pg.state = PG_PRIMARY;
    view.in_place = true;
    view.pg.conf.agent_only = true;
    CU_ASSERT_EQUAL(decide_at(NOW), ACT_NONE);
    view.in_place = false;
    CU_ASSERT(decide_at(NOW) == ACT_CONFIGURE && !plan.action.conf.agent_only);
    agreed_four(&cluster, 0); /* with {none; 0} there is no standby to wait for */
    sync_set_conf(&cluster, A, &view.pg.conf);
    view.pg.state = PG_STOPPED;
    CU_ASSERT(decide_at(NOW) == ACT_START_PRIMARY && !plan.action.conf.agent_only);
}

/* Each renewal replaces the time that the leader has given to the start, so the renewals must last as long. */
static void a_start_in_place_counts_as_healthy_for_its_time(void)
{
    const enum act_kind steps[] = { ACT_STOP, ACT_START_PRIMARY };

    for (size_t i = 0; i < ARRAY_LEN(steps); i++) {
        for (uint32_t timeout_s = 0; timeout_s <= 20; timeout_s += 10) {
            in_order();
            stop_with_complete_wal();
            cluster.policy.primary_start_timeout_ms = timeout_s * 1000;
            view.pg.end_final = steps[i] != ACT_STOP;
            view.acting = steps[i];
            view.acting_since_us = NOW - SECOND;
            (void)decide_at(NOW);
            CU_ASSERT_TRUE(plan.healthy);
            view.acting_since_us = NOW - 10 * SECOND;
            (void)decide_at(NOW);
            CU_ASSERT_EQUAL(plan.healthy, timeout_s > 10);
        }
    }
}

/* A status shows the end of the WAL before the action that has read it reports its result. */
static void the_wait_for_standbys_begins_after_the_read(void)
{
    const int64_t long_ago_us = NOW - 60 * SECOND;

    in_order();
    stop_with_complete_wal();
    view.pg.clean = false;
    view.wal.read_at_us = long_ago_us;
    view.acting = ACT_STOP;
    view.acting_since_us = NOW;
    CU_ASSERT(decide_at(NOW) == ACT_NONE && plan.why == WHY_PRIMARY_RESTART && plan.trouble != TROUBLE_FAILED);
    view.acting = ACT_NONE;
    view.wal.read_at_us = NOW;
    CU_ASSERT(decide_at(NOW) == ACT_NONE && plan.why == WHY_PRIMARY_RESTART);
    view.wal.read_at_us = long_ago_us;
    CU_ASSERT(decide_at(NOW) == ACT_NONE && plan.why == WHY_PRIMARY_UNVERIFIED);
}

/* The server died before its standbys had caught up. The next one starts as a standby, and cannot be closed. */
static void a_promoted_server_was_not_started_in_place(void)
{
    const struct pg_result promoted = { .kind = ACT_PROMOTE };

    in_order();
    struct pg_status running = view.pg;
    went_through(&cluster, &view, (struct pg_result){ .kind = ACT_START_PRIMARY }, NOW - 2);
    CU_ASSERT_TRUE(view.in_place);
    begin(&cluster, &view, ACT_PROMOTE, NOW - 1);
    (void)node_observe_result(&view, &cluster, &promoted, NOW - 1);
    running.at_us = NOW;
    node_observe_status(&view, &cluster, &running, NOW);
    CU_ASSERT_FALSE(view.in_place);
    CU_ASSERT(decide_at(NOW) != ACT_CONFIGURE || !plan.action.conf.agent_only);
}

/* R8: sessions wait only once the checkpointer has raised its flag; rewinds need one of the new timeline. */
static void checkpoints_are_written_when_needed(void)
{
    in_order();
    view.sync.checkpoint_needed = true;
    CU_ASSERT_EQUAL(decide_at(NOW), ACT_CHECKPOINT);
    view.sync.checkpoint_done = true;
    CU_ASSERT_EQUAL(decide_at(NOW), ACT_NONE);
    view.checkpointed_under.no--;
    CU_ASSERT_EQUAL(decide_at(NOW), ACT_CHECKPOINT);
}

/*
 * Commits may wait for the slots or settings. A checkpoint that runs for minutes is cancelled for them, another action
 * is not.
 */
static void new_settings_wait_for_no_checkpoint(void)
{
    in_order();
    view.pg.conf.requirement_version--;
    CU_ASSERT_EQUAL(decide_at(NOW), ACT_CONFIGURE);
    view.acting = ACT_CHECKPOINT;
    CU_ASSERT(decide_at(NOW) == ACT_NONE && plan.cancel);
    view.acting = ACT_SLOTS;
    CU_ASSERT(decide_at(NOW) == ACT_NONE && !plan.cancel);
}

/* Its connections may all be taken, or a session may have locked pg_authid. The other sessions go on. */
static void a_server_that_refuses_logins_is_left_alone(void)
{
    in_order();
    view.pg.answering = false;
    view.pg.answered_at_us = NOW - 60 * SECOND;
    CU_ASSERT_NOT_EQUAL(decide_at(NOW), ACT_KILL);
    CU_ASSERT(plan.trouble == TROUBLE_NONE && plan.healthy);
}

/* Its daemon renews the lease as a healthy one. */
static void a_server_without_transaction_ids_is_left_alone(void)
{
    in_order();
    view.pg.no_xids = true;
    CU_ASSERT_NOT_EQUAL(decide_at(NOW), ACT_KILL);
    CU_ASSERT(plan.trouble == TROUBLE_NO_XIDS && plan.healthy);
}

static void a_server_that_hangs_is_reported(void)
{
    in_order();
    view.pg.hung = true;
    view.pg.answered_at_us = view.primary_since_us = NOW - 20 * SECOND;
    (void)decide_at(NOW);
    CU_ASSERT_EQUAL(plan.trouble, TROUBLE_NONE);
    (void)decide_at(NOW + 1);
    CU_ASSERT_EQUAL(plan.trouble, TROUBLE_HUNG);
}

/*
 * The winner has promoted. The guard's deadline applies to the daemon, too: by the lease, or by the page after a
 * restart.
 */
static void a_promoted_winner_stops_at_the_guards_moment(void)
{
    for (int restarted = 0; restarted < 2; restarted++) {
        in_order();
        elected_a(&cluster);
        view.pg.timeline = cluster.primary.timeline;
        view.pg.history = (struct history){ 1, { { cluster.primary.from_timeline, { 1000 }, 0 } } };
        view.lease.token = restarted ? (struct token){ 0 } : cluster.token;
        view.lease.end_us = restarted ? 0 : NOW + 4 * SECOND;
        view.lease.held_kill_time_us = SECOND;
        CU_ASSERT(decide_at(NOW) == ACT_NONE && plan.wake_at_us <= NOW + 3 * SECOND);
        CU_ASSERT(plan.command_count == 1 && plan.commands[0].kind == COMMAND_PROMOTED);
        CU_ASSERT_EQUAL(decide_at(NOW + 3 * SECOND - 1), ACT_NONE);
        CU_ASSERT(decide_at(NOW + 3 * SECOND) == ACT_KILL && plan.command_count == 0);
    }
}

/*
 * A restarted daemon learns about a newer token before its first lease. From then on the guard's page no longer permits
 * the server to run.
 */
static void a_newer_token_stops_the_server(void)
{
    in_order();
    view.lease.end_us = 0;
    CU_ASSERT_NOT_EQUAL(decide_at(NOW), ACT_KILL);
    view.lease.refused = true;
    CU_ASSERT(decide_at(NOW) == ACT_KILL && plan.trouble == TROUBLE_GIVING_UP);
}

static void unverified_wal_is_not_started_in_place(void)
{
    in_order();
    stop_with_complete_wal();
    view.stopped_at = cluster.primary.permitted_at - 1;
    view.repair.ended = REPAIR_TRIES - 1;
    CU_ASSERT_EQUAL(decide_at(NOW), ACT_START_PRIMARY);
    view.repair.ended = REPAIR_TRIES;
    CU_ASSERT_EQUAL(decide_at(NOW), ACT_NONE);
    CU_ASSERT(plan.why == WHY_PRIMARY_UNVERIFIED && plan.trouble == TROUBLE_FAILED);

    view.repair.ended = 0;
    view.pg.end_final = false;
    CU_ASSERT(decide_at(NOW) == ACT_STOP && plan.action.read_end && plan.why == WHY_PRIMARY_RESTART);
    view.wal.unreadable = true;
    CU_ASSERT_NOT_EQUAL(decide_at(NOW), ACT_START_PRIMARY);
    CU_ASSERT(plan.why == WHY_PRIMARY_UNVERIFIED && plan.trouble == TROUBLE_FAILED);
}

static void a_second_order_does_not_disturb_a_restart(void)
{
    const enum restart_step steps[] = { RESTART_PREPARE, RESTART_STOP, RESTART_START };

    for (size_t i = 0; i < ARRAY_LEN(steps); i++) {
        in_order();
        node_observe_restart(&view, NOW + SECOND);
        CU_ASSERT_EQUAL(view.restart, RESTART_CHECKPOINT);
        view.restart = steps[i];
        node_observe_restart(&view, NOW + 60 * SECOND);
        CU_ASSERT(view.restart == steps[i] && view.restart_until_us == NOW + SECOND);
    }
}

static const struct unit_test tests[] = {
    { "a start in place counts as healthy for its time", a_start_in_place_counts_as_healthy_for_its_time },
    { "a standby of its own WAL starts in place", a_standby_of_its_own_wal_starts_in_place },
    { "a primary on another timeline is stopped", another_timeline_is_stopped },
    { "a start is permitted after the stop", a_start_is_permitted_after_the_stop },
    { "a smart shutdown becomes a fast one", a_smart_shutdown_becomes_a_fast_one },
    { "a start in place hides commits until standbys have them", a_start_in_place_hides_unconfirmed_commits },
    { "the wait for standbys begins after the WAL is read", the_wait_for_standbys_begins_after_the_read },
    { "a promoted server was not started in place", a_promoted_server_was_not_started_in_place },
    { "checkpoints are written when sessions or rewinds need them", checkpoints_are_written_when_needed },
    { "a newer token stops the server at once", a_newer_token_stops_the_server },
    { "new settings wait for no checkpoint", new_settings_wait_for_no_checkpoint },
    { "a server that refuses logins is left alone", a_server_that_refuses_logins_is_left_alone },
    { "a server without transaction IDs is left alone", a_server_without_transaction_ids_is_left_alone },
    { "a server that hangs is reported", a_server_that_hangs_is_reported },
    { "a promoted winner stops at the guard's moment", a_promoted_winner_stops_at_the_guards_moment },
    { "unverified WAL is not started in place", unverified_wal_is_not_started_in_place },
    { "a second order does not disturb a restart", a_second_order_does_not_disturb_a_restart },
};
const struct unit_suite suite_node_primary = UNIT_SUITE("node_primary", tests);
