/* register.c - registers a node again that a forced promotion has left behind (G6.20). */
#include "core/node/care/care.h"
#include "core/node/facts/facts.h"
#include "core/node/steps/steps.h"

/* No operator registers a node that was left behind. As usual, a standby has to stream first. */
void node_register_again(struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    bool streams = view->acting == ACT_RECEIVE ||
                   (view->pg.receiver_streaming && view->pg.timeline.no == turn->cluster->primary.timeline.no);
    bool standby = view->pg.state == PG_STANDBY && node_follows(turn->cluster, &view->pg);

    if (!turn->self->registered && left_find(&turn->cluster->left, view->node_id) && turn->plan->command_count == 0 &&
        (view->kind == NODE_WITNESS || (standby && streams)))
        node_propose(turn, COMMAND_REGISTER)->registration.node_id = view->node_id;
}
