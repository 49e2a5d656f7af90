/* await.c - holds a standby back until its WAL or the primary's is known to be sound (G3.19, G3.22). */
#include "core/node/steps/await.h"

#include "core/node/facts/comparison.h"
#include "core/node/steps/steps.h"

#define ANSWER_PATIENCE_US INT64_C(3000000)

bool node_awaits_answer(struct node_turn *turn, int64_t patience_us)
{
    const int64_t since_us = turn->view->comparison.waits_since_us;

    turn->plan->awaits_answer = true;
    return since_us == 0 || turn->now_us - since_us < patience_us;
}

bool node_awaits_comparison(struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    const struct report *primary = view->primary;
    const enum wal_match match = comparison_ask(view, primary);
    const bool reading = view->pg.state == PG_STOPPED && view->pg.stored.reading;

    if (view->acting == ACT_START_STANDBY || view->acting == ACT_REWIND || view->acting == ACT_CLONE)
        return false;
    /* Waits without a limit for the promoted node's report, because a reverted source may have sent that other WAL. */
    if (!primary && view->comparison.beyond_source) {
        node_because(turn, WHY_STANDBY_COMPARE, NULL);
        return true;
    }
    /* The first commits wait for a standby that has streamed until this election, which has compared it. */
    if (node_has_streamed(view) && turn->cluster->operation.kind != OPERATION_NONE)
        return false;
    if ((match != MATCH_PENDING && !reading) ||
        !node_awaits_answer(turn, assess_current_us(turn->cluster) + (primary ? ANSWER_PATIENCE_US : 0)))
        return false;
    node_because(turn, WHY_STANDBY_COMPARE, NULL);
    return true;
}

/*
 * A WAL receiver begins at the start of a segment, and overwrites what the standby has there. If the elected node's WAL
 * is damaged, that would destroy the sound copy. So no node follows it before it has replayed that WAL (G3.19).
 */
bool node_awaits_replay(struct node_turn *turn)
{
    const struct primary *primary = &turn->cluster->primary;
    const struct report *winner = turn->view->primary;

    if (primary->phase != PRIMARY_ELECTED ||
        (winner && winner->pg_answering && lsn_cmp(winner->replayed, primary->position) >= 0))
        return false;
    node_because(turn, WHY_STANDBY_COMPARE, "waits until the elected node has replayed its WAL");
    return true;
}
