/* action_progress.c - how far a rewind or clone has come, by its step and the last line of its program. */
#include "base/clock.h"
#include "pg/actions/action.h"
#include "pg/clone/clone.h"

#define SILENT_US INT64_C(5000000) /* pg_basebackup and pg_rewind print a line each second while data arrives */

void action_progress(const struct action *action, struct copy_progress *ret)
{
    uint64_t done_kb = 0;
    uint64_t total_kb = 0;

    *ret = (struct copy_progress){ 0 };
    if (!action->running || action->step == 0 || (action->what.kind != ACT_CLONE && action->what.kind != ACT_REWIND))
        return;
    (void)text_copy(ret->step, sizeof ret->step, action->procedure->steps[action->step - 1].name);
    ret->wait = action->copy_wait;
    ret->since_us = clock_boot_us() - action->begun_us;
    const char *line = action->child ? child_last_error_line(action->child) : "";
    if (strncmp(line, CLONE_WAITS_LINE, strlen(CLONE_WAITS_LINE)) == 0)
        ret->wait = COPY_WAITS_CHECKPOINT;
    if (!clone_read_progress(line, &done_kb, &total_kb))
        return;
    ret->done_bytes = done_kb * 1024;
    ret->total_bytes = total_kb * 1024;
    if (done_kb == total_kb)
        (void)text_copy(ret->step, sizeof ret->step, "writing the copy to disk");
    else if (child_silent_us(action->child) > SILENT_US)
        ret->wait = COPY_WAITS_SOURCE;
}
