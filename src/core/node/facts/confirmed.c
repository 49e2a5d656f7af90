/* confirmed.c - judges whether the primary lacks WAL that an election had to preserve. See state/confirmed.h. */
#include "core/node/facts/confirmed.h"

#include "core/node/facts/high_water.h"

bool confirmed_ends_with_copy(const struct node_view *view)
{
    const struct copied_wal *copied = &view->confirmed.copied;

    return copied->directory.no != 0 && directory_is(view->directory, copied->directory) &&
           view->pg.timeline.no <= copied->last.no;
}

static bool confirmed_had_to_preserve(const struct node_turn *turn, struct timeline timeline, enum preservation least)
{
    const struct member *self = turn->self;

    return preserved_find(&self->preserved, self->directory, timeline) >= least ||
           preserved_find(&turn->view->confirmed.preserved, self->directory, timeline) >= least;
}

/* The history of a later timeline does not pass through this point. A history that begins after it shows nothing. */
static bool confirmed_is_left_out(const struct history *history, struct timeline timeline, struct wal_point point)
{
    return timeline.no > point.timeline.no && history->count > 0 && history->rows[0].timeline.no <= point.timeline.no &&
           !history_contains(history, timeline, point.timeline, point.lsn);
}

bool confirmed_position_is_lost(const struct node_turn *turn, const struct report *primary)
{
    const struct pg_status *pg = &turn->view->pg;
    const struct wal_point point = turn->view->high_water.confirmed;

    return directory_is(turn->view->high_water.directory, turn->self->directory) &&
           confirmed_had_to_preserve(turn, point.timeline, PRESERVES_CONFIRMED) &&
           confirmed_is_left_out(&primary->history, primary->timeline, point) &&
           !confirmed_is_left_out(&pg->history, pg->timeline, point);
}

bool confirmed_end_is_lost(const struct node_turn *turn, const struct report *primary)
{
    const struct pg_status *pg = &turn->view->pg;

    if (pg->needs_wal || pg->unstarted_copy || high_water_differs(turn->view) ||
        pg->timeline.no >= primary->timeline.no || directory_is_unpermitted(turn->view->directory) ||
        !cluster_owns_wal(turn->cluster, &pg->history, pg->timeline))
        return false;
    if (confirmed_ends_with_copy(turn->view) &&
        !confirmed_is_left_out(&primary->history, primary->timeline, turn->view->confirmed.copied.from))
        return false;
    /* A starting server shows the end 0, which history_fork() takes for unlimited. Only its history counts then. */
    const struct lsn end = lsn_max(pg->end, (struct lsn){ 1 });
    struct fork fork = history_fork((struct lineage){ &pg->history, pg->timeline, end },
                                    (struct lineage){ &primary->history, primary->timeline, primary->end });
    return fork.diverged && fork.timeline.no != 0 && confirmed_had_to_preserve(turn, pg->timeline, PRESERVES_ALL);
}

/* A server that an operator has promoted by hand, perhaps to copy the lost rows, still has its data. */
bool confirmed_has_directory(const struct node_view *view, struct directory_id directory)
{
    return directory.no != 0 && (directory_is(view->directory, directory) || directory_is_unpermitted(view->directory));
}

bool confirmed_are_missed(const struct node_view *view)
{
    return confirmed_has_directory(view, view->confirmed.missed);
}
