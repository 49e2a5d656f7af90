/*
 * test_node_closed.c - a failover where no session shows what the server has loaded. It is stopped, its WAL is read
 * from disk, and it is promoted right after its start. R8.
 */
#include "node_views.h"

/* Node B under a fence or after its election. No session has confirmed its settings in time. */
static void look_closed(const struct cluster *cluster, enum pg_state state, struct node_view *view)
{
    struct pg_result late = { .kind = ACT_DETACH, .code = -(int)ERR_TIMEOUT };

    choose_view(0, cluster, B, view);
    went_through(cluster, view, late, NOW - SECOND);
    view->pg.state = state;
    view->pg.system_identifier = AGREED_SYSTEM;
    view->pg.timeline = cluster->primary.timeline;
    view->pg.end = (struct lsn){ 1000 };
    view->pg.conf_present = true;
    view->pg.conf = (struct pg_conf){ .token = cluster->token };
    view->directory = agreed_directory(B);
    view->fetch_from = 0;
}

static void a_fenced_server_is_stopped_and_its_wal_is_read(void)
{
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;

    fenced(&cluster);
    look_closed(&cluster, PG_STANDBY, &view);
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_STOP && plan.action.read_end && !plan.fence.data);
    view.pg.state = PG_STOPPED;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_STOP && plan.action.read_end && !plan.fence.data);
    view.pg.end_final = true;
    view.pg.conf.upstream = A; /* whoever starts this server would attach it again */
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_DETACH && !plan.fence.data);
    view.pg.conf.upstream = 0;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_NONE && plan.fence.data && plan.fence.end.at == 1000);
}

/* A session has confirmed the settings after all. */
static void a_late_answer_counts(void)
{
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;

    fenced(&cluster);
    look_closed(&cluster, PG_STANDBY, &view);
    view.pg.conf_loaded = view.pg.end_final = true;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_NONE && plan.fence.data);
}

/* Only the server itself can find the end of this WAL. */
static void what_cannot_be_read_is_started(void)
{
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;
    struct pg_result refused = { .kind = ACT_STOP, .code = -(int)ERR_REFUSED };

    fenced(&cluster);
    look_closed(&cluster, PG_STOPPED, &view);
    went_through(&cluster, &view, refused, NOW - SECOND);
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_START_STANDBY && plan.action.conf.upstream == 0 && plan.action.confirm_us > 0);
}

static void a_stopped_winner_is_started_and_promoted(void)
{
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;

    elected_b(&cluster);
    look_closed(&cluster, PG_STOPPED, &view);
    view.pg.timeline = cluster.primary.from_timeline;
    view.pg.end = cluster.primary.position;
    view.pg.end_final = true;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_NONE && plan.lease); /* no lease yet */
    view.lease.token = cluster.token;
    view.lease.end_us = NOW + 4 * SECOND;
    view.guard_alive = true;
    view.guard_mode = WISH_PRIMARY;
    view.guard_kill_at_us = NOW + 3 * SECOND;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_PROMOTE && plan.action.stopped);
    CU_ASSERT(plan.action.conf.upstream == 0 && plan.action.timeline.no == cluster.primary.timeline.no);
    node_observe_start(&view, &cluster, &plan, NOW);
    view.pg.state = PG_STANDBY; /* it has started, and shows no more than that */
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_NONE && !plan.cancel);
}

static void a_winner_needs_the_wal_that_it_reported(void)
{
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;

    elected_b(&cluster);
    look_closed(&cluster, PG_STOPPED, &view);
    view.pg.timeline = cluster.primary.from_timeline;
    view.pg.end.at = cluster.primary.position.at - 1;
    view.pg.end_final = true;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_NONE && plan.trouble == TROUBLE_FAILED);
}

/* A delayed standby was elected, and has started since. It has its settings, but cannot tell the end of its WAL. */
static void a_winner_with_a_hidden_end_is_stopped(void)
{
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;

    elected_b(&cluster);
    look_closed(&cluster, PG_STANDBY, &view);
    view.closed_under = (struct token){ 0 };
    view.pg.timeline = cluster.primary.from_timeline;
    view.pg.end = cluster.primary.position;
    node_conf_detached(&(struct node_turn){ .cluster = &cluster, .view = &view, .self = cluster_member(&cluster, B) },
                       &view.pg.conf);
    view.pg.conf_loaded = true;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_NONE && plan.why == WHY_ELECTED_POSITION);
    view.pg.end_hidden = true;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_STOP && plan.action.read_end);
    view.pg.end_final = true;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_NONE && plan.why == WHY_ELECTED_LEASE);
}

static void a_winner_with_other_data_is_not_started(void)
{
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;

    elected_b(&cluster);
    look_closed(&cluster, PG_STOPPED, &view);
    view.closed_under = (struct token){ 0 };
    view.pg.timeline = cluster.primary.from_timeline;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT_EQUAL(plan.action.kind, ACT_START_STANDBY);
    view.directory.no++;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_NONE && plan.trouble == TROUBLE_FAILED);
}

static void damaged_wal_is_not_read_again(void)
{
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;

    fenced(&cluster);
    look_closed(&cluster, PG_STOPPED, &view);
    view.wal = (struct wal_memory){ .directory = view.directory, .broken = true, .read_at_us = NOW };
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_NONE && plan.why == WHY_WAL_DAMAGED && !plan.fence.data);
}

static const struct unit_test tests[] = {
    { "WAL that is known to be damaged is not read again", damaged_wal_is_not_read_again },
    { "a winner with other data is not started", a_winner_with_other_data_is_not_started },
    { "a fenced server is stopped, and its WAL is read", a_fenced_server_is_stopped_and_its_wal_is_read },
    { "a late answer counts", a_late_answer_counts },
    { "what cannot be read is started", what_cannot_be_read_is_started },
    { "a stopped winner is started and promoted", a_stopped_winner_is_started_and_promoted },
    { "a winner needs the WAL that it reported", a_winner_needs_the_wal_that_it_reported },
    { "a winner with a hidden end of WAL is stopped", a_winner_with_a_hidden_end_is_stopped },
};
const struct unit_suite suite_node_closed = UNIT_SUITE("node_closed", tests);
