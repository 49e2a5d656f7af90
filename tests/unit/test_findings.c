/* test_findings.c - evidence of damage ends with a reset or with its database, and with nothing else. */
#include "base/text.h"
#include "core/problems/findings.h"
#include "unit.h"

#define NOW 1000

enum { SHARED, APP, DATABASES };

static struct findings findings;
static struct database_counters databases[DATABASES];
static struct problems problems;

static void begin(void)
{
    findings.count = 0;
    databases[SHARED] = (struct database_counters){ 0 };
    databases[APP] = (struct database_counters){ .oid = 7, .name = "app" };
}

static const char *shown(enum problem_name name)
{
    problems.count = 0;
    findings_list_problems(&findings, &problems);
    return problems_named(&problems, name) ? problems_named(&problems, name)->text : NULL;
}

static const char *reviewed(enum problem_name name, bool resets_itself)
{
    findings_review(&findings, databases, DATABASES, NOW, resets_itself);
    return shown(name);
}

static bool says(const char *text, const char *words)
{
    return text && strstr(text, words);
}

static void count(int database, int64_t failures, int64_t failed_us, int64_t reset_us)
{
    databases[database].failures = failures;
    databases[database].failed_us = failed_us;
    databases[database].reset_us = reset_us;
}

#define PAGES_TEXT(...) (__VA_ARGS__, reviewed(PROBLEM_CHECKSUM_FAILURES, false))
#define SUSPECT_TEXT(...) (__VA_ARGS__, reviewed(PROBLEM_DATA_SUSPECT, false))
#define PAGES(...) (__VA_ARGS__, reviewed(PROBLEM_CHECKSUM_FAILURES, false) != NULL)
#define OLD_PAGES(...) (__VA_ARGS__, reviewed(PROBLEM_CHECKSUM_FAILURES, true) != NULL)
#define SUSPECT(...) (__VA_ARGS__, reviewed(PROBLEM_DATA_SUSPECT, false) != NULL)

static void a_crash_ends_no_checksum_failure(void)
{
    CU_ASSERT(!PAGES(begin()) && PAGES(count(APP, 2, 100, 50)) && PAGES(count(APP, 3, 110, 50)));
    CU_ASSERT(PAGES(count(APP, 0, 0, 0)) && findings_count_pages(&findings) == 3);
    CU_ASSERT(PAGES(count(SHARED, 0, 0, 200)));
    CU_ASSERT(!PAGES(count(APP, 0, 0, 200)) && findings_count_pages(&findings) == 0);
    CU_ASSERT(PAGES(count(APP, 1, 300, 200)) && findings_count_pages(&findings) == 1);
    CU_ASSERT(PAGES(count(APP, 1, 150, 900))); /* the clock was set back */
}

static void the_first_count_of_an_old_server_is_no_reset(void)
{
    CU_ASSERT(OLD_PAGES(begin(), count(APP, 1, 100, 50)));
    CU_ASSERT(OLD_PAGES(findings_forget_server(&findings), count(APP, 0, 0, 0)));
    CU_ASSERT(OLD_PAGES(count(APP, 0, 0, 200)) && OLD_PAGES(count(APP, 0, 0, 200)));
    CU_ASSERT(!OLD_PAGES(count(APP, 0, 0, 300)));
}

static void a_shared_catalog_ends_although_its_counter_stays(void)
{
    CU_ASSERT(says(PAGES_TEXT(begin(), count(SHARED, 1, 100, 0)), "a shared catalog"));
    CU_ASSERT(!PAGES(count(SHARED, 1, 100, 200)) && !PAGES(count(SHARED, 1, 100, 200)));
    CU_ASSERT(PAGES(count(SHARED, 2, 300, 200)));
}

static void only_a_later_error_raises_a_finding_again(void)
{
    begin();
    CU_ASSERT(findings_note_error(&findings, "app", 100) && !findings_note_error(&findings, "app", 150));
    CU_ASSERT(SUSPECT(count(APP, 0, 0, 120)) && !shown(PROBLEM_CHECKSUM_FAILURES));
    CU_ASSERT(!SUSPECT(count(APP, 1, 10, 200)));
    CU_ASSERT(!findings_note_error(&findings, "app", 150) && !shown(PROBLEM_DATA_SUSPECT));
    CU_ASSERT(findings_note_error(&findings, "app", 300) && shown(PROBLEM_DATA_SUSPECT));
}

static void a_finding_follows_its_database(void)
{
    CU_ASSERT(SUSPECT(begin(), (void)findings_note_error(&findings, "app", 100)));
    CU_ASSERT(says(SUSPECT_TEXT((void)text_copy(databases[APP].name, NAME_SIZE, "new")), "database new,"));
    CU_ASSERT(!SUSPECT(databases[APP].oid = 8));
    CU_ASSERT(SUSPECT((void)findings_note_error(&findings, "created since", NOW + 1)));
}

static void a_full_list_loses_no_evidence(void)
{
    char name[NAME_SIZE];

    begin();
    for (int i = 0; i < 2 * FINDINGS_MAX; i++) {
        (void)text_print(name, sizeof name, "d%d", i);
        (void)findings_note_error(&findings, name, 100 + i % 7);
    }
    CU_ASSERT(says(shown(PROBLEM_DATA_SUSPECT), "database d0 and 30 more"));
    /* The named databases are gone, so their places are free again. */
    CU_ASSERT(says(PAGES_TEXT(count(APP, 1, 100, 0), count(SHARED, 1, 100, 0)), "database app and 1 more"));
    CU_ASSERT(says(shown(PROBLEM_DATA_SUSPECT), "raftmgr's database,"));
}

static const struct unit_test tests[] = {
    { "a crash ends no checksum failure", a_crash_ends_no_checksum_failure },
    { "the first count of an old server is no reset", the_first_count_of_an_old_server_is_no_reset },
    { "a shared catalog ends although its counter stays", a_shared_catalog_ends_although_its_counter_stays },
    { "only a later error raises a finding again", only_a_later_error_raises_a_finding_again },
    { "a finding follows its database", a_finding_follows_its_database },
    { "a full list loses no evidence", a_full_list_loses_no_evidence },
};
const struct unit_suite suite_findings = UNIT_SUITE("findings", tests);
