/* test_source_problems.c - what a node of a standby cluster tells the operator about its source. */
#include "agreed_following.h"
#include "member/following.h"
#include "status_world.h"

#define UNCHANGED (void)0
#define TEN_MINUTES_US INT64_C(600000000)

static struct world world;
static struct source_memory *const memory = &world.manager.node.source;
static struct source_look *const look = &world.manager.node.source.look;
static struct problems problems;

static void begin(enum source_state state)
{
    struct manager *manager = world_be(&world, A);

    agreed_standby_cluster(&manager->cluster);
    manager->node_plan.source = state;
    manager->node.pg.can_rewind = look->can_rewind = look->primary = true;
}

/* Returns the only problem, or PROBLEM_NONE. */
static enum problem_name list(void)
{
    problems.count = 0;
    manager_list_source_problems(&world.manager, &problems);
    CU_ASSERT(problems.count <= 1);
    return problems.count > 0 ? problems.list[0].name : PROBLEM_NONE;
}

#define TELLS(state, name, ...) CU_ASSERT((begin(FOLLOW_##state), __VA_ARGS__, list() == PROBLEM_##name))

static void a_rewind_is_advised_until_it_has_failed_for_the_data(void)
{
    TELLS(DIVERGED, SOURCE_DIVERGED, UNCHANGED);
    TELLS(DIVERGED, SOURCE_DIFFERENT, memory->failed_rewinds = 1);
    TELLS(DIVERGED, SOURCE_DIFFERENT, look->adds_checksums = true);
    TELLS(DIVERGED, SOURCE_DIVERGED, memory->failed_rewinds = 1, memory->rewind_unreached = true);
}

static void a_source_that_is_a_standby_is_named(void)
{
    TELLS(STREAMING, NONE, look->incomplete = true);
    TELLS(STREAMING, SOURCE_IS_STANDBY, look->primary = false);
    TELLS(STREAMING, SOURCE_NO_PRIMARY, look->primary = false, look->incomplete = true);
}

static void use_archive(int64_t quiet_us)
{
    (void)text_copy(memory->inquiry.question.link.archive, sizeof memory->inquiry.question.link.archive, "cp");
    look->primary = false;
    memory->looked_at_us = quiet_us;
}

static void an_archive_is_quiet_after_ten_minutes_without_wal(void)
{
    TELLS(ARCHIVE, SOURCE_ARCHIVE_QUIET, use_archive(TEN_MINUTES_US));
    TELLS(ARCHIVE, NONE, use_archive(TEN_MINUTES_US - 1));
    TELLS(ARCHIVE, NONE, use_archive(TEN_MINUTES_US), look->has_more = true);
}

static void only_a_gap_is_described_in_the_words_of_the_look(void)
{
    TELLS(WAL_GONE, SOURCE_WAL_GONE, (void)text_copy(look->error, sizeof look->error, "lacks a segment"));
    CU_ASSERT_PTR_NOT_NULL(strstr(problems.list[0].text, "needs WAL that the source no longer has"));
    look->later.at = 9000;
    CU_ASSERT(list() == PROBLEM_SOURCE_WAL_GONE && strstr(problems.list[0].text, "lacks a segment"));
}

static void an_idle_slot_is_no_problem_while_the_node_starts(void)
{
    TELLS(STREAMING, SOURCE_SLOT_IDLE, look->idle_slot[0] = 's');
    TELLS(STARTING, SOURCE_CONNECTING, look->idle_slot[0] = 's');
}

static void a_demotion_reserves_slots_for_the_nodes_that_will_follow(void)
{
    struct manager *manager = world_be(&world, A);
    const int32_t *reserves = manager->looks.trial.question.reserves;

    manager->cluster.members[1].registered = false;
    manager->cluster.members[2].being_removed = true;
    manager_reserve_slots(manager);
    CU_ASSERT(reserves[0] == A && reserves[1] == 0);
}

static const struct unit_test tests[] = {
    { "a rewind is advised until it has failed for the data", a_rewind_is_advised_until_it_has_failed_for_the_data },
    { "a source that is a standby is named", a_source_that_is_a_standby_is_named },
    { "an archive is quiet after ten minutes without WAL", an_archive_is_quiet_after_ten_minutes_without_wal },
    { "only a gap is described in the words of the look", only_a_gap_is_described_in_the_words_of_the_look },
    { "an idle slot is no problem while the node starts", an_idle_slot_is_no_problem_while_the_node_starts },
    { "a demotion reserves slots for the nodes that will follow",
      a_demotion_reserves_slots_for_the_nodes_that_will_follow },
};
const struct unit_suite suite_source_problems = UNIT_SUITE("source_problems", tests);
