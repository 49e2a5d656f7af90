/*
 * test_own_server.c - a session is not taken for a local one only because a local process has its number.
 *
 * The test's parent stands for the postmaster, and the test itself for its child.
 */
#include "unit.h"

#include <unistd.h>

#include "base/clock.h"
#include "base/text.h"
#include "guard/process.h"
#include "pg/connections/own_server.h"

#define SECOND_US INT64_C(1000000)
#define EPOCH_US (1800000000 * SECOND_US)

static int64_t started_us(pid_t pid)
{
    struct process process = { 0 };

    CU_ASSERT(process_look(pid, &process));
    return process_started_us(&process);
}

/* A new connection gets this answer from a server. All times are by this host's CLOCK_BOOTTIME. */
static enum own_verdict judge(int64_t opened_us, int64_t server_us, int64_t session_us, int64_t clock_step_us)
{
    static char name[] = "column";
    const pid_t postmaster = getppid();
    const int64_t times_us[] = { server_us, session_us, clock_boot_us() + clock_step_us };
    PGresAttDesc columns[] = { { .name = name }, { .name = name }, { .name = name }, { .name = name } };
    PGresult *rows = PQmakeEmptyPGresult(NULL, PGRES_TUPLES_OK);
    struct own_server own = { .postmaster = &postmaster };
    struct own_trial trial = { .opened_us = opened_us };

    CU_ASSERT(PQsetResultAttrs(rows, ARRAY_LEN(columns), columns));
    for (int i = 0; i < (int)ARRAY_LEN(columns); i++) {
        struct label value =
            i == 0 ? label_of("%d", (int)getpid()) : label_of("%.6f", (double)(EPOCH_US + times_us[i - 1]) / 1e6);
        CU_ASSERT(PQsetvalue(rows, 0, i, value.text, (int)strlen(value.text)));
    }
    enum own_verdict verdict = own_server_judge_login(&own, &trial, getpid());
    while (verdict == OWN_SERVER_ASK)
        verdict = own_server_judge_answer(&own, &trial, rows);
    PQclear(rows);
    return verdict;
}

static void the_child_must_have_the_age_of_the_session(void)
{
    const int64_t server_us = started_us(getppid());
    const int64_t child_us = started_us(getpid());
    const int64_t hour_us = 3600 * SECOND_US;

    while (clock_boot_us() < child_us + SECOND_US * 6 / 10)
        (void)usleep(10000);
    const int64_t now_us = clock_boot_us();
    CU_ASSERT_EQUAL(judge(child_us, server_us, child_us, 0), OWN_SERVER_YES);
    CU_ASSERT_EQUAL(judge(now_us, server_us, now_us, 0), OWN_SERVER_NO); /* the servers have started together */
    /* Behind a pooler: */
    CU_ASSERT_EQUAL(judge(now_us, server_us, child_us, 0), OWN_SERVER_YES);
    CU_ASSERT_EQUAL(judge(now_us, server_us, child_us, hour_us), OWN_SERVER_YES);
    CU_ASSERT_EQUAL(judge(now_us, server_us, child_us, -hour_us), OWN_SERVER_YES);
    CU_ASSERT_EQUAL(judge(now_us, server_us - hour_us, child_us, 0), OWN_SERVER_YES);
    CU_ASSERT_EQUAL(judge(now_us, server_us - hour_us, child_us - 60 * SECOND_US, 0), OWN_SERVER_NO);
}

static const struct unit_test tests[] = {
    { "the child must have the age of the session", the_child_must_have_the_age_of_the_session },
};
const struct unit_suite suite_own_server = UNIT_SUITE("own_server", tests);
