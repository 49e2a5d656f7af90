/*
 * promote_summaries.c - keeps a promotion from waiting for the WAL summarizer. See promote.h.
 *
 * With summarize_wal and an archive, the startup process waits until the old timeline is summarized, before it renames
 * the last segment. The summarizer may sleep for 30 s, be far behind, or be stuck, and once the wait has begun no
 * reload ends it. So the startup process alone is told beforehand that summarize_wal is off. The summarizer goes on,
 * and the checkpointer keeps its WAL, so the summaries get no gap.
 *
 * The summarizer is woken too. Early releases of PostgreSQL 17 and 18 must have opened the last segment before it is
 * renamed. And the wait remains if the line cannot be written, or if the server's command line has the setting.
 */
#include <signal.h>

#include "base/clock.h"
#include "pg/actions/promote.h"
#include "pg/connections/postmaster.h"
#include "pg/connections/programs.h"
#include "pg/upkeep/upkeep.h"

#define SUMMARIES_MAJOR 17
#define OFF_US (5 * INT64_C(1000000)) /* so long the line outlasts a promotion that fails */

bool promote_may_summarize(const struct action *action)
{
    return action->result.taken.no == 0 && programs_major(action->config->data_directory) >= SUMMARIES_MAJOR;
}

/* A server that has just started may not have launched its summarizer yet. */
int promote_pass_summarizer(struct action *action, struct err *err)
{
    struct promote *promote = action->state;

    (void)err;
    promote->summarizer = postmaster_find_summarizer(action->probe->postmaster.pid);
    promote->summaries_off = promote->summarizer != 0 || action->what.stopped;
    promote_wake_summarizer(action);
    if (promote->summaries_off)
        upkeep_turn_summaries_off(action->probe, OFF_US);
    return 0;
}

/* SIGHUP would have it read the line, and end. */
void promote_wake_summarizer(struct action *action)
{
    const struct promote *promote = action->state;

    if (promote->summaries_off)
        action->probe->upkeep->summaries_off_until_us = clock_boot_us() + OFF_US;
    if (promote->summarizer > 0 && instance_has(&action->probe->instance, promote->summarizer))
        (void)kill(promote->summarizer, SIGUSR1);
}
