/*
 * lapse.c - tells the log that synchronous_standby_names was not in effect on the primary (proof.md, G3.17).
 *
 * Commits of that time may be on no standby. The node proposes LAPSE for as long as the log counts on a standby, until
 * the requirement has been met again. So an END that was already under way cannot undo it.
 */
#include "core/node/node.h"

static bool lapse_is_unrecorded(const struct cluster *cluster)
{
    return cluster->format >= command_since(COMMAND_LAPSE) && cluster->requirements[0].k > 0 &&
           cluster_requirement(cluster)->k > 0;
}

static void lapse_observe_override(struct node_view *view, const struct cluster *cluster)
{
    const char *setting = view->pg.overridden;

    if (view->pg.state != PG_PRIMARY ||
        (strcmp(setting, "synchronous_standby_names") != 0 && strcmp(setting, "raftmgr.written") != 0))
        return;
    /* A daemon that has just started may not have applied its server's election yet. */
    view->lapsed_under = view->hello ? cluster->primary.token : view->pg.conf.token;
}

void node_observe_lapse(struct node_view *view, const struct cluster *cluster)
{
    lapse_observe_override(view, cluster);
    if (view->hello && view->sync.settled == cluster->requirement_version && !lapse_is_unrecorded(cluster))
        view->lapsed_under = (struct token){ 0 };
}

void node_report_lapse(struct node_turn *turn)
{
    const struct primary *primary = &turn->cluster->primary;

    if (primary->node_id == turn->view->node_id && token_is(turn->view->lapsed_under, primary->token) &&
        lapse_is_unrecorded(turn->cluster) && !turn->self->written_off)
        node_propose(turn, COMMAND_LAPSE)->lapse = primary->token;
}
