/* test_outage.c - each part of an outage is counted for the step that has really taken the time. */
#include "agreed_following.h"
#include "core/leader/outage.h"
#include "leader_views.h"

static struct bench bench;
static struct outage outage;
static int64_t now_us;

/* The members other than the lost primary A report for so many seconds. */
static void pass(int seconds, bool grants_over)
{
    const int32_t others[] = { B, C, W };

    for (size_t i = 0; i < ARRAY_LEN(others); i++)
        report(&bench, others[i])->fence =
            (struct fence_report){ .token = bench.cluster.token, .grants_over = grants_over };
    for (int i = 0; i < seconds; i++, now_us += SECOND)
        CU_ASSERT(!outage_observe(&outage, &bench.cluster, bench.view.peers, now_us));
}

static void a_wait_for_an_operator_is_not_counted_as_fencing(void)
{
    now_us = NOW;
    outage = (struct outage){ 0 };
    agreed_four(&bench.cluster, 1);
    pass(1, false);
    agreed_do_fence(&bench.cluster);
    pass(2, false);
    pass(31, true);
    CU_ASSERT_EQUAL(outage.step_us[OUTAGE_STOP], 2 * SECOND);
    CU_ASSERT_EQUAL(outage.step_us[OUTAGE_ELECT], 30 * SECOND);
}

/* A failover is waiting for its election. */
static void begin_outage(void)
{
    now_us = NOW;
    outage = (struct outage){ 0 };
    agreed_four(&bench.cluster, 1);
    pass(1, false);
    agreed_do_fence(&bench.cluster);
    pass(3, true);
    CU_ASSERT(outage.counted_to_us != 0 && outage_total_us(&outage) > 0);
}

static void a_member_that_was_away_counts_nothing(void)
{
    begin_outage();
    now_us += 60 * SECOND;
    pass(1, true);
    CU_ASSERT(outage.counted_to_us == 0 && outage_total_us(&outage) == 0);
}

static void following_a_source_is_no_outage(void)
{
    begin_outage();
    agreed_standby_cluster(&bench.cluster);
    pass(3, true);
    CU_ASSERT(outage.counted_to_us == 0 && outage_total_us(&outage) == 0);
}

static void a_switchover_counts_from_the_signal_to_the_server(void)
{
    now_us = NOW;
    outage = (struct outage){ 0 };
    agreed_four(&bench.cluster, 1);
    pass(1, false);
    bench.cluster.operation.kind = OPERATION_SWITCHOVER;
    struct report *primary = report(&bench, A);
    primary->pg_state = PG_PRIMARY;
    primary->acting = ACT_STOP;
    primary->pg_answering = primary->prepares_stop = true;
    pass(3, false);
    CU_ASSERT_EQUAL(outage_total_us(&outage), 0);
    primary->prepares_stop = false;
    pass(3, false);
    CU_ASSERT_EQUAL(outage_total_us(&outage), 2 * SECOND);
}

/* The primary has served, unless this member has only just started. Returns its report, as of an earlier release. */
static struct report *begin_serving(bool seen)
{
    now_us = NOW;
    outage = (struct outage){ 0 };
    agreed_four(&bench.cluster, 1);
    struct report *primary = report(&bench, A);
    primary->pg_state = PG_PRIMARY;
    pass(seen, false);
    return primary;
}

static bool counts(void)
{
    pass(1, false);
    return outage.counted_to_us != 0;
}

static void a_switchover_counts_once_the_present_primary_stops(void)
{
    struct report *primary = begin_serving(true);

    ACCEPTED(&bench.cluster, agreed_switchover(&bench.cluster, B));
    CU_ASSERT_FALSE(counts());
    primary->acting = ACT_STOP;
    primary->token.no--;
    CU_ASSERT_FALSE(counts());
    primary->token.no++;
    CU_ASSERT(counts());
    primary->acting = ACT_NONE;
    pass(2, false);
    bench.view.peers[index_of(&bench, A)].report = NULL;
    pass(1, false);
    CU_ASSERT_EQUAL(outage.step_us[OUTAGE_STOP], 3 * SECOND);
}

static void a_fenced_primary_that_answers_does_not_serve(void)
{
    begin_serving(true)->acting = ACT_STOP;
    agreed_do_fence(&bench.cluster);
    pass(3, false);
    CU_ASSERT_EQUAL(outage.step_us[OUTAGE_STOP], 2 * SECOND);
}

static void a_failover_counts_only_if_its_beginning_was_seen(void)
{
    (void)begin_serving(false);
    agreed_do_fence(&bench.cluster);
    CU_ASSERT_FALSE(counts());
    (void)begin_serving(true);
    agreed_do_fence(&bench.cluster);
    ACCEPTED(&bench.cluster, agreed_elect(&bench.cluster, B, REQUIREMENT(1, A, C)));
    CU_ASSERT_FALSE(counts());
    (void)begin_serving(true); /* the stop of a switchover may be over between two reports */
    ACCEPTED(&bench.cluster, agreed_switchover(&bench.cluster, B));
    ACCEPTED(&bench.cluster, agreed_elect_over(&bench.cluster, B, REQUIREMENT(1, A, C)));
    CU_ASSERT(counts());
}

static void a_stall_before_the_failover_counts(void)
{
    for (int recovers = 0; recovers < 2; recovers++) {
        struct report *primary = begin_serving(true);
        primary->service.hindered = HINDERED(STALL);
        pass(15, false);
        primary->service.hindered = recovers ? 0 : HINDERED(STALL);
        pass(1, false);
        agreed_do_fence(&bench.cluster);
        CU_ASSERT(counts());
        CU_ASSERT_EQUAL(outage.step_us[OUTAGE_DETECT] >= 17 * SECOND + assess_current_us(&bench.cluster), !recovers);
        CU_ASSERT_EQUAL(outage.step_us[OUTAGE_DETECT] < 5 * SECOND, recovers);
    }
}

static void a_start_that_is_given_up_counts(void)
{
    for (int starts = 0; starts < 2; starts++) {
        struct report *primary = begin_serving(true);
        primary->pg_state = PG_STARTING;
        pass(15, false);
        primary->pg_state = starts ? PG_PRIMARY : PG_STARTING;
        pass(1, false);
        agreed_do_fence(&bench.cluster);
        CU_ASSERT(counts());
        CU_ASSERT_EQUAL(outage.step_us[OUTAGE_DETECT] >= 16 * SECOND, !starts);
    }
}

/* Without its reports, only the signs that the others get can show that the primary serves again. */
static void an_earlier_restart_is_not_counted(void)
{
    for (int cut_off = 0; cut_off < 2; cut_off++)
        for (int serves = 0; serves < 2; serves++) {
            struct report *primary = begin_serving(true);
            primary->pg_state = PG_STARTING;
            pass(15, false);
            primary->pg_state = PG_UNKNOWN;
            if (cut_off)
                bench.view.peers[index_of(&bench, A)].report = NULL;
            for (int second = 0; second < 10; second++, now_us += SECOND) {
                for (uint32_t i = 0; i < bench.cluster.member_count; i++)
                    bench.reports[i].primary_seen_us = serves ? 0 : (second + 1) * SECOND;
                CU_ASSERT(!outage_observe(&outage, &bench.cluster, bench.view.peers, now_us));
            }
            agreed_do_fence(&bench.cluster);
            CU_ASSERT(counts());
            CU_ASSERT(serves ? outage.step_us[OUTAGE_DETECT] < 5 * SECOND
                             : outage.step_us[OUTAGE_DETECT] >= 25 * SECOND);
        }
}

static void a_member_that_thaws_into_a_failover_counts_nothing(void)
{
    for (int awake_s = 1; awake_s <= 4; awake_s += 3) {
        (void)begin_serving(true);
        now_us += 3 * SECOND;
        pass(awake_s, false);
        agreed_do_fence(&bench.cluster);
        pass(3, false);
        CU_ASSERT_EQUAL(counts(), awake_s > 1);
    }
}

static const struct unit_test tests[] = {
    { "an earlier restart is not counted", an_earlier_restart_is_not_counted },
    { "a start that is given up counts", a_start_that_is_given_up_counts },
    { "a member that thaws into a failover counts nothing", a_member_that_thaws_into_a_failover_counts_nothing },
    { "a stall before the failover counts", a_stall_before_the_failover_counts },
    { "a wait for an operator is not counted as fencing", a_wait_for_an_operator_is_not_counted_as_fencing },
    { "a member that was away counts nothing", a_member_that_was_away_counts_nothing },
    { "following a source is no outage", following_a_source_is_no_outage },
    { "a switchover counts from the signal to the server", a_switchover_counts_from_the_signal_to_the_server },
    { "a switchover counts once the present primary stops", a_switchover_counts_once_the_present_primary_stops },
    { "a fenced primary that answers does not serve", a_fenced_primary_that_answers_does_not_serve },
    { "a failover counts only if its beginning was seen", a_failover_counts_only_if_its_beginning_was_seen },
};
const struct unit_suite suite_outage = UNIT_SUITE("outage", tests);
