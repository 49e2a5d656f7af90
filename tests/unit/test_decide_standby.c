/*
 * test_decide_standby.c - a standby with a new data directory attaches under its name only after the primary knows the
 * new identity. R37.
 */
#include "agreed_steps.h"
#include "core/node/decide.h"
#include "core/node/facts/lineage.h"
#include "core/node/memory.h"
#include "core/node/steps/conf.h"

#define NOW 1000000000LL

struct bench {
    struct cluster cluster;
    struct node_view view;
    struct report primary;
    struct node_plan plan;
};

/* B, rewound from A under A's token, and stopped. */
static void begin_rewound(struct bench *bench)
{
    memset(bench, 0, sizeof *bench);
    agreed_four(&bench->cluster, 1);
    bench->cluster.primary.phase = PRIMARY_ACTIVE;
    bench->primary = (struct report){
        .node_id = A,
        .token = bench->cluster.token,
        .pg_state = PG_PRIMARY,
        .checkpointed = true,
        .timeline = bench->cluster.primary.timeline,
        .applied = bench->cluster.version,
    };
    bench->view = (struct node_view){
        .node_id = B,
        .raft_id = cluster_member(&bench->cluster, B)->raft_id,
        .start_no = 1,
        .kind = NODE_DATA,
        .hello = true,
        .directory = { 0xBEEF },
        .rewound_under = bench->cluster.token,
        .pg = { .state = PG_STOPPED, .can_rewind = true, .timeline = bench->cluster.primary.timeline, .end = { 100 } },
        .primary = &bench->primary,
    };
}

static bool starts(struct bench *bench)
{
    node_decide(&bench->cluster, &bench->view, NOW, &bench->plan);
    return bench->plan.action.kind == ACT_START_STANDBY && bench->plan.action.conf.upstream == A;
}

static void a_new_directory_is_known_before_it_attaches(void)
{
    static struct bench bench;

    begin_rewound(&bench);
    CU_ASSERT(!starts(&bench));
    CU_ASSERT(bench.plan.command_count == 1 && bench.plan.commands[0].kind == COMMAND_DIRECTORY);
    ACCEPTED(&bench.cluster, agreed_directory_is(&bench.cluster, B, bench.view.directory));
    bench.view.directory_at = bench.cluster.version;
    CU_ASSERT(!starts(&bench)); /* the primary has not applied this, and would take the directory for the old one */
    node_observe_plan(&bench.view, &bench.cluster, &bench.plan, 1);
    CU_ASSERT(!starts(&bench));
    bench.primary.applied = bench.cluster.version;
    CU_ASSERT(starts(&bench));
    node_observe_plan(&bench.view, &bench.cluster, &bench.plan, 1);
    bench.view.primary = NULL;
    CU_ASSERT(starts(&bench)); /* the primary is lost after it has learned of the directory */
}

static void a_known_directory_needs_no_announcement(void)
{
    static struct bench bench;

    begin_rewound(&bench);
    ACCEPTED(&bench.cluster, agreed_directory_is(&bench.cluster, B, bench.view.directory));
    bench.primary.applied = 0;
    CU_ASSERT(starts(&bench)); /* before the daemon's last start */
    bench.view.directory_at = bench.cluster.version;
    CU_ASSERT(!starts(&bench));
    bench.cluster.primary.permitted_at = bench.cluster.version; /* the election found it in the log */
    CU_ASSERT(starts(&bench));
}

/* R9: pg_rewind said "no rewind required", but the WAL differs. */
static void a_rewind_in_vain_is_followed_by_a_clone(void)
{
    static struct bench bench;

    begin_rewound(&bench);
    bench.view.rewound_under.no = 0;
    bench.view.diverged_under = bench.cluster.token;
    bench.view.pg.can_rewind = true;
    bench.view.rejoin = REJOIN_CLONE;
    node_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
    CU_ASSERT(bench.plan.action.kind == ACT_REWIND);
    bench.view.unchanged_under = bench.cluster.token;
    node_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
    CU_ASSERT(bench.plan.action.kind == ACT_CLONE);
    bench.view.rejoin = REJOIN_REWIND;
    node_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
    CU_ASSERT(bench.plan.action.kind == ACT_NONE && bench.plan.why == WHY_STANDBY_DIVERGED);
}

/* A standby that has streamed since its rewind may be promoted by hand, while the primary stays the same. */
static void a_rewind_that_has_helped_allows_another(void)
{
    static struct bench bench;

    for (int streamed = 0; streamed < 2; streamed++) {
        begin_rewound(&bench);
        struct pg_status stopped = bench.view.pg;
        struct pg_status runs = stopped;
        runs.state = PG_STANDBY;
        runs.conf_present = true;
        runs.conf = (struct pg_conf){ .upstream = A, .token = bench.cluster.token };
        runs.receiver = runs.receiver_streaming = streamed;
        node_observe_status(&bench.view, &bench.cluster, &runs, NOW);
        bench.view.pg = stopped;
        bench.view.diverged_under = bench.cluster.token;
        bench.view.rejoin = REJOIN_REWIND;
        node_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
        CU_ASSERT_EQUAL(bench.plan.action.kind, streamed ? ACT_REWIND : ACT_NONE);
    }
}

/* A sealed standby writes a restartpoint under the token with which it may be elected. pg_rewind needs a later one. */
static void a_restartpoint_is_no_first_checkpoint(void)
{
    static struct bench bench;

    begin_rewound(&bench);
    bench.view.checkpointed_under = bench.cluster.token;
    bench.plan.action.kind = ACT_PROMOTE;
    node_observe_start(&bench.view, &bench.cluster, &bench.plan, NOW);
    CU_ASSERT(!token_is(bench.view.checkpointed_under, bench.cluster.token));
}

/* The standby starts without upstream and is compared. Only its own server's end of WAL shows whether it may follow. */
static void a_directory_not_rewound_is_compared(void)
{
    static struct bench bench;

    begin_rewound(&bench);
    ACCEPTED(&bench.cluster, agreed_directory_is(&bench.cluster, B, bench.view.directory));
    CU_ASSERT(starts(&bench)); /* the control: it was rewound */
    bench.view.rewound_under.no = 0;
    bench.view.unchanged_under = bench.cluster.token;
    CU_ASSERT(!starts(&bench));
    CU_ASSERT(bench.plan.action.kind == ACT_START_STANDBY && bench.plan.action.conf.upstream == 0);
}

/* The primary's report begins with a later timeline than the standby's, so only pg_rewind can compare them. */
static void a_standby_far_behind_follows_if_pg_rewind_agrees(void)
{
    static struct bench bench;
    struct history *history = &bench.primary.history;

    begin_rewound(&bench);
    ACCEPTED(&bench.cluster, agreed_directory_is(&bench.cluster, B, bench.view.directory));
    bench.view.rewound_under.no = 0;
    bench.view.rejoin = REJOIN_REWIND;
    bench.view.pg.state = PG_STANDBY;
    bench.view.pg.end_final = bench.view.pg.conf_present = bench.view.pg.conf_loaded = true;
    const uint32_t own = bench.view.pg.timeline.no;
    for (; history->count < HISTORY_MAX; history->count++)
        history->rows[history->count] =
            (struct history_row){ { own + 1 + history->count }, { 200 + history->count }, 0 };
    bench.primary.timeline.no = bench.cluster.primary.timeline.no = own + 1 + HISTORY_MAX;
    const struct node_turn turn = {
        .cluster = &bench.cluster, .view = &bench.view, .self = cluster_member(&bench.cluster, B), .plan = &bench.plan
    };
    CU_ASSERT_EQUAL(standby_compare_wal(&turn), COMPARE_DIVERGED);
    bench.view.unchanged_under = bench.cluster.token;
    CU_ASSERT_EQUAL(standby_compare_wal(&turn), COMPARE_FOLLOW);
    history->rows[0] = (struct history_row){ { own }, { 50 }, 0 }; /* the report itself shows a fork */
    CU_ASSERT_EQUAL(standby_compare_wal(&turn), COMPARE_DIVERGED);
}

/* B, rewound from a former primary that went away before B had all the WAL that it needs. */
static void begin_without_its_source(struct bench *bench, uint64_t needs)
{
    begin_rewound(bench);
    ACCEPTED(&bench->cluster, agreed_directory_is(&bench->cluster, B, bench->view.directory));
    bench->cluster.timeline_max.no = 7;
    bench->cluster.primary.timeline.no = bench->primary.timeline.no = 7;
    bench->primary.history = (struct history){ 1, { { { 1 }, { 1000 }, 0 } } };
    bench->primary.end.at = 2000;
    bench->view.rewound_under.no = 0;
    bench->view.rejoin = REJOIN_REWIND;
    bench->view.pg.needs_wal = true;
    bench->view.pg.timeline.no = 1;
    bench->view.pg.end.at = needs;
}

static void a_rewound_server_gets_its_wal_from_the_next_primary(void)
{
    static struct bench bench;

    begin_without_its_source(&bench, 900);
    CU_ASSERT(starts(&bench));
    CU_ASSERT(bench.plan.action.cut_wal); /* what it has beyond this position may not be the new primary's */
    bench.view.primary = NULL;
    CU_ASSERT(!starts(&bench));
    CU_ASSERT_EQUAL(bench.plan.action.kind, ACT_NONE); /* alone it would start for ever */
    begin_without_its_source(&bench, 1100);
    CU_ASSERT(!starts(&bench));
    CU_ASSERT_EQUAL(bench.plan.action.kind, ACT_REWIND);
}

/* It was started without an upstream, under the fence, and cannot become consistent so. */
static void a_rewound_server_does_not_start_for_ever(void)
{
    static struct bench bench;

    begin_without_its_source(&bench, 900);
    bench.view.pg.state = PG_STARTING;
    bench.view.acting = ACT_START_STANDBY;
    node_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
    CU_ASSERT_TRUE(bench.plan.cancel);
    bench.view.acting = ACT_NONE;
    bench.view.pg_started_standby = true;
    node_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
    CU_ASSERT_EQUAL(bench.plan.action.kind, ACT_STOP);
    node_conf_follow(&(struct node_turn){ .cluster = &bench.cluster,
                                          .view = &bench.view,
                                          .self = cluster_member(&bench.cluster, B) },
                     &bench.view.pg.conf);
    bench.view.pg.conf_present = true;
    node_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
    CU_ASSERT_EQUAL(bench.plan.action.kind, ACT_NONE); /* it gets WAL: let it go on */
}

static void a_crashed_primary_is_read_before_it_is_started(void)
{
    static struct bench bench;

    begin_rewound(&bench);
    bench.view.rewound_under.no = 0;
    bench.view.directory = cluster_member(&bench.cluster, B)->directory;
    bench.view.pg.was_primary = true;
    node_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
    CU_ASSERT(bench.plan.action.kind == ACT_STOP && bench.plan.action.read_end);
    bench.view.failed_kind = ACT_STOP;
    bench.view.failed_count = 1;
    node_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
    CU_ASSERT(bench.plan.action.kind == ACT_START_STANDBY && bench.plan.action.conf.upstream == 0);
}

static void only_rejoin_clone_lets_a_rewind_choose_a_copy(void)
{
    static struct bench bench;

    begin_without_its_source(&bench, 0);
    bench.view.pg = (struct pg_status){ .state = PG_ABSENT, .can_rewind_again = true };
    bench.view.rejoin = REJOIN_REWIND;
    node_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
    CU_ASSERT(bench.plan.action.kind == ACT_REWIND && !bench.plan.action.may_copy);
    bench.view.rejoin = REJOIN_CLONE;
    node_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
    CU_ASSERT(bench.plan.action.kind == ACT_REWIND && bench.plan.action.may_copy);
}

/* A link that fails again and again must not end in "clone this node". */
static void an_interrupted_rewind_is_repeated(void)
{
    static struct bench bench;

    begin_without_its_source(&bench, 0);
    bench.view.pg = (struct pg_status){ .state = PG_ABSENT, .can_rewind_again = true };
    bench.view.directory.no = 0;
    bench.view.failed_kind = ACT_REWIND;
    bench.view.failed_count = 9;
    node_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
    CU_ASSERT_EQUAL(bench.plan.action.kind, ACT_REWIND);
    bench.view.rejoin = REJOIN_CLONE;
    node_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
    CU_ASSERT_EQUAL(bench.plan.action.kind, ACT_CLONE);
    bench.view.pg.restore_broken = true; /* which may be why the rewind fails */
    node_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
    CU_ASSERT_EQUAL(bench.plan.action.kind, ACT_REWIND);
    bench.view.rejoin = REJOIN_FOLLOW;
    node_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
    CU_ASSERT_EQUAL(bench.plan.action.kind, ACT_NONE);
}

/* Its server runs, and asks the primary in vain for a history file. */
static void a_standby_whose_wal_is_gone_is_cloned(void)
{
    static struct bench bench;
    struct pg_status seen = { .state = PG_STANDBY, .at_us = NOW, .history_gone = true, .conf_present = true };

    begin_without_its_source(&bench, 900);
    seen.log_names_wal = true;
    seen.timeline = bench.cluster.primary.timeline;
    node_conf_follow(&(struct node_turn){ .cluster = &bench.cluster,
                                          .view = &bench.view,
                                          .self = cluster_member(&bench.cluster, B) },
                     &seen.conf);
    bench.view.pg.state = PG_STANDBY;
    node_observe_status(&bench.view, &bench.cluster, &seen, NOW);
    node_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
    CU_ASSERT(bench.plan.action.kind != ACT_STOP); /* rejoin = rewind: the server goes on */
    bench.view.rejoin = REJOIN_CLONE;
    node_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
    CU_ASSERT(bench.plan.action.kind == ACT_STOP && bench.plan.why == WHY_STANDBY_WAL_GONE);
    seen.state = PG_STOPPED;
    seen.history_gone = seen.log_names_wal = false;
    node_observe_status(&bench.view, &bench.cluster, &seen, NOW);
    node_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
    CU_ASSERT(bench.plan.action.kind == ACT_CLONE && bench.plan.action.once);
    seen.state = PG_STANDBY;
    seen.receiver_streaming = true;
    node_observe_status(&bench.view, &bench.cluster, &seen, NOW);
    node_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
    CU_ASSERT(bench.plan.action.kind != ACT_STOP); /* the WAL has come after all */
}

/* Its processes end one after the other. A start that was cancelled then would never count as failed. */
static void a_start_that_fails_is_not_cancelled(void)
{
    static struct bench bench;

    begin_rewound(&bench);
    bench.view.pg.state = PG_ORPHANS;
    bench.view.acting = ACT_START_STANDBY;
    node_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
    CU_ASSERT(!bench.plan.cancel && bench.plan.action.kind == ACT_NONE);
    bench.view.acting = ACT_NONE;
    node_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
    CU_ASSERT_EQUAL(bench.plan.action.kind, ACT_KILL);
}

/* The orphans of a primary could still commit, so only those are killed at once. */
static void orphans_do_not_cancel_a_standbys_stop(void)
{
    static struct bench bench;

    for (int was_primary = 0; was_primary < 2; was_primary++) {
        begin_rewound(&bench);
        bench.view.pg.state = PG_ORPHANS;
        bench.view.pg.was_primary = was_primary;
        bench.view.acting = ACT_STOP;
        node_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
        CU_ASSERT_EQUAL(bench.plan.cancel, was_primary);
    }
}

static const struct unit_test tests[] = {
    { "a standby far behind follows if pg_rewind agrees", a_standby_far_behind_follows_if_pg_rewind_agrees },
    { "a start that fails is not cancelled", a_start_that_fails_is_not_cancelled },
    { "orphans do not cancel a standby's stop", orphans_do_not_cancel_a_standbys_stop },
    { "a standby whose WAL is gone is cloned", a_standby_whose_wal_is_gone_is_cloned },
    { "a crashed primary is read before it is started", a_crashed_primary_is_read_before_it_is_started },
    { "only rejoin = clone lets a rewind choose a copy", only_rejoin_clone_lets_a_rewind_choose_a_copy },
    { "an interrupted rewind is repeated", an_interrupted_rewind_is_repeated },
    { "a rewound server gets its WAL from the next primary", a_rewound_server_gets_its_wal_from_the_next_primary },
    { "a rewound server does not start for ever", a_rewound_server_does_not_start_for_ever },
    { "a directory that was not rewound is compared", a_directory_not_rewound_is_compared },
    { "a new directory is known before it attaches", a_new_directory_is_known_before_it_attaches },
    { "a rewind in vain is followed by a clone", a_rewind_in_vain_is_followed_by_a_clone },
    { "a rewind that has helped allows another", a_rewind_that_has_helped_allows_another },
    { "a restartpoint is no first checkpoint", a_restartpoint_is_no_first_checkpoint },
    { "a known directory needs no announcement", a_known_directory_needs_no_announcement },
};
const struct unit_suite suite_decide_standby = UNIT_SUITE("decide_standby", tests);
