/* identity.c - tells the log which data directory and timeline this node has, whatever its role (G3.9, G3.11). */
#include "core/node/facts/facts.h"
#include "core/node/facts/unpermitted.h"
#include "core/node/roles/roles.h"
#include "core/node/state/plan.h"
#include "core/node/steps/steps.h"

void node_announce_directory(struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    bool whole = view->pg.state != PG_UNKNOWN && view->pg.state != PG_ABSENT && view->pg.system_identifier != 0;
    bool reworked = node_acts(view, ACT_REWIND) || node_acts(view, ACT_CLONE);

    turn->plan->mark_unpermitted =
        cluster_follows(turn->cluster) ? follower_was_promoted(turn) : unpermitted_primary(turn);
    if (view->directory.no == 0 && whole && !reworked && !turn->plan->mark_unpermitted)
        turn->plan->new_identity = true;
    if (view->pg.state != PG_UNKNOWN && view->directory.no != 0 && !directory_is_unpermitted(view->directory) &&
        !directory_is(view->directory, turn->self->directory) && !cluster_is_primary(turn->cluster, view->node_id))
        node_propose(turn, COMMAND_DIRECTORY)->directory.directory = view->directory;
}

void node_reserve_timeline(struct node_turn *turn)
{
    if (node_timeline_unknown(turn->cluster, &turn->view->pg) && turn->view->pg.state != PG_ABSENT &&
        cluster_may_reserve(turn->cluster, turn->view->pg.timeline))
        node_propose(turn, COMMAND_RESERVE)->reserve.timeline = turn->view->pg.timeline;
}

bool node_awaits_mark(struct node_turn *turn)
{
    if (!turn->plan->mark_unpermitted || turn->view->pg.state != PG_STOPPED)
        return false;
    node_because(turn, WHY_UNPERMITTED_PRIMARY, NULL);
    turn->plan->wake_at_us = turn->now_us + 1000;
    return true;
}

void node_keep_identity(struct node_turn *turn)
{
    struct node_plan *plan = turn->plan;

    /* The mark of an unpermitted primary stays until a rewind or clone has succeeded. */
    plan->forget_directory =
        plan->forget_directory && plan->action.kind != ACT_NONE && !directory_is_unpermitted(turn->view->directory);
}
