/*
 * test_votes.c - which member gets a vote, and which one loses it: over all small clusters, and in the cases that the
 * rules were made for. R11.
 */
#include "core/leader/votes.h"
#include "unit.h"

#define SMALL 5u /* members in the test of all clusters */
#define CHANGES_MAX 12u

struct votes_case {
    struct cluster cluster;
    uint32_t here, gone;
};

/* The last member is a witness. Each member is in its own location, or all are in one. */
static void votes_begin(struct votes_case *one, uint32_t members, uint32_t voters, bool apart)
{
    memset(one, 0, sizeof *one);
    one->cluster.member_count = members;
    one->cluster.policy.voters_max = 5;
    one->cluster.primary.node_id = 1;
    for (uint32_t i = 0; i < members; i++) {
        struct member *member = &one->cluster.members[i];
        member->node_id = (int32_t)i + 1;
        member->registered = true;
        member->voter = voters >> i & 1;
        member->kind = i + 1 == members ? NODE_WITNESS : NODE_DATA;
        (void)snprintf(member->location, sizeof member->location, "site%u", apart ? i : 0);
    }
    one->here = (1u << members) - 1;
}

static void votes_lose(struct votes_case *one, uint32_t members)
{
    one->here &= ~members;
    one->gone |= members;
}

static uint32_t votes_now(const struct votes_case *one)
{
    uint32_t voters = 0;

    for (uint32_t i = 0; i < one->cluster.member_count; i++)
        voters |= (uint32_t)one->cluster.members[i].voter << i;
    return voters;
}

static uint32_t votes_leaving(const struct votes_case *one)
{
    uint32_t leaving = 0;

    for (uint32_t i = 0; i < one->cluster.member_count; i++)
        leaving |= (uint32_t)one->cluster.members[i].being_removed << i;
    return leaving;
}

static uint32_t count(uint32_t set)
{
    return (uint32_t)__builtin_popcount(set);
}

/* Carries out the changes that are due, until none is. */
static void votes_settle(struct votes_case *one)
{
    uint32_t changes = 0;

    for (;;) {
        struct votes_change change = votes_find_change(&one->cluster, one->here, one->gone);
        if (change.node_id == 0)
            return;
        CU_ASSERT_FATAL(++changes <= CHANGES_MAX);
        uint32_t before = votes_now(one), bit = 1u << (change.node_id - 1);
        bool majority = count(before & one->here) > count(before) / 2;
        one->cluster.members[change.node_id - 1].voter = change.votes;
        uint32_t after = votes_now(one);
        CU_ASSERT_FATAL((before ^ after) == bit);
        CU_ASSERT_FATAL(!change.votes || (one->here & bit));
        CU_ASSERT_FATAL(after != 0 && (count(before) < 3 || count(after) >= 3 || votes_leaving(one)));
        /* No change costs the majority that it needs itself. */
        CU_ASSERT_FATAL(!majority || count(after & one->here) > count(after) / 2);
    }
}

/*
 * All clusters of up to five members, with all sets of voters. Each member reports, has just become silent, or has been
 * gone for long.
 */
static void all_small_clusters(void)
{
    struct votes_case one;

    for (uint32_t members = 1; members <= SMALL; members++)
        for (uint32_t voters = 1; voters < 1u << members; voters++)
            for (uint32_t here = 0; here < 1u << members; here++)
                for (uint32_t gone = 0; gone < 1u << members; gone++) {
                    if (here & gone)
                        continue;
                    votes_begin(&one, members, voters, here & 1);
                    one.here = here;
                    one.gone = gone;
                    votes_settle(&one);
                    uint32_t now = votes_now(&one), all = (1u << members) - 1;
                    if ((here | gone) != all || count(voters & here) <= count(voters) / 2)
                        continue;
                    CU_ASSERT_FATAL(count(now) % 2 == 1);
                    /* A member that is gone votes only where no other could. */
                    CU_ASSERT_FATAL(!(now & gone) || (here & ~now) == 0);
                    CU_ASSERT_FATAL(count(now) != 1 || members < 3 || count(here) < 3);
                }
}

/*
 * Again all of them, and an operator removes each member but the primary. It always loses its vote, also if the others
 * have only just become silent.
 */
static void each_member_can_be_removed(void)
{
    struct votes_case one;

    for (uint32_t members = 2; members <= SMALL; members++)
        for (uint32_t voters = 1; voters < 1u << members; voters++)
            for (uint32_t here = 1; here < 1u << members; here += 2) /* the primary is there */
                for (uint32_t both = 1 << SMALL; both < members << SMALL; both++) {
                    uint32_t removed = both >> SMALL, gone = both & ((1u << members) - 1) & ~here;
                    votes_begin(&one, members, voters, false);
                    one.here = here;
                    one.gone = gone;
                    one.cluster.members[removed].being_removed = true;
                    votes_settle(&one);
                    if (count(voters & here) <= count(voters) / 2)
                        continue;
                    CU_ASSERT_FATAL(!(votes_now(&one) >> removed & 1));
                    CU_ASSERT_FATAL(count(votes_now(&one)) % 2 == 1);
                }
}

/* The witness is down when the operator removes the standby. The primary keeps a majority. */
static void a_removal_waits_for_no_silent_voter(void)
{
    struct votes_case one;

    votes_begin(&one, 3, 7, false);
    one.here = 3;
    one.cluster.members[1].being_removed = true;
    struct votes_change change = votes_find_change(&one.cluster, one.here, one.gone);
    CU_ASSERT(change.node_id == 3 && !change.votes);
    votes_settle(&one);
    CU_ASSERT_EQUAL(votes_now(&one), 1);
}

/* Five data nodes lose three hosts, one after the other. The last two still have a majority. */
static void three_of_five_fail(void)
{
    struct votes_case one;

    votes_begin(&one, 5, 0x1f, false);
    one.cluster.members[4].kind = NODE_DATA;
    votes_settle(&one);
    CU_ASSERT_EQUAL(votes_now(&one), 0x1f);
    for (uint32_t lost = 0; lost < 3; lost++) {
        votes_lose(&one, 1u << lost);
        one.cluster.primary.node_id = (int32_t)lost + 2;
        uint32_t voters = votes_now(&one);
        CU_ASSERT_TRUE(count(voters & one.here) > count(voters) / 2);
        votes_settle(&one);
    }
    CU_ASSERT_EQUAL(count(votes_now(&one)), 3);
    one.here = 0x1f;
    one.gone = 0;
    votes_settle(&one);
    CU_ASSERT_EQUAL(votes_now(&one), 0x1f);
}

static void the_last_two_of_three_keep_three_votes(void)
{
    struct votes_case one;

    votes_begin(&one, 3, 7, false);
    votes_lose(&one, 4);
    votes_settle(&one);
    CU_ASSERT_EQUAL(votes_now(&one), 7);
}

/* A data node took the place of the witness. */
static void a_witness_gets_its_vote_back(void)
{
    struct votes_case one;

    votes_begin(&one, 4, 0xb, false);
    votes_lose(&one, 8);
    votes_settle(&one);
    CU_ASSERT_EQUAL(votes_now(&one), 7);
    one.here = 0xf;
    one.gone = 0;
    votes_settle(&one);
    CU_ASSERT(count(votes_now(&one)) == 3 && (votes_now(&one) & 9) == 9);
}

/* Two sites with two nodes each, and a witness at a third one. */
static void votes_are_spread_over_locations(void)
{
    struct votes_case one;

    votes_begin(&one, 5, 7, true);
    one.cluster.policy.voters_max = 3;
    (void)text_copy(one.cluster.members[1].location, NAME_SIZE, "site0");
    (void)text_copy(one.cluster.members[3].location, NAME_SIZE, "site2");
    votes_settle(&one);
    CU_ASSERT(count(votes_now(&one) & 3) == 1 && count(votes_now(&one) & 0xc) == 1 && votes_now(&one) & 0x10);
}

/* The vote of two data nodes is the primary's, and follows it: first both vote, then the new primary alone. */
static void of_two_the_primary_votes(void)
{
    struct votes_case one;
    struct votes_change change;

    votes_begin(&one, 2, 3, false);
    one.cluster.members[1].kind = NODE_DATA;
    votes_settle(&one);
    CU_ASSERT_EQUAL(votes_now(&one), 1);
    votes_lose(&one, 2);
    votes_settle(&one);
    CU_ASSERT_EQUAL(votes_now(&one), 1);
    one.here = 3;
    one.gone = 0;
    one.cluster.primary.node_id = 2;
    change = votes_find_change(&one.cluster, one.here, one.gone);
    CU_ASSERT(change.node_id == 2 && change.votes);
    votes_settle(&one);
    CU_ASSERT_EQUAL(votes_now(&one), 2);
}

/* The third member was just admitted and is silent for a moment: two voters wait for it, but not for ever. */
static void a_member_that_is_briefly_away_changes_nothing(void)
{
    struct votes_case one;

    votes_begin(&one, 3, 3, false);
    one.here = 3;
    votes_settle(&one);
    CU_ASSERT_EQUAL(votes_now(&one), 3);
    one.gone = 4;
    votes_settle(&one);
    CU_ASSERT_EQUAL(votes_now(&one), 1);
    one.gone = 0;
    one.here = 7;
    votes_settle(&one);
    CU_ASSERT_EQUAL(votes_now(&one), 7);
    one.cluster.members[2].registered = one.cluster.members[2].voter = false;
    votes_settle(&one);
    CU_ASSERT_EQUAL(votes_now(&one), 1);
}

/* All values of `vote` on five members, of which any one may be gone. */
static void the_setting_vote_counts_after_the_majority(void)
{
    static struct votes_case one;

    for (uint32_t wishes = 0; wishes < 3 * 3 * 3 * 3 * 3 * (SMALL + 1); wishes++) {
        uint32_t with[3] = { 0 }, rest = wishes;
        votes_begin(&one, SMALL, wishes % 2 ? 0x1f : 0x07, false);
        for (uint32_t i = 0; i < SMALL; i++, rest /= 3) {
            one.cluster.members[i].replication.vote = (enum vote_wish)(rest % 3);
            with[rest % 3] |= 1u << i;
        }
        votes_lose(&one, 1u << rest & one.here);
        votes_settle(&one);
        uint32_t voters = votes_now(&one), willing = one.here & ~with[VOTE_LEARNER];
        CU_ASSERT_FATAL(count(voters) == (count(willing) == 5 ? 5 : 3) && !(voters & one.gone));
        CU_ASSERT_FATAL(!(voters & with[VOTE_LEARNER]) || !(willing & ~voters));
        CU_ASSERT_FATAL(!(voters & ~with[VOTE_VOTER]) || !(with[VOTE_VOTER] & one.here & ~voters));
    }
}

static const struct unit_test tests[] = {
    { "over all small clusters, each change is sound and the changes end", all_small_clusters },
    { "each member can be removed", each_member_can_be_removed },
    { "a removal waits for no silent voter", a_removal_waits_for_no_silent_voter },
    { "two of five nodes have a majority after three failures", three_of_five_fail },
    { "the last two of three keep three votes", the_last_two_of_three_keep_three_votes },
    { "a witness gets its vote back", a_witness_gets_its_vote_back },
    { "votes are spread over locations", votes_are_spread_over_locations },
    { "the setting vote counts after the majority", the_setting_vote_counts_after_the_majority },
    { "of two data nodes the primary alone votes", of_two_the_primary_votes },
    { "a member that is briefly away changes nothing", a_member_that_is_briefly_away_changes_nothing },
};
const struct unit_suite suite_votes = UNIT_SUITE("votes", tests);
