/* keeping.c - asks last_copy_find() about this node's own data (G3.25). */
#include "core/node/facts/keeping.h"

#include "core/node/facts/comparison.h"
#include "core/node/facts/facts.h"

enum last_copy keeping_find(const struct node_turn *turn, enum give_up what)
{
    struct comparison_report own = { 0 };

    if (turn->view->pg.state == PG_ABSENT || reinit_clones(&turn->self->reinit))
        return LAST_COPY_NO;
    /* The log may still describe the data that a clone has replaced. */
    if (what != GIVE_UP_SERVER && !directory_is(turn->view->directory, turn->self->directory) &&
        !directory_is_unpermitted(turn->view->directory))
        return LAST_COPY_NO;
    comparison_report(turn->view, turn->cluster, &own);
    return last_copy_find(what, turn->self, &own, node_primary_report(turn));
}

bool node_is_last_copy(const struct node_turn *turn, enum give_up what)
{
    return keeping_find(turn, what) != LAST_COPY_NO;
}

bool keeping_holds_rewind(const struct node_view *view, const struct cluster *cluster)
{
    return view->sole.holds_rewind && token_is(view->sole.data_under, cluster->token);
}

/* An operator who has confirmed what the reports show has given up the whole copy. Otherwise the code was that of the
 * last comparison. */
uint32_t keeping_accepted_loss(const struct node_turn *turn)
{
    const struct reinit *order = &turn->self->reinit;
    const bool cleans = order->task == REINIT_CLEANUP;
    const struct sole_copy *last = cleans ? &turn->view->sole.old_data : &turn->view->sole.data;
    struct comparison_report own = { 0 };

    if (!(order->permits & reinit_loss_permit(order->task)))
        return 0;
    comparison_report(turn->view, turn->cluster, &own);
    const enum last_copy evidence =
        last_copy_find(cleans ? GIVE_UP_OLD_DATA : GIVE_UP_DATA, turn->self, &own, node_primary_report(turn));
    const bool has_own_code = last->loss.code != 0 && last->order != order->at;
    if (evidence != LAST_COPY_NO && !(evidence == LAST_COPY_OF_PAGES && has_own_code))
        return LOSS_ANY;
    /* Until FINISH has ended, the node reports only what that has found. */
    return has_own_code && !(cleans && turn->self->part.old == OLD_TO_REMOVE) ? last->loss.code : 0;
}

bool keeping_shuns_source(const struct node_view *view, const struct cluster *cluster)
{
    return view->damaged_source.under.no != 0 && token_is(view->damaged_source.under, cluster->token);
}
