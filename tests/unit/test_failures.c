/* test_failures.c - what status says of a server that crashes, and of processes and logins that keep failing. */
#include "core/problems/crashes.h"
#include "core/problems/problems.h"
#include "pg/status/failure_lines.h"
#include "unit.h"

#define MINUTE_US INT64_C(60000000)

static struct problems problems;
static struct crashes crashes;

static enum problem_name name_at(int64_t minute)
{
    problems.count = 0;
    crashes_list_problems(&crashes, minute * MINUTE_US, &problems);
    return problems.count == 1 ? problems.list[0].name : PROBLEM_NONE;
}

static void see_end(uint32_t no, bool by_raftmgr, const char *reason, int64_t minute)
{
    struct crash seen = { .no = no };

    (void)text_copy(seen.reason, sizeof seen.reason, reason);
    crashes_observe(&crashes, &seen, by_raftmgr, false, minute * MINUTE_US);
}

static void one_crash_is_a_note(void)
{
    crashes = (struct crashes){ 0 };
    see_end(0, false, "", 1);
    CU_ASSERT_EQUAL(name_at(1), PROBLEM_NONE);
    see_end(1, false, "unknown", 1);
    see_end(1, true, "signal 11", 1);
    CU_ASSERT(crashes.is_down && name_at(1) == PROBLEM_POSTGRES_CRASHED);
    CU_ASSERT_PTR_NOT_NULL(strstr(problems.list[0].text, "UTC: signal 11"));
    crashes_observe(&crashes, &crashes.last, false, true, MINUTE_US);
    see_end(2, false, "signal 11", 61);
    CU_ASSERT_EQUAL(name_at(61), PROBLEM_POSTGRES_CRASHED);
    CU_ASSERT_EQUAL(name_at(61 + 24 * 60), PROBLEM_NONE);
}

static void a_kill_by_raftmgr_is_no_crash(void)
{
    crashes = (struct crashes){ 0 };
    see_end(1, false, "signal 11", 1);
    crashes_observe(&crashes, &crashes.last, false, true, MINUTE_US);
    see_end(2, true, "signal 9", 2);
    see_end(2, false, "signal 9", 2);
    CU_ASSERT(!crashes.is_down && name_at(2) == PROBLEM_POSTGRES_CRASHED);
    CU_ASSERT_STRING_EQUAL(crashes.last.reason, "signal 11");
}

static void repeated_crashes_are_a_warning(void)
{
    static const struct {
        int64_t gap, ends;
    } rows[] = { { 1, 5 }, { 10, 30 }, { 59, 60 } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const int64_t last = 1 + rows[i].gap;
        crashes = (struct crashes){ 0 };
        see_end(1, false, "", 1);
        see_end(2, false, "", last);
        CU_ASSERT_EQUAL(name_at(last + rows[i].ends - 1), PROBLEM_POSTGRES_KEEPS_CRASHING);
        CU_ASSERT_EQUAL(name_at(last + rows[i].ends), PROBLEM_POSTGRES_CRASHED);
    }
}

static void list_failures(const char *lines)
{
    static struct server_failures failures;

    problems.count = 0;
    failure_lines_parse(lines, &failures);
    failures_list_problems(&failures, &problems);
}

static void each_kind_has_its_problem(void)
{
    list_failures("p\t3\t0\t2\t58P01\t612062\t\tcould not open directory \"%s\": %m\n"
                  "f\t4\t0\t0\t28000\t612062\t6122\tLDAP login failed for user \"%s\": Timed out\n"
                  "r\t5\t0\t0\t3D000\t61\t62\tdatabase \"%s\" does not exist\n"
                  "w\t1\t0\t0\t00000\t61\t62\t\n"
                  "+\t7\n");
    CU_ASSERT_EQUAL_FATAL(problems.count, 5);
    CU_ASSERT(problems.list[0].name == PROBLEM_PROCESS_KEEPS_FAILING);
    CU_ASSERT_STRING_EQUAL(problems.list[0].text, "its a b has failed 3 times since 1970-01-01 00:00:00 UTC: could not "
                                                  "open directory \"...\": No such file or directory");
    CU_ASSERT(problems.list[1].name == PROBLEM_LOGINS_KEEP_FAILING && strstr(problems.list[1].text, "a? as a?b have"));
    CU_ASSERT(strstr(problems.list[2].text, "does not exist") && strstr(problems.list[4].text, "(7)"));
    for (uint32_t i = 2; i < problems.count; i++)
        CU_ASSERT_EQUAL(problem_row(problems.list[i].name)->severity, SEVERITY_NOTE);
}

static void other_lines_are_skipped(void)
{
    list_failures("\n+\np\t3\nx\t3\t0\t0\tXX000\t61\t61\ta b\n");
    CU_ASSERT_EQUAL(problems.count, 0);
}

static const struct unit_test tests[] = {
    { "one crash in an hour is a note for a day", one_crash_is_a_note },
    { "a kill by raftmgr is no crash", a_kill_by_raftmgr_is_no_crash },
    { "repeated crashes are a warning until the next is overdue", repeated_crashes_are_a_warning },
    { "each kind of failure has its problem, and only faults are warnings", each_kind_has_its_problem },
    { "other lines are skipped", other_lines_are_skipped },
};

const struct unit_suite suite_failures = UNIT_SUITE("failures", tests);
