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

bool keeping_shuns_source(const struct node_view *view, const struct cluster *cluster)
{
    return view->damaged_source.under.no != 0 && token_is(view->damaged_source.under, cluster->token);
}
