/*
 * test_repair.c - a standby whose server ends during its recovery is repaired, one step at a time, as far as `rejoin`
 * allows. Each step is done once under one token. Nothing is repaired if another start may still succeed. G6.
 *
 * A standby B is played against node_decide(): each requested action ends with a given result, and the next plan is
 * checked.
 */
#include "agreed_steps.h"
#include "core/node/decide.h"
#include "core/node/facts/repair.h"
#include "core/node/observe/observe.h"
#include "standby_view.h"

#define SECOND 1000000LL

struct play {
    struct cluster cluster;
    struct node_view view;
    struct report primary;
    struct node_plan plan;
    int64_t now_us;
};

static struct play play;

/* B, stopped, was pointed at A under the present token and cannot be started. */
static void begin_play(enum rejoin rejoin)
{
    struct node_view *view = &play.view;

    play = (struct play){ .now_us = 1000 * SECOND };
    agreed_four(&play.cluster, 1);
    play.primary = (struct report){ .node_id = A,
                                    .token = play.cluster.token,
                                    .pg_state = PG_PRIMARY,
                                    .timeline = play.cluster.primary.timeline,
                                    .end = { 2000 },
                                    .checkpointed = true };
    *view = standby_view(&play.cluster, B, &play.primary);
    view->rejoin = rejoin;
    view->pg = (struct pg_status){ .state = PG_STOPPED,
                                   .timeline = play.cluster.primary.timeline,
                                   .end = { 1000 },
                                   .conf_present = true,
                                   .can_rewind = true };
    view->pg.conf.upstream = A;
    view->pg.conf.token = play.cluster.token;
}

static enum act_kind decide_action(void)
{
    play.now_us += 60 * SECOND; /* past every backoff */
    node_decide(&play.cluster, &play.view, play.now_us, &play.plan);
    return play.plan.action.kind;
}

/* The requested action ends with this result, and the manager's notes are made. */
static void end_with(int code, bool in_recovery)
{
    struct pg_result result = { .kind = play.plan.action.kind, .code = code, .ended_in_recovery = in_recovery };
    struct node_view *view = &play.view;

    repair_note(&view->repair, &result, play.plan.action.token);
    view->failed_count = code == 0 ? 0 : view->failed_kind == result.kind ? view->failed_count + 1 : 1;
    view->failed_kind = result.kind;
    view->failed_at_us = code == 0 ? 0 : play.now_us;
}

static void fails_to_start(int times)
{
    for (int i = 0; i < times; i++) {
        CU_ASSERT_EQUAL(decide_action(), ACT_START_STANDBY);
        end_with(-(int)ERR_COMMAND, true);
    }
}

static void rewinds_then_clones_then_waits(void)
{
    begin_play(REJOIN_CLONE);
    fails_to_start(REPAIR_TRIES);
    CU_ASSERT_EQUAL(decide_action(), ACT_REWIND);
    CU_ASSERT_EQUAL(play.plan.why, WHY_STANDBY_REPAIR);
    CU_ASSERT_TRUE(play.plan.forget_directory);
    end_with(0, false);
    fails_to_start(REPAIR_TRIES);
    CU_ASSERT_EQUAL(decide_action(), ACT_CLONE);
    CU_ASSERT_TRUE(play.plan.action.once);
    end_with(0, false);
    fails_to_start(3 * REPAIR_TRIES);
    CU_ASSERT_EQUAL(play.plan.why, WHY_STANDBY_BROKEN);
    CU_ASSERT_PTR_NOT_NULL(strstr(play.plan.waiting, "log"));
    /* The daemon goes on trying, and succeeds as soon as the operator has repaired the cause. */
    CU_ASSERT_EQUAL(decide_action(), ACT_START_STANDBY);
    end_with(0, false);
    CU_ASSERT_FALSE(repair_due(&play.view.repair));
}

/* Two failures in a row: a primary that could not be reached once is no reason for a complete copy. */
static void a_rewind_that_fails_has_been_tried(void)
{
    begin_play(REJOIN_CLONE);
    fails_to_start(REPAIR_TRIES);
    for (int i = 0; i < REPAIR_REWINDS; i++) {
        CU_ASSERT_EQUAL(decide_action(), ACT_REWIND);
        end_with(-(int)ERR_DB_CONN, false); /* the source had no free connection: this is no try */
        CU_ASSERT_EQUAL(decide_action(), ACT_REWIND);
        end_with(-(int)ERR_REJOIN, false);
    }
    CU_ASSERT_EQUAL(decide_action(), ACT_CLONE);
    /* It was canceled meanwhile: this does not count as a try. */
    end_with(-(int)ERR_CANCELED, false);
    CU_ASSERT_EQUAL(decide_action(), ACT_CLONE);
    end_with(-(int)ERR_BACKUP, false);
    CU_ASSERT_EQUAL(decide_action(), ACT_CLONE);
}

static void goes_no_further_than_allowed(void)
{
    begin_play(REJOIN_FOLLOW);
    fails_to_start(4 * REPAIR_TRIES);
    CU_ASSERT_EQUAL(play.plan.why, WHY_STANDBY_BROKEN);
    CU_ASSERT_PTR_NOT_NULL(strstr(play.plan.waiting, "rejoin=follow"));

    begin_play(REJOIN_REWIND);
    fails_to_start(REPAIR_TRIES);
    CU_ASSERT_EQUAL(decide_action(), ACT_REWIND);
    end_with(0, false);
    fails_to_start(4 * REPAIR_TRIES);
    CU_ASSERT_EQUAL(play.plan.why, WHY_STANDBY_BROKEN);
    CU_ASSERT_PTR_NOT_NULL(strstr(play.plan.waiting, "clone"));

    /* Without hints and checksums there is nothing to rewind by. */
    begin_play(REJOIN_CLONE);
    play.view.pg.can_rewind = false;
    fails_to_start(REPAIR_TRIES);
    CU_ASSERT_EQUAL(decide_action(), ACT_CLONE);
}

/* A server that was not shut down is recovered before the rewind, which may take as long as it likes. */
static void a_rewind_may_recover_first(void)
{
    static const enum pg_state states[] = { PG_STARTING, PG_STANDBY, PG_ORPHANS };

    for (size_t i = 0; i < ARRAY_LEN(states); i++) {
        begin_play(REJOIN_REWIND);
        play.view.diverged_under = play.cluster.token;
        play.view.pg.conf.token.no--;
        CU_ASSERT_EQUAL(decide_action(), ACT_REWIND);
        play.view.acting = ACT_REWIND;
        play.view.pg.state = states[i];
        CU_ASSERT_EQUAL(decide_action(), ACT_NONE);
        CU_ASSERT_FALSE(play.plan.cancel);
        CU_ASSERT_EQUAL(play.plan.guard, WISH_STANDBY);
        /* But a writable server is not rewound, and no server under a fence. */
        play.view.pg.state = PG_PRIMARY;
        (void)decide_action();
        CU_ASSERT_TRUE(play.plan.cancel);
        play.view.pg.state = states[i];
        agreed_do_fence(&play.cluster);
        (void)decide_action();
        CU_ASSERT_TRUE(play.plan.cancel);
    }
}

/* A daemon that was started again has forgotten the clone; the directory that it set aside has not. */
static void a_second_clone_under_a_token_is_refused_once(void)
{
    begin_play(REJOIN_CLONE);
    play.view.pg.can_rewind = false;
    fails_to_start(REPAIR_TRIES);
    CU_ASSERT_EQUAL(decide_action(), ACT_CLONE);
    end_with(-(int)ERR_REJOIN, false);
    fails_to_start(REPAIR_TRIES);
    CU_ASSERT_EQUAL(play.plan.why, WHY_STANDBY_BROKEN);
    /* A new primary: repairs that were tried under the last one do not count. */
    play.cluster.token.no++;
    play.cluster.primary.token = play.cluster.token;
    play.primary.token = play.cluster.token;
    play.view.pg.conf.token = play.cluster.token;
    CU_ASSERT_EQUAL(decide_action(), ACT_CLONE);
}

/* A port in use, a wrong setting, a full disk, a stop by hand: another data directory would not help. */
static void other_failures_cause_no_repair(void)
{
    begin_play(REJOIN_CLONE);
    for (int i = 0; i < 10 * REPAIR_TRIES; i++) {
        CU_ASSERT_EQUAL(decide_action(), ACT_START_STANDBY);
        CU_ASSERT_EQUAL(play.plan.why, WHY_STANDBY_START);
        end_with(-(int)ERR_COMMAND, false);
    }
    fails_to_start(REPAIR_TRIES - 1);
    CU_ASSERT_EQUAL(decide_action(), ACT_START_STANDBY);
    end_with(0, false);
    fails_to_start(REPAIR_TRIES - 1);
    CU_ASSERT_EQUAL(decide_action(), ACT_START_STANDBY);
}

/* G3: the data directory is given up only for a primary that has promoted and reports, and never under a fence. */
static void nothing_is_given_up_without_a_primary(void)
{
    begin_play(REJOIN_CLONE);
    fails_to_start(REPAIR_TRIES);
    play.view.primary = NULL;
    CU_ASSERT_EQUAL(decide_action(), ACT_NONE);
    CU_ASSERT_FALSE(play.plan.forget_directory);
    play.view.primary = &play.primary;
    play.cluster.primary.phase = PRIMARY_ELECTED;
    CU_ASSERT_EQUAL(decide_action(), ACT_NONE);
    play.cluster.primary.phase = PRIMARY_ACTIVE;
    agreed_do_fence(&play.cluster);
    CU_ASSERT_EQUAL(decide_action(), ACT_START_STANDBY);
    CU_ASSERT_EQUAL(play.plan.action.conf.upstream, 0);
}

static const struct unit_test tests[] = {
    { "rewinds, then clones, then waits for the operator and tries on", rewinds_then_clones_then_waits },
    { "a rewind that fails twice has been tried", a_rewind_that_fails_has_been_tried },
    { "goes no further than rejoin allows, and says so", goes_no_further_than_allowed },
    { "a rewind may recover the server first", a_rewind_may_recover_first },
    { "a clone is made once under a token, also over restarts", a_second_clone_under_a_token_is_refused_once },
    { "other failures of a start cause no repair", other_failures_cause_no_repair },
    { "nothing is given up without a primary, or under a fence", nothing_is_given_up_without_a_primary },
};
const struct unit_suite suite_repair = UNIT_SUITE("repair", tests);
