/* slow_archive.c - restarts a standby whose restore_command hangs. See state/slow_archive.h. */
#include "core/node/care/care.h"
#include "core/node/steps/steps.h"

#define STOP_FAST_US INT64_C(10000000)

void node_free_start(struct node_turn *turn)
{
    const struct node_view *view = turn->view;

    if (view->pg.state != PG_STARTING || !view->pg.restore_hangs || turn->plan->action.kind != ACT_NONE)
        return;
    if (view->slow_archive.bypassed) {
        node_want(turn, ACT_STOP, STOP_TIMEOUT_US, NULL)->stop_fast_us = STOP_FAST_US;
        node_because(turn, WHY_STANDBY_START, "starts again without restore_command, which does not return");
    } else {
        node_because_of(turn, WHY_STANDBY_START, PROBLEM_STANDBY_BLOCKED,
                        "its restore_command does not return. Repair the archive or remove that setting, and then "
                        "restart raftmgrd on that host");
    }
}
