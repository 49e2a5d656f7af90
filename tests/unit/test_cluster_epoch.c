/*
 * test_cluster_epoch.c - a new beginning after the majority was lost: one node remains, fenced, and nothing that the
 * old members agreed on can come back. R18.
 */
#include "agreed_epoch.h"
#include "agreed_steps.h"

#define ELECTIONS 8 /* the promotions fail again and again */

/* An election of this node, whose WAL ends on `timeline`. Its promotion fails. */
static struct timeline elect_again(struct cluster *cluster, int32_t node_id, struct timeline timeline)
{
    struct command fence = agreed_by(cluster, node_id, COMMAND_FENCE);
    struct command elect = agreed_by(cluster, node_id, COMMAND_ELECT);

    fence.fence.token = cluster->primary.token;
    if (!cluster_fenced(cluster))
        ACCEPTED(cluster, fence);
    elect.elect = (struct command_elect){
        .node_id = node_id,
        .directory = agreed_directory(node_id),
        .token = cluster->token,
        .requirement_version = cluster->requirement_version,
        .timeline = timeline,
    };
    ACCEPTED(cluster, elect);
    return cluster->primary.timeline;
}

/* The node is the only member and voter. Its failover is open, so that it is elected by the ordinary rules. */
static void one_fenced_node_remains(void)
{
    static struct cluster cluster, before;

    for (int fenced = 0; fenced < 2; fenced++) {
        agreed_four(&cluster, 1);
        if (fenced)
            agreed_do_fence(&cluster);
        before = cluster;
        ACCEPTED(&cluster, agreed_begin_anew(&cluster, B, epoch_next(cluster.epoch, 7)));
        CU_ASSERT_EQUAL(cluster.member_count, 1);
        CU_ASSERT_EQUAL(cluster.members[0].node_id, B);
        CU_ASSERT_EQUAL(cluster_voters(&cluster), 1);
        CU_ASSERT(cluster_fenced(&cluster));
        CU_ASSERT(cluster.operation.kind == OPERATION_FAILOVER && cluster.operation.overrides.accepted);
        CU_ASSERT(token_is_newer(cluster.primary.token, before.token));
        CU_ASSERT(cluster.timeline_max.no >= before.timeline_max.no + 100);
        CU_ASSERT(cluster.raft_id_last >= before.raft_id_last + 100);
        CU_ASSERT(cluster_gave_out(&cluster, before.timeline_max));
        CU_ASSERT(cluster_requirement(&cluster)->k == 0);
        elect_again(&cluster, B, before.timeline_max); /* it can be elected */
    }
}

/* Two operators promote two nodes. Later the servers must be able to see that their WAL differs. */
static void two_beginnings_have_different_timelines(void)
{
    static struct cluster one, other;

    for (uint32_t missed = 0; missed < 200; missed++) {
        agreed_four(&one, 1);
        other = one;
        struct timeline old = one.timeline_max;
        other.timeline_max.no += missed; /* the first node's log lacks elections that the second one's has */
        ACCEPTED(&one, agreed_begin_anew(&one, B, epoch_next(one.epoch, 7)));
        ACCEPTED(&other, agreed_begin_anew(&other, C, epoch_next(other.epoch, 8)));
        CU_ASSERT_NOT_EQUAL(one.token.no >> EPOCH_TOKEN_SHIFT, other.token.no >> EPOCH_TOKEN_SHIFT);
        CU_ASSERT(one.timeline_max.no >= 101 && other.timeline_max.no >= 101 + missed);
        struct timeline ones[ELECTIONS], others[ELECTIONS];
        for (uint32_t i = 0; i < ELECTIONS; i++) {
            ones[i] = elect_again(&one, B, old);
            others[i] = elect_again(&other, C, old);
        }
        for (uint32_t i = 0; i < ELECTIONS; i++)
            for (uint32_t j = 0; j < ELECTIONS; j++)
                CU_ASSERT_NOT_EQUAL(ones[i].no, others[j].no);
    }
}

/* Two clusters have gone on apart. When they meet, both have to name the same one that goes on. */
static void one_epoch_prevails(void)
{
    uint32_t first = epoch_next(0, 7), second = epoch_next(0, 8), later = epoch_next(first, 1);

    CU_ASSERT(epoch_prevails(second, first) && !epoch_prevails(first, second));
    CU_ASSERT(epoch_prevails(first, 0) && !epoch_prevails(first, first));
    CU_ASSERT(epoch_prevails(later, second) && !epoch_prevails(second, later));
}

static void an_epoch_never_comes_back(void)
{
    static struct cluster cluster;
    uint32_t first;

    agreed_four(&cluster, 1);
    first = epoch_next(cluster.epoch, 7);
    REFUSED(&cluster, agreed_begin_anew(&cluster, W, first));
    ACCEPTED(&cluster, agreed_begin_anew(&cluster, B, first));
    NOTHING(&cluster, agreed_begin_anew(&cluster, B, first));
    REFUSED(&cluster, agreed_begin_anew(&cluster, B, epoch_next(0, 8)));
    ACCEPTED(&cluster, agreed_begin_anew(&cluster, B, epoch_next(first, 8)));
    CU_ASSERT_EQUAL(epoch_count(cluster.epoch), 2);
}

/* An operator has begun anew twice, and the member could not write its Raft log in between. */
static void an_epoch_can_be_left_out(void)
{
    static struct cluster cluster;

    agreed_four(&cluster, 1);
    ACCEPTED(&cluster, agreed_begin_anew(&cluster, B, epoch_next(epoch_next(cluster.epoch, 7), 8)));
    CU_ASSERT_EQUAL(epoch_count(cluster.epoch), 2);
}

/* The node's server had followed another node that went on alone. Later, such a timeline is one of a promotion by hand.
 */
static void wal_of_another_new_epoch_counts(void)
{
    static struct cluster cluster;

    agreed_four(&cluster, 1);
    ACCEPTED(&cluster, agreed_begin_anew(&cluster, B, epoch_next(cluster.epoch, 7)));
    struct command reserve = agreed_by(&cluster, B, COMMAND_RESERVE);
    reserve.reserve.timeline.no = cluster.timeline_max.no + 15;
    ACCEPTED(&cluster, reserve);
    CU_ASSERT(cluster_gave_out(&cluster, reserve.reserve.timeline));
    reserve.reserve.timeline.no = elect_again(&cluster, B, reserve.reserve.timeline).no + 1;
    ACCEPTED(&cluster, reserve);
    CU_ASSERT_FALSE(cluster_gave_out(&cluster, reserve.reserve.timeline));
}

/* A node that comes back needs its WAL. */
static void the_slots_of_the_others_stay_from_format_2_on(void)
{
    static struct cluster cluster;

    for (uint32_t format = 1; format <= 2; format++) {
        agreed_four(&cluster, 1);
        cluster.format = format;
        struct command begin = agreed_begin_anew(&cluster, B, epoch_next(cluster.epoch, 7));
        begin.format = format;
        ACCEPTED(&cluster, begin);
        CU_ASSERT_EQUAL(cluster.removed_count > 0, format == 1);
    }
}

static const struct unit_test tests[] = {
    { "the slots of the others stay from format 2 on", the_slots_of_the_others_stay_from_format_2_on },
    { "one fenced node remains", one_fenced_node_remains },
    { "two beginnings have different timelines", two_beginnings_have_different_timelines },
    { "one epoch prevails", one_epoch_prevails },
    { "an epoch never comes back", an_epoch_never_comes_back },
    { "an epoch can be left out", an_epoch_can_be_left_out },
    { "WAL of another new epoch counts", wal_of_another_new_epoch_counts },
};
const struct unit_suite suite_cluster_epoch = UNIT_SUITE("cluster_epoch", tests);
