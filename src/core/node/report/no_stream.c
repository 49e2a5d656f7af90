/* no_stream.c - see no_stream.h. */
#include "core/node/report/no_stream.h"

#include "core/words/wait.h"

#define FAILURES_IN_A_ROW 4
#define PROMISING_US INT64_C(10000000) /* an attempt that has run for so long may have got past the earlier error */

static bool no_stream_keeps_failing(const struct node_view *view, enum act_kind kind, int64_t now_us)
{
    return view->failed_kind == kind && view->failed_count >= FAILURES_IN_A_ROW &&
           (view->acting == ACT_NONE || now_us - view->acting_since_us < PROMISING_US);
}

/* The standby is on its way, unless the same step fails again and again. */
static enum problem_name no_stream_judge_attempts(const struct node_view *view, int64_t now_us)
{
    const enum err_code code = (enum err_code)(-view->failed_code);
    /* These would stop a clone as well. */
    bool is_outside = code == ERR_DB_CONN || code == ERR_NO_SPACE || code == ERR_TIMEOUT || code == ERR_SYSTEM;

    if (no_stream_keeps_failing(view, ACT_REWIND, now_us))
        return is_outside || view->pg.restore_broken ? PROBLEM_STANDBY_BLOCKED : PROBLEM_STANDBY_NOT_REWOUND;
    if (no_stream_keeps_failing(view, ACT_START_STANDBY, now_us))
        return code == ERR_CORRUPT ? PROBLEM_STANDBY_WITHOUT_DATA : PROBLEM_STANDBY_BLOCKED;
    return no_stream_keeps_failing(view, ACT_CLONE, now_us) ? PROBLEM_STANDBY_BLOCKED : PROBLEM_STANDBY_REJOINING;
}

static enum problem_name no_stream_name_reason(const struct node_view *view, enum why why, int64_t now_us)
{
    switch (why) {
    case WHY_STANDBY:
    case WHY_STANDBY_SLOTS:
        return PROBLEM_STANDBY_RECONNECTING;
    case WHY_STANDBY_DIVERGED:
        return PROBLEM_STANDBY_DIVERGED;
    case WHY_STANDBY_KEEPS_COMMITS:
        return PROBLEM_STANDBY_KEEPS_DATA;
    case WHY_STANDBY_BROKEN:
        return view->repair.tried == ACT_CLONE ? PROBLEM_REBUILD_FAILED : PROBLEM_STANDBY_DAMAGED;
    case WHY_STANDBY_WAL_GONE:
        return view->rejoin == REJOIN_CLONE ? no_stream_judge_attempts(view, now_us) : PROBLEM_STANDBY_WAL_GONE;
    case WHY_NO_DATA:
    case WHY_OTHER_SYSTEM:
        return PROBLEM_STANDBY_WITHOUT_DATA;
    default:
        return wait_row(wait_of_why(why))->base == WAIT_BY_OPERATOR ? PROBLEM_STANDBY_BLOCKED
                                                                    : no_stream_judge_attempts(view, now_us);
    }
}

/*
 * A rebuild from the present primary has failed, and the standby has not streamed since. A new daemon cannot know the
 * latter, so it disregards an earlier order that made no copy: that refusal may be months old.
 */
static bool no_stream_was_rebuilt_in_vain(const struct node_view *view, const struct cluster *cluster,
                                          const struct reinit *order)
{
    bool applies = view->order.at == order->at || view->pg.conf.cloned_for == order->at;

    return applies && reinit_has_failed(order) && order->at > cluster->primary.permitted_at &&
           view->streamed_after != order->at;
}

enum problem_name no_stream_find(const struct node_view *view, const struct cluster *cluster,
                                 const struct node_plan *plan, int64_t now_us)
{
    const struct member *self = cluster_member(cluster, view->node_id);

    if (!self || self->kind != NODE_DATA || self->node_id == cluster->primary.node_id)
        return PROBLEM_NONE;
    enum problem_name name =
        plan->problem != PROBLEM_NONE ? plan->problem : no_stream_name_reason(view, plan->why, now_us);
    if (problem_row(name)->offer != OFFER_REINIT)
        return name;
    if (reinit_clones(&self->reinit))
        return PROBLEM_STANDBY_REJOINING;
    return no_stream_was_rebuilt_in_vain(view, cluster, &self->reinit) ? PROBLEM_REBUILD_FAILED : name;
}
