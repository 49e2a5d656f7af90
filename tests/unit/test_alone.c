/*
 * test_alone.c - a node that holds the only vote trusts itself only while it was not away, or after it has heard the
 * other data node.
 */
#include "agreed_steps.h"
#include "core/leader/alone.h"
#include "member/parts.h"

#define SECOND INT64_C(1000000)
#define AWAY_US (10 * SECOND) /* longer than lease_ttl, and a turn */

struct two {
    struct cluster cluster;
    struct alone alone;
    struct report report;
    struct peer_report peers[MEMBERS_MAX];
    int64_t now_us;
};

/* A and B, of which A votes; A's daemon has just started, and its HELLO is applied. */
static void begin_two(struct two *two)
{
    memset(two, 0, sizeof *two);
    agreed_found(&two->cluster);
    agreed_grow(&two->cluster, B);
    ACCEPTED(&two->cluster, agreed_voter(&two->cluster, B, false));
    two->now_us = 1000 * SECOND;
}

static void answers(struct two *two, bool here)
{
    const struct member *member = cluster_member(&two->cluster, B);

    two->report =
        (struct report){ .node_id = B, .raft_id = member->raft_id, .start_no = member->start_no, .hello = true };
    two->peers[member - two->cluster.members].report = here ? &two->report : NULL;
}

static bool waits_after(struct two *two, int64_t pause_us, bool hello, int64_t guard_until_us)
{
    two->now_us += pause_us;
    alone_observe(&two->alone, &two->cluster, A, hello, two->peers, guard_until_us, two->now_us);
    return alone_must_wait(&two->alone, &two->cluster, A, two->now_us);
}

static void it_waits_for_the_other_node(void)
{
    static struct two two;

    begin_two(&two);
    CU_ASSERT_TRUE(waits_after(&two, 0, true, 0));
    CU_ASSERT_TRUE(waits_after(&two, 3600 * SECOND, true, 0));
    CU_ASSERT(alone_find_missing(&two.alone, &two.cluster, A, two.peers, two.now_us)->node_id == B);
    answers(&two, true);
    CU_ASSERT_FALSE(waits_after(&two, SECOND, true, 0));
    answers(&two, false); /* the other node is lost while this one is there */
    for (int i = 0; i < 100; i++)
        CU_ASSERT_FALSE(waits_after(&two, SECOND, true, 0));
    CU_ASSERT_TRUE(waits_after(&two, AWAY_US, true, 0)); /* its host stood still */
}

/* A has stalled, and reads a report of B that may have waited in the socket since before a promotion. */
static void begin_after_stall(struct two *two)
{
    begin_two(two);
    answers(two, true);
    CU_ASSERT_FALSE(waits_after(two, 0, true, 0));
    CU_ASSERT_FALSE(two->alone.asks);
    CU_ASSERT_TRUE(waits_after(two, AWAY_US, true, 0));
}

static struct lease_reply ask_and_answer(struct two *two)
{
    struct lease_voter voter = { 0 };
    struct lease_ask ask = { 0 };

    CU_ASSERT_TRUE(alone_ask(&two->alone, A, 1, two->now_us, &ask));
    CU_ASSERT_FALSE(alone_ask(&two->alone, A, 1, two->now_us + 1, &ask));
    const struct lease_reply reply = lease_voter_answer(&voter, &two->cluster, B, true, &ask, 1);
    CU_ASSERT_FALSE(reply.granted);
    two->peers[cluster_member(&two->cluster, B) - two->cluster.members].answered_for_us =
        alone_read_answer(&two->alone, 1, &reply);
    return reply;
}

static void reports_from_before_a_stall_prove_nothing(void)
{
    static struct two two;

    begin_after_stall(&two);
    for (int i = 0; i < 60; i++)
        CU_ASSERT_TRUE(waits_after(&two, SECOND, true, 0));
    CU_ASSERT_PTR_NOT_NULL(alone_find_missing(&two.alone, &two.cluster, A, two.peers, two.now_us));
    struct lease_reply reply = ask_and_answer(&two);
    CU_ASSERT_TRUE(waits_after(&two, AWAY_US, true, 0));      /* the answer has waited in another stall */
    CU_ASSERT(alone_read_answer(&two.alone, 2, &reply) == 0); /* another start has asked */
    reply.round++;
    CU_ASSERT(alone_read_answer(&two.alone, 1, &reply) == 0); /* nobody has asked that */
    reply.round = 7;
    CU_ASSERT(alone_read_answer(&two.alone, 1, &reply) == 0); /* an ordinary renewal */
}

static void one_answer_ends_the_wait(void)
{
    static struct two two;

    for (int64_t turn_us = 0; turn_us <= 2 * SECOND; turn_us += SECOND) {
        begin_after_stall(&two);
        (void)ask_and_answer(&two);
        CU_ASSERT_FALSE(waits_after(&two, turn_us, true, 0));
        CU_ASSERT_FALSE(two.alone.asks);
    }
}

static void a_setting_turns_it_off(void)
{
    static struct two two;

    begin_two(&two);
    CU_ASSERT_TRUE(waits_after(&two, 0, true, 0));
    two.cluster.policy.start_alone = START_ALONE_YES;
    CU_ASSERT_FALSE(waits_after(&two, SECOND, true, 0));
    two.cluster.policy.start_alone = START_ALONE_ASK; /* it stays sure of itself */
    CU_ASSERT_FALSE(waits_after(&two, SECOND, true, 0));
    CU_ASSERT_TRUE(waits_after(&two, AWAY_US, true, 0));
}

static void an_operator_ends_one_wait(void)
{
    static struct two two;

    begin_two(&two);
    CU_ASSERT_TRUE(waits_after(&two, 0, true, 0));
    alone_make_sure(&two.alone, &two.cluster, two.now_us);
    for (int i = 0; i < 100; i++)
        CU_ASSERT_FALSE(waits_after(&two, SECOND, true, 0));
    CU_ASSERT_TRUE(waits_after(&two, AWAY_US, true, 0));
}

/* The daemon restarts beside a running primary, whose lease has not ended. */
static void a_restarted_daemon_finds_the_guard(void)
{
    static struct two two;

    begin_two(&two);
    int64_t until_us = two.now_us + 2 * SECOND;
    (void)waits_after(&two, 0, false, until_us);
    CU_ASSERT_FALSE(waits_after(&two, SECOND, true, 0));
    begin_two(&two);
    (void)waits_after(&two, 0, false, until_us);
    CU_ASSERT_TRUE(waits_after(&two, 2 * SECOND, true, 0));
}

/* Before HELLO is applied, the state may be of a time when there was no other data node. */
static void an_old_state_proves_nothing(void)
{
    static struct two two;
    static struct cluster now;

    begin_two(&two);
    now = two.cluster;
    agreed_found(&two.cluster);
    (void)waits_after(&two, 0, false, 0);
    two.cluster = now;
    CU_ASSERT_TRUE(waits_after(&two, SECOND / 10, true, 0));
}

static void others_decide_together(void)
{
    static struct two two;

    begin_two(&two);
    ACCEPTED(&two.cluster, agreed_voter(&two.cluster, B, true));
    CU_ASSERT_FALSE(waits_after(&two, 0, true, 0));
    agreed_found(&two.cluster);
    CU_ASSERT_FALSE(waits_after(&two, AWAY_US, true, 0));
    agreed_grow(&two.cluster, W); /* no other node has data */
    ACCEPTED(&two.cluster, agreed_voter(&two.cluster, W, false));
    CU_ASSERT_FALSE(waits_after(&two, AWAY_US, true, 0));
}

/* After its HELLO, B may know of a data directory and a registration that A's log lacks. Before, it proposes none. */
static void a_node_counts_once_it_has_said_hello(void)
{
    static struct two two;

    agreed_found(&two.cluster);
    ACCEPTED(&two.cluster, agreed_join(&two.cluster, B));
    CU_ASSERT_FALSE(waits_after(&two, AWAY_US, true, 0));
    ACCEPTED(&two.cluster, agreed_hello(&two.cluster, B, 1));
    CU_ASSERT_TRUE(waits_after(&two, AWAY_US, true, 0));
}

/* A's daemon has just started in a pause, and B is silent. Whether A waits for B once its server is in this state. */
static bool waits_in_a_pause(enum pg_state state)
{
    static struct two two;
    static struct manager manager;

    begin_two(&two);
    ACCEPTED(&two.cluster, agreed_pause(&two.cluster, A, PAUSE_ON));
    memset(&manager, 0, sizeof manager);
    manager.cluster = two.cluster;
    manager.config.self = *cluster_member(&two.cluster, A);
    manager.node.node_id = manager.lead.node_id = A;
    manager.node.raft_id = manager.lead.raft_id = manager.config.self.raft_id;
    manager.node.hello = manager.node.guard_alive = true;
    manager.node.guard_mode = WISH_PAUSED;
    manager_link_leader(&manager, two.now_us);
    manager.node.pg.state = state;
    manager_link_leader(&manager, two.now_us + SECOND);
    return manager_find_awaited(&manager, two.now_us + SECOND) != NULL;
}

/* The guard is paused after a boot, too. Only a primary that still runs shows that the host was not away. */
static void a_pause_proves_nothing(void)
{
    CU_ASSERT_TRUE(waits_in_a_pause(PG_STOPPED));
    CU_ASSERT_TRUE(waits_in_a_pause(PG_STANDBY));
    CU_ASSERT_FALSE(waits_in_a_pause(PG_PRIMARY));
}

static const struct unit_test tests[] = {
    { "reports from before a stall prove nothing", reports_from_before_a_stall_prove_nothing },
    { "one answer ends the wait, also on a slow host", one_answer_ends_the_wait },
    { "an operator ends one wait, and not the next", an_operator_ends_one_wait },
    { "after an absence it waits for the other node", it_waits_for_the_other_node },
    { "the other node counts once it has said hello", a_node_counts_once_it_has_said_hello },
    { "a pause proves nothing", a_pause_proves_nothing },
    { "a setting turns this off", a_setting_turns_it_off },
    { "a restarted daemon finds the guard's deadline", a_restarted_daemon_finds_the_guard },
    { "an old state proves nothing", an_old_state_proves_nothing },
    { "it concerns a single vote beside other data nodes", others_decide_together },
};
const struct unit_suite suite_alone = UNIT_SUITE("alone", tests);
