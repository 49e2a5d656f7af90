/*
 * test_node_plans.c - plans of a member for special situations: a lease that is not renewed, a server that another
 * program started, foreign connections, new slots and addresses. R7.
 */
#include "core/node/facts/slots.h"
#include "core/node/gate/gate.h"
#include "held_lease.h"

/*
 * G1: if no majority renews the lease in time, the server is shut down in order while there is time, and killed later.
 */
static void the_holder_gives_up_before_the_guard_strikes(void)
{
    static struct cluster cluster;
    static struct node_view view = { .node_id = A };
    static struct node_plan plan;
    bool gave_up = false;

    active(&cluster);
    cluster.requirements[0] = (struct requirement){ 0 };
    look_at(&cluster, &view, &plan);
    hold_lease(&cluster, &view);
    for (int64_t now_us = NOW; now_us < NOW + 11 * SECOND; now_us += 10000) {
        node_decide(&cluster, &view, now_us, &plan);
        if (plan.action.kind == ACT_STOP) {
            CU_ASSERT(plan.trouble == TROUBLE_GIVING_UP);
            CU_ASSERT(now_us + plan.action.stop_fast_us <= lease_kill_at_us(&view.lease) ||
                      plan.action.stop_fast_us == 0);
            gave_up = gave_up || now_us < lease_kill_at_us(&view.lease);
        } else {
            CU_ASSERT(now_us < lease_give_up_at_us(&view.lease) || plan.action.kind == ACT_KILL);
        }
        CU_ASSERT(now_us < view.lease.end_us || plan.action.kind == ACT_KILL);
    }
    CU_ASSERT(gave_up);
}

/*
 * R47: a fast shutdown shows commits that no standby has. It is allowed only when neither the log nor the server's
 * settings make commits wait.
 */
static void a_holder_that_gives_up_shows_no_waiting_commit(void)
{
    static struct cluster cluster;
    static struct node_view view = { .node_id = A };
    static struct node_plan plan;

    for (uint32_t agreed = 0; agreed < 2; agreed++)
        for (uint32_t in_force = 0; in_force < 2; in_force++) {
            active(&cluster);
            cluster.requirements[0].k = agreed;
            look_at(&cluster, &view, &plan);
            hold_lease(&cluster, &view);
            view.pg.conf.sync_count = in_force;
            node_decide(&cluster, &view, lease_give_up_at_us(&view.lease), &plan);
            CU_ASSERT_EQUAL(plan.why, WHY_PRIMARY_GIVE_UP);
            CU_ASSERT_EQUAL(plan.action.kind, agreed || in_force ? ACT_KILL : ACT_STOP);
            node_decide(&cluster, &view, NOW, &plan);
            CU_ASSERT(node_order_guard(&cluster, &view, NOW, &plan) == !(agreed || in_force));
            CU_ASSERT_EQUAL(plan.guard_fast_us, agreed || in_force ? 0 : SECOND / 2);
        }
}

/* The daemon's memory after a turn, with the next status of its server. */
static void next_look(const struct cluster *cluster, struct node_view *view, enum pg_state state, bool primary,
                      struct node_plan *plan)
{
    view->fence = plan->fence;
    view->pg.state = state;
    view->pg.clean = state == PG_STOPPED;
    view->pg.was_primary = view->pg.end_final = state == PG_STOPPED && primary;
    view->pg.end.at = view->pg.end_final ? 1000 : 900; /* of a former standby only a lower bound is known */
    node_decide(cluster, view, NOW, plan);
}

/*
 * R27, G6: something starts the server that has stopped for a switchover. It is stopped again, and the report stays
 * true.
 */
static void a_start_during_a_switchovers_stop_is_stopped(void)
{
    static struct cluster cluster;
    static struct node_view view = { .node_id = A };
    static struct node_plan plan;

    for (int writable = 0; writable < 2; writable++) {
        switching(&cluster);
        look_at(&cluster, &view, &plan);
        view.stop_watched = true;
        view.stopped_at = cluster.version;
        view.pg.timeline = cluster.primary.timeline;
        view.directory = agreed_directory(A);
        next_look(&cluster, &view, PG_STOPPED, true, &plan);
        CU_ASSERT(plan.fence.stopped && plan.fence.clean && plan.fence.data && plan.fence.end.at == 1000);
        for (int turns = 0; turns < 2; turns++) {
            next_look(&cluster, &view, writable ? PG_PRIMARY : PG_STANDBY, writable, &plan);
            CU_ASSERT_EQUAL(plan.action.kind, writable ? ACT_KILL : ACT_STOP);
            CU_ASSERT(!plan.fence.stopped && !plan.lease);
            CU_ASSERT(plan.guard != WISH_PRIMARY || plan.guard_kill_at_us <= NOW);
        }
        view.acting = ACT_STOP;
        next_look(&cluster, &view, PG_STOPPED, false, &plan);
        CU_ASSERT_FALSE(plan.fence.stopped);
        view.acting = ACT_NONE;
        next_look(&cluster, &view, PG_STOPPED, false, &plan);
        CU_ASSERT(plan.fence.stopped && plan.fence.data == !writable && plan.fence.clean == !writable);
        CU_ASSERT_EQUAL(plan.fence.end.at, writable ? 900 : 1000);
        CU_ASSERT_EQUAL(plan.fence.timeline.no, cluster.primary.timeline.no);
        next_look(&cluster, &view, PG_ABSENT, false, &plan);
        CU_ASSERT(plan.fence.stopped && !plan.fence.data && !plan.fence.clean && plan.fence.timeline.no == 0);
    }
}

/* R7: a foreign connection under a member's name is terminated once two status queries have shown it. */
static void a_foreign_connection_is_terminated(void)
{
    static struct cluster cluster;
    static struct node_view view = { .node_id = A };
    static struct node_plan plan;

    active(&cluster);
    look_at(&cluster, &view, &plan);
    view.lease.token = cluster.token;
    view.lease.end_us = NOW + 10 * SECOND;
    view.pg.timeline = cluster.primary.timeline;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT_FATAL(plan.action.kind == ACT_ADOPT || plan.action.kind == ACT_CONFIGURE);
    view.pg.conf = plan.action.conf;
    view.pg.conf_present = view.pg.conf_loaded = true;
    view.sync.settled = cluster.requirement_version;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_NONE && plan.why == WHY_PRIMARY && !plan.query_status);
    view.foreign_walsender = (struct connection_id){ .pid = 7, .started_us = 8 };
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_NONE && plan.query_status);
    view.foreign_walsender_again = true;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_SLOTS && plan.action.slot_count > 0);
    CU_ASSERT(plan.action.foreign_walsender.pid == 7 && plan.action.foreign_walsender.started_us == 8);
}

/* B streams from A, and all is as it should be. */
static void begin_streaming(struct cluster *cluster, struct node_view *view, struct node_plan *plan)
{
    active(cluster);
    view->node_id = B;
    choose_view(0, cluster, B, view);
    view->pg.state = PG_STANDBY;
    view->pg.timeline = cluster->primary.timeline;
    view->directory = agreed_directory(B);
    view->pg.conf_present = view->pg.conf_loaded = true;
    sync_set_conf(cluster, B, &view->pg.conf);
    view->pg.conf.token = cluster->token;
    point_at(cluster, B, A, &view->pg.conf);
    node_decide(cluster, view, NOW, plan);
    CU_ASSERT(plan->action.kind == ACT_NONE && plan->why == WHY_STANDBY);
}

/* The target of a rewind or clone has no identity yet. It gets one when it is complete. */
static void an_unfinished_directory_has_no_identity(void)
{
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;
    static const enum act_kind makes[] = { ACT_NONE, ACT_REWIND, ACT_CLONE };

    active(&cluster);
    for (size_t i = 0; i < ARRAY_LEN(makes); i++) {
        choose_view(0, &cluster, B, &view);
        view.pg.state = PG_STOPPED;
        view.pg.timeline = cluster.primary.timeline;
        view.directory.no = 0;
        view.acting = makes[i];
        node_decide(&cluster, &view, NOW, &plan);
        CU_ASSERT_EQUAL(plan.new_identity, makes[i] == ACT_NONE);
    }
}

/* A server that has not answered yet may belong to another system. */
static void unknown_data_has_no_identity(void)
{
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;

    active(&cluster);
    choose_view(0, &cluster, B, &view);
    view.pg.state = PG_STARTING;
    view.directory.no = view.pg.system_identifier = 0;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT_FALSE(plan.new_identity);
    view.pg.system_identifier = cluster.system_identifier;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.new_identity);
}

/* A rewind that has just failed is left alone for a while; until then the directory keeps the identity that it has. */
static void a_rewind_that_waits_forgets_nothing(void)
{
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;

    active(&cluster);
    struct report primary = { .node_id = A,
                              .token = cluster.token,
                              .pg_state = PG_PRIMARY,
                              .timeline = cluster.primary.timeline,
                              .checkpointed = true };
    choose_view(0, &cluster, B, &view);
    view.primary = &primary;
    view.pg.state = PG_STOPPED;
    view.pg.timeline = cluster.primary.timeline;
    view.pg.can_rewind = true;
    view.directory = agreed_directory(B);
    view.diverged_under = cluster.token;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_REWIND && plan.forget_directory);
    view.failed_kind = ACT_REWIND;
    view.failed_count = 1;
    view.failed_at_us = NOW;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_NONE && !plan.forget_directory && plan.wake_at_us == NOW + 100000);
    node_decide(&cluster, &view, NOW + 100000, &plan);
    CU_ASSERT(plan.action.kind == ACT_REWIND && plan.forget_directory);
}

/* A kill under way is as good as a stop, and is not cancelled for one. */
static void a_stop_does_not_end_a_kill(void)
{
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;

    fenced(&cluster);
    for (int32_t node = A; node <= B; node++) {
        choose_view(0, &cluster, node, &view);
        view.pg.state = PG_STANDBY;
        view.acting = ACT_KILL;
        node_decide(&cluster, &view, NOW, &plan);
        CU_ASSERT(plan.action.kind == ACT_NONE && !plan.cancel);
    }
    view.acting = ACT_CONFIGURE;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.cancel);
}

/* A busy standby moves its slots every few seconds, and answers a query late while the primary's processes end. */
static void a_detach_after_slots_needs_no_status_query(void)
{
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;

    fenced(&cluster);
    choose_view(0, &cluster, B, &view);
    view.pg.state = PG_STANDBY;
    view.acting = ACT_SLOTS;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_NONE && plan.cancel);
    view.acted_at_us = NOW;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT_EQUAL(plan.action.kind, ACT_DETACH);
    view.acting = ACT_CONFIGURE; /* it has changed the settings, which the detach depends on */
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT_EQUAL(plan.action.kind, ACT_NONE);
}

/* A hanging server does not answer a status query. So a kill after the end of an action must not wait for one. */
static void a_kill_needs_no_status_query(void)
{
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;

    fenced(&cluster);
    choose_view(0, &cluster, A, &view);
    view.pg.state = PG_PRIMARY;
    view.acting = ACT_CONFIGURE;
    view.acting_cancelled = true;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_NONE && !plan.cancel);
    view.acted_at_us = NOW;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT_EQUAL(plan.action.kind, ACT_KILL);
    view.acting = ACT_KILL; /* it succeeded: the status query will follow */
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT_EQUAL(plan.action.kind, ACT_NONE);
    view.failed_kind = ACT_KILL;
    view.failed_count = 1;
    view.failed_at_us = NOW;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_NONE && plan.wake_at_us == NOW + 100000);
    node_decide(&cluster, &view, NOW + 100000, &plan);
    CU_ASSERT_EQUAL(plan.action.kind, ACT_KILL);
}

/* A node that was admitted anew takes its running server along: it streams through the new slot. */
static void a_readmitted_standby_changes_its_slot(void)
{
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;

    begin_streaming(&cluster, &view, &plan);
    ACCEPTED(&cluster, agreed_rejoin(&cluster, B));
    ACCEPTED(&cluster, agreed_hello(&cluster, B, 1));
    ACCEPTED(&cluster, agreed_directory_is(&cluster, B, agreed_directory(B)));
    view.raft_id = cluster_member(&cluster, B)->raft_id;
    view.slots_for = node_slots(&cluster, B);
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_CONFIGURE);
    CU_ASSERT_STRING_NOT_EQUAL(plan.action.conf.slot, view.pg.conf.slot);
    view.pg.conf = plan.action.conf;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_NONE && plan.why == WHY_STANDBY);
}

/* The primary's daemon was restarted with another host or port: its standbys learn it, once. */
static void a_primarys_new_address_reaches_its_standbys(void)
{
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;
    struct command hello;

    begin_streaming(&cluster, &view, &plan);
    hello = agreed_hello(&cluster, A, 2);
    ACCEPTED(&cluster, hello); /* restarted, with the address that it had */
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_NONE);
    hello = agreed_hello(&cluster, A, 3);
    (void)text_copy(hello.hello.profile.conninfo, sizeof hello.hello.profile.conninfo, "host=10.0.0.77");
    ACCEPTED(&cluster, hello);
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_CONFIGURE);
    CU_ASSERT_STRING_EQUAL(plan.action.conf.upstream_conninfo, "host=10.0.0.77");
    CU_ASSERT_STRING_EQUAL(plan.action.conf.name, "node2");
    view.pg.conf = plan.action.conf;
    view.pg.conf.upstream_conninfo[0] = view.pg.conf.name[0] = '\0'; /* not read back */
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_NONE && plan.why == WHY_STANDBY);
}

/*
 * G6: the postmaster was killed, and a running query does not notice. The end of WAL is not reported before the query
 * ends.
 */
static void orphans_under_a_fence_are_ended(void)
{
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;

    fenced(&cluster);
    for (int32_t node = A; node <= B; node++) {
        choose_view(0, &cluster, node, &view);
        view.fence = (struct fence_report){ .token = cluster.token, .stopped = node == A };
        view.want_primary_data = true;
        view.pg.state = PG_ORPHANS;
        for (int written = 0; written < 2; written++) { /* settings without an upstream are not written yet, or are */
            view.pg.conf_present = written;
            view.pg.conf.token = cluster.token;
            view.pg.conf.upstream = 0;
            node_decide(&cluster, &view, NOW, &plan);
            CU_ASSERT(plan.action.kind == ACT_KILL && plan.guard == WISH_STANDBY && !plan.fence.data);
        }
    }
}

/*
 * The daemon was restarted right after the promotion, and its first connection was refused. So it does not know the
 * timeline yet.
 */
static void a_winner_of_unknown_timeline_is_not_stopped(void)
{
    static struct cluster cluster;
    static struct node_view view = { .node_id = A };
    static struct node_plan plan;

    elected_a(&cluster);
    look_at(&cluster, &view, &plan);
    view.pg.timeline.no = 0;
    view.pg.history.count = 0;
    view.guard_alive = true;
    view.guard_mode = WISH_PRIMARY;
    view.guard_kill_at_us = NOW + SECOND;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_NONE && plan.trouble == TROUBLE_NONE && plan.lease && plan.query_status);
    CU_ASSERT_EQUAL(plan.command_count, 0);
    node_decide(&cluster, &view, NOW + SECOND, &plan); /* the guard's page no longer permits it to run */
    CU_ASSERT(plan.action.kind == ACT_KILL);
}

/* A checkpoint that fails again and again does not delay the primary's other actions. */
static void slots_do_not_wait_for_a_checkpoint(void)
{
    static struct cluster cluster;
    static struct node_view view = { .node_id = A };
    static struct node_plan plan;

    active(&cluster);
    look_at(&cluster, &view, &plan);
    view.lease.token = cluster.token;
    view.lease.end_us = NOW + 10 * SECOND;
    view.pg.timeline = cluster.primary.timeline;
    node_decide(&cluster, &view, NOW, &plan);
    view.pg.conf = plan.action.conf;
    view.pg.conf_present = view.pg.conf_loaded = true;
    view.checkpointed_under.no = 0;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT_EQUAL(plan.action.kind, ACT_CHECKPOINT);
    view.failed_kind = ACT_CHECKPOINT;
    view.failed_count = 9;
    view.failed_at_us = NOW;
    view.slots_for = 0;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT_EQUAL(plan.action.kind, ACT_SLOTS);
}

/* G1: a promotion that was ordered and given up may still happen, perhaps while no daemon is there to see it. */
static void a_promotion_that_was_given_up_is_ended(void)
{
    static const enum pg_state running[] = { PG_STARTING, PG_STANDBY, PG_PRIMARY, PG_ORPHANS };
    static struct cluster cluster;
    static struct node_view view = { .node_id = B };
    static struct node_plan plan;

    elected_b(&cluster);
    look_at(&cluster, &view, &plan);
    view.promote_failed = cluster.token;
    for (uint32_t i = 0; i < ARRAY_LEN(running); i++) {
        view.pg.state = running[i];
        node_decide(&cluster, &view, NOW, &plan);
        CU_ASSERT(plan.action.kind == ACT_KILL && plan.trouble == TROUBLE_FAILED && !plan.lease);
    }
    view.pg.state = PG_STOPPED;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_NONE && plan.trouble == TROUBLE_FAILED);
}

/*
 * G6: the host shuts down. The server is stopped in good order, whatever its role, and not started again. A primary
 * that no node could replace keeps its lease until then.
 */
static void a_server_stops_with_its_host(void)
{
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;

    for (int32_t node = A; node <= B; node++) {
        view = (struct node_view){ .node_id = node };
        active(&cluster);
        look_at(&cluster, &view, &plan);
        if (node == A)
            hold_lease(&cluster, &view);
        view.host_stops = true;
        view.pg.state = node == A ? PG_PRIMARY : PG_STANDBY;
        view.pg.timeline = cluster.primary.timeline;
        node_decide(&cluster, &view, NOW, &plan);
        CU_ASSERT_EQUAL(plan.why, WHY_HOST_STOPS);
        CU_ASSERT_EQUAL(plan.action.kind, ACT_STOP);
        CU_ASSERT(plan.action.stop_fast_us > 0);
        CU_ASSERT_EQUAL(plan.lease, node == A);
        view.pg.state = PG_STOPPED;
        view.pg.clean = true;
        view.pg.was_primary = node == A;
        node_decide(&cluster, &view, NOW, &plan);
        CU_ASSERT_EQUAL(plan.action.kind, ACT_NONE);
    }
}

/* Its data would grow old, and readers would not notice. A server that can write is not given time. */
static void a_removed_members_server_is_stopped(void)
{
    static const struct {
        enum pg_state state;
        enum act_kind wanted;
    } servers[] = {
        { PG_STANDBY, ACT_STOP }, { PG_PRIMARY, ACT_KILL },  { PG_ORPHANS, ACT_KILL },
        { PG_STOPPED, ACT_NONE }, { PG_STARTING, ACT_KILL }, { PG_ABSENT, ACT_NONE },
    };
    static struct cluster clusters[2]; /* the daemon of a removed member has no agreed state after its start */
    static struct node_view view = { .node_id = B };
    static struct node_plan plan;

    active(&clusters[0]);
    for (size_t i = 0; i < 2 * ARRAY_LEN(servers); i++) {
        look_at(&clusters[0], &view, &plan);
        view.removed = true;
        view.pg.state = servers[i / 2].state;
        node_decide(&clusters[i % 2], &view, NOW, &plan);
        CU_ASSERT_EQUAL(plan.action.kind, servers[i / 2].wanted);
        CU_ASSERT(plan.why == WHY_REMOVED && !plan.lease && plan.command_count == 0);
        CU_ASSERT_EQUAL(plan.guard, servers[i / 2].wanted == ACT_KILL ? WISH_PRIMARY : WISH_STANDBY);
    }
}

/* Later, a slot with this name may belong to a new clone. */
static void the_slot_of_a_removed_node_is_dropped_once(void)
{
    static struct cluster cluster;
    static struct node_view view = { .node_id = A };
    static struct node_plan plan;

    active(&cluster);
    cluster.removed_count = 2;
    cluster.removed[0] = (struct removed_member){ .node_id = D, .slot_no = 7 };
    cluster.removed[1] = (struct removed_member){ .node_id = C }; /* a member again */
    look_at(&cluster, &view, &plan);
    view.lease.token = cluster.token;
    view.lease.end_us = NOW + 10 * SECOND;
    view.pg.timeline = cluster.primary.timeline;
    node_decide(&cluster, &view, NOW, &plan);
    view.pg.conf = plan.action.conf;
    view.pg.conf_present = view.pg.conf_loaded = true;
    view.slots_for = 0;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT_EQUAL_FATAL(plan.action.kind, ACT_SLOTS);
    CU_ASSERT_EQUAL(plan.action.dropped_count, 1);
    CU_ASSERT_STRING_EQUAL(plan.action.dropped[0], "repmgr_slot_4_7");
    view.slots_for = node_slots(&cluster, A);
    view.slots_at_us = NOW - 100 * SECOND;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_SLOTS && plan.action.dropped_count == 0);
}

/* A standby cannot receive WAL without its slot. A failure that lasts does not stop other work. */
static void failed_slots_are_soon_tried_again(void)
{
    static struct cluster cluster;
    static struct node_view view;
    struct pg_result result = { .kind = ACT_SLOTS, .code = -(int)ERR_DB_QUERY };

    active(&cluster);
    for (uint32_t i = 1; i <= SLOTS_TRIES + 1; i++) {
        (void)node_observe_result(&view, &cluster, &result, NOW);
        CU_ASSERT_EQUAL(view.slots_at_us, i <= SLOTS_TRIES ? NOW - SLOTS_EVERY_US + SLOTS_AGAIN_US : NOW);
    }
    result.code = 0;
    (void)node_observe_result(&view, &cluster, &result, NOW);
    CU_ASSERT_EQUAL(view.slots_at_us, NOW);
}

static const struct unit_test tests[] = {

    { "a removed member's server is stopped", a_removed_members_server_is_stopped },
    { "the slot of a removed node is dropped once", the_slot_of_a_removed_node_is_dropped_once },
    { "failed slots are soon tried again", failed_slots_are_soon_tried_again },
    { "the holder gives up before its guard strikes", the_holder_gives_up_before_the_guard_strikes },
    { "a holder that gives up shows no waiting commit", a_holder_that_gives_up_shows_no_waiting_commit },
    { "an unfinished data directory has no identity", an_unfinished_directory_has_no_identity },
    { "unknown data has no identity", unknown_data_has_no_identity },
    { "a rewind that waits forgets nothing", a_rewind_that_waits_forgets_nothing },
    { "a stop does not end a kill", a_stop_does_not_end_a_kill },
    { "a detach after slots needs no status query", a_detach_after_slots_needs_no_status_query },
    { "a kill needs no status query", a_kill_needs_no_status_query },
    { "a foreign connection is terminated", a_foreign_connection_is_terminated },
    { "a server that starts during a switchover's stop is stopped", a_start_during_a_switchovers_stop_is_stopped },
    { "a primary's new address reaches its standbys", a_primarys_new_address_reaches_its_standbys },
    { "a readmitted standby changes its slot", a_readmitted_standby_changes_its_slot },
    { "orphans under a fence are ended", orphans_under_a_fence_are_ended },
    { "a winner whose timeline is not known yet is not stopped", a_winner_of_unknown_timeline_is_not_stopped },
    { "a promotion that was given up is ended", a_promotion_that_was_given_up_is_ended },
    { "slots do not wait for a checkpoint that fails", slots_do_not_wait_for_a_checkpoint },
    { "a server stops with its host", a_server_stops_with_its_host },
};
const struct unit_suite suite_node_plans = UNIT_SUITE("node_plans", tests);
