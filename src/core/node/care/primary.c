/* primary.c - the housekeeping of a healthy primary, most urgent first: checkpoints and slots. */
#include "core/log/generation.h"
#include "core/node/care/care.h"
#include "core/node/care/slots.h"
#include "core/node/facts/listening.h"
#include "core/node/steps/conf.h"
#include "core/node/steps/steps.h"

#define CLIENTS_FIRST_US 250000 /* after a promotion, the disk is for the first commits */

/* Until a checkpoint of the new timeline is in pg_control, pg_rewind takes this server to be on the old one. */
static bool first_checkpoint_is_due(struct node_turn *turn)
{
    int64_t due_us = turn->view->primary_since_us + CLIENTS_FIRST_US;

    if (token_is(turn->view->checkpointed_under, turn->cluster->token))
        return false;
    if (turn->now_us < due_us && due_us < turn->plan->wake_at_us)
        turn->plan->wake_at_us = due_us;
    return turn->now_us >= due_us;
}

/*
 * Returns where this primary's timeline begins, if the majority has fenced its predecessor, and otherwise 0. After a
 * restore, or a promotion without the majority, another cluster may have continued the earlier timeline.
 */
static struct lsn primary_elected_fork(const struct node_turn *turn)
{
    const struct primary *primary = &turn->cluster->primary;
    bool adjacent = primary->timeline.no == primary->from_timeline.no + 1 ||
                    history_may_bridge(primary->from_timeline, primary->timeline);

    return adjacent && !generation_begins(turn->cluster) ? primary->position : (struct lsn){ 0 };
}

/* Commits wait until this node reports that too: see sync_set_awaits_primary(). */
static bool primary_misses_a_stop(const struct node_view *view)
{
    for (uint32_t i = 0; i < view->pg.walsender_count; i++)
        for (uint32_t j = 0; j < MEMBERS_MAX && view->pg.walsenders[i].synchronous; j++)
            if (view->reports[j] && view->reports[j]->node_id == view->pg.walsenders[i].slot_node &&
                view->reports[j]->pg_state == PG_STOPPED)
                return true;
    return false;
}

void node_keep_primary(struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    struct pg_conf conf;

    node_conf_primary(turn, &conf);
    if (listening_fault(&view->listening) != LISTENING_UNKNOWN) {
        node_because(turn, WHY_PRIMARY, "no connection to PostgreSQL is possible");
    } else if (view->sync.version == conf.requirement_version && view->sync.checkpoint_needed &&
               !view->sync.checkpoint_done) {
        (void)node_want(turn, ACT_CHECKPOINT, CHECKPOINT_TIMEOUT_US, &conf);
        node_because(turn, WHY_PRIMARY_CHECKPOINT, NULL);
    } else if (node_keep_slots(turn, WHY_PRIMARY_SLOTS)) {
        return;
    } else if (first_checkpoint_is_due(turn)) {
        node_want(turn, ACT_CHECKPOINT, CHECKPOINT_TIMEOUT_US, &conf)->position = primary_elected_fork(turn);
        node_because(turn, WHY_PRIMARY_CHECKPOINT, NULL);
    } else {
        turn->plan->query_status = view->sync.settled != conf.requirement_version || view->foreign_walsender.pid != 0 ||
                                   primary_misses_a_stop(view);
        node_because(turn, WHY_PRIMARY, NULL);
    }
}
