/*
 * test_node_receive.c - when raftmgrd receives WAL in place of a delayed standby's server, and how the end of that WAL
 * becomes known. And when the queries of a standby that receives nothing are ended.
 */
#include "core/node/facts/slots.h"
#include "node_views.h"
#include "standby_view.h"

static struct cluster cluster;
static struct node_view view;
static struct node_plan plan;
static struct report primary;

static struct member *delay_b(uint32_t delay_ms)
{
    struct member *self = &cluster.members[cluster_member(&cluster, B) - cluster.members];

    self->replication.apply_delay_ms = delay_ms;
    return self;
}

/* B follows A, but no WAL receiver runs: its server waits for a delay of ten minutes. */
static void look_delayed(void)
{
    agreed_four(&cluster, 0);
    const struct member *self = delay_b(600000);
    primary = (struct report){ .node_id = A,
                               .token = cluster.token,
                               .pg_state = PG_PRIMARY,
                               .timeline = cluster.primary.timeline,
                               .end = { 5000 } };
    view = standby_view(&cluster, B, &primary);
    view.slots_at_us = NOW;
    view.slots_for = node_slots(&cluster, B);
    view.pg = (struct pg_status){ .state = PG_STANDBY,
                                  .at_us = NOW,
                                  .timeline = cluster.primary.timeline,
                                  .system_identifier = AGREED_SYSTEM,
                                  .end = { 4000 },
                                  .replay_delayed = true,
                                  .conf_present = true,
                                  .conf_loaded = true };
    const struct node_turn turn = { .cluster = &cluster, .view = &view, .self = self };
    node_conf_stream(&turn, &view.pg.conf);
}

static enum act_kind decide(void)
{
    node_decide(&cluster, &view, NOW, &plan);
    return plan.action.kind;
}

static void a_delayed_server_gets_a_receiver(void)
{
    look_delayed();
    CU_ASSERT_EQUAL(decide(), ACT_RECEIVE);
    CU_ASSERT(plan.why == WHY_STANDBY_RECEIVE && plan.action.conf.upstream == A && plan.action.conf.slot[0]);
    view.pg.receiver_streaming = true;
    CU_ASSERT_EQUAL(decide(), ACT_NONE);
    view.pg.receiver_streaming = view.pg.replay_delayed = false; /* it may be about to connect */
    CU_ASSERT_EQUAL(decide(), ACT_NONE);
    view.pg.replay_delayed = true;
    view.primary = NULL;
    CU_ASSERT_EQUAL(decide(), ACT_NONE);
}

/* It receives again soon. */
static void a_short_delay_needs_no_receiver(void)
{
    look_delayed();
    (void)delay_b(59999);
    view.pg.conf.apply_delay_ms = 59999;
    CU_ASSERT_EQUAL(decide(), ACT_NONE);
    CU_ASSERT_EQUAL(plan.why, WHY_STANDBY_DELAYED); /* status says why it does not stream */
}

/* The slot admits one connection. So the program gives way when the server needs WAL. */
static void the_receiver_ends_when_the_server_waits_for_wal(void)
{
    look_delayed();
    begin(&cluster, &view, ACT_RECEIVE, NOW);
    (void)decide();
    view.acting_conf = view.pg.conf;
    view.pg.replay_delayed = false; /* it replays */
    (void)decide();
    CU_ASSERT_FALSE(plan.cancel);
    view.slots_at_us = 0;
    (void)decide();
    CU_ASSERT(!plan.cancel && plan.why == WHY_STANDBY_RECEIVE);
    view.slots_at_us = NOW;
    view.pg.replay_starved = true;
    (void)decide();
    CU_ASSERT_TRUE(plan.cancel);
    view.pg.replay_starved = false;
    view.pg.conf_loaded = false; /* other settings wait */
    (void)decide();
    CU_ASSERT_TRUE(plan.cancel);
}

static void a_new_synchronous_set_waits_for_the_receiver(void)
{
    look_delayed();
    begin(&cluster, &view, ACT_RECEIVE, NOW);
    view.acting_conf = view.pg.conf;
    view.pg.conf.requirement_version--;
    (void)decide();
    CU_ASSERT(!plan.cancel && plan.why == WHY_STANDBY_RECEIVE);
    view.acting = ACT_NONE;
    CU_ASSERT_EQUAL(decide(), ACT_CONFIGURE);
}

/* G3.3: the server says how far its own receiver came. It may have confirmed more, by the program. */
static void a_fence_reads_added_wal_from_disk(void)
{
    look_delayed();
    agreed_do_fence(&cluster);
    begin(&cluster, &view, ACT_RECEIVE, NOW);
    view.pg.end_hidden = true;
    (void)decide();
    CU_ASSERT(plan.cancel && !plan.fence.data);
    view.acting = ACT_NONE;
    node_conf_detached(&(struct node_turn){ .cluster = &cluster, .view = &view, .self = cluster_member(&cluster, B) },
                       &view.pg.conf);
    CU_ASSERT_EQUAL(decide(), ACT_STOP);
    CU_ASSERT(plan.action.read_end && !plan.fence.data);
    view.pg.state = PG_STOPPED;
    view.pg.end_final = true;
    CU_ASSERT_EQUAL(decide(), ACT_NONE);
    CU_ASSERT(plan.fence.data && plan.fence.end.at == 4000);
}

/* A daemon that was away during the failover. The end of WAL decides whether the node follows, is rewound or cloned. */
static void added_wal_is_read_before_it_is_compared(void)
{
    look_delayed();
    agreed_do_fence(&cluster);
    ACCEPTED(&cluster, agreed_elect(&cluster, C, REQUIREMENT(0, 0)));
    ACCEPTED(&cluster, agreed_promoted(&cluster));
    view.primary = NULL;
    view.pg.end_hidden = true;
    view.pg.conf_loaded = false;
    CU_ASSERT_EQUAL(decide(), ACT_STOP);
    node_conf_detached(&(struct node_turn){ .cluster = &cluster, .view = &view, .self = cluster_member(&cluster, B) },
                       &view.pg.conf);
    view.pg.conf_loaded = true;
    CU_ASSERT_EQUAL(decide(), ACT_STOP);
    CU_ASSERT_TRUE(plan.action.read_end);
    view.pg.state = PG_STOPPED;
    view.pg.end_final = true;
    CU_ASSERT_EQUAL(decide(), ACT_NONE);
    CU_ASSERT_EQUAL(plan.why, WHY_STANDBY_COMPARE);
}

/* The server may not have applied that WAL yet. Then the rewind only cuts it off. */
static void a_rewind_is_told_where_the_wal_parts(void)
{
    look_delayed();
    cluster.policy.durability = DURABILITY_ASYNC; /* otherwise B would keep the WAL that C lacks (G3.16) */
    agreed_do_fence(&cluster);
    ACCEPTED(&cluster, agreed_elect(&cluster, C, REQUIREMENT(0, 0)));
    ACCEPTED(&cluster, agreed_promoted(&cluster));
    primary = (struct report){ .node_id = C,
                               .token = cluster.token,
                               .pg_state = PG_PRIMARY,
                               .timeline = cluster.primary.timeline,
                               .history = { 1, { { view.pg.timeline, { 3000 }, 0 } } },
                               .checkpointed = true,
                               .end = { 5000 } };
    view.rejoin = REJOIN_CLONE;
    view.pg.state = PG_STOPPED;
    view.pg.end_final = view.pg.can_rewind = true;
    CU_ASSERT_EQUAL(decide(), ACT_REWIND);
    CU_ASSERT(plan.action.fork.at == 3000 && plan.diverged_at.at == 3000);
    node_observe_plan(&view, &cluster, &plan, NOW);
    view.pg.end_final = false; /* the status of a stopped server shows less */
    view.pg.end.at = 2000;
    CU_ASSERT_EQUAL(decide(), ACT_REWIND);
    CU_ASSERT_EQUAL(plan.action.fork.at, 3000);
    view.diverged_under.no = 0;
    view.directory.no = DIRECTORY_UNPERMITTED;
    view.foreign_shown = view.pg.end_final = true;
    CU_ASSERT_EQUAL(decide(), ACT_REWIND);
    CU_ASSERT_EQUAL(plan.action.fork.at, 0); /* what it wrote as a primary may lie before the fork */
}

/* In a cluster that is never idle, raftmgrd receives for ever. */
static void the_server_can_be_restarted_meanwhile(void)
{
    look_delayed();
    begin(&cluster, &view, ACT_RECEIVE, NOW);
    (void)decide();
    view.acting_conf = view.pg.conf;
    node_observe_restart(&view, NOW + SECOND);
    (void)decide();
    CU_ASSERT(plan.cancel && plan.why == WHY_SERVER_RESTARTS);
    view.acting = ACT_NONE;
    CU_ASSERT_EQUAL(decide(), ACT_STOP);
}

static void queries_end_only_if_commits_wait_for_the_standby(void)
{
    static struct report other;

    look_delayed();
    view.pg.replay_delayed = false;
    view.pg.replay_blocked = true;
    CU_ASSERT_EQUAL(decide(), ACT_NONE); /* no standby is synchronous */
    agreed_four(&cluster, 1);
    const struct node_turn turn = { .cluster = &cluster, .view = &view, .self = cluster_member(&cluster, B) };
    node_conf_stream(&turn, &view.pg.conf);
    CU_ASSERT(decide() == ACT_CONFIGURE && plan.action.ends_sessions);
    view.pg.receiver_streaming = true;
    CU_ASSERT(decide() != ACT_CONFIGURE);
    view.pg.receiver_streaming = false;
    other = (struct report){ .node_id = C,
                             .upstream = A,
                             .pg_state = PG_STANDBY,
                             .receiver_streaming = true,
                             .directory = cluster_member(&cluster, C)->directory };
    view.reports[cluster_member(&cluster, C) - cluster.members] = &other;
    CU_ASSERT(decide() != ACT_CONFIGURE);
}

static void the_receiver_outlasts_a_shutdown(void)
{
    look_delayed();
    begin(&cluster, &view, ACT_RECEIVE, NOW);
    view.acting_conf = view.pg.conf;
    view.pg.conf.apply_delay_ms++;
    (void)decide();
    CU_ASSERT(plan.cancel && plan.why == WHY_STANDBY_FOLLOW);
    cluster.operation = (struct operation){ .kind = OPERATION_SWITCHOVER, .to = C };
    (void)decide();
    CU_ASSERT(!plan.cancel && plan.why == WHY_STANDBY_RECEIVE);
}

static const struct unit_test tests[] = {
    { "new settings wait while the primary shuts down", the_receiver_outlasts_a_shutdown },
    { "a delayed server gets a receiver", a_delayed_server_gets_a_receiver },
    { "a short delay needs no receiver", a_short_delay_needs_no_receiver },
    { "the receiver ends when the server waits for WAL", the_receiver_ends_when_the_server_waits_for_wal },
    { "a new synchronous set waits for the receiver", a_new_synchronous_set_waits_for_the_receiver },
    { "the server can be restarted meanwhile", the_server_can_be_restarted_meanwhile },
    { "a fence reads added WAL from disk", a_fence_reads_added_wal_from_disk },
    { "added WAL is read before it is compared", added_wal_is_read_before_it_is_compared },
    { "a rewind is told where the WAL parts", a_rewind_is_told_where_the_wal_parts },
    { "queries end only if commits wait for the standby", queries_end_only_if_commits_wait_for_the_standby },
};
const struct unit_suite suite_node_receive = UNIT_SUITE("node_receive", tests);
