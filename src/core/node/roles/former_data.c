/* former_data.c - returns to the data that a failed clone has set aside (G3.25). */
#include "core/node/facts/keeping.h"
#include "core/node/roles/roles.h"
#include "core/node/steps/steps.h"

#define SOURCELESS_US INT64_C(60000000) /* a failover that takes longer may be waiting for this data */
#define TAKE_BACK_TRIES 3

/* An automatic clone is tried again, unless it cannot succeed. */
static bool keeping_clone_is_over(const struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    const bool sourceless = turn->cluster->operation.kind == OPERATION_FAILOVER &&
                            view->operation_seen == turn->cluster->operation.at &&
                            turn->now_us - view->operation_since_us >= SOURCELESS_US;

    if (reinit_clones(&turn->self->reinit))
        return sourceless;
    return sourceless || view->pg.set_aside == SET_ASIDE_BY_ORDER || view->rejoin != REJOIN_CLONE ||
           keeping_shuns_source(view, turn->cluster);
}

void node_take_data_back(struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    const bool fails = view->failed_kind == ACT_TAKE_BACK && view->failed_count >= TAKE_BACK_TRIES;

    if (view->pg.state != PG_ABSENT || view->pg.set_aside == SET_ASIDE_NOTHING || !keeping_clone_is_over(turn) ||
        turn->plan->action.kind == ACT_KILL || (fails && turn->plan->action.kind != ACT_NONE))
        return;
    turn->plan->forget_directory = false;
    (void)node_want(turn, ACT_TAKE_BACK, LONG_TIMEOUT_US, NULL);
    if (!fails) /* otherwise status says that the node has no data, and offers a rebuild */
        node_because(turn, WHY_STANDBY_START, "returns to the data that it had before the clone");
}
