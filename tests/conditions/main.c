/*
 * main.c - runs unit tests without one condition after the other: unit-conditions COUNT SECONDS DIRECTORY
 *
 * A first run of each test shows which conditions make a difference in it. A removal then needs only
 * these tests. Each runs in a child process, which costs far less than the start of a program. For each condition, one
 * line has its number and the result: "failed" with the suite, "passed", or "unseen" if it makes no difference
 * anywhere.
 */
#include "switch.h"
#include "unit/unit.h"

#include <CUnit/TestRun.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#define TESTS_MAX 8192
#define WALL_S 60      /* for a test that hangs without using the processor */
#define QUICK_US 50000 /* a test that needs more processor time is tried after the others */

/* In a file that `run` writes. NULL ends the list. */
extern const struct unit_suite *const suites[];

struct trial {
    const struct unit_suite *suite;
    const struct unit_test *test;
    bool *seen; /* by the number of the condition; shared with the child */
    bool slow;
};

int condition_removed;
static bool *seen;
static const char *directory;
static char own_directory[256];

bool condition_note(int number, bool without, bool value)
{
    if (value != without && condition_removed == 0)
        seen[number] = true;
    return value;
}

void unit_skip(const char *why)
{
    (void)why;
}

const char *unit_path(char *text, size_t size, const char *name)
{
    if (!own_directory[0]) {
        (void)snprintf(own_directory, sizeof own_directory, "%s/XXXXXX", directory);
        if (!mkdtemp(own_directory))
            _exit(1);
    }
    (void)snprintf(text, size, "%s/%s", own_directory, name);
    return text;
}

static int run_child(const struct trial *trial, rlim_t seconds)
{
    (void)setpgid(0, 0);
    (void)alarm(WALL_S);
    (void)setrlimit(RLIMIT_CPU, &(struct rlimit){ seconds, seconds });
    (void)dup2(STDERR_FILENO, STDOUT_FILENO);
    seen = trial->seen;
    CU_pSuite suite = CU_initialize_registry() == CUE_SUCCESS ? CU_add_suite(trial->suite->name, NULL, NULL) : NULL;
    CU_pTest test = suite ? CU_add_test(suite, trial->test->name, trial->test->run) : NULL;
    return !test || CU_run_test(suite, test) != CUE_SUCCESS || CU_get_number_of_failures() > 0;
}

/* Whatever the test has left running is ended with it. */
static bool passes(struct trial *trial, rlim_t seconds)
{
    const pid_t child = fork();
    struct rusage usage;
    siginfo_t end;
    int status = 1;

    assert(child >= 0);
    if (child == 0)
        _exit(run_child(trial, seconds));
    (void)waitid(P_PID, (id_t)child, &end, WEXITED | WNOWAIT);
    (void)kill(-child, SIGKILL);
    if (wait4(child, &status, 0, &usage) == child && condition_removed == 0)
        trial->slow = usage.ru_utime.tv_sec > 0 || usage.ru_utime.tv_usec > QUICK_US;
    return status == 0;
}

/* Returns how many tests pass with all conditions, and in time. */
static size_t survey(struct trial trials[TESTS_MAX], int conditions, rlim_t seconds)
{
    size_t count = 0;

    for (size_t i = 0; suites[i]; i++) {
        for (const struct unit_test *test = suites[i]->tests; test < suites[i]->tests + suites[i]->count; test++) {
            void *page = mmap(NULL, (size_t)conditions + 1, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
            assert(count < TESTS_MAX && page != MAP_FAILED);
            trials[count] = (struct trial){ .suite = suites[i], .test = test, .seen = page };
            if (passes(&trials[count], seconds))
                count++;
            else
                printf("0 left %s: %s\n", suites[i]->name, test->name);
        }
    }
    return count;
}

static void try_removal(struct trial *trials, size_t count, rlim_t seconds)
{
    bool tried = false;

    for (int slow = 0; slow <= 1; slow++) {
        for (struct trial *trial = trials; trial < trials + count; trial++) {
            if (trial->slow != slow || !trial->seen[condition_removed])
                continue;
            tried = true;
            if (!passes(trial, seconds)) {
                printf("%d failed %s\n", condition_removed, trial->suite->name);
                return;
            }
        }
    }
    printf("%d %s -\n", condition_removed, tried ? "passed" : "unseen");
}

int main(int argc, char *argv[])
{
    static struct trial trials[TESTS_MAX];

    if (argc != 4)
        return 2;
    const int conditions = (int)strtol(argv[1], NULL, 10);
    const rlim_t seconds = strtoul(argv[2], NULL, 10);
    directory = argv[3];
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    (void)setrlimit(RLIMIT_CORE, &(struct rlimit){ 0, 0 });
    const size_t count = survey(trials, conditions, seconds);
    for (condition_removed = 1; condition_removed <= conditions; condition_removed++)
        try_removal(trials, count, 2 * seconds);
    return 0;
}
