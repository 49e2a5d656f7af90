/*
 * disagreement.c - keeps both copies when the WAL of a standby and that of the primary differ (G3.22, G3.23).
 *
 * A WAL receiver would overwrite the standby's copy, and a rewind would discard it. Neither begins before the primary
 * has answered. If the answer is bad, the standby runs without an upstream, so that an operator can read its data.
 */
#include "core/node/facts/comparison.h"
#include "core/node/facts/facts.h"
#include "core/node/facts/high_water.h"
#include "core/node/facts/keeping.h"
#include "core/node/roles/roles.h"
#include "core/node/steps/conf.h"
#include "core/node/steps/keep.h"
#include "core/node/steps/steps.h"

#define RESCUE_AGAIN_US INT64_C(10000000)
#define ISOLATE_STOP_US INT64_C(10000000)

/*
 * Cuts the standby off from its upstream. A running server is not restarted: if a WAL receiver has been quicker than
 * the comparison, it can still read all its rows, but may never start again. Saved WAL is put back while it runs.
 */
static void disagreement_isolate(struct node_turn *turn)
{
    const struct pg_status *pg = &turn->view->pg;
    struct pg_conf conf;

    node_conf_detached(turn, &conf);
    if (pg->state == PG_STOPPED)
        node_want(turn, ACT_START_STANDBY, node_limit_us(turn, WAIT_STANDBY_STARTS), &conf)->confirm_us =
            CONFIRM_TIMEOUT_US;
    else if (pg->conf.upstream != 0 && pg->state == PG_STARTING)
        node_want(turn, ACT_STOP, STOP_TIMEOUT_US, NULL)->stop_fast_us = ISOLATE_STOP_US;
    else if (pg->conf.upstream != 0 || pg->receiver)
        (void)node_want(turn, ACT_DETACH, CONFIRM_TIMEOUT_US, &conf);
}

bool node_keeps_own_wal(struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    const struct report *primary = node_primary_report(turn);
    const enum wal_match match = comparison_ask(view, primary);
    const struct high_water mark = high_water_of(view);

    if ((view->pg.state != PG_STOPPED && view->pg.state != PG_STARTING && view->pg.state != PG_STANDBY) ||
        view->pg.needs_wal)
        return false;
    /* WAL that the primary's stream has replaced shows a fork, even if the primary cannot look the record up. */
    const bool fragile = node_is_last_copy(turn, GIVE_UP_SERVER);
    turn->plan->forked = mark.forked || match == MATCH_DIFFERENT || (fragile && primary && match == MATCH_UNKNOWN);
    if (turn->plan->forked) {
        if (!node_keeps_commits(turn))
            return false;
        disagreement_isolate(turn);
        return true;
    }
    /* Only the answer of a running primary is final, because an elected or stopped one may still be replaced. */
    if (fragile || high_water_differs(view) || comparison_ask(view, view->primary) == MATCH_DIFFERENT ||
        (view->primary && view->primary->comparison.foreign)) {
        disagreement_isolate(turn);
        node_because(turn, WHY_STANDBY_COMPARE, NULL);
        return true;
    }
    if (match != MATCH_DAMAGED || (view->pg.receiver_streaming && !view->wal.stuck.lasts))
        return false;
    disagreement_isolate(turn);
    if (primary && primary->comparison.unrecoverable)
        node_because(turn, WHY_UPSTREAM_DAMAGED, NULL);
    else
        node_because_of(turn, WHY_UPSTREAM_DAMAGED, PROBLEM_STANDBY_WAL_GONE,
                        "the WAL that it needs is damaged on the primary. The primary's tables are complete");
    return true;
}

bool node_rescues_commits(struct node_turn *turn, const struct pg_conf *conf)
{
    const int64_t last_us = turn->view->comparison.rescued_at_us;

    if (turn->view->pg.unrecoverable.at == 0 || (last_us != 0 && turn->now_us - last_us < RESCUE_AGAIN_US))
        return false;
    node_want(turn, ACT_CHECKPOINT, CHECKPOINT_TIMEOUT_US, conf)->new_segment = true;
    node_because(turn, WHY_PRIMARY_RESCUES, NULL);
    return true;
}
