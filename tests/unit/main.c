/*
 * main.c - runs the unit tests: unit [--list] [--case WORDS] [SUITE...], all suites without a name.
 *
 * --case selects the tests with exactly that name. If there are none, it selects those whose name contains the words.
 * --list prints the selected tests instead of running them.
 *
 * It prints only what failed or was skipped, and the result in the last line. The exit status is 1 if a test failed or
 * no test was selected.
 */
#include "unit.h"

#include <CUnit/TestRun.h>
#include <ftw.h>
#include <getopt.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#define SUITE(name) extern const struct unit_suite suite_##name;
#include "suites.inc"
#undef SUITE

static const struct unit_suite *const suites[] = {
#define SUITE(name) &suite_##name,
#include "suites.inc"
#undef SUITE
};

static char directory[] = "/tmp/raftmgr-unit.XXXXXX";
static const char *running = "no test";
static const char *skipped_because;
static unsigned skipped;

void unit_skip(const char *why)
{
    skipped_because = why;
}

const char *unit_path(char *text, size_t size, const char *name)
{
    int length = snprintf(text, size, "%s/%s", directory, name);

    assert(length > 0 && (size_t)length < size);
    return text;
}

static int remove_entry(const char *path, const struct stat *found, int type, struct FTW *walk)
{
    (void)found;
    (void)type;
    (void)walk;
    return remove(path);
}

static void remove_directory(void)
{
    (void)nftw(directory, remove_entry, 8, FTW_DEPTH | FTW_PHYS);
}

/* An assertion of the product, or a crash, ends the run: say in which test. */
static void on_crash(int number)
{
    static const char text[] = "unit: crashed in: ";

    (void)!write(STDERR_FILENO, text, sizeof text - 1);
    (void)!write(STDERR_FILENO, running, strlen(running));
    (void)!write(STDERR_FILENO, "\n", 1);
    (void)signal(number, SIG_DFL);
    (void)raise(number);
}

static void on_start(const CU_pTest test, const CU_pSuite suite)
{
    static CU_pSuite last;

    /* Suites give the same names to different things. */
    if (suite != last) {
        remove_directory();
        (void)mkdir(directory, 0700);
    }
    /* A test that has changed its user leaves this process, and its forks, closed to root without CAP_SYS_PTRACE. */
    (void)prctl(PR_SET_DUMPABLE, 1);
    last = suite;
    running = test->pName;
    skipped_because = NULL;
}

static void on_complete(const CU_pTest test, const CU_pSuite suite, const CU_pFailureRecord first)
{
    for (const CU_FailureRecord *failure = first; failure; failure = failure->pNext)
        printf("%s:%u: %s: %s: %s\n", failure->strFileName, failure->uiLineNumber, suite->pName, test->pName,
               failure->strCondition);
    if (skipped_because && !first) {
        printf("%s: %s: skipped, %s\n", suite->pName, test->pName, skipped_because);
        skipped++;
    }
    (void)fflush(stdout);
}

struct selection {
    char *const *suites;
    int suite_count;   /* 0: all */
    const char *words; /* "": all tests */
    bool exact;        /* the words are the whole name */
    bool lists;
};

static bool suite_is_wanted(const struct selection *selection, const struct unit_suite *suite)
{
    for (int i = 0; i < selection->suite_count; i++) {
        if (strcmp(selection->suites[i], suite->name) == 0)
            return true;
    }
    return selection->suite_count == 0;
}

static bool test_is_wanted(const struct selection *selection, const struct unit_test *test)
{
    return selection->exact ? strcmp(test->name, selection->words) == 0 : strstr(test->name, selection->words) != NULL;
}

/* Registers the selected tests of a suite, lists them if that is wanted, and returns their number. */
static size_t add_suite(const struct selection *selection, const struct unit_suite *suite)
{
    CU_pSuite added = NULL;
    size_t count = 0;

    for (size_t i = 0; i < suite->count; i++) {
        if (!test_is_wanted(selection, &suite->tests[i]))
            continue;
        added = added ? added : CU_add_suite(suite->name, NULL, NULL);
        CU_pTest test = CU_add_test(added, suite->tests[i].name, suite->tests[i].run);
        assert(test);
        if (selection->lists)
            printf("%s: %s\n", suite->name, test->pName);
        count++;
    }
    return count;
}

static bool add_selected(const struct selection *selection)
{
    size_t count = 0;

    for (size_t i = 0; i < ARRAY_LEN(suites); i++) {
        if (suite_is_wanted(selection, suites[i]))
            count += add_suite(selection, suites[i]);
    }
    return count > 0;
}

static bool read_arguments(int argc, char *argv[], struct selection *ret)
{
    static const struct option options[] = { { "case", required_argument, NULL, 'c' },
                                             { "list", no_argument, NULL, 'l' },
                                             { 0 } };
    int letter;

    *ret = (struct selection){ .words = "", .exact = true };
    while ((letter = getopt_long(argc, argv, "", options, NULL)) != -1) {
        if (letter == 'c')
            ret->words = optarg;
        else if (letter == 'l')
            ret->lists = true;
        else
            return false;
    }
    ret->suites = argv + optind;
    ret->suite_count = argc - optind;
    return true;
}

static bool select_tests(struct selection *selection, const char *program)
{
    if (add_selected(selection))
        return true;
    selection->exact = false;
    if (add_selected(selection))
        return true;
    (void)fprintf(stderr, "unit: no test matches; \"%s --list\" prints their names\n", program);
    return false;
}

int main(int argc, char *argv[])
{
    struct selection selection;

    if (!read_arguments(argc, argv, &selection) || CU_initialize_registry() != CUE_SUCCESS ||
        !select_tests(&selection, argv[0]))
        return 1;
    if (selection.lists)
        return 0;
    if (!mkdtemp(directory))
        return 1;
    (void)umask(022); /* tests check the modes of their files, and some use them as another user */
    (void)atexit(remove_directory);
    (void)signal(SIGABRT, on_crash);
#ifndef __SANITIZE_ADDRESS__ /* which reports it better */
    (void)signal(SIGSEGV, on_crash);
#endif
    CU_set_test_start_handler(on_start);
    CU_set_test_complete_handler(on_complete);
    CU_ErrorCode ran = CU_run_all_tests();
    unsigned run = CU_get_number_of_tests_run();
    unsigned failed = CU_get_number_of_tests_failed();

    CU_cleanup_registry();
    printf("unit: %u passed, %u failed, %u skipped\n", run - failed - skipped, failed, skipped);
    return ran == CUE_SUCCESS && run > 0 && failed == 0 ? 0 : 1;
}
