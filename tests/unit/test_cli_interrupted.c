/* test_cli_interrupted.c - Control-C ends rmctl, and rmctl says what is left to do. */
#include "cli/operate/interrupted.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "unit.h"

/* Runs what it is given in a child whose standard error is read. Returns the signal that ended the child. */
static int run_child(void (*run)(void), char *ret_errors, size_t size)
{
    int ends[2];
    int status = 0;

    CU_ASSERT_FATAL(pipe(ends) == 0);
    pid_t child = fork();
    if (child == 0) {
        (void)signal(SIGINT, SIG_DFL); /* a job in the background ignores it */
        (void)dup2(ends[1], STDERR_FILENO);
        run();
        _exit(0);
    }
    (void)close(ends[1]);
    CU_ASSERT_EQUAL(waitpid(child, &status, 0), child);
    ssize_t got = read(ends[0], ret_errors, size - 1);
    (void)close(ends[0]);
    ret_errors[got > 0 ? got : 0] = '\0';
    return WIFSIGNALED(status) ? WTERMSIG(status) : 0;
}

static void interrupt(void)
{
    interrupted_say("not restarted: %s", "\"node1\", \"node2\"");
    interrupted_say("not restarted: %s", "\"node2\"");
    (void)raise(SIGINT);
}

static void interrupt_at_the_end(void)
{
    interrupted_say("not restarted: %s", "\"node2\"");
    interrupted_say(NULL);
    (void)raise(SIGTERM);
}

static void says_what_is_left(void)
{
    char errors[256];

    CU_ASSERT_EQUAL(run_child(interrupt, errors, sizeof errors), SIGINT);
    CU_ASSERT_STRING_EQUAL(errors, "WARNING: not restarted: \"node2\"\n");
    CU_ASSERT_EQUAL(run_child(interrupt_at_the_end, errors, sizeof errors), SIGTERM);
    CU_ASSERT_STRING_EQUAL(errors, "");
}

static const struct unit_test tests[] = {
    { "an interrupted command says what is left to do", says_what_is_left },
};

const struct unit_suite suite_cli_interrupted = UNIT_SUITE("cli_interrupted", tests);
