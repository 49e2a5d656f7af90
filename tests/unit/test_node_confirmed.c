/* test_node_confirmed.c - a node keeps WAL that the election had to keep, and rewinds all other (G3.16). */
#include "unit.h"

#include "agreed_members.h"
#include "agreed_steps.h"
#include "core/node/memory.h"
#include "standby_view.h"

#define NOW INT64_C(1000000000)
#define FORK 1000
#define END 5000

static struct cluster cluster;
static struct node_view view;
static struct node_plan plan;
static struct report primary;

static void apply(struct command command)
{
    CU_ASSERT_EQUAL_FATAL(agreed_apply(&cluster, &command), APPLY_OK);
    confirmed_observe_state(&view, &cluster, command.kind);
}

/* A is the primary, and commits wait for k of B and C. This node has its WAL up to END. */
static void begin(int32_t node_id, uint32_t k)
{
    agreed_four(&cluster, k);
    view = standby_view(&cluster, node_id, &primary);
    view.rejoin = REJOIN_REWIND;
    view.pg = (struct pg_status){ .state = PG_STANDBY,
                                  .at_us = NOW,
                                  .timeline = cluster.primary.timeline,
                                  .end = { END },
                                  .replayed = { END },
                                  .end_final = true,
                                  .can_rewind = true,
                                  .conf_present = true,
                                  .conf_loaded = true };
    confirmed_observe_state(&view, &cluster, COMMAND_COUNT);
}

/* The winner's timeline begins at FORK. */
static void promote(int32_t winner)
{
    struct command promoted = agreed_promoted(&cluster);
    promoted.promoted.begin.at = FORK;
    apply(promoted);
    primary = (struct report){ .node_id = winner,
                               .token = cluster.token,
                               .pg_state = PG_PRIMARY,
                               .timeline = cluster.primary.timeline,
                               .history = { 1, { { cluster.primary.from_timeline, { FORK }, 0 } } },
                               .end = { FORK + 100 },
                               .checkpointed = true };
}

static void elect(int32_t winner)
{
    apply(agreed_elect(&cluster, winner, (struct requirement){ 0 }));
    promote(winner);
}

static void fail_over(int32_t winner)
{
    apply(agreed_fence(&cluster));
    elect(winner);
}

/* Otherwise it begins to rewind. */
static bool keeps(void)
{
    node_decide(&cluster, &view, NOW, &plan);
    node_observe_plan(&view, &cluster, &plan, NOW);
    CU_ASSERT_EQUAL(plan.why, plan.keeps_commits ? WHY_STANDBY_KEEPS_COMMITS : WHY_STANDBY_REWIND);
    CU_ASSERT_EQUAL(plan.action.kind == ACT_NONE, plan.keeps_commits);
    return plan.keeps_commits;
}

static void only_a_standby_that_the_election_needed_keeps_all(void)
{
    static const struct {
        int32_t node_id;
        uint32_t k;
        int32_t winner;
        bool keeps;
    } cases[] = { { C, 1, B, true }, { A, 1, B, false }, { C, 2, B, false }, { C, 2, A, true } };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        begin(cases[i].node_id, cases[i].k);
        fail_over(cases[i].winner);
        CU_ASSERT_EQUAL(keeps(), cases[i].keeps);
    }
}

static void what_k_standbys_had_is_kept(void)
{
    static struct report other;

    for (uint64_t replayed = FORK; replayed <= FORK + 8; replayed += 8)
        for (int32_t node_id = A; node_id <= C; node_id += C - A) {
            begin(node_id, node_id == A ? 1 : 2);
            other = (struct report){ .pg_state = PG_STANDBY,
                                     .directory = agreed_directory(B),
                                     .timeline = cluster.primary.timeline,
                                     .replayed = { replayed } };
            view.reports[cluster_member(&cluster, B) - cluster.members] = &other;
            confirmed_observe_reports(&view, &cluster);
            fail_over(B);
            CU_ASSERT_EQUAL(keeps(), replayed > FORK);
        }
}

static struct timeline elect_from(int32_t winner, struct timeline timeline)
{
    apply(agreed_fence(&cluster));
    struct command command = agreed_elect(&cluster, winner, (struct requirement){ 0 });
    command.elect.timeline = timeline;
    apply(command);
    return cluster.primary.timeline;
}

/* B is promoted unseen. Then the old primary wins, sends C the rest of its WAL, and dies. B wins again. */
static void what_a_lost_rival_has_sent_is_not_kept(void)
{
    for (int rival = 0; rival <= 1; rival++) {
        begin(C, 1);
        const struct timeline old = cluster.primary.timeline, unseen = elect_from(B, old);
        if (rival)
            (void)elect_from(A, old);
        (void)elect_from(B, unseen);
        promote(B);
        primary.history = (struct history){ 2, { { old, { FORK }, 0 }, { unseen, { FORK }, 0 } } };
        CU_ASSERT_EQUAL(keeps(), !rival);
    }
}

static void an_accepted_loss_is_none(void)
{
    begin(C, 1);
    apply(agreed_fence(&cluster));
    apply(agreed_override(&cluster, COMMAND_ACCEPT_LOSS, B, FORK));
    elect(B);
    CU_ASSERT_FALSE(keeps());
}

/* The status of a stopped server shows only its last checkpoint. */
static void the_finding_outlasts_its_evidence(void)
{
    begin(C, 1);
    cluster.format = 3;
    fail_over(B);
    CU_ASSERT(keeps() && plan.command_count == 0);
    view.primary = NULL;
    CU_ASSERT(keeps());
    cluster.format = 4;
    CU_ASSERT_FATAL(keeps() && plan.command_count == 1 && plan.commands[0].kind == COMMAND_KEEP);
    apply(agreed_keep(&cluster, C));
    view.confirmed = (struct confirmed){ 0 };
    CU_ASSERT(keeps() && plan.command_count == 0);
    apply(agreed_directory_is(&cluster, C, (struct directory_id){ 4711 }));
    CU_ASSERT_FALSE(member_keeps_commits(cluster_member(&cluster, C)));
}

static const struct unit_test tests[] = {
    { "only a standby that the election needed keeps all", only_a_standby_that_the_election_needed_keeps_all },
    { "what k standbys had is kept", what_k_standbys_had_is_kept },
    { "what a lost rival has sent is not kept", what_a_lost_rival_has_sent_is_not_kept },
    { "an accepted loss is none", an_accepted_loss_is_none },
    { "the finding outlasts its evidence", the_finding_outlasts_its_evidence },
};
const struct unit_suite suite_node_confirmed = UNIT_SUITE("node_confirmed", tests);
