/*
 * test_cluster_settings.c - the cluster's settings, the longest lease that may be in force, and the pause. R12, R17,
 * R33. Random commands in random order show the rules that hold after each command.
 */
#include "any_command.h"

static void settings_change_one_at_a_time(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 1);
    struct command one = agreed_policy(&cluster), two = agreed_policy(&cluster);
    one.policy.policy.failure_timeout_ms = 9000;
    two.policy.policy.synchronous_count = 2;
    ACCEPTED(&cluster, one);
    REFUSED(&cluster, two); /* it would have set failure_timeout back */
    CU_ASSERT(cluster.policy.failure_timeout_ms == 9000 && cluster.policy_version == cluster.version - 1);
}

/* R12: a shorter lease length is in force, but a longer lease may still be valid until it is known to have ended. */
static void lease_max_goes_up_at_once_and_down_late(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 1);
    ACCEPTED(&cluster, agreed_lease(&cluster, 8000));
    CU_ASSERT(cluster.lease_max_ms == 8000);
    ACCEPTED(&cluster, agreed_lease(&cluster, 3000));
    CU_ASSERT(cluster.lease_max_ms == 8000 && cluster.policy.lease_ttl_ms == 3000);
    ACCEPTED(&cluster, agreed_lease(&cluster, 6000));
    CU_ASSERT(cluster.lease_max_ms == 8000);
    REFUSED(&cluster, agreed_lease_max(&cluster, 5000)); /* below the one in force */
    ACCEPTED(&cluster, agreed_lease_max(&cluster, 6000));
    CU_ASSERT(cluster.lease_max_ms == 6000);
    REFUSED(&cluster, agreed_lease_max(&cluster, 7000)); /* only the primary raises it */
}

/* The primary renewed by the shorter length. Meanwhile the setting was raised and lowered again. */
static void lease_max_is_not_lowered_by_an_old_sight(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 1);
    ACCEPTED(&cluster, agreed_lease(&cluster, 3000));
    struct command lower = agreed_lease_max(&cluster, 3000);
    ACCEPTED(&cluster, agreed_lease(&cluster, 5000));
    ACCEPTED(&cluster, agreed_lease(&cluster, 3000));
    REFUSED(&cluster, lower);
    CU_ASSERT(cluster.lease_max_ms == 5000);
}

static void settings_of_an_open_operation_stay(void)
{
    struct cluster start;

    agreed_four(&start, 1);
    ACCEPTED(&start, agreed_lease(&start, 4000));
    for (int fenced = 0; fenced < 2; fenced++) {
        struct cluster cluster = start;
        if (fenced)
            agreed_do_fence(&cluster);
        else
            ACCEPTED(&cluster, agreed_switchover(&cluster, B));
        REFUSED(&cluster, agreed_lease(&cluster, 9000));
        REFUSED(&cluster, agreed_lease(&cluster, 1000));
        REFUSED(&cluster, agreed_lease_max(&cluster, 4000));
        struct command command = agreed_policy(&cluster);
        command.policy.policy.durability = DURABILITY_ASYNC; /* R33 */
        REFUSED(&cluster, command);
        command = agreed_policy(&cluster);
        command.policy.policy.guard_kill_time_ms++;
        REFUSED(&cluster, command);
        command = agreed_policy(&cluster);
        command.policy.policy.fence_wait = FENCE_WAIT_NONE;
        REFUSED(&cluster, command);
        command = agreed_policy(&cluster);
        command.policy.policy.synchronous_count = 2;
        ACCEPTED(&cluster, command);
    }
}

/* The command refers to the state before the pause and comes late. It does not end the newer pause. */
static void a_late_command_does_not_end_a_newer_pause(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 1);
    struct command early = agreed_pause(&cluster, W, PAUSE_ENDING);
    ACCEPTED(&cluster, agreed_pause(&cluster, W, PAUSE_ON));
    (void)agreed_apply(&cluster, &early);
    CU_ASSERT_EQUAL(cluster.pause, PAUSE_ON);
}

static void a_pause_ends_when_the_guard_is_armed(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 1);
    NOTHING(&cluster, agreed_pause(&cluster, W, PAUSE_ENDING));
    NOTHING(&cluster, agreed_pause(&cluster, A, PAUSE_OFF));
    ACCEPTED(&cluster, agreed_pause(&cluster, W, PAUSE_ON));
    NOTHING(&cluster, agreed_pause(&cluster, W, PAUSE_ON));
    NOTHING(&cluster, agreed_pause(&cluster, A, PAUSE_OFF)); /* the pause has not been lifted */
    CU_ASSERT(cluster.pause == PAUSE_ON);
    ACCEPTED(&cluster, agreed_pause(&cluster, W, PAUSE_ENDING));
    for (int32_t node = B; node <= W; node++)
        if (cluster_member(&cluster, node))
            REFUSED(&cluster, agreed_pause(&cluster, node, PAUSE_OFF));
    struct command old = agreed_pause(&cluster, A, PAUSE_OFF);
    old.pause.token.no--;
    REFUSED(&cluster, old);
    CU_ASSERT(cluster.pause == PAUSE_ENDING);
    ACCEPTED(&cluster, agreed_pause(&cluster, A, PAUSE_OFF));
    CU_ASSERT(cluster.pause == PAUSE_OFF);
}

/*
 * R17: the primary repeats that its guard is armed until it sees this applied. A copy may arrive during a later pause.
 */
static void an_armed_guard_ends_its_own_pause_alone(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 1);
    ACCEPTED(&cluster, agreed_pause(&cluster, W, PAUSE_ON));
    ACCEPTED(&cluster, agreed_pause(&cluster, W, PAUSE_ENDING));
    struct command armed = agreed_pause(&cluster, A, PAUSE_OFF);
    ACCEPTED(&cluster, armed);
    ACCEPTED(&cluster, agreed_pause(&cluster, W, PAUSE_ON));
    ACCEPTED(&cluster, agreed_pause(&cluster, W, PAUSE_ENDING));
    REFUSED(&cluster, armed);
    CU_ASSERT(cluster.pause == PAUSE_ENDING);
    ACCEPTED(&cluster, agreed_pause(&cluster, A, PAUSE_OFF));
}

/* A delayed copy neither pauses the cluster again nor ends the next pause. */
static void a_late_copy_of_a_pause_changes_nothing(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 1);
    struct command pause = agreed_pause(&cluster, W, PAUSE_ON);
    ACCEPTED(&cluster, pause);
    NOTHING(&cluster, pause);
    struct command lift = agreed_pause(&cluster, W, PAUSE_ENDING);
    ACCEPTED(&cluster, lift);
    NOTHING(&cluster, lift);
    REFUSED(&cluster, pause);
    ACCEPTED(&cluster, agreed_pause(&cluster, A, PAUSE_OFF));
    REFUSED(&cluster, pause);
    CU_ASSERT_EQUAL(cluster.pause, PAUSE_OFF);
    ACCEPTED(&cluster, agreed_pause(&cluster, W, PAUSE_ON));
    REFUSED(&cluster, lift);
    CU_ASSERT_EQUAL(cluster.pause, PAUSE_ON);
}

static void no_pause_during_an_operation(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 1);
    struct command pause = agreed_pause(&cluster, W, PAUSE_ON);
    ACCEPTED(&cluster, agreed_switchover(&cluster, B));
    REFUSED(&cluster, pause);
    agreed_do_fence(&cluster);
    REFUSED(&cluster, pause);
    ACCEPTED(&cluster, agreed_elect(&cluster, B, REQUIREMENT(1, A, C)));
    REFUSED(&cluster, pause);
    ACCEPTED(&cluster, agreed_promoted(&cluster));
    ACCEPTED(&cluster, agreed_pause(&cluster, W, PAUSE_ON));
}

/*
 * The old primary was fenced before it reported that its guard is armed. So its lease lasts until it reports the end
 * itself.
 */
static void a_fence_does_not_end_the_pause(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 1);
    ACCEPTED(&cluster, agreed_pause(&cluster, W, PAUSE_ON));
    ACCEPTED(&cluster, agreed_pause(&cluster, W, PAUSE_ENDING));
    struct command armed = agreed_pause(&cluster, A, PAUSE_OFF);
    agreed_do_fence(&cluster);
    REFUSED(&cluster, armed);
    armed.pause.token = cluster.token;
    REFUSED(&cluster, armed);
    CU_ASSERT(cluster.pause == PAUSE_ENDING);
}

/* --- chance ------------------------------------------------------------------------------------------------------- */

#define TOKENS_MAX 4096

struct past {
    int32_t owner_of[TOKENS_MAX]; /* node that was elected under the token */
    uint32_t timeline_last;       /* given out or seen, whichever is greater */
    uint64_t raft_id_last;
};

static void check_election(const struct cluster *before, const struct cluster *after, struct past *past)
{
    uint64_t token = after->primary.token.no;

    if (cluster_follows(after)) {
        CU_ASSERT_FATAL(cluster_fenced(after) && after->primary.phase != PRIMARY_ACTIVE);
        return;
    }
    CU_ASSERT_FATAL(!cluster_follows(before) || before->following.hold.on);
    if (token_is(before->primary.token, after->primary.token)) {
        CU_ASSERT_FATAL(before->primary.node_id == after->primary.node_id);
        CU_ASSERT_FATAL(before->primary.timeline.no == after->primary.timeline.no);
        return;
    }
    CU_ASSERT_FATAL(token < TOKENS_MAX && past->owner_of[token] == 0 && token_is(after->token, after->primary.token));
    past->owner_of[token] = after->primary.node_id;
    CU_ASSERT_FATAL(before->operation.kind != OPERATION_NONE && before->pause != PAUSE_ON);
    CU_ASSERT_FATAL(after->primary.timeline.no > past->timeline_last + (after->format < 3));
    CU_ASSERT_FATAL(!cluster_member(before, after->primary.node_id)->written_off);
    CU_ASSERT_FATAL(!overrides_keep_more(before, after->primary.from_timeline, after->primary.position));
    CU_ASSERT_FATAL(cluster_fenced(before) ||
                    (before->operation.kind == OPERATION_SWITCHOVER && before->primary.phase == PRIMARY_ACTIVE));
}

static void check_step(const struct cluster *before, const struct cluster *after, struct past *past)
{
    uint32_t moved = 0;

    check_election(before, after, past);
    past->timeline_last = after->timeline_max.no;
    CU_ASSERT_FATAL(after->token.no - before->token.no <= 1);
    for (uint32_t i = 0; i < after->member_count; i++) {
        const struct member *now = &after->members[i];
        bool same = i < before->member_count && before->members[i].raft_id == now->raft_id;
        CU_ASSERT_FATAL(same ? now->start_no >= before->members[i].start_no : now->raft_id > past->raft_id_last);
        moved += i < before->member_count ? before->members[i].voter != now->voter : now->voter;
        for (uint32_t j = 0; j < i; j++) {
            CU_ASSERT_FATAL(now->directory.no == 0 || !directory_is(now->directory, after->members[j].directory));
            CU_ASSERT_FATAL(now->raft_id != after->members[j].raft_id);
        }
    }
    /* From format 6 on, one voter may lose its vote under a FENCE, by joining again (R11). */
    const bool rejoined = before->format >= 6 && cluster_fenced(before) && after->raft_id_last > before->raft_id_last &&
                          cluster_voters(after) < cluster_voters(before) &&
                          before->config_version < before->operation.at;
    past->raft_id_last = after->raft_id_last;
    CU_ASSERT_FATAL(moved <= 1 && (moved == 0 || rejoined || before->operation.kind != OPERATION_FAILOVER));
    CU_ASSERT_FATAL(moved == 0 || after->config_version == after->version);
    CU_ASSERT_FATAL(after->requirement_count > 0 && cluster_voters(after) > 0);
    CU_ASSERT_FATAL(!requirement_names(cluster_requirement(after), after->primary.directory));
    CU_ASSERT_FATAL(after->lease_max_ms >= before->lease_max_ms || before->operation.kind == OPERATION_NONE ||
                    cluster_follows(after));
    CU_ASSERT_FATAL(cluster_fenced(after) == (after->token.no > after->primary.token.no));
    CU_ASSERT_FATAL((after->operation.kind == OPERATION_NONE) ==
                    (after->primary.phase == PRIMARY_ACTIVE && !cluster_fenced(after) &&
                     after->operation.kind != OPERATION_SWITCHOVER));
}

static void random_commands_take_nothing_back(void)
{
    static struct past past;
    uint32_t accepted[COMMAND_COUNT] = { 0 };

    for (uint64_t seed = 1; seed <= 80; seed++) {
        struct cluster cluster, before;
        struct rand chance;
        rand_seed(&chance, seed);
        agreed_four(&cluster, (uint32_t)(seed % 3));
        agreed_grow(&cluster, D);
        cluster.format = seed % 4 == 0 ? FORMAT_NEWEST : FORMAT_OLDEST;
        memset(&past, 0, sizeof past);
        past.owner_of[cluster.token.no] = A;
        past.timeline_last = cluster.timeline_max.no;
        past.raft_id_last = cluster.raft_id_last;
        for (int i = 0; i < 3000; i++) {
            struct command command = any_command(&chance, &cluster);
            before = cluster;
            if (cluster_apply(&cluster, &command, NULL) == APPLY_OK)
                accepted[command.kind]++;
            else
                CU_ASSERT_FATAL(cluster.token.no == before.token.no);
            if (cluster.member_count < before.member_count) {
                cluster = before; /* a forged removal: the other commands need all members */
                continue;
            }
            check_step(&before, &cluster, &past);
        }
    }
    for (int kind = COMMAND_HELLO; kind < COMMAND_COUNT; kind++)
        CU_ASSERT(accepted[kind] > 10 || kind == COMMAND_BEGIN_ANEW);
}

static void only_a_detached_primary_ends_its_pause(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 1);
    cluster.format = FORMAT_NEWEST;
    REFUSED(&cluster, agreed_by(&cluster, A, COMMAND_DETACH));
    ACCEPTED(&cluster, agreed_pause(&cluster, B, PAUSE_ON));
    REFUSED(&cluster, agreed_by(&cluster, B, COMMAND_DETACH));
    ACCEPTED(&cluster, agreed_by(&cluster, A, COMMAND_DETACH));
    REFUSED(&cluster, agreed_pause(&cluster, B, PAUSE_ENDING));
    ACCEPTED(&cluster, agreed_pause(&cluster, A, PAUSE_ENDING));
    ACCEPTED(&cluster, agreed_pause(&cluster, B, PAUSE_ON));
    ACCEPTED(&cluster, agreed_pause(&cluster, B, PAUSE_ENDING));
}

static const struct unit_test tests[] = {
    { "after a detach of the primary, no other node ends the pause", only_a_detached_primary_ends_its_pause },
    { "a guard that is armed ends its own pause alone", an_armed_guard_ends_its_own_pause_alone },
    { "settings change one at a time", settings_change_one_at_a_time },
    { "lease_max goes up at once and down late", lease_max_goes_up_at_once_and_down_late },
    { "lease_max is not lowered by an old sight", lease_max_is_not_lowered_by_an_old_sight },
    { "settings that an open operation needs do not change", settings_of_an_open_operation_stay },
    { "a late command does not end a newer pause", a_late_command_does_not_end_a_newer_pause },
    { "a pause ends when the primary's guard is armed", a_pause_ends_when_the_guard_is_armed },
    { "no pause begins during an operation", no_pause_during_an_operation },
    { "a late copy of a pause changes nothing", a_late_copy_of_a_pause_changes_nothing },
    { "a FENCE does not end the pause", a_fence_does_not_end_the_pause },
    { "random commands take nothing back", random_commands_take_nothing_back },
};
const struct unit_suite suite_cluster_settings = UNIT_SUITE("cluster_settings", tests);
