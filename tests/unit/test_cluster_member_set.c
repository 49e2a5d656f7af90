/*
 * test_cluster_member_set.c - MEMBER_SET: settings of a member that an operator has changed, and what its file does to
 * them later.
 */
#include "agreed_members.h"
#include "agreed_settings.h"

/* The member's daemon starts again, with these values in its file. */
static void restart(struct cluster *cluster, int32_t node_id, int32_t priority, const char *location)
{
    const struct member *member = cluster_member(cluster, node_id);
    struct command hello = agreed_hello(cluster, node_id, member->start_no + 1);

    hello.hello.profile.priority = priority;
    (void)text_copy(hello.hello.profile.location, NAME_SIZE, location);
    ACCEPTED(cluster, hello);
}

static void a_restart_does_not_undo_it(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 0);
    const struct member *b = cluster_member(&cluster, B);
    restart(&cluster, B, 100, "here");
    ACCEPTED(&cluster, agreed_member_set(&cluster, B, 7));
    CU_ASSERT_EQUAL(b->priority, 7);
    restart(&cluster, B, 100, "there");
    CU_ASSERT_EQUAL(b->priority, 7);
    CU_ASSERT_STRING_EQUAL(b->location, "there"); /* nobody has set this one */
}

/* Later changes of the file count. */
static void a_file_with_the_same_value_counts_again(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 0);
    ACCEPTED(&cluster, agreed_member_set(&cluster, B, 7));
    restart(&cluster, B, 7, "here");
    restart(&cluster, B, 8, "here");
    CU_ASSERT_EQUAL(cluster_member(&cluster, B)->priority, 8);
}

static void a_late_copy_changes_nothing(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 0);
    struct command late = agreed_member_set(&cluster, B, 7);
    ACCEPTED(&cluster, late);
    ACCEPTED(&cluster, agreed_member_set(&cluster, B, 8));
    REFUSED(&cluster, late);
    late = agreed_member_set(&cluster, B, 9);
    ACCEPTED(&cluster, agreed_rejoin(&cluster, B));
    REFUSED(&cluster, late);
}

static void a_witness_has_a_location_only(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 0);
    struct command command = agreed_member_set(&cluster, W, 7);
    REFUSED(&cluster, command);
    command.member_set.which = MEMBER_SET_LOCATION;
    (void)text_copy(command.member_set.location, NAME_SIZE, "there");
    ACCEPTED(&cluster, command);
    CU_ASSERT_STRING_EQUAL(cluster_member(&cluster, W)->location, "there");
    CU_ASSERT_NOT_EQUAL(cluster_member(&cluster, W)->priority, 7);
}

static struct command drain(const struct cluster *cluster, int32_t node_id)
{
    struct command command = agreed_member_set(cluster, node_id, 0);

    command.member_set.which = MEMBER_SET_NOLOADBALANCE;
    command.member_set.replication.noloadbalance = true;
    return command;
}

static void a_drain_lasts_and_changes_nothing_else(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 0);
    REFUSED(&cluster, drain(&cluster, W));
    ACCEPTED(&cluster, drain(&cluster, B));
    restart(&cluster, B, 100, "here");
    const struct member *b = cluster_member(&cluster, B);
    CU_ASSERT(b->replication.noloadbalance && member_may_confirm(b) && b->priority == 100);
}

/* The value of the file is not lost: the member tells it when the cluster has reached format 5. */
static void a_drain_needs_format_5(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 0);
    cluster.format = 4;
    REFUSED(&cluster, drain(&cluster, B));
    struct command format = agreed_by(&cluster, A, COMMAND_FORMAT);
    format.format = 5;
    ACCEPTED(&cluster, format);
    struct command file = agreed_by(&cluster, B, COMMAND_FILE_VALUES);
    file.file_values = (struct member_values){ .priority = 1, .replication.noloadbalance = true };
    ACCEPTED(&cluster, file);
    CU_ASSERT(cluster_member(&cluster, B)->replication.noloadbalance && cluster_member(&cluster, B)->priority != 1);
}

static const struct unit_test tests[] = {
    { "a drain lasts, and changes nothing else", a_drain_lasts_and_changes_nothing_else },
    { "a drain needs format 5", a_drain_needs_format_5 },
    { "a restart does not undo it", a_restart_does_not_undo_it },
    { "a file with the same value counts again", a_file_with_the_same_value_counts_again },
    { "a late copy changes nothing", a_late_copy_changes_nothing },
    { "a witness has a location only", a_witness_has_a_location_only },
};
const struct unit_suite suite_cluster_member_set = UNIT_SUITE("cluster_member_set", tests);
