/* test_problems.c - however many problems a member has, those on which a decision depends reach the others. */
#include "core/log/codec.h"

#include "core/assess/last_copy.h"
#include "status_world.h"
#include "unit.h"

static struct message message, received;

/* So many other problems, and then one refused connection to each of so many nodes. */
static const struct problems *send_problems(uint32_t others, int32_t refusals)
{
    struct problems *problems = &message.report.problems;
    AUTO(buf) bytes = { .max = MESSAGE_BYTES_MAX };

    message = (struct message){ .kind = MESSAGE_REPORT, .format = FORMAT_NEWEST };
    for (uint32_t i = 0; i < others; i++)
        problems_add(problems, PROBLEM_OTHER, "problem %" PRIu32, i);
    problems_add(problems, PROBLEM_REPLAY_PAUSED, "replay is paused");
    for (int32_t node_id = 2; node_id < 2 + refusals; node_id++) {
        static struct problems refusal;
        refusal.count = 0;
        problems_add(&refusal, PROBLEM_COULD_NOT_FOLLOW, "could not stream");
        problems_add_about(problems, &refusal, node_id);
    }
    message_encode(&message, &bytes);
    CU_ASSERT_EQUAL_FATAL(message_decode(bytes.bytes, bytes.length, &received, NULL), 0);
    return &received.report.problems;
}

static void the_seventh_problem_is_kept(void)
{
    const struct problems *problems = send_problems(6, 7);

    CU_ASSERT(problems->count == 14 && problems->unlisted == 0);
    CU_ASSERT_PTR_NOT_NULL(problems_upstream(problems, 8));
}

static void a_flood_hides_no_decision(void)
{
    const struct problems *problems = send_problems(500, MEMBERS_MAX - 1);

    CU_ASSERT_EQUAL(problems->count + problems->unlisted, 500 + MEMBERS_MAX);
    CU_ASSERT_PTR_NOT_NULL(problems_obstacle(problems));
    for (int32_t node_id = 2; node_id <= MEMBERS_MAX; node_id++)
        CU_ASSERT_PTR_NOT_NULL(problems_upstream(problems, node_id));
}

static void names_arrive_or_are_derived(void)
{
    struct report *report = &received.report;

    for (enum problem_name name = PROBLEM_NONE; name < PROBLEM_NAMES; name++)
        CU_ASSERT_EQUAL(problem_find_name(problem_row(name)->name), name);
    CU_ASSERT_EQUAL(send_problems(2, 1)->list[3].name, PROBLEM_COULD_NOT_FOLLOW);
    report->problems.list[0].name = report->problems.list[3].name = PROBLEM_NONE; /* names of a later release */
    report->problems.list[1].name = PROBLEM_SERVER_ERROR;
    problems_name_unknown(&report->problems);
    CU_ASSERT_EQUAL(report->problems.list[0].name, PROBLEM_OTHER);
    CU_ASSERT_EQUAL(report->problems.list[1].name, PROBLEM_SERVER_ERROR);
    CU_ASSERT_EQUAL(report->problems.list[3].name, PROBLEM_COULD_NOT_FOLLOW);
}

static bool tells_of(const struct manager *manager, const char *text)
{
    static struct problems problems;

    manager_list_problems(manager, &problems);
    for (uint32_t i = 0; i < problems.count; i++)
        if (strstr(problems.list[i].text, text))
            return true;
    return false;
}

static void a_closed_fence_is_told_with_its_cause(void)
{
    static struct world world;
    struct manager *manager = world_be(&world, A);

    CU_ASSERT_FALSE(tells_of(manager, "fence"));
    manager->node_plan.module_closed = true;
    CU_ASSERT(tells_of(manager, "the fence is closed, because this node has no lease"));
    manager->node_plan.module_closed = false;
    manager->node.pg.module.output = MODULE_OUTPUT_NO_LEASE;
    CU_ASSERT(tells_of(manager, "the fence is closed, because this node has no lease"));
    manager->node.pg.module.output = MODULE_OUTPUT_UNCONFIRMED;
    CU_ASSERT(tells_of(manager, "the fence is closed, because a shutdown"));
    manager->node.pg.module.output = MODULE_OUTPUT_OPEN;
    CU_ASSERT_FALSE(tells_of(manager, "restart --all"));
    manager->node.pg.module.outdated = true;
    CU_ASSERT_FALSE(tells_of(manager, "restart --all"));
    manager->node.pg.module.renewable = true;
    CU_ASSERT(tells_of(manager, "restart --all"));
    manager->node.pg.module.state = MODULE_PENDING; /* the module is so old that it counts as none */
    CU_ASSERT(tells_of(manager, "needs one restart to load the fence module"));
}

static void a_name_conflict_is_told_for_minutes(void)
{
    static struct world world;
    struct manager *manager = world_be(&world, A);
    struct pg_status seen = manager->node.pg;

    seen.walsenders[0] = (struct walsender_status){
        .name = "node2", .pid = 7, .streaming = true, .synchronous = true, .slot_node = -1, .address = "10.0.0.9"
    };
    for (uint32_t i = 0; i < 3; i++) {
        seen.walsender_count = i < 2;
        seen.at_us = WORLD_NOW_US + i;
        node_observe_status(&manager->node, &manager->cluster, &seen, seen.at_us);
        CU_ASSERT_EQUAL(tells_of(manager, "10.0.0.9"), i > 0);
    }
    manager->node.pg.at_us += 290000000;
    CU_ASSERT_TRUE(tells_of(manager, "\"node2\""));
    manager->node.pg.at_us += 20000000;
    CU_ASSERT_FALSE(tells_of(manager, "\"node2\""));
}

static void a_flood_hides_no_damaged_page(void)
{
    static const uint32_t floods[] = { 0, 29, PROBLEMS_MAX - 1, PROBLEMS_MAX, 500 };
    static struct report primary;
    const struct member standby = { .node_id = 2 };

    for (size_t i = 0; i < ARRAY_LEN(floods); i++) {
        primary.problems = *send_problems(floods[i], MEMBERS_MAX - 1);
        CU_ASSERT_EQUAL(last_copy_find(GIVE_UP_OLD_DATA, &standby, NULL, &primary), LAST_COPY_NO);
        problems_add(&primary.problems, PROBLEM_CHECKSUM_FAILURES, "a page");
        CU_ASSERT_EQUAL(last_copy_find(GIVE_UP_OLD_DATA, &standby, NULL, &primary), LAST_COPY_OF_PAGES);
    }
}

static void all_that_is_sought_fits_at_once(void)
{
    static const enum problem_name sought[] = { PROBLEM_CHECKSUM_FAILURES, PROBLEM_CLONE_SOURCE_DAMAGED,
                                                PROBLEM_START_FAILED,      PROBLEM_WAL_LEVEL_DIFFERS,
                                                PROBLEM_HBA_NOT_APPLIED,   PROBLEM_CONFIG_ERROR_BYPASSED };
    static struct problems problems;

    problems = *send_problems(500, MEMBERS_MAX - 1);
    CU_ASSERT_STRING_EQUAL(problems.list[1].text, "problem 1");
    for (enum problem_name name = PROBLEM_NAMES - 1; name > PROBLEM_NONE; name--)
        problems_add(&problems, name, "a problem");
    CU_ASSERT_EQUAL(problems.count + problems.unlisted, 500 + MEMBERS_MAX + PROBLEM_NAMES - 1);
    for (size_t i = 0; i < ARRAY_LEN(sought); i++)
        CU_ASSERT_PTR_NOT_NULL(problems_named(&problems, sought[i]));
    for (enum problem_name name = PROBLEM_NONE + 1; name < PROBLEM_NAMES; name++)
        CU_ASSERT_PTR_NOT_NULL(problems_find(&problems, problem_row(name)->kind));
    for (int32_t node_id = 2; node_id <= MEMBERS_MAX; node_id++)
        CU_ASSERT_PTR_NOT_NULL(problems_upstream(&problems, node_id));
}

static void advice_may_be_empty_or_surplus(void)
{
    static struct problems problems;

    problems_advise(&problems, PROBLEM_OTHER, (struct advice){ .host = ADVICE_HERE }, "the disk is slow");
    CU_ASSERT(problems.count == 1 && problems.list[0].command_at == 0 && !problems.list[0].runs_here);
    for (uint32_t i = 0; i < PROBLEMS_MAX; i++)
        problems_advise(&problems, PROBLEM_OTHER, advice_here("rmctl status"), "the disk is slow");
    CU_ASSERT(problems.unlisted > 0 && problems.count + problems.unlisted == PROBLEMS_MAX + 1);
}

static void a_full_list_only_counts_further_problems(void)
{
    static struct problems problems;

    for (int i = 0; i <= PROBLEMS_MAX; i++)
        problems_add_as(&problems, PROBLEM_OTHER, problem_row(PROBLEM_OTHER)->kind, "a problem");
    CU_ASSERT(problems.unlisted > 0 && problems.count + problems.unlisted == PROBLEMS_MAX + 1);
}

static void each_advised_repair_is_permitted(void)
{
    static const char advice[] = "Run \"rmctl archive repair DIRECTORY --take-out 0A\", then \"rmctl restart NODE\"";
    static struct problems problems;

    problems_add(&problems, PROBLEM_CHANGE_TASK_FAILS, "a task fails. %s", advice);
    problems_add_as(&problems, PROBLEM_OTHER, problem_row(PROBLEM_OTHER)->kind, advice);
    problems_add(&problems, PROBLEM_CHANGE_TASK_FAILS, "cp: unrecognized option --take-out 0A");
    CU_ASSERT_EQUAL(problems.list[0].repair, problem_digest("--take-out 0A"));
    CU_ASSERT_EQUAL(problems.list[1].repair, problem_digest("--take-out 0A"));
    CU_ASSERT_EQUAL(problems.list[2].repair, 0);
}

static const struct unit_test tests[] = {
    { "a flood of problems hides no damaged page, and is none itself", a_flood_hides_no_damaged_page },
    { "all problems that code looks for fit at once", all_that_is_sought_fits_at_once },
    { "each advised repair of the archive is permitted", each_advised_repair_is_permitted },
    { "names arrive, or are derived from the kind", names_arrive_or_are_derived },
    { "empty advice marks no command, and surplus advice is only counted", advice_may_be_empty_or_surplus },
    { "a name conflict is told for minutes", a_name_conflict_is_told_for_minutes },
    { "wording: a closed fence is told with its cause", a_closed_fence_is_told_with_its_cause },
    { "the seventh problem is kept", the_seventh_problem_is_kept },
    { "a flood hides no decision", a_flood_hides_no_decision },
    { "a full list only counts further problems", a_full_list_only_counts_further_problems },
};
const struct unit_suite suite_problems = UNIT_SUITE("problems", tests);
