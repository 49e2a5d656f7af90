/*
 * test_cluster_removal.c - REMOVE: a member goes only after the log needs it for no commit, lease or decision, and no
 * order of the steps leads around that.
 */
#include "agreed_members.h"
#include "agreed_settings.h"

static struct command ask_removal(const struct cluster *cluster, int32_t node_id)
{
    return agreed_remove(cluster, node_id, false);
}

static struct command finish_removal(const struct cluster *cluster, int32_t node_id)
{
    return agreed_remove(cluster, node_id, true);
}

static void require(struct cluster *cluster, struct requirement requirement)
{
    ACCEPTED(cluster, agreed_add(cluster, requirement));
    ACCEPTED(cluster, agreed_end(cluster));
}

static void a_member_goes_after_its_duties(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 1);
    REFUSED(&cluster, finish_removal(&cluster, B));
    ACCEPTED(&cluster, ask_removal(&cluster, B));
    NOTHING(&cluster, ask_removal(&cluster, B));
    REFUSED(&cluster, finish_removal(&cluster, B)); /* it votes, and may hold commits */
    ACCEPTED(&cluster, agreed_voter(&cluster, B, false));
    REFUSED(&cluster, finish_removal(&cluster, B));
    ACCEPTED(&cluster, agreed_add(&cluster, REQUIREMENT(1, C)));
    REFUSED(&cluster, finish_removal(&cluster, B)); /* the older requirement still names it */
    ACCEPTED(&cluster, agreed_end(&cluster));
    struct command late = finish_removal(&cluster, B), hello = agreed_hello(&cluster, B, 2);
    ACCEPTED(&cluster, late);
    CU_ASSERT_PTR_NULL(cluster_member(&cluster, B));
    CU_ASSERT(cluster.member_count == 3 && cluster.members[1].node_id == C && cluster.members[2].node_id == W);
    CU_ASSERT_EQUAL(cluster.records[(cluster.record_count - 1) % RECORDS_MAX].kind, RECORD_STANDBY_UNREGISTER);
    REFUSED(&cluster, late);
    REFUSED(&cluster, hello);
}

/* Whatever the members' duties are: the last step comes through exactly where the member has none left. */
static void no_needed_member_goes_over_all_small_states(void)
{
    const int32_t nodes[] = { A, B, C, W };

    for (uint32_t bits = 0; bits < 64; bits++) {
        for (size_t i = 0; i < ARRAY_LEN(nodes); i++) {
            struct cluster cluster;
            bool asked = bits & 1, votes = bits & 2, required = bits & 4, older = bits & 8, fenced = bits & 16,
                 paused = bits & 32;
            int32_t node = nodes[i];
            agreed_four(&cluster, 0);
            bool data = node == B || node == C;
            int32_t other = node == B ? C : B;
            if (asked && node != A)
                ACCEPTED(&cluster, ask_removal(&cluster, node));
            if (!votes && node != A)
                ACCEPTED(&cluster, agreed_voter(&cluster, node, false));
            if (older && data)
                require(&cluster, REQUIREMENT(1, node));
            ACCEPTED(&cluster, agreed_add(&cluster, required && data ? REQUIREMENT(1, node) : REQUIREMENT(1, other)));
            if (paused)
                ACCEPTED(&cluster, agreed_pause(&cluster, A, PAUSE_ON));
            else if (fenced)
                agreed_do_fence(&cluster);
            bool free_to_go = asked && !votes && node != A && !(data && (required || older));
            struct command command = finish_removal(&cluster, node);
            CU_ASSERT_EQUAL(agreed_apply(&cluster, &command) == APPLY_OK, free_to_go);
        }
    }
}

static void the_primary_stays(void)
{
    struct cluster cluster;
    char reason[TEXT_SIZE];

    agreed_four(&cluster, 1);
    struct command command = ask_removal(&cluster, A);
    CU_ASSERT(cluster_apply(&cluster, &command, reason) == APPLY_REFUSED);
    CU_ASSERT_PTR_NOT_NULL(strstr(reason, "is the primary: run \"rmctl switchover\""));
}

static void none_begins_during_an_operation(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 1);
    ACCEPTED(&cluster, agreed_switchover(&cluster, B));
    REFUSED(&cluster, ask_removal(&cluster, C));
    agreed_four(&cluster, 1);
    agreed_do_fence(&cluster);
    REFUSED(&cluster, ask_removal(&cluster, C));
}

/* Otherwise all commits would wait for ever. */
static void strict_durability_keeps_its_standbys(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 1);
    cluster.policy.durability = DURABILITY_STRICT;
    ACCEPTED(&cluster, ask_removal(&cluster, W));
    ACCEPTED(&cluster, ask_removal(&cluster, B));
    REFUSED(&cluster, ask_removal(&cluster, C)); /* B does not count any more */
    cluster.policy.durability = DURABILITY_QUORUM;
    ACCEPTED(&cluster, ask_removal(&cluster, C));
}

static struct command change_durability(const struct cluster *cluster, enum durability durability, uint32_t count)
{
    struct command command = agreed_policy(cluster);

    command.policy.policy.durability = durability;
    command.policy.policy.synchronous_count = count;
    return command;
}

/* Otherwise the new settings would need the member that leaves, and its removal would never end. */
static void strict_durability_waits_for_a_removal(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 1);
    ACCEPTED(&cluster, ask_removal(&cluster, B));
    REFUSED(&cluster, change_durability(&cluster, DURABILITY_STRICT, 2));
    ACCEPTED(&cluster, change_durability(&cluster, DURABILITY_QUORUM, 2));
    REFUSED(&cluster, change_durability(&cluster, DURABILITY_STRICT, 2));
    ACCEPTED(&cluster, change_durability(&cluster, DURABILITY_STRICT, 1));
    REFUSED(&cluster, change_durability(&cluster, DURABILITY_STRICT, 2));
    ACCEPTED(&cluster, agreed_voter(&cluster, B, false));
}

/* The member may have the only copy of a commit. A failover elects it all the same, and then it stays. */
static void a_member_that_is_elected_stays(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 1);
    ACCEPTED(&cluster, ask_removal(&cluster, B));
    REFUSED(&cluster, agreed_switchover(&cluster, B));
    agreed_do_fence(&cluster);
    ACCEPTED(&cluster, agreed_elect(&cluster, B, REQUIREMENT(1, A, C)));
    ACCEPTED(&cluster, agreed_promoted(&cluster));
    CU_ASSERT_FALSE(cluster_member(&cluster, B)->being_removed);
}

/* The removed node's old server may still run, so a node that comes after it never gets its slot. */
static void a_node_that_returns_has_another_slot(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 0);
    ACCEPTED(&cluster, ask_removal(&cluster, B));
    ACCEPTED(&cluster, agreed_voter(&cluster, B, false));
    ACCEPTED(&cluster, finish_removal(&cluster, B));
    CU_ASSERT(cluster.removed_count == 1 && cluster.removed[0].node_id == B && cluster.removed[0].slot_no == 0);
    agreed_grow(&cluster, B);
    CU_ASSERT_EQUAL(cluster_member(&cluster, B)->raft_id, 5);
    CU_ASSERT_STRING_EQUAL(member_slot(cluster_member(&cluster, B)).text, "repmgr_slot_2_5");
    agreed_grow(&cluster, D);
    CU_ASSERT_NOT_EQUAL(cluster_member(&cluster, D)->slot_no, 0);
}

/* The operator meant the member that was there when the command was given. */
static void a_node_that_was_admitted_anew_stays(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 0);
    struct command early = ask_removal(&cluster, B);
    ACCEPTED(&cluster, agreed_rejoin(&cluster, B));
    REFUSED(&cluster, early);
}

static const struct unit_test tests[] = {
    { "a member goes after its duties", a_member_goes_after_its_duties },
    { "no needed member goes, over all small states", no_needed_member_goes_over_all_small_states },
    { "the primary stays", the_primary_stays },
    { "none begins during an operation", none_begins_during_an_operation },
    { "strict durability keeps its standbys", strict_durability_keeps_its_standbys },
    { "strict durability waits for a removal", strict_durability_waits_for_a_removal },
    { "a member that is elected stays", a_member_that_is_elected_stays },
    { "a node that returns has another slot", a_node_that_returns_has_another_slot },
    { "a node that was admitted anew stays", a_node_that_was_admitted_anew_stays },
};
const struct unit_suite suite_cluster_removal = UNIT_SUITE("cluster_removal", tests);
