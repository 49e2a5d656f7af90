/*
 * test_node_fence.c - a member's report under a fence or in a switchover belongs to that fence, and stays true while
 * the member sends it. R4, R5, R13, R27.
 */
#include "node_views.h"

/* The replaced and fenced primary A after one status query. Under this token it had reported its stop. */
static void look_fenced(const struct cluster *cluster, enum pg_state state, struct token said, struct node_plan *plan)
{
    static struct node_view view;

    choose_view(0, cluster, A, &view);
    view.pg.state = state;
    view.directory = agreed_directory(A);
    view.fence = (struct fence_report){ .token = said, .stopped = true, .clean = true };
    node_decide(cluster, &view, NOW, plan);
}

/* The old primary's stop in an earlier failover does not count for this one: it may have been elected in between. */
static void a_stop_is_reported_for_one_fence(void)
{
    static struct cluster cluster;
    static struct node_plan plan;

    fenced(&cluster);
    look_fenced(&cluster, PG_PRIMARY, (struct token){ cluster.token.no - 1 }, &plan);
    CU_ASSERT(token_is(plan.fence.token, cluster.token) && !plan.fence.stopped && !plan.fence.clean);
    CU_ASSERT_EQUAL(plan.action.kind, ACT_KILL);
    look_fenced(&cluster, PG_STANDBY, (struct token){ cluster.token.no - 1 }, &plan);
    CU_ASSERT(!plan.fence.stopped && plan.action.kind == ACT_KILL);
    look_fenced(&cluster, PG_STOPPED, (struct token){ cluster.token.no - 1 }, &plan);
    CU_ASSERT(plan.fence.stopped && !plan.fence.clean && plan.action.kind == ACT_NONE);
    look_fenced(&cluster, PG_STOPPED, cluster.token, &plan);
    CU_ASSERT(plan.fence.stopped && plan.fence.clean);
}

/* It has stopped, and something has started it as a primary again. */
static void a_stopped_primary_stays_stopped(void)
{
    static struct cluster cluster;
    static struct node_plan plan;

    fenced(&cluster);
    look_fenced(&cluster, PG_PRIMARY, cluster.token, &plan);
    CU_ASSERT(plan.action.kind == ACT_KILL && plan.why == WHY_UNPERMITTED_PRIMARY);
}

/* The standby was cut off under an earlier token. At a new fence it cuts itself off again before it reports. */
static void the_end_is_reported_under_its_own_fences_settings(void)
{
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;

    fenced(&cluster);
    choose_view(0, &cluster, B, &view);
    view.pg.state = PG_STANDBY;
    view.pg.end_final = true;
    view.pg.timeline.no = AGREED_TIMELINE;
    view.directory = agreed_directory(B);
    view.pg.conf_present = view.pg.conf_loaded = true;
    view.pg.conf.upstream = 0;
    view.pg.conf.token.no = cluster.token.no - 1;
    view.fetch_from = 0;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_DETACH && !plan.fence.data);
    CU_ASSERT(token_is(plan.action.conf.token, cluster.token) && plan.action.conf.upstream == 0);
    view.pg.conf.token = cluster.token;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_NONE && plan.fence.data && plan.fence.end.at == view.pg.end.at);
    view.directory.no = 0; /* of which directory it would be is not known */
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(!plan.fence.data);
}

/* B after its status query. It still follows A, whose daemon is silent. B's latest grant to A ends in three seconds. */
static void look_receiving(const struct cluster *cluster, struct node_view *view)
{
    choose_view(0, cluster, B, view);
    view->pg.state = PG_STANDBY;
    view->pg.receiver = view->pg.receiver_streaming = true;
    view->pg.conf_present = view->pg.conf_loaded = true;
    view->pg.conf.upstream = A;
    view->pg.conf.token.no = cluster->token.no - 1;
    view->fetch_from = 0;
    view->holder_guard_us = NOW + 3 * SECOND;
}

/*
 * R43: the server of the old primary may go on until its guard stops it. Until then a standby that receives goes on,
 * and reports nothing.
 */
static void a_standby_receives_until_the_guard_strikes(void)
{
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;

    fenced(&cluster);
    look_receiving(&cluster, &view);
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.why == WHY_FENCED_RECEIVES && plan.action.kind == ACT_NONE);
    CU_ASSERT(!plan.fence.data && plan.wake_at_us <= NOW + SECOND);
    node_decide(&cluster, &view, NOW + 5 * SECOND / 2, &plan);
    CU_ASSERT(plan.why == WHY_FENCED_RECEIVES && plan.wake_at_us == view.holder_guard_us);
    node_decide(&cluster, &view, view.holder_guard_us, &plan);
    CU_ASSERT(plan.action.kind == ACT_DETACH && !plan.fence.data);
}

/* There is nothing more to receive, or an operator or a setting wants the failover to go on at once. */
static void a_standby_disconnects_when_nothing_more_comes(void)
{
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;
    struct report old = { .node_id = A };

    for (int reason = 0; reason < 7; reason++) {
        fenced(&cluster);
        look_receiving(&cluster, &view);
        old.trouble = reason == 0 ? TROUBLE_STOPPED : TROUBLE_NONE;
        old.token.no = cluster.token.no - (reason != 1);
        view.primary = reason < 3 ? &old : NULL;
        if (reason == 3)
            view.pg.receiver = false;
        view.pg.from_files = reason == 6; /* without a session, more steps follow */
        cluster.operation.overrides.host_off = reason == 4;
        cluster.policy.fence_wait = reason == 5 ? FENCE_WAIT_NONE : FENCE_WAIT_LEASE;
        node_decide(&cluster, &view, NOW, &plan);
        CU_ASSERT_EQUAL(plan.action.kind, reason == 2 ? ACT_NONE : ACT_DETACH); /* 2: its last report was good */
        CU_ASSERT_FALSE(plan.fence.data);
    }
}

/* The winner B has its position, its settings, a lease and an armed guard. */
static void ready_to_promote(const struct cluster *cluster, struct node_view *view)
{
    choose_view(0, cluster, B, view);
    view->pg.state = PG_STANDBY;
    view->pg.end_final = true;
    view->pg.end = cluster->primary.position;
    view->pg.timeline = cluster->primary.from_timeline;
    view->directory = agreed_directory(B);
    view->pg.conf_present = view->pg.conf_loaded = true;
    view->pg.conf.token = cluster->token;
    view->lease.token = cluster->token;
    view->lease.end_us = NOW + 4 * SECOND;
    view->guard_alive = true;
    view->guard_mode = WISH_PRIMARY;
    view->guard_kill_at_us = NOW + 3 * SECOND;
}

/* The winner was receiving until now. It cuts itself off before it promotes, whatever upstream its settings name. */
static void no_winner_promotes_with_a_receiver(void)
{
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;

    elected_b(&cluster);
    ready_to_promote(&cluster, &view);
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT_EQUAL(plan.action.kind, ACT_PROMOTE);
    view.pg.receiver = true;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT_EQUAL(plan.action.kind, ACT_DETACH);
}

/* B goes on from timeline 3 in the segment at 0x2000, and skips timeline 4 of a lost winner (G8.4). */
static void no_bridge_hides_a_fork_in_an_earlier_segment(void)
{
    static const struct {
        uint64_t floors[3]; /* of the timelines 2, 3 and 4. The first two are children of timeline 1 */
        uint32_t parent;    /* of timeline 4 */
        bool bridges;
    } cases[] = {
        { { 0x1e00, 0x1f00, 0x2400 }, 2, false },
        { { 0x1e00, 0x2010, 0x2400 }, 2, false },
        { { 0x2010, 0x1f00, 0x2400 }, 1, false },
        { { 0x2000, 0x2010, 0x2400 }, 2, true },
        { { 0x1e00, 0x1f00, 0x2000 }, 3, true },
        { { 0x1e00, 0x1f00, 0x1ff8 }, 3, false },
        { { 0 }, 2, false },
        { { 0 }, 3, true },
    };
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct known_timeline known[] = {
            { .timeline = { 1 }, .node_id = A },
            { .timeline = { 2 }, .node_id = C, .parent = { 1 }, .floor = { cases[i].floors[0] } },
            { .timeline = { 3 }, .node_id = A, .parent = { 1 }, .floor = { cases[i].floors[1] } },
            { .timeline = { 4 }, .node_id = C, .parent = { cases[i].parent }, .floor = { cases[i].floors[2] } },
            { .timeline = { 5 }, .node_id = B, .parent = { 3 }, .floor = { 0x2100 } },
        };
        elected_b(&cluster);
        memcpy(cluster.known_timelines, known, sizeof known);
        cluster.known_timeline_count = ARRAY_LEN(known);
        cluster.timeline_max.no = cluster.primary.timeline.no = 5;
        cluster.primary.from_timeline.no = 3;
        cluster.primary.position.at = 0x2100;
        ready_to_promote(&cluster, &view);
        view.pg.wal.room.segment_bytes = 0x1000;
        node_decide(&cluster, &view, NOW, &plan);
        CU_ASSERT_EQUAL(plan.action.kind, ACT_PROMOTE);
        CU_ASSERT_EQUAL(plan.action.position.at < plan.action.bridge_below.at, cases[i].bridges);
    }
}

/* B is elected at 0x2100 and skips timeline 2. A tail may move its fork into a later segment. */
static void only_a_lost_winner_limits_the_bridge(void)
{
    static const struct {
        struct known_timeline skipped;
        uint64_t rival, limit;
    } cases[] = {
        { { .node_id = C, .floor = { 0x2100 } }, 0, 0x3000 },
        { { .node_id = C, .floor = { 0x3000 } }, 0, 0x4000 },
        { { .node_id = C }, 0x2100, 0x3000 },                     /* before format 5 */
        { { .node_id = B, .floor = { 0x2100 } }, 0, UINT64_MAX }, /* the archive had that number */
        { { .node_id = B, .floor = { 0x2100 }, .begin = { 0x2100 } }, 0, 0x3000 },
        { { .node_id = B, .floor = { 0x1f00 } }, 0, 0x2000 },
    };
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct known_timeline *known = cluster.known_timelines;
        elected_b(&cluster);
        known[0] = (struct known_timeline){ .timeline = { 1 }, .node_id = A };
        known[1] = cases[i].skipped;
        known[1].timeline.no = 2;
        known[1].parent.no = cluster.primary.from_timeline.no = 1;
        known[2] = (struct known_timeline){ .timeline = { 3 }, .node_id = B, .parent = { 1 }, .floor = { 0x2100 } };
        cluster.known_timeline_count = cluster.timeline_max.no = cluster.primary.timeline.no = 3;
        cluster.primary.position.at = 0x2100;
        ready_to_promote(&cluster, &view);
        view.pg.wal.room.segment_bytes = 0x1000;
        view.rival = (struct wal_point){ .timeline = { cases[i].rival != 0 }, .lsn = { cases[i].rival } };
        node_decide(&cluster, &view, NOW, &plan);
        CU_ASSERT_EQUAL(plan.action.kind, ACT_PROMOTE);
        CU_ASSERT_EQUAL(plan.action.bridge_below.at, cases[i].limit);
    }
}

/* A server writes the first record of its new timeline while it still answers as a standby. */
static void a_slow_promotion_has_not_failed(void)
{
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;

    elected_b(&cluster);
    for (int acts = 0; acts < 2; acts++) {
        for (uint32_t further = 0; further < 2; further++) {
            choose_view(0, &cluster, B, &view);
            view.directory = agreed_directory(B);
            view.pg.state = PG_STANDBY;
            view.pg.timeline.no = cluster.primary.timeline.no + further;
            view.acting = acts ? ACT_PROMOTE : ACT_NONE;
            view.acting_token = cluster.token;
            node_decide(&cluster, &view, NOW, &plan);
            CU_ASSERT_EQUAL(plan.trouble == TROUBLE_FAILED, !acts || further);
        }
    }
}

/* After a restart the daemon knows about the stop only from its own report. */
static void a_reported_stop_stays_true(void)
{
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;
    static const enum pg_state runs[] = { PG_STANDBY, PG_STARTING, PG_ORPHANS, PG_PRIMARY };

    switching(&cluster);
    for (size_t i = 0; i < ARRAY_LEN(runs); i++) {
        choose_view(0, &cluster, A, &view);
        view.pg.state = runs[i];
        view.pg.timeline = cluster.primary.timeline;
        view.directory = agreed_directory(A);
        view.fence = (struct fence_report){ .token = { cluster.token.no + 1 }, .stopped = true };
        node_decide(&cluster, &view, NOW, &plan);
        CU_ASSERT(!plan.fence.stopped && !plan.lease);
        CU_ASSERT_EQUAL(plan.action.kind, runs[i] == PG_PRIMARY || runs[i] == PG_ORPHANS ? ACT_KILL : ACT_STOP);
    }
}

/* A report about WAL is true only for the directory that it was made for. */
static void a_switchovers_end_is_of_one_directory(void)
{
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;

    switching(&cluster);
    for (int same = 0; same < 2; same++) {
        choose_view(0, &cluster, A, &view);
        view.pg.state = PG_STOPPED;
        view.pg.end.at = 900;
        view.pg.timeline = cluster.primary.timeline;
        view.directory = agreed_directory(same ? A : E);
        view.fence = (struct fence_report){ .token = { cluster.token.no + 1 },
                                            .stopped = true,
                                            .clean = true,
                                            .data = true,
                                            .directory = agreed_directory(A),
                                            .timeline = cluster.primary.timeline,
                                            .end = { 1000 } };
        node_decide(&cluster, &view, NOW, &plan);
        CU_ASSERT(plan.fence.stopped && plan.fence.clean == same && plan.fence.data == same);
        CU_ASSERT(directory_is(plan.fence.directory, view.directory));
    }
}

/* A server that was stopped and started again before the switchover is the server that the switchover has to stop. */
static void an_earlier_stop_does_not_count_for_a_switchover(void)
{
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;

    switching(&cluster);
    choose_view(0, &cluster, A, &view);
    view.pg.state = PG_PRIMARY;
    view.pg.timeline = cluster.primary.timeline;
    view.lease.token = cluster.token;
    view.lease.end_us = NOW + 4 * SECOND;
    view.stop_watched = true;
    view.stopped_at = cluster.operation.at - 1;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_CHECKPOINT && plan.lease);
    view.stopped_at = cluster.operation.at;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_KILL && !plan.lease);
}

static const struct unit_test tests[] = {
    { "a stop is reported for one fence", a_stop_is_reported_for_one_fence },
    { "a stopped primary stays stopped", a_stopped_primary_stays_stopped },
    { "an end is reported under its own fence's settings", the_end_is_reported_under_its_own_fences_settings },
    { "a standby receives until the guard strikes", a_standby_receives_until_the_guard_strikes },
    { "a standby disconnects when nothing more comes", a_standby_disconnects_when_nothing_more_comes },
    { "no winner promotes with a receiver", no_winner_promotes_with_a_receiver },
    { "no bridge hides a fork in an earlier segment", no_bridge_hides_a_fork_in_an_earlier_segment },
    { "only a lost winner limits the bridge", only_a_lost_winner_limits_the_bridge },
    { "a slow promotion has not failed", a_slow_promotion_has_not_failed },
    { "a switchover's end of WAL is of one directory", a_switchovers_end_is_of_one_directory },
    { "an earlier stop does not count for a switchover", an_earlier_stop_does_not_count_for_a_switchover },
    { "a stop that was reported in a switchover stays true", a_reported_stop_stays_true },
};
const struct unit_suite suite_node_fence = UNIT_SUITE("node_fence", tests);
