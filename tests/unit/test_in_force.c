/* test_in_force.c - values are compared as PostgreSQL reads them, and a difference reaches status and other members. */
#include "unit.h"

#include "core/settings/in_force.h"

#define FILES "configuration file"
#define COMMAND "command line"

static void values_are_compared(void)
{
    static const struct {
        const char *wanted;
        struct shown_value shown;
        enum difference expected;
    } rows[] = {
        { "64MB", { "65536", "kB", "integer", COMMAND, false, false }, DIFFERENCE_NONE },
        { "1.5 GB", { "196608", "8kB", "integer", COMMAND, false, false }, DIFFERENCE_NONE },
        { "64MB", { "65535", "kB", "integer", COMMAND, false, false }, DIFFERENCE_COMMAND_LINE },
        { "2min", { "120", "s", "integer", FILES, false, false }, DIFFERENCE_NONE },
        { "0x1ff", { "0777", "", "integer", FILES, false, false }, DIFFERENCE_NONE },
        { "-1", { "1", "ms", "integer", FILES, false, false }, DIFFERENCE_FILES },
        { "1e5", { "100000", "", "real", FILES, false, false }, DIFFERENCE_NONE },
        { ".12345678", { "0.123457", "", "real", FILES, false, false }, DIFFERENCE_NONE },
        { "500us", { "0.5", "ms", "real", FILES, false, false }, DIFFERENCE_NONE },
        { "1.1", { "1.2", "", "real", FILES, false, false }, DIFFERENCE_FILES },
        { "YES", { "on", "", "bool", FILES, false, false }, DIFFERENCE_NONE },
        { "f", { "on", "", "bool", FILES, false, false }, DIFFERENCE_FILES },
        { "0", { "off", "", "enum", FILES, false, false }, DIFFERENCE_NONE },
        { "Logical", { "logical", "", "enum", FILES, false, false }, DIFFERENCE_NONE },
        { "logical", { "replica", "", "enum", FILES, true, true }, DIFFERENCE_RESTART },
        { "cp %p /A", { "cp %p /a", "", "string", FILES, false, false }, DIFFERENCE_FILES },
        { "iso, dmy", { "ISO, DMY", "", "string", FILES, false, true }, DIFFERENCE_NONE },
        { "5s", { "500", "ms", "integer", "session", false, true }, DIFFERENCE_NONE },
        { "off", { "off", "", "bool", "client", false, false }, DIFFERENCE_FILES },
        { "a", { "", "", "", "", false, false }, DIFFERENCE_FILES },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        CU_ASSERT_EQUAL(in_force_judge(rows[i].wanted, &rows[i].shown), rows[i].expected);
}

static void differences_are_named(void)
{
    static struct pg_status pg = { .state = PG_PRIMARY };
    static struct problems problems;
    const struct in_force own = { .on_command_line = "work_mem", .in_files = "jit", .commit_overruled = true };

    in_force_list_problems(&own, &pg, false, &problems);
    CU_ASSERT_EQUAL_FATAL(problems.count, 3);
    CU_ASSERT(strstr(problems.list[0].text, "work_mem") && strstr(problems.list[0].text, "rmctl restart NODE"));
    CU_ASSERT(strstr(problems.list[1].text, "jit") && problems.list[1].kind == PROBLEM_KIND_OTHER);
    problems.count = 0;
    pg.state = PG_STANDBY;
    in_force_list_problems(&own, &pg, false, &problems);
    CU_ASSERT_PTR_NOT_NULL(strstr(problems.list[0].text, "rmctl restart --all"));
    pg.state = PG_PRIMARY;
    problems.count = 0;
    (void)text_copy(pg.pending_parameters, sizeof pg.pending_parameters, "work_mem");
    in_force_list_problems(&own, &pg, false, &problems);
    CU_ASSERT(problems.count == 2 && problems.list[1].kind == PROBLEM_KIND_NOTE);
}

static void a_raised_value_is_a_note_only_in_a_standby_cluster(void)
{
    static const struct pg_status pg = { .state = PG_STANDBY };
    static struct problems problems;
    struct in_force own = { .raised_count = 1, .raised = { { "max_connections", 150 } } };

    in_force_list_problems(&own, &pg, true, &problems);
    CU_ASSERT_FATAL(problems.count == 1 && problems.list[0].kind == PROBLEM_KIND_NOTE);
    CU_ASSERT_STRING_EQUAL(problem_advice(&problems.list[0], "db1").command,
                           "rmctl config set --postgresql max_connections 150");
    problems.count = 0;
    in_force_list_problems(&own, &pg, false, &problems);
    CU_ASSERT(problems.count == 1 && strstr(problems.list[0].text, "max_connections: run \"rmctl restart --all"));
    problems.count = 0;
    (void)text_copy(own.on_command_line, sizeof own.on_command_line, "work_mem");
    in_force_list_problems(&own, &pg, true, &problems);
    CU_ASSERT(problems.count == 2 && problems_named(&problems, PROBLEM_SHARED_PARAMETER_OVERRIDDEN));
}

static void a_delayed_standby_needs_no_restart_before_it_has_replayed_the_value(void)
{
    static const struct pg_status pg = { .state = PG_STANDBY, .conf.apply_delay_ms = 3600000 };
    static struct problems problems;
    const struct in_force waits = { .raised_count = 1, .raised = { { "max_connections", 150 } } };
    const struct in_force replayed = { .left_higher = "max_connections" };
    static const struct pg_status prompt = { .state = PG_STANDBY };

    in_force_list_problems(&waits, &pg, false, &problems);
    CU_ASSERT(problems.count == 1 && problems.list[0].name == PROBLEM_PARAMETER_AWAITS_DELAY);
    problems.count = 0;
    in_force_list_problems(&replayed, &pg, false, &problems);
    CU_ASSERT(problems.count == 1 && problems.list[0].name == PROBLEM_PARAMETER_LEFT_HIGHER);
    problems.count = 0;
    in_force_list_problems(&replayed, &prompt, false, &problems);
    CU_ASSERT(problems.count == 1 && problems.list[0].name == PROBLEM_SHARED_PARAMETER_OVERRIDDEN);
}

static void each_has_its_bit(void)
{
    static struct shared_parameters shared;
    struct differing differing = { 0 };
    char name[NAME_SIZE];

    for (int i = 100; i < 400; i++) {
        (void)snprintf(name, sizeof name, "p%d", i);
        CU_ASSERT(shared_set(&shared, name, "1"));
    }
    in_force_note(&differing, &shared, "p300");
    for (int i = 100; i < 400; i++) {
        (void)snprintf(name, sizeof name, "p%d", i);
        CU_ASSERT_EQUAL(in_force_differs(&differing, &shared, name), i == 300);
    }
}

static const struct unit_test tests[] = {
    { "a delayed standby needs no restart before it has replayed the value",
      a_delayed_standby_needs_no_restart_before_it_has_replayed_the_value },
    { "units and spellings do not matter", values_are_compared },
    { "a difference is named once, with its remedy", differences_are_named },
    { "a raised value is a note only in a standby cluster", a_raised_value_is_a_note_only_in_a_standby_cluster },
    { "each parameter has its bit", each_has_its_bit },
};
const struct unit_suite suite_in_force = UNIT_SUITE("in_force", tests);
