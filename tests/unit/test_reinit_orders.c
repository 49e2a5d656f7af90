/* test_reinit_orders.c - each condition under which an operator may have a node cloned anew, or its old data removed.
 */
#include "agreed_following.h"
#include "core/operate/reinit.h"
#include "status_world.h"

#define UNCHANGED (void)0

static struct cluster cluster;
static struct report reports[3];
static struct sight sight;
static struct reinit order;
static bool force;
static struct command command;
static struct report *const primary = &reports[0], *const own = &reports[1], *const third = &reports[2];
static struct member *const member = &cluster.members[1];

/* The order is about B, which streams like C. It would delete B's data. */
static void begin(bool follows)
{
    if (follows)
        agreed_standby_cluster(&cluster);
    else
        agreed_four(&cluster, 1);
    cluster.format = FORMAT_NEWEST;
    sight = (struct sight){ .cluster = &cluster, .applied = &cluster };
    for (int32_t node = A; node <= C; node++) {
        reports[node - A] = world_report(&cluster, node);
        sight.peers[node - A].report = &reports[node - A];
    }
    order = (struct reinit){ .task = REINIT_CLONE, .permits = REINIT_DISCARD };
    force = false;
}

#define JUDGED(follows, obstacle, ...)                                                                                 \
    CU_ASSERT(                                                                                                         \
        (begin(follows), __VA_ARGS__, reinit_prepare(&sight, member, order, force, &command) == REINIT_##obstacle))
#define OWN_WAL(...) (begin(false), own->pg_state = PG_STOPPED, __VA_ARGS__, reinit_has_own_wal(&cluster, own, primary))

static void only_a_stream_or_the_history_clears_the_wal_of_a_node(void)
{
    CU_ASSERT(!OWN_WAL(UNCHANGED) && OWN_WAL(own->directory.no = DIRECTORY_UNPERMITTED));
    CU_ASSERT(OWN_WAL(own->end.at++) && OWN_WAL(primary->timeline.no = own->timeline.no += 7));
    CU_ASSERT(!OWN_WAL(own->end.at++, own->pg_state = PG_STANDBY));
    CU_ASSERT(OWN_WAL(own->end.at++, own->pg_state = PG_STANDBY, own->following = false));
    CU_ASSERT(OWN_WAL(own->end.at++, own->pg_state = PG_STANDBY, own->receiver_streaming = false));
    CU_ASSERT(!OWN_WAL(own->pg_was_primary = true, own->timeline.no = 0));
    CU_ASSERT(!OWN_WAL(own->pg_was_primary = true, own->pg_state = PG_ABSENT));
    begin(true);
    own->source.state = FOLLOW_DIVERGED;
    CU_ASSERT(reinit_has_own_wal(&cluster, own, primary));
}

static void an_order_needs_a_serving_primary(void)
{
    JUDGED(false, MAY_BEGIN, UNCHANGED);
    CU_ASSERT(!(command.reinit.order.permits & REINIT_COMMITS_WAIT));
    JUDGED(false, NO_PRIMARY, primary->pg_state = PG_STOPPED);
    JUDGED(false, NO_PRIMARY, sight.peers[0].report = NULL);
    JUDGED(false, NO_PRIMARY, cluster.operation.kind = OPERATION_SWITCHOVER);
}

static void be_strict(void)
{
    cluster.policy.durability = DURABILITY_STRICT;
}

static void be_needed(void)
{
    be_strict();
    sight.peers[2].report = NULL;
}

static void run_rebuild(struct member *rebuilt, uint32_t permits)
{
    rebuilt->reinit = (struct reinit){ .at = 1, .step = REINIT_ORDERED, .permits = permits };
}

static void put_only_b_elsewhere(void)
{
    cluster.policy.synchronous_locations = SYNCHRONOUS_OTHER;
    (void)text_copy(member->location, sizeof member->location, "south");
}

static void strict_commits_stop_only_by_force(void)
{
    JUDGED(false, MAY_BEGIN, be_strict());
    JUDGED(false, MAY_BEGIN, third->following = false);
    JUDGED(false, STOPS_COMMITS, be_needed());
    JUDGED(false, STOPS_COMMITS, be_strict(), cluster.members[2].registered = false);
    JUDGED(false, STOPS_COMMITS, be_strict(), cluster.members[2].being_removed = true);
    JUDGED(false, STOPS_COMMITS, be_strict(), run_rebuild(&cluster.members[2], 0));
    JUDGED(false, STOPS_COMMITS, be_strict(), put_only_b_elsewhere());
    JUDGED(false, MAY_BEGIN, be_needed(), order.task = REINIT_CLEANUP);
    JUDGED(false, MAY_BEGIN, be_needed(), own->following = false);
    JUDGED(false, MAY_BEGIN, be_needed(), force = true);
    CU_ASSERT(command.reinit.order.permits & REINIT_COMMITS_WAIT);
    /* An operator has accepted that for the rebuild that runs. */
    JUDGED(false, MAY_BEGIN, be_needed(), run_rebuild(member, REINIT_COMMITS_WAIT));
    JUDGED(false, STOPS_COMMITS, be_needed(), run_rebuild(member, 0));
    JUDGED(false, STOPS_COMMITS, be_needed(), run_rebuild(member, REINIT_COMMITS_WAIT),
           member->reinit.step = REINIT_DONE);
}

static void a_cleanup_needs_a_working_copy(void)
{
    JUDGED(false, MAY_BEGIN, order.task = REINIT_CLEANUP, own->following = false, force = true);
    force = false;
    order.permits = 0;
    CU_ASSERT_EQUAL(reinit_prepare(&sight, &cluster.members[0], order, force, &command), REINIT_MAY_BEGIN);
}

static void a_follower_is_cloned_only_from_a_source_that_answers(void)
{
    JUDGED(true, MAY_BEGIN, own->pg_state = PG_ABSENT);
    JUDGED(true, DELETES_WAL, own->source.state = FOLLOW_WAL_GONE, own->source.contradicts = true);
    JUDGED(true, NO_SOURCE, cluster.following.hold.on = true);
    JUDGED(true, NO_SOURCE, own->source.fresh = true);
    JUDGED(true, MAY_BEGIN, own->source.fresh = force = true, own->source.answer = ANSWER_GIVEN);
}

#define NEEDS_CODE(follows, ...) (begin(follows), __VA_ARGS__, reinit_needs_code(&sight, member, order, force))

static void keep_commits(void)
{
    member->kept = member->directory;
}

static void keep_commits_in_old_data(void)
{
    member->kept.no = 99;
    order.task = REINIT_CLEANUP;
}

static void the_last_copy_is_given_up_only_with_a_code(void)
{
    CU_ASSERT(NEEDS_CODE(false, keep_commits(), force = true) && !NEEDS_CODE(true, keep_commits()));
    CU_ASSERT(!NEEDS_CODE(false, keep_commits(), run_rebuild(member, 0)));
    CU_ASSERT(NEEDS_CODE(false, keep_commits_in_old_data(), run_rebuild(member, 0)));
    CU_ASSERT(NEEDS_CODE(true, keep_commits_in_old_data()));
    CU_ASSERT(NEEDS_CODE(false, own->comparison.doubts_primary = force = true));
    CU_ASSERT(!NEEDS_CODE(false, sight.peers[1].report = NULL));
    CU_ASSERT(NEEDS_CODE(false, keep_commits(), force = true,
                         problems_add(&own->problems, PROBLEM_CLONE_SOURCE_DAMAGED, "a page")));
}

static const struct unit_test tests[] = {
    { "only a stream or the history clears the WAL of a node", only_a_stream_or_the_history_clears_the_wal_of_a_node },
    { "an order needs a serving primary", an_order_needs_a_serving_primary },
    { "strict commits stop only by force", strict_commits_stop_only_by_force },
    { "a cleanup needs a working copy", a_cleanup_needs_a_working_copy },
    { "a follower is cloned only from a source that answers", a_follower_is_cloned_only_from_a_source_that_answers },
    { "the last copy is given up only with a code", the_last_copy_is_given_up_only_with_a_code },
};
const struct unit_suite suite_reinit_orders = UNIT_SUITE("reinit_orders", tests);
