/* test_departure.c - the host of the primary shuts down: for what its daemon waits before it ends, and for how long. */
#include "daemon/departure.h"

#include "agreed_members.h"
#include "member/private.h"
#include "unit.h"

#define SECOND INT64_C(1000000)
#define NOW (100 * SECOND)

static uint32_t turns;

static void keep_waiting(struct request *request)
{
    (void)request;
    turns++;
}

/* The hosts of all nodes shut down together, as at a power cut with a UPS. The switchover never ends. */
static void a_primary_without_a_leader_stops(void)
{
    static const struct request_kind kind = { .name = "switchover", .step = keep_waiting };
    static struct manager manager;
    static struct settings settings;
    struct crank crank = { 0 };
    static const struct control control = { .manager = &manager };
    struct departure departure = {
        .settings = &settings,
        .manager = &manager,
        .crank = &crank,
        .step = DEPARTURE_HAND_OVER,
        .request = { .kind = &kind,
                     .control = &control,
                     .open = true,
                     .begun_us = NOW,
                     .told_us = NOW,
                     .timeout_ms = 20000 },
    };

    agreed_four(&manager.cluster, 1);
    manager.node.node_id = settings.node_id = manager.cluster.primary.node_id;
    manager.node.pg.state = PG_PRIMARY;
    departure_turn(&departure, NOW);
    manager.lead.leaderless_since_us = NOW;
    departure_turn(&departure, NOW + SECOND / 2);
    CU_ASSERT(departure.step == DEPARTURE_HAND_OVER && turns == 2);
    departure_turn(&departure, NOW + SECOND);
    CU_ASSERT(departure.step == DEPARTURE_STOP && manager.node.host_stops);
}

/* A shuts down, and B is the new primary. So far, A has the only vote. */
static struct departure open_pair(struct manager *manager, struct crank *crank)
{
    static struct settings settings = { .node_id = A };
    struct cluster *cluster = &manager->cluster;

    *manager = (struct manager){ 0 };
    agreed_found(cluster);
    agreed_grow(cluster, B);
    agreed_grow(cluster, W); /* it proposes, and has no vote */
    ACCEPTED(cluster, agreed_voter(cluster, W, false));
    ACCEPTED(cluster, agreed_voter(cluster, B, false));
    ACCEPTED(cluster, agreed_add(cluster, REQUIREMENT(1, B)));
    ACCEPTED(cluster, agreed_end(cluster));
    ACCEPTED(cluster, agreed_switchover(cluster, B));
    ACCEPTED(cluster, agreed_elect_over(cluster, B, REQUIREMENT(1, A)));
    ACCEPTED(cluster, agreed_promoted(cluster));
    manager->node.node_id = A;
    manager->node.raft_id = cluster_member(cluster, A)->raft_id;
    manager->peers[0] = (struct received_report){ .raft_id = cluster_member(cluster, B)->raft_id, .at_us = NOW };
    manager->lead.raft = (struct raft_status){
        .server_count = 2,
        .servers = { { .raft_id = cluster_member(cluster, A)->raft_id, .role = RAFT_ROLE_VOTER },
                     { .raft_id = cluster_member(cluster, B)->raft_id, .role = RAFT_ROLE_LEARNER } },
    };
    return (struct departure){
        .settings = &settings, .manager = manager, .crank = crank, .step = DEPARTURE_VOTE, .since_us = NOW
    };
}

/* Without A, nobody could grant B a lease. So A goes on until B has a majority in the members table and in Raft. */
static void the_last_voter_stays(void)
{
    static struct manager manager;
    struct crank crank = { 0 };
    struct departure departure = open_pair(&manager, &crank);

    departure_turn(&departure, NOW);
    CU_ASSERT_EQUAL(departure.step, DEPARTURE_VOTE);
    manager.lead.raft.servers[1].role = RAFT_ROLE_VOTER;
    ACCEPTED(&manager.cluster, agreed_voter(&manager.cluster, B, true));
    departure_turn(&departure, NOW);
    ACCEPTED(&manager.cluster, agreed_voter(&manager.cluster, A, false));
    departure_turn(&departure, NOW);
    CU_ASSERT_EQUAL(departure.step, DEPARTURE_VOTE);
    manager.lead.raft.servers[0].role = RAFT_ROLE_LEARNER;
    departure_turn(&departure, NOW);
    CU_ASSERT_EQUAL(departure.step, DEPARTURE_RELEASE);
}

/* The vote may never move, and the new primary may shut down as well. */
static void the_last_voter_does_not_stay_for_ever(void)
{
    static struct manager manager;
    struct crank crank = { 0 };
    struct departure departure = open_pair(&manager, &crank);

    for (int64_t age_us = 0; age_us <= 16 * SECOND; age_us += 16 * SECOND) {
        departure.step = DEPARTURE_VOTE;
        departure.since_us = NOW - age_us;
        departure_turn(&departure, NOW);
        CU_ASSERT_EQUAL(departure.step, age_us == 0 ? DEPARTURE_VOTE : DEPARTURE_RELEASE);
    }
    departure.step = DEPARTURE_VOTE;
    departure.since_us = NOW;
    manager.peers[0].at_us = NOW - 10 * SECOND;
    departure_turn(&departure, NOW);
    CU_ASSERT_EQUAL(departure.step, DEPARTURE_RELEASE);
}

static const struct unit_test tests[] = {
    { "a primary without a Raft leader stops in good order", a_primary_without_a_leader_stops },
    { "the last voter stays until the new primary has a majority", the_last_voter_stays },
    { "the last voter does not stay for ever", the_last_voter_does_not_stay_for_ever },
};
const struct unit_suite suite_departure = UNIT_SUITE("departure", tests);
