/* test_untrusted.c - an untrusted witness changes only itself and learns no secret, and a split log costs no data. */
#include "any_command.h"
#include "core/leader/votes.h"
#include "core/log/blank.h"
#include "core/node/facts/trail.h"
#include "core/trust/untrusted.h"
#include "net/cipher.h"
#include "standby_view.h"

#define NOW_US 1000000000

static struct cluster cluster, other;

static struct command log_key(void)
{
    struct command command = agreed_by(&cluster, A, COMMAND_LOG_KEY);

    command.log_key = (struct log_key){ cluster.log_key.no, true, { "hunter" } };
    return command;
}

static void begin(void)
{
    agreed_four(&cluster, 1);
    agreed_grow(&cluster, D);
    cluster.format = 3;
    for (uint32_t i = 0; i < cluster.member_count; i++)
        cluster.members[i].keys.key.bytes[1] = (uint8_t)(i + 1);
    struct command early = log_key();
    struct command distrust = agreed_by(&cluster, A, COMMAND_DISTRUST);
    distrust.distrust.raft_id = cluster_member(&cluster, B)->raft_id;
    REFUSED(&cluster, distrust);
    distrust.distrust.raft_id = cluster_member(&cluster, W)->raft_id;
    ACCEPTED(&cluster, distrust);
    REFUSED(&cluster, early);
    ACCEPTED(&cluster, log_key());
}

/* `other` is the witness's state. */
static void apply_to_both(struct command command)
{
    static struct applied_entry theirs;
    static struct cluster expected;
    AUTO(buf) plain = { .max = COMMAND_BYTES_MAX };
    AUTO(buf) blanked = { .max = COMMAND_BYTES_MAX };

    if (command.kind == COMMAND_PARAMETER) {
        command.raft_id = cluster_member(&cluster, A)->raft_id;
        command.start_no = cluster_member(&cluster, A)->start_no;
    }
    command_encode(&command, &plain);
    CU_ASSERT_FATAL(blank_encoded(plain.bytes, plain.length, false, &blanked));
    CU_ASSERT_PTR_NULL(memmem(blanked.bytes, blanked.length, "hunter", 6));
    CU_ASSERT_EQUAL_FATAL(cluster_apply_entry(&other, blanked.bytes, blanked.length, &theirs, NULL), 0);
    CU_ASSERT_EQUAL_FATAL(command_decode(plain.bytes, plain.length, &command, NULL), 0);
    CU_ASSERT_EQUAL_FATAL(cluster_apply(&cluster, &command, NULL), theirs.result);
    expected = cluster;
    blank_cluster(&expected);
    CU_ASSERT_FATAL(agreed_same(&expected, &other));
    CU_ASSERT_PTR_NULL(memmem(&other, sizeof other, "hunter", 6));
}

static void blanked_commands_give_the_blanked_state(void)
{
    struct rand chance;

    for (uint64_t seed = 1; seed <= 4; seed++) {
        rand_seed(&chance, seed);
        begin();
        other = cluster;
        blank_cluster(&other);
        apply_to_both(agreed_parameter(&cluster, "archive_command", "copy hunter1"));
        apply_to_both(agreed_parameter(&cluster, "app.token", "hunter"));
        apply_to_both(agreed_parameter(&cluster, "raftmgr.hba_0000000001", "host all all all radius secrets=hunter"));
        apply_to_both(agreed_parameter(&cluster, FORMAT_MAX_PARAMETER, "3"));
        CU_ASSERT_PTR_NOT_NULL(strstr(other.shared.text, FORMAT_MAX_PARAMETER "=3\n"));
        for (int i = 0; i < 200 && cluster.member_count == 5; i++)
            apply_to_both(any_fitting_command(&chance, &cluster));
    }
}

static void the_link_to_a_source_is_blanked(void)
{
    struct command command = agreed_founding();

    command.format = FORMAT_NEWEST;
    command.found.link = AGREED_LINK;
    other = cluster = (struct cluster){ 0 };
    apply_to_both(command);
    CU_ASSERT(cluster_follows(&other));
    command = agreed_follow(&cluster, A, STEP_SET);
    command.follow.link = (struct source_link){ .archive = "fetch --key hunter", .tag = "dr" };
    apply_to_both(command);
    CU_ASSERT_STRING_EQUAL(cluster.following.link.archive, "fetch --key hunter");
}

static void it_changes_only_itself(void)
{
    struct rand chance;

    rand_seed(&chance, 1);
    begin();
    const struct member *witness = cluster_member(&cluster, W);
    for (int i = 0; i < 500; i++) {
        struct command command = any_fitting_command(&chance, &cluster);
        command.raft_id = witness->raft_id;
        command.start_no = witness->start_no + (command.kind == COMMAND_HELLO);
        other = cluster;
        (void)cluster_apply(&cluster, &command, NULL);
        other.members[witness - cluster.members] = *witness;
        other.record_count = cluster.record_count;
        memcpy(other.records, cluster.records, sizeof other.records);
        CU_ASSERT_FATAL(agreed_same(&other, &cluster));
        CU_ASSERT(witness->keys.untrusted && witness->conninfo[0] == '\0');
    }
}

static void joining_again_gains_it_nothing(void)
{
    begin();
    struct command join = agreed_rejoin(&cluster, W);
    join.join.untrusted = true;
    struct command renamed = join;
    (void)text_copy(renamed.join.name, NAME_SIZE, "other");
    REFUSED(&cluster, renamed);
    renamed.join.permit.bytes[0] = 7;
    cluster.admissions.permits[cluster.admissions.permit_count++] = (struct permit){ .pass.key = renamed.join.permit };
    other = cluster;
    ACCEPTED(&other, renamed);
    for (const char *const *name = (const char *const[]){ "w;id", "2", "--all", NULL }; *name; name++) {
        (void)text_copy(renamed.join.name, NAME_SIZE, *name);
        REFUSED(&cluster, renamed);
    }
    other = cluster;
    other.raft_id_last = RAFT_ID_ENDINGS;
    ACCEPTED(&other, join);
    CU_ASSERT_EQUAL(other.raft_id_last, RAFT_ID_ENDINGS + cluster.raft_id_last + 1);
    struct command removal = agreed_by(&cluster, A, COMMAND_REMOVE);
    removal.remove = (struct command_remove){ W, cluster_member(&cluster, W)->raft_id, false };
    ACCEPTED(&cluster, removal);
    REFUSED(&cluster, join);
}

static void its_messages_say_only_what_a_voter_knows(void)
{
    static struct message message;
    static struct message taken;
    char attempt[NAME_SIZE];

    begin();
    const struct member *witness = cluster_member(&cluster, W);
    message = (struct message){ MESSAGE_REPORT, .report = { .leads = true,
                                                            .password.current = 7,
                                                            .waiting = "\033[2J",
                                                            .fence = { .stopped = true, .grants_over = true } } };
    CU_ASSERT(untrusted_take(witness, &message, &taken, attempt));
    CU_ASSERT(taken.report.fence.grants_over && !taken.report.fence.stopped && !taken.report.leads);
    CU_ASSERT(taken.report.password.current == 0 && strcmp(taken.report.waiting, "?[2J") == 0);
    message.report.check.asked = 1;
    CU_ASSERT_FALSE(untrusted_take(witness, &message, &taken, attempt));
    message = (struct message){ MESSAGE_LEASE_REPLY, .reply = { W, .token = { 99 } } };
    CU_ASSERT(untrusted_take(witness, &message, &taken, attempt) && taken.reply.token.no == 0);
}

static void add_requirement(struct cluster *state, struct requirement requirement, int64_t wall_us)
{
    struct command add = agreed_add(state, requirement);

    add.wall_us = wall_us;
    ACCEPTED(state, add);
    ACCEPTED(state, agreed_end(state));
}

/* B is stopped, and has WAL that the primary lacks. */
static bool rewinds(struct trail_mark own)
{
    static struct report primary;
    static struct node_plan plan;
    struct node_view view = standby_view(&cluster, B, &primary);

    primary = (struct report){ A,
                               .applied = cluster.version,
                               .token = cluster.token,
                               .pg_state = PG_PRIMARY,
                               .timeline = cluster.primary.timeline,
                               .checkpointed = true };
    view.pg = (struct pg_status){ .state = PG_STOPPED, .can_rewind = true, .timeline = cluster.primary.timeline };
    view.diverged_under = cluster.token;
    view.rejoin = REJOIN_CLONE;
    view.trail = own;
    node_decide(&cluster, &view, NOW_US, &plan);
    CU_ASSERT(plan.action.kind == ACT_REWIND || (plan.action.kind != ACT_CLONE && plan.action.conf.upstream == 0));
    CU_ASSERT(trail_judge(&cluster, &own) == TRAIL_PASSED || !node_moves_mark(&cluster, &view));
    return plan.action.kind == ACT_REWIND;
}

static void a_split_log_costs_no_data(void)
{
    begin();
    add_requirement(&cluster, REQUIREMENT(1, B), 1);
    const struct trail_mark common = trail_end(&cluster);
    other = cluster;
    add_requirement(&other, REQUIREMENT(1, C), 2);
    CU_ASSERT_FALSE(rewinds(trail_end(&other)));
    add_requirement(&cluster, REQUIREMENT(1, D), 3);
    CU_ASSERT(rewinds(common));
    CU_ASSERT_FALSE(rewinds(trail_end(&other)));
    for (int i = 0; i < TRAIL_STAMPS_MAX; i++)
        add_requirement(&cluster, REQUIREMENT(1, i % 2 ? B : C), 4);
    CU_ASSERT_FALSE(rewinds(trail_end(&other)));
}

static void a_data_node_is_the_better_voter(void)
{
    begin();
    cluster.policy.voters_max = 3;
    for (uint32_t i = 0; i < cluster.member_count; i++)
        cluster.members[i].voter = cluster.members[i].node_id != D;
    CU_ASSERT_EQUAL(votes_find_change(&cluster, UINT32_MAX, 0).node_id, W);
}

static void a_copy_needs_its_key_and_its_place(void)
{
    const struct key_seed keys[] = { { { 1 } }, { { 2 } } };
    const struct cursor here = cursor_of("here", 4);
    AUTO(buf) copy = { .max = 100 };
    AUTO(buf) plain = { .max = 100 };

    cipher_encrypt(&keys[0], here, cursor_of("hunter", 6), &copy);
    const struct cursor whole = cursor_of(copy.bytes, copy.length);
    CU_ASSERT_PTR_NULL(memmem(copy.bytes, copy.length, "hunter", 6));
    CU_ASSERT_FALSE(cipher_decrypt(&keys[1], here, whole, &plain));
    CU_ASSERT_FALSE(cipher_decrypt(&keys[0], cursor_of("else", 4), whole, &plain));
    for (size_t i = 0; i < copy.length; i++) {
        CU_ASSERT_FALSE(cipher_decrypt(&keys[0], here, cursor_of(copy.bytes, i), &plain));
        copy.bytes[i] ^= 1;
        CU_ASSERT_FALSE(cipher_decrypt(&keys[0], here, whole, &plain));
        copy.bytes[i] ^= 1;
    }
    CU_ASSERT(cipher_decrypt(&keys[0], here, whole, &plain) && plain.length == 6 && !memcmp(plain.bytes, "hunter", 6));
}

static void its_problems_decide_nothing_and_bring_no_command(void)
{
    static struct message sent, taken;
    const enum problem_name rows[][2] = {
        { PROBLEM_RAFT_FAILED, PROBLEM_RAFT_FAILED }, { PROBLEM_MAYBE_LEFT_BEHIND, PROBLEM_MAYBE_LEFT_BEHIND },
        { PROBLEM_NODES_RETURNED, PROBLEM_OTHER },    /* it has a command that changes the cluster */
        { PROBLEM_NEAR_TIMEOUT, PROBLEM_OTHER_NOTE }, /* likewise */
        { PROBLEM_SOURCE_REFUSES, PROBLEM_OTHER },    /* it says that a node is stranded */
    };
    char attempt[NAME_SIZE];

    begin();
    sent = (struct message){ .kind = MESSAGE_REPORT };
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        problems_add(&sent.report.problems, rows[i][0], "one two");
        sent.report.problems.list[i].text[3] = '\t';
    }
    problems_add_as(&sent.report.problems, PROBLEM_RAFT_FAILED, PROBLEM_KIND_SETTINGS, "an obstacle");
    CU_ASSERT(untrusted_take(cluster_member(&cluster, W), &sent, &taken, attempt));
    CU_ASSERT_EQUAL_FATAL(taken.report.problems.count, ARRAY_LEN(rows) + 1);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        CU_ASSERT_EQUAL(taken.report.problems.list[i].name, rows[i][1]);
        CU_ASSERT_STRING_EQUAL(taken.report.problems.list[i].text, "one?two");
    }
    CU_ASSERT(problems_obstacle(&sent.report.problems) && !problems_obstacle(&taken.report.problems));
}

static void it_may_name_its_release_but_has_no_lease_or_wal(void)
{
    static struct message sent, taken;
    const struct {
        enum message_kind kind;
        bool counts;
    } rows[] = { { MESSAGE_LEASE_ASK, false }, { MESSAGE_TAIL, false }, { MESSAGE_REPORT, true } };
    char attempt[NAME_SIZE];

    begin();
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        sent = (struct message){ .kind = rows[i].kind };
        CU_ASSERT_EQUAL(untrusted_take(cluster_member(&cluster, W), &sent, &taken, attempt), rows[i].counts);
        CU_ASSERT_EQUAL(attempt[0] == '\0', rows[i].counts);
    }
}

static void it_is_not_told_the_values_of_settings(void)
{
    static struct report report = { .node_id = B, .check.asked = 1, .traits = { .known = true, .count = 1 } };

    untrusted_withhold(&report);
    CU_ASSERT(report.check.asked == 0 && !report.traits.known && report.traits.count == 0);
    CU_ASSERT_EQUAL(report.node_id, B);
}

static const struct unit_test tests[] = {
    { "blanked commands give the blanked state", blanked_commands_give_the_blanked_state },
    { "the link to a source is blanked", the_link_to_a_source_is_blanked },
    { "it changes only itself", it_changes_only_itself },
    { "joining again gains it nothing", joining_again_gains_it_nothing },
    { "its messages say only what a voter knows", its_messages_say_only_what_a_voter_knows },
    { "a split log costs no data", a_split_log_costs_no_data },
    { "a data node is the better voter", a_data_node_is_the_better_voter },
    { "a copy needs its key and its place", a_copy_needs_its_key_and_its_place },
    { "its problems decide nothing and bring no command", its_problems_decide_nothing_and_bring_no_command },
    { "it may name its release, but has no lease or WAL", it_may_name_its_release_but_has_no_lease_or_wal },
    { "it is not told the values of settings", it_is_not_told_the_values_of_settings },
};
const struct unit_suite suite_untrusted = UNIT_SUITE("untrusted", tests);
