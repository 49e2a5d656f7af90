/*
 * test_decide_unpermitted.c - a server that was a primary without permission does not count until it is rewound or
 * cloned, whatever its history says. G3 (R20, R36, R37), decision 0013.
 */
#include "agreed_steps.h"
#include "core/node/decide.h"
#include "core/node/memory.h"
#include "standby_view.h"

#define NOW INT64_C(1000000000)

static struct cluster cluster;
static struct node_view view;
static struct node_plan plan;
static struct report primary;

/* B is primary on a timeline that begins at 1000; this is C's view. */
static void begin_in_format(enum rejoin rejoin, uint32_t format)
{
    agreed_four(&cluster, 1);
    cluster.format = format;
    agreed_do_fence(&cluster);
    ACCEPTED(&cluster, agreed_elect(&cluster, B, REQUIREMENT(1, A, C)));
    ACCEPTED(&cluster, agreed_promoted(&cluster));
    primary = (struct report){ .node_id = B,
                               .token = cluster.token,
                               .pg_state = PG_PRIMARY,
                               .timeline = cluster.primary.timeline,
                               .end = { 5000 },
                               .checkpointed = true };
    primary.history = (struct history){ 1, { { { AGREED_TIMELINE }, { 1000 }, 0 } } };
    view = standby_view(&cluster, C, &primary);
    view.rejoin = rejoin;
    view.pg = (struct pg_status){ .state = PG_PRIMARY,
                                  .timeline = cluster.primary.timeline,
                                  .history = primary.history,
                                  .end = { 2000 },
                                  .can_rewind = true };
}

static void begin_unpermitted(enum rejoin rejoin)
{
    begin_in_format(rejoin, FORMAT_NEWEST);
}

static enum act_kind decide_action(void)
{
    node_decide(&cluster, &view, NOW, &plan);
    return plan.action.kind;
}

/* The state after the kill: a standby without upstream, whose history looks like the primary's. */
static void becomes_a_standby(void)
{
    view.directory.no = DIRECTORY_UNPERMITTED;
    view.pg.state = PG_STANDBY;
    view.pg.end_final = view.pg.conf_present = view.pg.conf_loaded = true;
    view.pg.conf.token = cluster.token;
}

static void expect_stop(void)
{
    CU_ASSERT_EQUAL(decide_action(), ACT_STOP);
    CU_ASSERT(token_is(plan.diverged_under, cluster.primary.token));
    view.foreign_shown = view.foreign_shown || plan.foreign_shown;
    view.diverged_under = plan.diverged_under;
    view.pg.state = PG_STOPPED;
}

static void an_unpermitted_primary_is_marked(void)
{
    begin_unpermitted(REJOIN_CLONE);
    CU_ASSERT(decide_action() == ACT_KILL && plan.mark_unpermitted); /* the very timeline that B was given */
    view.pg.timeline.no++;                                           /* a timeline that the log did not give out */
    CU_ASSERT(decide_action() == ACT_KILL && plan.mark_unpermitted);
    view.pg.timeline.no = AGREED_TIMELINE; /* A's, before */
    CU_ASSERT(decide_action() == ACT_KILL && plan.mark_unpermitted);
    view.directory.no = 0;
    CU_ASSERT(decide_action() == ACT_KILL && plan.mark_unpermitted && !plan.new_identity);
    view.pg.state = PG_STANDBY;
    (void)decide_action();
    CU_ASSERT(!plan.mark_unpermitted);
}

/* A winner whose token is over and an old primary are stopped. Their data still counts. */
static void the_timelines_owner_keeps_its_identity(void)
{
    begin_unpermitted(REJOIN_CLONE);
    view.node_id = A;
    view.raft_id = cluster_member(&cluster, A)->raft_id;
    view.pg.timeline.no = AGREED_TIMELINE;
    CU_ASSERT(decide_action() == ACT_KILL && !plan.mark_unpermitted);
    view.node_id = B;
    view.raft_id = cluster_member(&cluster, B)->raft_id;
    view.pg.timeline = cluster.primary.timeline;
    (void)decide_action();
    CU_ASSERT(!plan.mark_unpermitted);
    agreed_do_fence(&cluster);
    CU_ASSERT(decide_action() == ACT_KILL && !plan.mark_unpermitted);
}

static void the_log_never_knows_it(void)
{
    begin_unpermitted(REJOIN_CLONE);
    REFUSED(&cluster, agreed_directory_is(&cluster, C, (struct directory_id){ DIRECTORY_UNPERMITTED }));
    becomes_a_standby();
    (void)decide_action();
    CU_ASSERT_EQUAL(plan.command_count, 0);
    CU_ASSERT(!plan.new_identity);
}

/* After a daemon's restart the server is started to find the end of its WAL. It does not wait for an announcement. */
static void one_that_is_down_is_started_alone(void)
{
    begin_unpermitted(REJOIN_CLONE);
    becomes_a_standby();
    view.pg.state = PG_STOPPED;
    view.pg.end_final = false;
    CU_ASSERT(decide_action() == ACT_START_STANDBY && plan.action.conf.upstream == 0);
}

/* pg_rewind would see equal numbers and positions, and treat different WAL as the same. */
static void the_primarys_timeline_number_needs_a_clone(void)
{
    begin_unpermitted(REJOIN_CLONE);
    becomes_a_standby();
    expect_stop();
    CU_ASSERT_EQUAL(decide_action(), ACT_CLONE);
    begin_unpermitted(REJOIN_REWIND);
    becomes_a_standby();
    expect_stop();
    CU_ASSERT_EQUAL(decide_action(), ACT_NONE);
    CU_ASSERT_EQUAL(plan.why, WHY_STANDBY_DIVERGED);
    view.directory = agreed_directory(C); /* the control: it is the mark that keeps it from following */
    view.diverged_under.no = 0;
    view.pg.state = PG_STANDBY;
    CU_ASSERT(decide_action() == ACT_CONFIGURE && plan.action.conf.upstream == B);
}

static void a_visible_fork_allows_a_rewind(void)
{
    begin_unpermitted(REJOIN_REWIND);
    becomes_a_standby();
    ACCEPTED(&cluster, agreed_reserve(&cluster, C, ++view.pg.timeline.no));
    expect_stop();
    view.pg.timeline.no = AGREED_TIMELINE; /* of its last checkpoint */
    view.pg.history.count = 0;
    primary.checkpointed = false;
    CU_ASSERT_EQUAL(decide_action(), ACT_NONE);
    primary.checkpointed = true;
    CU_ASSERT_EQUAL(decide_action(), ACT_REWIND);
}

/* C runs as a standby, and `kind` begins. The next status query finds the server down, after it was a primary. */
static bool marked_after(enum act_kind kind)
{
    struct pg_status seen = { .state = PG_STANDBY, .at_us = NOW };

    begin_unpermitted(REJOIN_CLONE);
    view.pg = (struct pg_status){ .state = PG_STOPPED };
    if (kind == ACT_REWIND)
        view.acting = kind; /* it runs the server itself */
    node_observe_status(&view, &cluster, &seen, NOW);
    plan = (struct node_plan){ .action.kind = kind };
    if (kind == ACT_PROMOTE)
        node_observe_start(&view, &cluster, &plan, NOW);
    seen = (struct pg_status){ .state = PG_STOPPED, .at_us = NOW + 1, .was_primary = true };
    node_observe_status(&view, &cluster, &seen, NOW + 1);
    CU_ASSERT_EQUAL(view.mark_unsaved, directory_is_unpermitted(view.directory));
    return view.mark_unsaved;
}

/* Promoted by hand and killed between two status queries: only pg_control tells it. */
static void an_unseen_promotion_is_marked(void)
{
    CU_ASSERT(marked_after(ACT_NONE));
    CU_ASSERT(!marked_after(ACT_PROMOTE)); /* the daemon's own, under an election that is over */
    CU_ASSERT(!marked_after(ACT_REWIND));
}

/* The daemon died during the promotion, and B is fenced. Its WAL counts: commits may depend on it. */
static void a_promotion_of_an_earlier_daemon_is_not_marked(void)
{
    struct pg_status seen = { .state = PG_STANDBY, .timeline = { AGREED_TIMELINE }, .at_us = NOW };

    begin_unpermitted(REJOIN_CLONE);
    agreed_do_fence(&cluster);
    for (uint32_t made = cluster.primary.timeline.no; made >= AGREED_TIMELINE; made--) {
        view.node_id = B;
        view.directory = agreed_directory(B);
        view.mark_unsaved = false;
        view.pg = (struct pg_status){ .state = PG_STOPPED };
        node_observe_status(&view, &cluster, &seen, NOW);
        const struct pg_status ended = {
            .state = PG_STOPPED, .timeline = { made }, .at_us = NOW + 1, .was_primary = true
        };
        node_observe_status(&view, &cluster, &ended, NOW + 1);
        CU_ASSERT_EQUAL(view.mark_unsaved, made != cluster.primary.timeline.no);
    }
}

/* Such as an old primary, or a new clone, whose pg_control is the primary's. */
static void one_not_seen_as_a_standby_is_not_marked(void)
{
    const struct pg_status seen = { .state = PG_STOPPED, .at_us = NOW, .was_primary = true };

    begin_unpermitted(REJOIN_CLONE);
    view.pg = (struct pg_status){ .state = PG_STOPPED };
    node_observe_status(&view, &cluster, &seen, NOW);
    CU_ASSERT(!view.mark_unsaved && !directory_is_unpermitted(view.directory));
}

/* The log has forgotten the timelines below the primary's, as after a new beginning. C is on the last of them. */
static void begin_after_new_epoch(void)
{
    begin_in_format(REJOIN_CLONE, 2); /* there is a number between the two timelines */
    cluster.epoch = 1;
    cluster.timeline_before_epoch.no = AGREED_TIMELINE;
    view.pg.timeline.no = cluster.timeline_old.no = AGREED_TIMELINE + 1;
    cluster.known_timelines[0] = cluster.known_timelines[--cluster.known_timeline_count];
}

static void a_forgotten_number_is_no_permission(void)
{
    begin_after_new_epoch();
    view.pg.conf_present = true;
    CU_ASSERT(decide_action() == ACT_KILL && !plan.mark_unpermitted); /* a primary of the older epoch */
    view.pg.conf.upstream = B;
    CU_ASSERT(decide_action() == ACT_KILL && plan.mark_unpermitted);
}

/* With the mark it could never be elected, and there is no other node to clone it from. */
static void the_first_node_of_an_epoch_is_not_marked(void)
{
    begin_after_new_epoch();
    cluster.known_timeline_count = 1;
    agreed_do_fence(&cluster);
    view.pg.conf_present = true;
    view.pg.conf.upstream = B;
    CU_ASSERT(decide_action() == ACT_KILL && plan.mark_unpermitted); /* the control: another node began the epoch */
    cluster.primary.node_id = C;
    CU_ASSERT(decide_action() == ACT_KILL && !plan.mark_unpermitted);
}

static void a_twin_is_cloned_when_it_joins(void)
{
    begin_after_new_epoch();
    primary.history =
        (struct history){ 2, { { { AGREED_TIMELINE }, { 1000 }, 0 }, { view.pg.timeline, { 3000 }, 0 } } };
    becomes_a_standby();
    view.directory = agreed_directory(C);
    cluster.timeline_before_epoch.no++; /* the control: an election gave that number out */
    CU_ASSERT_EQUAL(decide_action(), ACT_CONFIGURE);
    cluster.timeline_before_epoch.no--;
    expect_stop();
    CU_ASSERT(plan.mark_unpermitted);
    CU_ASSERT_EQUAL(decide_action(), ACT_CLONE);
}

/* Both histories have the number that the epoch has adopted. In one of them it may be a bridge, which has no WAL. */
static void a_bridge_is_no_twin(void)
{
    static const uint64_t ends[][2] = { { 1000, 1100 }, { 1100, 1000 }, { 1100, 1200 } };

    for (size_t i = 0; i < ARRAY_LEN(ends); i++) {
        begin_after_new_epoch();
        becomes_a_standby();
        view.directory = agreed_directory(C);
        view.pg.history =
            (struct history){ 2, { { { AGREED_TIMELINE }, { 1000 }, 0 }, { view.pg.timeline, { ends[i][0] }, 0 } } };
        primary.history = view.pg.history;
        primary.history.rows[1].end.at = ends[i][1];
        cluster.timeline_old.no = ++view.pg.timeline.no;
        cluster.timeline_max.no = cluster.primary.timeline.no = ++primary.timeline.no;
        cluster.known_timelines[0].timeline = primary.timeline;
        expect_stop();
        CU_ASSERT_EQUAL(decide_action(), ends[i][0] == 1000 || ends[i][1] == 1000 ? ACT_REWIND : ACT_CLONE);
    }
}

/* C has ended as a primary on B's number while its daemon was away. B's timeline has the stamp 7. */
static void begin_stopped_twin(uint64_t begin, uint64_t stamp)
{
    begin_unpermitted(REJOIN_REWIND);
    cluster.known_timelines[cluster.known_timeline_count - 1].stamp = 7;
    view.pg.state = PG_STOPPED;
    view.pg.was_primary = view.pg.clean = view.pg.end_final = true;
    view.pg.history.rows[0] = (struct history_row){ { AGREED_TIMELINE }, { begin }, stamp };
}

static void a_twin_is_rewound_from_its_beginning(void)
{
    begin_stopped_twin(1000, 8);
    CU_ASSERT(decide_action() == ACT_REWIND && plan.action.twin == TWIN_POSITION && plan.action.fork.at == 1000);
    CU_ASSERT_EQUAL(plan.action.timeline.no, primary.timeline.no);
    begin_stopped_twin(900, 8);
    CU_ASSERT(decide_action() == ACT_REWIND && plan.action.twin == TWIN_NUMBER && plan.action.fork.at == 900);
    begin_stopped_twin(1000, 7); /* a copy of the primary */
    CU_ASSERT(decide_action() == ACT_START_STANDBY && !plan.mark_unpermitted);
}

static void a_stopped_primary_without_a_stamp_is_marked(void)
{
    begin_stopped_twin(1000, 0);
    CU_ASSERT(decide_action() == ACT_NONE && plan.mark_unpermitted);
    view.pg.unstarted_copy = true;
    CU_ASSERT(decide_action() == ACT_START_STANDBY && !plan.mark_unpermitted);
    view.pg.unstarted_copy = false;
    view.directory_at = 1;
    CU_ASSERT(decide_action() == ACT_START_STANDBY && !plan.mark_unpermitted);
}

static void a_stopped_primary_on_a_free_number_is_marked(void)
{
    begin_stopped_twin(1000, 8);
    view.pg.timeline.no++;
    CU_ASSERT(decide_action() == ACT_NONE && plan.mark_unpermitted);
}

static void an_earlier_rewind_attaches_no_marked_server(void)
{
    begin_unpermitted(REJOIN_CLONE);
    becomes_a_standby();
    view.pg.state = PG_STOPPED;
    view.pg.end_final = false;
    view.rewound_under = cluster.primary.token;
    CU_ASSERT(decide_action() == ACT_START_STANDBY && plan.action.conf.upstream == 0);
    CU_ASSERT_EQUAL(plan.action.seen.no, view.pg.timeline.no);
}

static const struct unit_test tests[] = {
    { "a stopped primary on a number that is still free is marked", a_stopped_primary_on_a_free_number_is_marked },
    { "an earlier rewind attaches no marked server", an_earlier_rewind_attaches_no_marked_server },
    { "a twin of the primary's timeline is rewound from its beginning", a_twin_is_rewound_from_its_beginning },
    { "a stopped primary without a stamp is marked", a_stopped_primary_without_a_stamp_is_marked },
    { "a promotion that no status query saw is marked", an_unseen_promotion_is_marked },
    { "a promotion of an earlier daemon is not marked", a_promotion_of_an_earlier_daemon_is_not_marked },
    { "one that was not seen as a standby is not marked", one_not_seen_as_a_standby_is_not_marked },
    { "an unpermitted primary is stopped and marked", an_unpermitted_primary_is_marked },
    { "the timeline's owner keeps its identity", the_timelines_owner_keeps_its_identity },
    { "a forgotten timeline number is no permission", a_forgotten_number_is_no_permission },
    { "the first node of an epoch is not marked", the_first_node_of_an_epoch_is_not_marked },
    { "a twin of the first node of an epoch is cloned when it joins", a_twin_is_cloned_when_it_joins },
    { "a bridge is no twin", a_bridge_is_no_twin },
    { "the log never knows it", the_log_never_knows_it },
    { "one that is down is started alone", one_that_is_down_is_started_alone },
    { "WAL under the primary's timeline number needs a clone", the_primarys_timeline_number_needs_a_clone },
    { "a visible fork allows a rewind, after a checkpoint", a_visible_fork_allows_a_rewind },
};

const struct unit_suite suite_decide_unpermitted = UNIT_SUITE("decide_unpermitted", tests);
