/* failures.c - see failures.h. */
#include "core/problems/failures.h"

#include "base/moment.h"
#include "core/problems/problems.h"

#define US_PER_S INT64_C(1000000)

static void failures_add(const struct server_failure *failure, struct problems *problems)
{
    const struct label since = moment_text(failure->first_s * US_PER_S);

    if (failure->kind == FAILURE_PROCESS)
        problems_add(problems, PROBLEM_PROCESS_KEEPS_FAILING, "its %s has failed %" PRId64 " times since %s: %s",
                     failure->who, failure->count, since.text, failure->text);
    else if (failure->kind == FAILURE_LOGINS_WAIT)
        problems_add(problems, PROBLEM_LOGINS_REFUSED,
                     "%" PRId64 " login%s to database %s as %s %s been waiting for authentication for over 10 s, and "
                     "none has succeeded meanwhile",
                     failure->count, failure->count == 1 ? "" : "s", failure->database, failure->who,
                     failure->count == 1 ? "has" : "have");
    else if (!failure->who[0])
        problems_add(problems, PROBLEM_LOGINS_REFUSED, "%" PRId64 " logins have failed since %s: %s", failure->count,
                     since.text, failure->text);
    else
        problems_add(problems, failure->kind == FAILURE_LOGINS ? PROBLEM_LOGINS_KEEP_FAILING : PROBLEM_LOGINS_REFUSED,
                     "all %" PRId64 " logins to database %s as %s have failed since %s: %s", failure->count,
                     failure->database, failure->who, since.text, failure->text);
}

void failures_list_problems(const struct server_failures *failures, struct problems *problems)
{
    for (uint32_t i = 0; i < failures->count; i++)
        failures_add(&failures->list[i], problems);
    if (failures->unlisted > 0)
        problems_add(problems, PROBLEM_LOGINS_REFUSED,
                     "the logins of further roles or to further databases (%" PRIu32 ") keep failing too",
                     failures->unlisted);
}
