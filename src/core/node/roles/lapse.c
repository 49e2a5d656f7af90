/*
 * lapse.c - tells the log that synchronous_standby_names was not in effect on the primary (proof.md, G3.17).
 *
 * Commits of that time may be on no standby. The node proposes LAPSE for as long as the log counts on a standby, until
 * the requirement has been met again. So an END that was already under way cannot undo it.
 */
#include "core/node/facts/facts.h"
#include "core/node/roles/roles.h"
#include "core/node/steps/steps.h"

void node_report_lapse(struct node_turn *turn)
{
    const struct primary *primary = &turn->cluster->primary;

    if (primary->node_id == turn->view->node_id && token_is(turn->view->lapsed_under, primary->token) &&
        lapse_is_unrecorded(turn->cluster) && !turn->self->written_off)
        node_propose(turn, COMMAND_LAPSE)->lapse = primary->token;
}
