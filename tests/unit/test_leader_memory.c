/* test_leader_memory.c - the leader's memory of an operation, built from the events that it sees. */
#include "core/assess/sync_set.h"
#include "leader_views.h"

/*
 * The first winner has failed, and the next election comes much later. That time does not count for the second winner,
 * which gets the full time for its lease and its promotion.
 */
static void each_winner_has_its_own_time(void)
{
    static struct bench bench;
    const int64_t elected_us = NOW + 60 * SECOND;

    agreed_four(&bench.cluster, 1);
    agreed_do_fence(&bench.cluster);
    ACCEPTED(&bench.cluster, agreed_elect(&bench.cluster, B, REQUIREMENT(1, A, C)));
    agreed_do_fence(&bench.cluster);
    choose_view(0, &bench);
    CU_ASSERT_EQUAL(bench.view.operation_since_us, NOW);

    ACCEPTED(&bench.cluster, agreed_elect(&bench.cluster, C, REQUIREMENT(1, A, B)));
    CU_ASSERT_FALSE(report(&bench, C)->lease_valid);
    leader_observe_turn(&bench.view, &bench.cluster, elected_us);
    leader_decide(&bench.cluster, &bench.view, elected_us, &bench.plan);
    CU_ASSERT(bench.plan.command_count == 0 && bench.plan.why == WHY_WINNER_WORKS);

    /* Its own time ends, too: 5 x failure_timeout + 10 s. */
    leader_observe_turn(&bench.view, &bench.cluster, elected_us + 21 * SECOND);
    leader_decide(&bench.cluster, &bench.view, elected_us + 21 * SECOND, &bench.plan);
    CU_ASSERT(bench.plan.command_count == 1 && bench.plan.why == WHY_WINNER_FAILED);
}

/* R43: the time for reports begins when the old primary surely writes nothing more, and with each FENCE anew. */
static void time_for_reports_begins_after_the_last_write(void)
{
    static struct bench bench;

    agreed_four(&bench.cluster, 1);
    agreed_do_fence(&bench.cluster);
    choose_view(0, &bench);
    bench.plan.writer_over = false;
    leader_observe_plan(&bench.view, &bench.cluster, &bench.plan, NOW);
    CU_ASSERT_EQUAL(bench.view.writer_over_since_us, 0);
    bench.plan.writer_over = true;
    for (int turns = 1; turns < 3; turns++) {
        leader_observe_plan(&bench.view, &bench.cluster, &bench.plan, NOW + turns * SECOND);
        CU_ASSERT_EQUAL(bench.view.writer_over_since_us, NOW + SECOND);
    }
    ACCEPTED(&bench.cluster, agreed_elect(&bench.cluster, B, REQUIREMENT(1, A, C)));
    agreed_do_fence(&bench.cluster);
    leader_observe_turn(&bench.view, &bench.cluster, NOW + 4 * SECOND);
    CU_ASSERT_EQUAL(bench.view.writer_over_since_us, 0);
}

/* How long the primary has not seen a standby stream: only the present primary's reports count. */
static void silence_of_a_standby_is_counted(void)
{
    static struct bench bench;

    memset(&bench, 0, sizeof bench);
    agreed_four(&bench.cluster, 1);
    struct report *primary = report(&bench, A);
    uint32_t b = index_of(&bench, B);

    primary->pg_state = PG_PRIMARY;
    leader_observe_turn(&bench.view, &bench.cluster, NOW);
    leader_observe_turn(&bench.view, &bench.cluster, NOW + SECOND);
    CU_ASSERT_EQUAL(bench.view.peers[b].detached_us, SECOND);
    primary->pg_from_files = true; /* its daemon cannot log in, so it does not know */
    report(&bench, B)->receiver_streaming = false;
    leader_observe_turn(&bench.view, &bench.cluster, NOW + 2 * SECOND);
    CU_ASSERT_EQUAL(bench.view.peers[b].detached_us, 2 * SECOND);
    report(&bench, B)->receiver_streaming = true;
    leader_observe_turn(&bench.view, &bench.cluster, NOW + 2 * SECOND);
    CU_ASSERT_EQUAL(bench.view.peers[b].detached_us, 0);
    primary->pg_from_files = false;
    primary->walsenders[0].node_id = B;
    primary->walsenders[0].streaming = true;
    primary->walsender_count = 1;
    leader_observe_turn(&bench.view, &bench.cluster, NOW + 2 * SECOND);
    CU_ASSERT_EQUAL(bench.view.peers[b].detached_us, 0);
    primary->walsenders[0].streaming = false;
    primary->walsenders[0].hangs = true; /* the primary has waited already */
    leader_observe_turn(&bench.view, &bench.cluster, NOW + 3 * SECOND);
    CU_ASSERT(bench.view.peers[b].detached_us > assess_current_us(&bench.cluster));
    primary->walsender_count = 0;
    primary->pg_state = PG_STOPPED;
    leader_observe_turn(&bench.view, &bench.cluster, NOW + 9 * SECOND);
    CU_ASSERT_EQUAL(bench.view.peers[b].detached_us, 0);
}

/* Does the leader want {1; node}? 0: it wants no change. */
static bool wants_only(struct bench *bench, int32_t node_id, int64_t now_us)
{
    struct assessment members;
    struct requirement wanted = { 0 };
    struct requirement only = REQUIREMENT(1, node_id);

    leader_observe_turn(&bench->view, &bench->cluster, now_us);
    assess(&bench->cluster, bench->view.peers, &members);
    bool change = sync_set_wanted(&bench->cluster, &members, &wanted);
    return node_id == 0 ? !change : change && requirement_same(&wanted, &only);
}

/*
 * If the primary were lost, a failover would wait for C, whose daemon is silent or whose disk is full. C's server goes
 * on streaming all the same. So C confirms commits only where no other standby does.
 */
static void an_unfit_standby_leaves_the_set(void)
{
    static struct bench bench;

    for (int full = 0; full <= 1; full++) {
        memset(&bench, 0, sizeof bench);
        agreed_four(&bench.cluster, 1);
        struct report *primary = report(&bench, A);
        struct report *b = report(&bench, B);
        struct report *c = report(&bench, C);
        int64_t *age_us = &bench.view.peers[index_of(&bench, C)].age_us;
        primary->pg_state = PG_PRIMARY;
        primary->end.at = HELD;
        primary->walsender_count = 2;
        for (uint32_t i = 0; i < 2; i++) {
            primary->walsenders[i].node_id = i == 0 ? B : C;
            primary->walsenders[i].streaming = true;
            primary->walsenders[i].flushed.at = HELD;
        }
        b->receiver_streaming = c->receiver_streaming = true;
        CU_ASSERT(wants_only(&bench, 0, NOW));
        c->trouble = full ? TROUBLE_NO_SPACE : TROUBLE_NONE;
        *age_us = full ? 0 : 3 * SECOND;
        CU_ASSERT(wants_only(&bench, 0, NOW));
        CU_ASSERT(wants_only(&bench, 0, NOW + 10 * SECOND)); /* a restart of the daemon changes nothing */
        CU_ASSERT(wants_only(&bench, B, NOW + 11 * SECOND));
        ACCEPTED(&bench.cluster, agreed_add(&bench.cluster, REQUIREMENT(1, B)));
        ACCEPTED(&bench.cluster, agreed_end(&bench.cluster));
        CU_ASSERT(wants_only(&bench, 0, NOW + 12 * SECOND));
        b->pg_state = PG_STOPPED;
        CU_ASSERT(wants_only(&bench, C, NOW + 13 * SECOND));
        c->receiver_streaming = false; /* so another server may use its name */
        CU_ASSERT_FALSE(wants_only(&bench, C, NOW + 13 * SECOND));
    }
}

/* The primary's host may be lost as well. Its last report is still current then, and shows the standby. */
static void k_falls_only_for_a_primary_that_has_seen_the_loss(void)
{
    static struct bench bench;
    static struct leader_plan plan;

    agreed_four(&bench.cluster, 1);
    ACCEPTED(&bench.cluster, agreed_add(&bench.cluster, REQUIREMENT(1, B)));
    ACCEPTED(&bench.cluster, agreed_end(&bench.cluster));
    struct report *primary = report(&bench, A);
    primary->pg_state = PG_PRIMARY;
    primary->walsenders[0].node_id = B;
    primary->walsenders[0].streaming = true;
    report(&bench, B)->pg_state = PG_STOPPED;
    for (uint32_t count = 0; count <= 1; count++) {
        primary->walsender_count = count;
        assess(&bench.cluster, bench.view.peers, &plan.members);
        CU_ASSERT_EQUAL(sync_set_awaits_primary(&bench.cluster, &plan.members), count == 1);
    }
}

static const struct unit_test tests[] = {
    { "k falls only for a primary that has seen the loss", k_falls_only_for_a_primary_that_has_seen_the_loss },
    { "a standby that is unfit for a failover leaves the synchronous set", an_unfit_standby_leaves_the_set },
    { "the silence of a standby is counted", silence_of_a_standby_is_counted },
    { "each winner has its own time", each_winner_has_its_own_time },
    { "time for reports begins after the last write", time_for_reports_begins_after_the_last_write },
};
const struct unit_suite suite_leader_memory = UNIT_SUITE("leader_memory", tests);
