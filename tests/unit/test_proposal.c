/*
 * test_proposal.c - proposals that a leader keeps out of the log: forged signatures, and numbers and names out of
 * bounds.
 */
#include "agreed_following.h"
#include "agreed_steps.h"
#include "core/log/proposal.h"
#include "core/settings/settings.h"

static int check_proposal(const struct cluster *cluster, const struct command *command)
{
    struct err err = { 0 };
    int failed = proposal_check(cluster, command, command->raft_id, &err);

    CU_ASSERT((failed != 0) == (err.text[0] != '\0'));
    return failed;
}
#define ALLOWED(cluster, command) CU_ASSERT_EQUAL(check_proposal(cluster, &(command)), 0)
#define KEPT_OUT(cluster, command) CU_ASSERT(check_proposal(cluster, &(command)) < 0)

static void a_member_signs_for_itself(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 1);
    struct command forged = agreed_hello(&cluster, A, 2);
    CU_ASSERT_EQUAL(proposal_check(&cluster, &forged, cluster_member(&cluster, A)->raft_id, NULL), 0);
    CU_ASSERT_EQUAL(proposal_check(&cluster, &forged, cluster_member(&cluster, B)->raft_id, NULL), -(int)ERR_REFUSED);
    CU_ASSERT_EQUAL(proposal_check(&cluster, &forged, 99, NULL), -(int)ERR_REFUSED);
}

/* With start number 2^64-1 in the log, the member could never say HELLO again. */
static void start_numbers_are_not_used_up(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 1);
    uint64_t last = cluster_member(&cluster, A)->start_no;
    struct command hello = agreed_hello(&cluster, A, last + 1);
    ALLOWED(&cluster, hello);
    hello.start_no = last + 1000000; /* restarts that never reached a leader */
    ALLOWED(&cluster, hello);
    hello.start_no = UINT64_MAX;
    KEPT_OUT(&cluster, hello);
    hello.start_no = last + ((uint64_t)1 << 32);
    KEPT_OUT(&cluster, hello);
    hello.start_no = 0;
    KEPT_OUT(&cluster, hello);
}

static void settings_have_the_bounds_of_their_table(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 1);
    struct command policy = agreed_by(&cluster, A, COMMAND_POLICY);
    settings_policy_init(&policy.policy.policy);
    ALLOWED(&cluster, policy);
    policy.policy.policy.failure_timeout_ms = 0;
    KEPT_OUT(&cluster, policy);
    settings_policy_init(&policy.policy.policy);
    policy.policy.policy.synchronous_count = 9;
    KEPT_OUT(&cluster, policy);
    settings_policy_init(&policy.policy.policy);
    policy.policy.policy.lease_ttl_ms = UINT32_MAX;
    KEPT_OUT(&cluster, policy);

    struct command found = agreed_founding();
    settings_policy_init(&found.found.policy);
    ALLOWED(&(struct cluster){ 0 }, found);
    found.found.policy.failure_timeout_ms = 0;
    KEPT_OUT(&(struct cluster){ 0 }, found);
}

static void requirements_have_a_size(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 1);
    struct command add = agreed_add(&cluster, REQUIREMENT(2, B, C));
    ALLOWED(&cluster, add);
    add.add.requirement = (struct requirement){ .k = 8, .count = DIRECTORIES_MAX };
    for (uint32_t i = 0; i < DIRECTORIES_MAX; i++)
        add.add.requirement.directories[i].no = 1 + i;
    ALLOWED(&cluster, add);
    add.add.requirement.k = 9;
    KEPT_OUT(&cluster, add);
    struct command elect = agreed_elect(&cluster, B, add.add.requirement);
    KEPT_OUT(&cluster, elect);
}

static void names_break_neither_quotes_nor_lines(void)
{
    static const char *const names[] = { "x';id;'", "a\nb", "a b", "$(id)'", "*" };
    struct cluster cluster;

    agreed_four(&cluster, 1);
    struct command join = agreed_join(&cluster, D);
    ALLOWED(&cluster, join);
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        (void)text_copy(join.join.name, sizeof join.join.name, names[i]);
        KEPT_OUT(&cluster, join);
    }
    join = agreed_join(&cluster, D);
    (void)text_copy(join.join.profile.conninfo, sizeof join.join.profile.conninfo, "host=a\tport=1");
    ALLOWED(&cluster, join);
    (void)text_copy(join.join.profile.conninfo, sizeof join.join.profile.conninfo, "host=a\nn9 primary");
    KEPT_OUT(&cluster, join);
    join = agreed_join(&cluster, D);
    join.join.profile.priority = -1;
    KEPT_OUT(&cluster, join);
}

static void numbers_of_operators_have_bounds(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 1);
    struct command command = agreed_switchover(&cluster, B);
    ALLOWED(&cluster, command);
    command.switchover.timeout_ms = UINT32_MAX;
    KEPT_OUT(&cluster, command);
}

static void a_source_has_one_line_and_a_demotion_a_limit(void)
{
    static struct cluster cluster;

    agreed_standby_cluster(&cluster);
    struct command follow = agreed_follow(&cluster, A, STEP_SET);
    follow.follow.timeout_ms = 3600 * 1000;
    ALLOWED(&cluster, follow);
    follow.follow.timeout_ms = UINT32_MAX;
    KEPT_OUT(&cluster, follow);
    follow.follow.timeout_ms = 0;
    follow.follow.link = (struct source_link){ .conninfo = "host=far\nport=1" };
    KEPT_OUT(&cluster, follow);
    follow.follow.link = (struct source_link){ .archive = "cp %f\n%p" };
    KEPT_OUT(&cluster, follow);

    struct command take_over = agreed_take_over(&cluster, A, false);
    ALLOWED(&cluster, take_over);
    take_over.take_over.requirement.k = 9;
    KEPT_OUT(&cluster, take_over);
}

static void a_cleanup_has_no_negative_number(void)
{
    static struct cluster cluster;

    agreed_four(&cluster, 1);
    cluster.format = FORMAT_NEWEST;
    struct command cleanup = agreed_by(&cluster, A, COMMAND_CLEANUP);
    ALLOWED(&cluster, cleanup);
    cleanup.cleanup.keep_days = -1;
    KEPT_OUT(&cluster, cleanup);
    cleanup.cleanup.keep_days = 0;
    cleanup.cleanup.standby_id = -1;
    KEPT_OUT(&cluster, cleanup);
}

static void only_the_leader_seals_a_demotion(void)
{
    static struct cluster cluster;

    agreed_four(&cluster, 1);
    const struct command stop = agreed_follow(&cluster, B, STEP_STOP);
    const struct command seal = agreed_follow(&cluster, B, STEP_SEAL);
    CU_ASSERT_EQUAL(proposal_check_sender(cluster_member(&cluster, B), &stop, NULL), 0);
    CU_ASSERT_EQUAL(proposal_check_sender(cluster_member(&cluster, B), &seal, NULL), -(int)ERR_REFUSED);
}

static void a_witness_says_nothing_of_a_server(void)
{
    static const enum command_kind kinds[] = { COMMAND_KEEP, COMMAND_LAPSE, COMMAND_SLOTS };
    static struct cluster cluster;

    agreed_four(&cluster, 1);
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        const struct command command = { .kind = kinds[i] };
        CU_ASSERT_EQUAL(proposal_check_sender(cluster_member(&cluster, B), &command, NULL), 0);
        CU_ASSERT_EQUAL(proposal_check_sender(cluster_member(&cluster, W), &command, NULL), -(int)ERR_REFUSED);
    }
}

static const struct unit_test tests[] = {
    { "a member signs for itself alone", a_member_signs_for_itself },
    { "start numbers are not used up by one command", start_numbers_are_not_used_up },
    { "settings have the bounds of their table", settings_have_the_bounds_of_their_table },
    { "a durability requirement has a size that can be met", requirements_have_a_size },
    { "names break neither quotes nor lines", names_break_neither_quotes_nor_lines },
    { "numbers that operators give have bounds", numbers_of_operators_have_bounds },
    { "a source has one line, and a demotion a limit", a_source_has_one_line_and_a_demotion_a_limit },
    { "a cleanup has no negative number", a_cleanup_has_no_negative_number },
    { "only the leader seals a demotion", only_the_leader_seals_a_demotion },
    { "a witness says nothing of a server", a_witness_says_nothing_of_a_server },
};
const struct unit_suite suite_proposal = UNIT_SUITE("proposal", tests);
