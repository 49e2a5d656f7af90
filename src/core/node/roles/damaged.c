/* damaged.c - what a standby does about WAL that is shorter than its high-water mark, or damaged (G3.21). */
#include "core/node/facts/comparison.h"
#include "core/node/facts/facts.h"
#include "core/node/facts/high_water.h"
#include "core/node/facts/keeping.h"
#include "core/node/roles/roles.h"
#include "core/node/steps/await.h"
#include "core/node/steps/copy.h"
#include "core/node/steps/steps.h"

#define READ_AGAIN_US INT64_C(15000000)

void node_read_damaged_again(struct node_turn *turn)
{
    const struct node_view *view = turn->view;

    if (view->pg.state == PG_STOPPED && wal_check_is_damaged(high_water_check(view)) && view->acting == ACT_NONE &&
        turn->plan->action.kind == ACT_NONE && turn->now_us - view->wal.read_at_us >= READ_AGAIN_US)
        node_want(turn, ACT_STOP, LONG_TIMEOUT_US, NULL)->read_end = true;
}

/*
 * A standby that is only short receives the missing WAL again. A former primary cannot do that: its tables may contain
 * changes from the lost WAL, which the new primary never had and which pg_rewind would not find.
 */
bool node_replaces_damaged(struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    const struct wal_check check = high_water_check(view);
    const struct high_water mark = high_water_of(view);
    const enum wal_match match = comparison_ask(view, node_primary_report(turn));
    /* If the primary lacks the marked record too, its stream has replaced that record, and the data is kept. */
    const bool replaced = high_water_differs(view) && match != MATCH_PENDING && match != MATCH_DIFFERENT;
    const bool lost_own_wal = check.is_short && mark.wrote;
    const bool needs_clone = check.broken || replaced || lost_own_wal;
    const bool must_be_kept = mark.forked || node_is_last_copy(turn, GIVE_UP_SERVER);
    const bool stopped_or_standby = view->pg.state == PG_STOPPED || view->pg.state == PG_STANDBY;

    if (!needs_clone || must_be_kept || !stopped_or_standby)
        return false;
    if (mark.strayed && (view->acting == ACT_STOP || node_awaits_comparison(turn))) {
        node_because(turn, WHY_STANDBY_COMPARE, NULL);
        return true;
    }
    if (view->pg.state == PG_STANDBY) {
        (void)node_read_stopped(turn, WHY_WAL_DAMAGED); /* confirms the finding on disk */
    } else if (view->rejoin == REJOIN_CLONE) {
        node_rewind_or_clone(turn, ACT_CLONE, WHY_STANDBY_CLONE);
        turn->plan->action.once = !node_has_unproved_backup(turn);
        return true;
    }
    node_because_of(turn, WHY_WAL_DAMAGED, PROBLEM_STANDBY_DAMAGED, "its WAL is damaged, so it needs a new clone");
    return true;
}

/*
 * PostgreSQL asks for a damaged record again, but it ends the receiver before that arrives, because it remembers having
 * received the position. After a restart it waits for it. If that does not help, the upstream's copy is damaged too.
 */
bool node_restarts_stuck(struct node_turn *turn)
{
    const struct wal_memory memory = high_water_recall(turn->view);

    if (!memory.stuck.lasts || !node_primary_report(turn))
        return false;
    if (memory.stuck.server != turn->view->pg.postmaster_started_us) {
        turn->care.chore = CHORE_STUCK;
        return true;
    }
    if (node_is_last_copy(turn, GIVE_UP_SERVER) || node_awaits_comparison(turn))
        return true;
    node_want(turn, ACT_STOP, STOP_TIMEOUT_US, NULL)->stop_fast_us = STOP_TIMEOUT_US / 2;
    node_because_of(turn, WHY_WAL_DAMAGED, PROBLEM_STANDBY_REJOINING,
                    "restarts, in order to receive the damaged WAL again");
    return true;
}
