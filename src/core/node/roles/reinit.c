/*
 * reinit.c - carries out the operator's order for this node (log/reinit.h).
 *
 * The checks of a clone come first, while the server still runs: an order that cannot succeed changes nothing. Then the
 * node waits until no durability requirement names its data, stops its server, and is cloned. The settings file of the
 * copy names the order, so no later daemon makes a second one. The order ends when the copy receives WAL.
 */
#include "core/node/facts/facts.h"
#include "core/node/facts/high_water.h"
#include "core/node/facts/keeping.h"
#include "core/node/facts/repair.h"
#include "core/node/roles/follower.h"
#include "core/node/roles/roles.h"
#include "core/node/steps/copy.h"
#include "core/node/steps/steps.h"

#define ERRAND_AGAIN_US INT64_C(5000000)
#define ORDER_STOP_FAST_US INT64_C(10000000)
#define COPY_STARTS_MAX 5

static void order_report(struct node_turn *turn, enum reinit_step step, const char *failure)
{
    struct command_reinit *command = &node_propose(turn, COMMAND_REINIT)->reinit;

    *command = (struct command_reinit){ turn->self->node_id,
                                        turn->self->raft_id,
                                        { .at = turn->self->reinit.at, .step = step } };
    (void)text_copy(command->order.failure, sizeof command->order.failure, failure);
}

static void order_drop_action(struct node_turn *turn)
{
    turn->plan->action.kind = ACT_NONE;
    turn->plan->forget_directory = false;
}

/* A primary serves, and this node has applied all that the primary has: the order may have been called off (R26). */
static bool order_has_source(const struct node_turn *turn)
{
    const struct report *primary = node_primary_report(turn);

    if (cluster_follows(turn->cluster))
        return follower_has_source(turn);
    return primary && turn->cluster->operation.kind == OPERATION_NONE && primary->applied <= turn->cluster->version;
}

/* Plans ACT_CLONE or ACT_CHECK_CLONE. */
static void order_want_clone(struct node_turn *turn, enum act_kind kind, bool discard)
{
    const struct reinit *order = &turn->self->reinit;
    struct pg_action *action = &turn->plan->action;

    order_drop_action(turn);
    if (cluster_follows(turn->cluster))
        follower_want_copy(turn, ACT_CLONE);
    else
        node_rewind_or_clone(turn, ACT_CLONE, kind == ACT_CLONE ? WHY_REINIT : turn->plan->why);
    if (action->kind == ACT_NONE) {
        order_report(turn, REINIT_FAILED, why_text(turn->plan->why));
        return;
    }
    action->kind = kind;
    action->order = action->conf.cloned_for = order->at;
    action->strange = turn->other_system;
    action->discard = (discard || order->permits & REINIT_DISCARD) && !turn->other_system;
    action->accepted_loss = keeping_accepted_loss(turn);
    action->compares_pages = order->task == REINIT_DRY_RUN;
    action->moves_foreign = order->permits & REINIT_FOREIGN;
    action->forgets_mounts = order->permits & REINIT_UNMOUNTED;
    turn->plan->forget_directory = turn->plan->forget_directory && kind == ACT_CLONE;
}

/* The code of a cleanup also releases the finish of an upgrade or a restore, which is a task of its own. */
static void order_end_cleanup(struct node_turn *turn)
{
    const struct member *self = turn->self;

    if (self->part.old != OLD_TO_REMOVE || !(self->reinit.permits & reinit_loss_permit(REINIT_CLEANUP)) ||
        turn->view->sole.accepted == 0)
        order_report(turn, REINIT_DONE, "");
    else if (turn->view->work.failures[WORK_FINISH] > 0)
        order_report(turn, REINIT_FAILED, turn->view->work.result.text);
}

/* The checks of a clone, or a cleanup. Only a real clone goes before the work of the node's role. */
static void order_run_errand(struct node_turn *turn, const struct order_memory *memory)
{
    const struct reinit *order = &turn->self->reinit;
    const struct node_view *view = turn->view;
    enum act_kind planned = turn->plan->action.kind;
    bool fails = view->failed_at_us != 0 && view->failed_kind == planned;
    bool idle = planned == ACT_NONE || planned == ACT_RECEIVE || fails;

    if (memory->done && order->task == REINIT_CLEANUP) {
        order_end_cleanup(turn);
        return;
    }
    if (memory->done) {
        order_report(turn, order->task == REINIT_CLONE ? REINIT_CHECKED : REINIT_DONE, "");
        return;
    }
    if ((!idle && order->task != REINIT_CLONE) ||
        (memory->failures > 0 && turn->now_us < memory->failed_at_us + ERRAND_AGAIN_US))
        return;
    if (order->task != REINIT_CLEANUP) {
        if (order_has_source(turn))
            order_want_clone(turn, ACT_CHECK_CLONE, false);
    } else if (cluster_is_at_rest(turn->cluster)) {
        order_drop_action(turn);
        struct pg_action *action = node_want(turn, ACT_REMOVE_OLD, LONG_TIMEOUT_US, NULL);
        action->order = order->at;
        action->with_diverged = order->permits & REINIT_DIVERGED;
        action->accepted_loss = keeping_accepted_loss(turn);
        if (!cluster_follows(turn->cluster))
            (void)text_copy(action->source_conninfo, sizeof action->source_conninfo,
                            cluster_member(turn->cluster, turn->cluster->primary.node_id)->conninfo);
    }
}

/* A failover could need this node's data. With strict and too few other standbys, that lasts until the clone. */
static bool order_is_required(const struct node_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    const struct requirement *older = &cluster->requirements[0];
    /* Since the order, strict has begun or k has grown. No commit rests on this node alone, and all wait for it. */
    bool added = older->k < cluster_requirement(cluster)->k && !requirement_names(older, turn->self->directory);
    bool awaited = (older->k == 0 || added) && !turn->view->pg.receiver_streaming;
    bool accepted = cluster->policy.durability == DURABILITY_STRICT &&
                    (turn->self->reinit.permits & REINIT_COMMITS_WAIT || awaited) &&
                    requirement_names(cluster_requirement(cluster), turn->self->directory);

    return turn->view->pg.state != PG_ABSENT && cluster_requires(cluster, turn->self) && !accepted;
}

static void order_replace_data(struct node_turn *turn, bool discard)
{
    if (!order_has_source(turn))
        return;
    if (cluster_follows(turn->cluster) && !follower_may_replace_data(turn)) {
        follower_because(turn, FOLLOW_REPAIRING);
    } else if (order_is_required(turn)) {
        node_because(
            turn, WHY_REINIT,
            turn->cluster->policy.durability == DURABILITY_STRICT
                ? "waiting until commits no longer depend on it. If that persists, repeat the command with --force"
                : "waiting until commits no longer depend on it");
    } else if (node_pg_runs(&turn->view->pg) && !node_acts(turn->view, ACT_CLONE)) {
        order_drop_action(turn);
        node_want(turn, ACT_STOP, STOP_TIMEOUT_US, NULL)->stop_fast_us = ORDER_STOP_FAST_US;
        node_because(turn, WHY_REINIT, "its server is being stopped");
    } else {
        order_want_clone(turn, ACT_CLONE, discard);
    }
}

/*
 * Returns whether the copy's WAL is damaged or was replaced. Such a copy would never stream. A standby first stops its
 * server to confirm the finding, but a node of a standby cluster keeps it running.
 */
static bool order_copy_is_damaged(const struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    const bool final = view->pg.state == PG_STOPPED || turn->plan->source == FOLLOW_UNUSABLE;

    return high_water_of(view).forked || (final && (high_water_differs(view) || high_water_check(view).broken));
}

/* The role starts the copy. That of a backup, or of a former primary, may be of no use, and is made again. */
static void order_await_stream(struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    struct token token = turn->cluster->primary.token;
    bool useless = turn->plan->diverged_under.no != 0 || token_is(view->wal_gone_under, token);
    bool unfit = (turn->plan->source >= FOLLOW_DIVERGED && turn->plan->source <= FOLLOW_UNCOMPARED) ||
                 (turn->plan->source == FOLLOW_UNUSABLE && directory_is_unpermitted(view->directory));
    bool broken =
        view->failed_kind == ACT_START_STANDBY && (view->failed_count >= COPY_STARTS_MAX || repair_due(&view->repair));

    if ((useless && !token_is(view->rewound_under, token)) || ((useless || broken) && node_has_unproved_backup(turn)))
        order_replace_data(turn, true);
    else if (useless)
        order_report(turn, REINIT_FAILED, "the primary lacks WAL that the new copy needs");
    else if (unfit)
        order_report(turn, REINIT_FAILED, "the copy is complete, but does not fit the source any more");
    else if (turn->plan->keeps_commits && turn->cluster->following.link_at != 0)
        order_report(turn, REINIT_FAILED, "the copy is complete, but has WAL that the promoted node lacks");
    else if (order_copy_is_damaged(turn))
        order_report(turn, REINIT_FAILED, "the copy was complete, but its WAL does not fit any more");
    else if (broken)
        order_report(turn, REINIT_FAILED,
                     "the copy is complete, but its server does not start: \"rmctl status\" says why");
    else if (view->pg.state == PG_STANDBY && node_follows(turn->cluster, &view->pg) &&
             (view->pg.receiver_streaming || view->acting == ACT_RECEIVE))
        order_report(turn, REINIT_DONE, "");
}

void node_follow_order(struct node_turn *turn)
{
    static const struct order_memory nothing;
    const struct node_view *view = turn->view;
    const struct reinit *order = &turn->self->reinit;
    const struct order_memory *memory = view->order.at == order->at ? &view->order : &nothing;
    enum act_kind planned = turn->plan->action.kind;
    bool copied = view->pg.conf_present && view->pg.conf.cloned_for == order->at;

    if (!reinit_is_open(order) || view->pg.state == PG_UNKNOWN || planned == ACT_KILL)
        return;
    if (reinit_clones(order) && (planned == ACT_REWIND || planned == ACT_CLONE))
        order_drop_action(turn);
    if (node_acts(view, ACT_CLONE) && view->acting_order == order->at) {
        order_drop_action(turn); /* the newest status may still show the old data */
        node_because(turn, WHY_REINIT, NULL);
    } else if (memory->hopeless) {
        order_report(turn, REINIT_FAILED, memory->failure);
    } else if (order->step == REINIT_ORDERED) {
        order_run_errand(turn, memory);
    } else if (copied && view->pg.volumes != VOLUMES_COMPLETE) {
        /* The volume may only be mounted late, so a second clone needs a new order. */
        order_report(turn, REINIT_FAILED, "the copy was made, but lacks a volume now: \"rmctl status\" says which");
    } else if (copied && view->pg.state != PG_ABSENT) {
        order_await_stream(turn);
    } else {
        order_replace_data(turn, false);
    }
}
