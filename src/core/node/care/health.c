/* health.c - what a node tells the leader about the health of its server (G6.3). */
#include "core/node/care/care.h"
#include "core/node/facts/facts.h"
#include "core/node/facts/stall.h"
#include "core/node/state/plan.h"

#define START_PATIENCE_US INT64_C(3000000) /* a start in place on a busy host, or with slow logins */

/* The faults with which a server still answers are in observe/service.c. */
enum trouble node_trouble(const struct node_turn *turn)
{
    const struct pg_status *pg = &turn->view->pg;

    if (pg->write_failed)
        return TROUBLE_READ_ONLY;
    if (stall_is_overdue(turn->view, turn->cluster, turn->now_us))
        return TROUBLE_HUNG;
    return pg->no_xids ? TROUBLE_NO_XIDS : TROUBLE_NONE;
}

void node_report_health(struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    const int64_t now_us = turn->now_us;
    struct node_plan *plan = turn->plan;

    /*
     * A primary with a full disk, or that no client reaches, counts as healthy: it goes on until a standby can take
     * over. So does one without transaction IDs, because no standby has any either, and for a while one that restarts.
     */
    bool restarts =
        (view->restart == RESTART_STOP || view->restart == RESTART_START) && now_us < view->restart_until_us;
    bool starts = node_acts(view, ACT_START_PRIMARY) && plan->trouble == TROUBLE_NONE &&
                  node_starts_in_time(turn, START_PATIENCE_US);
    plan->healthy =
        plan->healthy || restarts || starts ||
        (view->pg.state == PG_PRIMARY && (plan->trouble == TROUBLE_NONE || plan->trouble == TROUBLE_NO_SPACE ||
                                          plan->trouble == TROUBLE_NO_XIDS || plan->trouble == TROUBLE_UNHEARD));
}
