/* test_returning.c - after a forced promotion, a node joins by itself only if it gives up nothing unseen. G6.20. */
#include "agreed_epoch.h"
#include "agreed_members.h"
#include "agreed_steps.h"
#include "core/joining/admit.h"
#include "core/joining/returning.h"

#define FORK 5000
#define PRIORITY 7

static struct cluster cluster;
static struct cluster before; /* the promotion */
static struct report primary;
static struct command news;

/* B goes on, and has left the timeline at FORK. C has answered, and has a priority of an operator. */
static void promote(uint32_t format)
{
    agreed_four(&cluster, 1);
    cluster.format = format;
    ACCEPTED(&cluster, agreed_member_set(&cluster, C, PRIORITY));
    before = cluster;
    struct command command = agreed_begin_anew(&cluster, B, epoch_next(0, 7));
    command.begin_anew.stays = (struct stays){ 1, { cluster_member(&cluster, C)->raft_id } };
    ACCEPTED(&cluster, command);
    command = agreed_by(&cluster, B, COMMAND_ELECT);
    command.elect = (struct command_elect){ .node_id = B,
                                            .directory = agreed_directory(B),
                                            .token = cluster.token,
                                            .requirement_version = cluster.requirement_version,
                                            .timeline = { AGREED_TIMELINE } };
    ACCEPTED(&cluster, command);
    ACCEPTED(&cluster, agreed_promoted(&cluster));
    primary = (struct report){ .pg_state = PG_PRIMARY,
                               .timeline = cluster.primary.timeline,
                               .history = { 1, { { .timeline = { AGREED_TIMELINE }, .end = { FORK } } } },
                               .end = { FORK + 900 } };
}

static struct command join_of(int32_t node_id)
{
    struct command join = agreed_by(&cluster, B, COMMAND_JOIN);

    join.join = agreed_join(&before, node_id).join;
    join.join.config_version = cluster.config_version;
    return join;
}

/* The Raft leader judges, and proposes what is new. */
static enum returning_verdict ask(int32_t node_id, uint64_t end)
{
    const struct returning seen = { .wal = { .timeline = { AGREED_TIMELINE }, .end = { end } } };
    const struct command join = join_of(node_id);
    enum returning_verdict verdict = returning_judge(&cluster, &primary, &join.join, &seen, &news);

    news.raft_id = join.raft_id;
    news.start_no = join.start_no;
    if (verdict == RETURNING_NEWS)
        ACCEPTED(&cluster, news);
    return verdict;
}

static struct command take_back(void)
{
    struct command command = agreed_by(&cluster, B, COMMAND_TAKE_BACK);

    command.take_back = cluster.left.version;
    return command;
}

static void a_member_that_has_answered_joins_with_its_settings(void)
{
    promote(FORMAT_NEWEST);
    CU_ASSERT(left_stays(&cluster.left, left_find(&cluster.left, C)->values.raft_id));
    CU_ASSERT(!left_stays(&cluster.left, left_find(&cluster.left, A)->values.raft_id));
    CU_ASSERT_EQUAL(ask(C, FORK), RETURNING_ADMIT);
    ACCEPTED(&cluster, join_of(C));
    CU_ASSERT_EQUAL(cluster_member(&cluster, C)->priority, PRIORITY);
    CU_ASSERT_EQUAL(ask(C, FORK), RETURNING_ADMIT); /* the answer was lost */
    ACCEPTED(&cluster, agreed_hello(&cluster, C, 9));
    CU_ASSERT_EQUAL(cluster_member(&cluster, C)->priority, PRIORITY);
    struct command command = agreed_by(&cluster, C, COMMAND_REGISTER);
    command.registration.node_id = C;
    ACCEPTED(&cluster, command);
    CU_ASSERT_PTR_NULL(left_find(&cluster.left, C));
}

static void own_wal_needs_an_operator(void)
{
    char list[RETURNING_TEXT_SIZE];

    promote(FORMAT_NEWEST);
    CU_ASSERT_EQUAL(ask(C, FORK + 16), RETURNING_NEWS);
    CU_ASSERT_EQUAL(ask(C, FORK + 16), RETURNING_WAITS);
    CU_ASSERT_EQUAL(ask(A, FORK - 8), RETURNING_NEWS);
    CU_ASSERT_EQUAL(ask(A, FORK - 8), RETURNING_WAITS);
    returning_list(&cluster, list);
    CU_ASSERT(strstr(list, "has 16 B of WAL that the primary lacks, from 0/1388 to 0/1398 on timeline 3\n") != NULL);
    CU_ASSERT(strstr(list, "has no WAL that the primary lacks\n") != NULL);
    ACCEPTED(&cluster, take_back());
    CU_ASSERT_EQUAL(ask(A, FORK - 8), RETURNING_ADMIT);
    CU_ASSERT_EQUAL(ask(C, FORK + 16), RETURNING_ADMIT);
}

static void a_code_covers_only_what_was_shown(void)
{
    promote(FORMAT_NEWEST);
    CU_ASSERT_EQUAL(ask(A, FORK + 8), RETURNING_NEWS);
    struct command stale = take_back();
    CU_ASSERT_EQUAL(ask(C, FORK + 8), RETURNING_NEWS);
    REFUSED(&cluster, stale);
    ACCEPTED(&cluster, take_back());
    CU_ASSERT_EQUAL(ask(A, FORK + 64), RETURNING_NEWS);
    CU_ASSERT_EQUAL(ask(A, FORK + 64), RETURNING_WAITS);
    ACCEPTED(&cluster, join_of(A)); /* register --force */
    CU_ASSERT_PTR_NULL(left_find(&cluster.left, A));
}

static void nobody_joins_without_a_comparison(void)
{
    promote(FORMAT_NEWEST);
    primary.pg_state = PG_STANDBY;
    CU_ASSERT_EQUAL(ask(C, FORK), RETURNING_LATER);
    promote(3);
    CU_ASSERT_EQUAL(cluster.left.count, 0);
    cluster.format = FORMAT_NEWEST; /* the conversion of a state that has no list of such nodes */
    CU_ASSERT_EQUAL(ask(C, FORK), RETURNING_NEWS);
}

/* If the promotion fails, it must still be a member somewhere, so that an operator can promote it instead. */
static void a_member_stays_in_its_epoch_until_there_is_a_primary(void)
{
    promote(FORMAT_NEWEST);
    struct admit_call call = { .self = { .cluster_id = cluster.cluster_id, .epoch = cluster.epoch },
                               .caller = { .cluster_id = cluster.cluster_id,
                                           .raft_id = cluster_member(&before, C)->raft_id } };
    CU_ASSERT_TRUE(admit_peer(&cluster, &(struct raft_status){ 0 }, false, &call).expelled);
    cluster.operation.kind = OPERATION_FAILOVER;
    CU_ASSERT_FALSE(admit_peer(&cluster, &(struct raft_status){ 0 }, false, &call).expelled);
    call.caller.raft_id = cluster_member(&before, A)->raft_id;
    CU_ASSERT_TRUE(admit_peer(&cluster, &(struct raft_status){ 0 }, false, &call).expelled);
}

static void a_host_that_is_gone_again_is_forgotten(void)
{
    promote(FORMAT_NEWEST);
    CU_ASSERT_EQUAL(ask(A, FORK + 8), RETURNING_NEWS);
    ACCEPTED(&cluster, take_back());
    struct command command = agreed_by(&cluster, B, COMMAND_REMOVE);
    command.remove.node_id = A;
    ACCEPTED(&cluster, command);
    CU_ASSERT_PTR_NULL(left_find(&cluster.left, A));
    CU_ASSERT_EQUAL(ask(A, FORK + 8), RETURNING_NEWS); /* its permission has gone too */
}

static const struct unit_test tests[] = {
    { "a member that has answered joins with its settings", a_member_that_has_answered_joins_with_its_settings },
    { "a member stays in its epoch until there is a primary", a_member_stays_in_its_epoch_until_there_is_a_primary },
    { "a host that is gone again is forgotten", a_host_that_is_gone_again_is_forgotten },
    { "own WAL needs an operator", own_wal_needs_an_operator },
    { "a code covers only what was shown", a_code_covers_only_what_was_shown },
    { "nobody joins without a comparison", nobody_joins_without_a_comparison },
};
const struct unit_suite suite_returning = UNIT_SUITE("returning", tests);
