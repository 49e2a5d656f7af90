/* test_running_work.c - a report names the work that a switchover would end, and the backup that a restart waits for.
 */
#include "core/operate/running_work.h"

#include "unit.h"

static struct cluster cluster;
static struct report report;
static struct running_jobs jobs;

static void begin(enum pg_state state)
{
    report = (struct report){ .pg_state = state };
    jobs = (struct running_jobs){ .asked = true,
                                  .count = 3,
                                  .list = { { RUNNING_BASE_BACKUP, 11, 3, "backup", "" },
                                            { RUNNING_DUMP, 12, 4, "archive repair DIRECTORY x", "shop" },
                                            { RUNNING_CONCURRENT_INDEX, 13, 125, "app", "shop" } } };
}

static uint32_t count_notes(void)
{
    report.problems.count = 0;
    running_work_report(&jobs, &cluster, &report);
    return report.problems.count;
}

static void a_primary_names_all_work(void)
{
    begin(PG_PRIMARY);
    jobs.unlisted = 7;
    CU_ASSERT_EQUAL_FATAL(count_notes(), 4);
    CU_ASSERT_PTR_NOT_NULL(strstr(report.problems.list[0].text, "(process 11, user backup)"));
    CU_ASSERT_EQUAL(report.problems.list[1].repair, 0);
    CU_ASSERT_STRING_EQUAL(report.problems.list[2].text, "a concurrent index build that has run for 2 min 5 s (process "
                                                         "13, user app, database shop). That leaves an invalid index");
    CU_ASSERT_STRING_EQUAL(report.problems.list[3].text, "7 more such sessions, which pg_stat_activity shows");
    jobs.asked = false;
    CU_ASSERT_EQUAL(count_notes(), 0);
    jobs = (struct running_jobs){ .asked = true, .failed = true };
    CU_ASSERT_EQUAL(count_notes(), 1);
}

static void a_standby_names_only_copies_of_its_files(void)
{
    begin(PG_STANDBY);
    jobs.unlisted = 7;
    CU_ASSERT_EQUAL(count_notes(), 1);
    jobs.count = 1;
    CU_ASSERT_EQUAL(count_notes(), 2);
}

static void only_a_backup_delays_a_restart(void)
{
    begin(PG_PRIMARY);
    report.binaries = BINARIES_INCOMPATIBLE;
    jobs = (struct running_jobs){ .count = 1, .list = { { .kind = RUNNING_CONCURRENT_INDEX } } };
    CU_ASSERT_EQUAL(count_notes(), 0);
    report.copy.backup_count = 1;
    CU_ASSERT_EQUAL_FATAL(count_notes(), 1);
    CU_ASSERT_PTR_NOT_NULL(strstr(report.problems.list[0].text, "the end of a base backup, for at most 1 min"));
    report.binaries = BINARIES_UPDATED; /* by default, no restart follows */
    CU_ASSERT_EQUAL(count_notes(), 0);
}

static const struct unit_test tests[] = {
    { "a primary names all work, and counts the rest", a_primary_names_all_work },
    { "a standby names only copies of its files", a_standby_names_only_copies_of_its_files },
    { "only a backup delays a restart", only_a_backup_delays_a_restart },
};

const struct unit_suite suite_running_work = UNIT_SUITE("running_work", tests);
