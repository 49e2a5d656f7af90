/* rejoin.c - chooses the repair of a standby that cannot follow the primary with its present data (G7.6). */
#include "core/node/roles/rejoin.h"

#include "core/node/facts/facts.h"
#include "core/node/facts/lineage.h"
#include "core/node/facts/repair.h"
#include "core/node/steps/await.h"
#include "core/node/steps/copy.h"
#include "core/node/steps/keep.h"
#include "core/node/steps/steps.h"

static void clone_absent(struct node_turn *turn)
{
    node_rewind_or_clone(turn, ACT_CLONE, WHY_STANDBY_CLONE);
    turn->plan->action.strange = turn->other_system;
    if (turn->plan->why == WHY_STANDBY_CLONE)
        node_because(turn, WHY_STANDBY_CLONE,
                     turn->other_system
                         ? "is being cloned; keeps the data of the other PostgreSQL system under another name"
                         : "is being cloned, because it has no complete data directory");
}

void standby_rejoin_absent(struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    bool rewind_fails = view->failed_kind == ACT_REWIND && view->failed_count >= 2 && !view->pg.restore_broken;

    if (view->pg.can_rewind_again && view->rejoin != REJOIN_FOLLOW && !(view->rejoin == REJOIN_CLONE && rewind_fails))
        node_rewind_or_clone(turn, ACT_REWIND, WHY_STANDBY_REWIND);
    else if (view->rejoin == REJOIN_CLONE && view->pg.volumes != VOLUMES_MISSING && !view->pg.unreadable)
        clone_absent(turn); /* a missing volume may only be late, and data that cannot be read may be complete */
    else
        node_because_no_data(turn);
}

/*
 * Where the WAL that the primary lacks begins. 0 if the histories do not show it: after a promotion by hand, for
 * example. Later the server is stopped, and its status no longer shows its newest WAL.
 */
static struct lsn standby_find_fork(const struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    const struct pg_status *pg = &view->pg;
    const struct report *primary = node_primary_report(turn);

    if (token_is(view->diverged_under, turn->cluster->primary.token))
        return view->diverged_at;
    if (!primary || standby_is_written_off(turn) || directory_is_unpermitted(view->directory) ||
        !cluster_owns_wal(turn->cluster, &pg->history, pg->timeline))
        return (struct lsn){ 0 };
    return standby_fork_from(pg, primary).at;
}

/* pg_rewind takes timelines with the same number for the same WAL. So the rewind is told where they differ. */
static void standby_name_twin(const struct node_turn *turn, struct pg_action *action)
{
    const struct pg_status *pg = &turn->view->pg;
    const struct report *primary = node_primary_report(turn);
    const struct history_row *last = cluster_leaves_wal_at(turn->cluster, &pg->history, pg->timeline);

    if (action->kind != ACT_REWIND || !last)
        return;
    action->twin = history_twin((struct lineage){ &pg->history, pg->timeline, pg->end },
                                (struct lineage){ &primary->history, primary->timeline, primary->end }, last->end);
    action->timeline = primary->timeline;
    if (action->twin != TWIN_NO)
        action->fork = last->end;
}

/* Returns whether only pg_rewind could tell if the WAL differs, because the primary's report lacks its timeline. */
static bool standby_is_beyond_history(const struct node_turn *turn)
{
    const struct report *primary = node_primary_report(turn);

    return primary && turn->view->pg.timeline.no != 0 && history_may_omit(&primary->history, turn->view->pg.timeline);
}

void standby_rejoin_diverged(struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    bool rewind_fails = view->failed_kind == ACT_REWIND && view->failed_count >= 2 && !view->pg.restore_broken;
    /* pg_rewind sees no difference between two timelines with the same number, and changes nothing (R9). */
    struct token token = turn->cluster->primary.token;
    bool in_vain = view->acting != ACT_REWIND && /* else the status is from before its end */
                   (token_is(view->rewound_under, token) || token_is(view->unchanged_under, token));

    turn->plan->diverged_at = standby_find_fork(turn);
    turn->plan->diverged_under = turn->cluster->primary.token;
    if (node_keeps_data(turn) || (!standby_fork_is_hidden(turn) && node_awaits_comparison(turn)))
        return;
    if (view->rejoin == REJOIN_FOLLOW) {
        node_because(turn, WHY_STANDBY_DIVERGED,
                     standby_is_beyond_history(turn)
                         ? "no difference is known, but it is more than 32 timelines behind, so only pg_rewind can "
                           "compare it, and rejoin=follow allows no repair"
                         : "its WAL differs from the primary's, and rejoin=follow allows no repair");
        return;
    }
    if (view->rejoin == REJOIN_REWIND && in_vain) {
        node_because(turn, WHY_STANDBY_DIVERGED, "a rewind did not help");
        return;
    }
    if (view->rejoin == REJOIN_REWIND && !view->pg.can_rewind) {
        node_because(turn, WHY_STANDBY_DIVERGED,
                     standby_is_beyond_history(turn)
                         ? "no difference is known, but it is more than 32 timelines behind, and to compare it "
                           "pg_rewind needs data checksums or wal_log_hints"
                         : "pg_rewind needs data checksums or wal_log_hints, and the server ran without them");
        return;
    }
    if (node_pg_runs(&view->pg)) {
        if (standby_may_be_twin(turn))
            turn->plan->mark_unpermitted = true; /* the status of the stopped server may not show that timeline */
        turn->plan->foreign_shown = !cluster_owns_wal(turn->cluster, &view->pg.history, view->pg.timeline);
        node_want(turn, ACT_STOP, STOP_TIMEOUT_US, NULL)->stop_fast_us = 10000000;
        node_because(turn, WHY_STANDBY_REWIND, "its server is being stopped first");
        return;
    }
    if (view->rejoin == REJOIN_CLONE &&
        (rewind_fails || in_vain || view->failed_kind == ACT_CLONE || !view->pg.can_rewind))
        node_rewind_or_clone(turn, ACT_CLONE, WHY_STANDBY_CLONE);
    else
        node_rewind_or_clone(turn, ACT_REWIND, WHY_STANDBY_REWIND);
    turn->plan->action.fork = turn->plan->diverged_at;
    standby_name_twin(turn, &turn->plan->action);
}

bool standby_repair_recovery(struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    enum act_kind kind = repair_next(&view->repair, turn->cluster->primary.token, view->rejoin, view->pg.can_rewind);

    if (!repair_due(&view->repair) || kind == ACT_NONE)
        return false;
    node_rewind_or_clone(turn, kind, WHY_STANDBY_REPAIR);
    turn->plan->action.once = !node_has_unproved_backup(turn);
    return true;
}

bool standby_replace_data(struct node_turn *turn)
{
    const struct node_view *view = turn->view;

    if (!token_is(view->wal_gone_under, turn->cluster->primary.token) || view->rejoin != REJOIN_CLONE ||
        view->pg.state == PG_ABSENT || view->pg.state == PG_ORPHANS || !node_primary_report(turn) ||
        node_refuses_copy(turn, ACT_CLONE))
        return false;
    if (view->pg.state == PG_STANDBY && view->pg.wal.archive.held.to.at != 0)
        return false; /* the primary first fetches the WAL that the archive lacks (gap.h) */
    if (node_pg_runs(&view->pg)) {
        node_want(turn, ACT_STOP, STOP_TIMEOUT_US, NULL)->stop_fast_us = 10000000;
        node_because(turn, WHY_STANDBY_WAL_GONE, "its server is being stopped, and a clone follows");
        return true;
    }
    node_rewind_or_clone(turn, ACT_CLONE, WHY_STANDBY_WAL_GONE);
    turn->plan->action.once = !node_has_unproved_backup(turn);
    return true;
}
