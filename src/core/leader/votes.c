/* votes.c - see votes.h. Sets of members are masks by index in cluster->members. */
#include "core/leader/votes.h"

_Static_assert(MEMBERS_MAX <= 32, "a set of members has a bit for each member");

static uint32_t votes_count(uint32_t set)
{
    uint32_t count = 0;

    for (; set != 0; set &= set - 1)
        count++;
    return count;
}

/*
 * How bad these voters are: the lower, the better. First, a voter that is gone is useless. Second, the setting `vote`
 * counts. Then, one location should not have many votes. Last, a witness is a better voter than a data node, since its
 * host never becomes the primary's. An untrusted one is a worse voter, and such voters should never be a majority.
 */
static uint32_t votes_cost(const struct cluster *cluster, uint32_t voters, uint32_t gone)
{
    static const uint32_t reluctance[] = { [VOTE_VOTER] = 0, [VOTE_AUTOMATIC] = 1, [VOTE_LEARNER] = 2 };
    uint32_t unwanted = 0, together = 0, data = 0, untrusted = 0;

    if (votes_count(voters) == 1)
        return cluster->members[__builtin_ctz(voters)].node_id != cluster->primary.node_id;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        if (!(voters >> i & 1))
            continue;
        unwanted += reluctance[cluster->members[i].replication.vote];
        data += cluster->members[i].kind == NODE_DATA;
        untrusted += cluster->members[i].keys.untrusted;
        for (uint32_t j = 0; j < i; j++)
            together += (voters >> j & 1) && strcmp(cluster->members[i].location, cluster->members[j].location) == 0;
    }
    unwanted += votes_count(voters & gone) * 2 * MEMBERS_MAX;
    unwanted += 2 * untrusted > votes_count(voters) ? MEMBERS_MAX : 0;
    return (unwanted * MEMBERS_MAX * MEMBERS_MAX + together) * 2 * MEMBERS_MAX + data + 2 * untrusted;
}

static bool votes_have_majority(uint32_t voters, uint32_t here)
{
    return votes_count(voters & here) > votes_count(voters) / 2;
}

static bool votes_can_elect(const struct cluster *cluster, uint32_t voters)
{
    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (voters >> i & 1 && !cluster->members[i].keys.untrusted)
            return true;
    return false;
}

/*
 * Adds the best of these members to the voters, or takes the worst of them away. The primary keeps its vote if it can.
 * A vote stays while the others would have no majority without it: an operator may remove a member that is needed now.
 */
static struct votes_change votes_choose(const struct cluster *cluster, uint32_t voters, uint32_t among, uint32_t here,
                                        uint32_t gone)
{
    struct votes_change change = { 0 };
    uint32_t least = UINT32_MAX;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *member = &cluster->members[i];
        if (!(among >> i & 1) || (votes_have_majority(voters, here) && !votes_have_majority(voters ^ 1u << i, here)))
            continue;
        bool votes = !(voters >> i & 1);
        if (votes_can_elect(cluster, voters & here) && !votes_can_elect(cluster, (voters ^ 1u << i) & here))
            continue;
        uint32_t cost = 2 * votes_cost(cluster, voters ^ 1u << i, gone) + (member->node_id == cluster->primary.node_id);
        if (cost < least)
            change = (struct votes_change){ member->node_id, votes };
        least = cost < least ? cost : least;
    }
    return change;
}

/* The learner that would make the voters better in the place of one of them. It gets its vote before that one leaves.
 */
static struct votes_change votes_exchange(const struct cluster *cluster, uint32_t voters, uint32_t learners,
                                          uint32_t gone)
{
    struct votes_change change = { 0 };
    uint32_t least = votes_cost(cluster, voters, gone);

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        for (uint32_t j = 0; j < cluster->member_count; j++) {
            if (!(learners >> i & 1) || !(voters >> j & 1))
                continue;
            uint32_t cost = votes_cost(cluster, (voters | 1u << i) & ~(1u << j), gone);
            if (cost < least)
                change = (struct votes_change){ cluster->members[i].node_id, true };
            least = cost < least ? cost : least;
        }
    }
    return change;
}

struct votes_change votes_find_change(const struct cluster *cluster, uint32_t here, uint32_t gone)
{
    uint32_t registered = 0, voters = 0, leaving = 0;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        registered |= (uint32_t)cluster->members[i].registered << i;
        voters |= (uint32_t)cluster->members[i].voter << i;
        leaving |= (uint32_t)cluster->members[i].being_removed << i;
    }
    registered &= ~leaving;
    gone |= leaving;
    uint32_t learners = registered & here & ~voters;
    uint32_t count = votes_count(voters);
    /* A member that is briefly away neither gets a vote, nor costs another member its vote. A removal does not wait for
     * one to return. */
    uint32_t least = cluster_voters_wanted(cluster, learners | (voters & ~gone));
    uint32_t most = leaving ? least : cluster_voters_wanted(cluster, registered & ~gone);
    uint32_t kept = votes_count(voters & ~leaving) >= VOTERS_MIN ? VOTERS_MIN : 1;
    most = most < kept ? kept : most;
    if (count < least)
        return votes_choose(cluster, voters, learners, here, gone);
    if (count > most || (count % 2 == 0 && (voters & gone)))
        return votes_choose(cluster, voters, voters, here, gone);
    return count % 2 == 0 ? (struct votes_change){ 0 } : votes_exchange(cluster, voters, learners, gone);
}
