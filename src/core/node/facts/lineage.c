/* lineage.c - see lineage.h. */
#include "core/node/facts/lineage.h"

#include "core/node/facts/facts.h"

/*
 * An operator has written this data directory off. The node counts again after a rewind or clone has given it a new
 * identity.
 */
bool standby_is_written_off(const struct node_turn *turn)
{
    return turn->self->written_off && directory_is(turn->view->directory, turn->self->directory);
}

bool standby_is_attached(const struct node_turn *turn)
{
    const struct pg_status *pg = &turn->view->pg;
    const struct report *primary = node_primary_report(turn);
    /* It has followed before the promotion, or has used the archive. Only the primary's history shows the real fork. */
    bool beyond = primary && pg->state == PG_STANDBY && !pg->from_files && pg->timeline.no != 0 &&
                  history_leaves_before(&primary->history, pg->timeline, pg->end);
    /* A server that was promoted by hand has WAL of its own, even if its settings name the primary. */
    bool own_way = !cluster_owns_wal(turn->cluster, &pg->history, pg->timeline) ||
                   pg->timeline.no > turn->cluster->primary.timeline.no || (pg->state == PG_STOPPED && pg->was_primary);

    return !own_way && !beyond && !standby_is_written_off(turn) && !directory_is_unpermitted(turn->view->directory) &&
           node_follows(turn->cluster, pg);
}

/*
 * The election has already compared the WAL that this standby reported under the fence. But if it or the winner has a
 * torn record behind the elected position, only the promotion shows whether that stays torn.
 */
static bool compared_by_election(const struct node_turn *turn)
{
    const struct fence_report *report = &turn->view->fence;
    const struct primary *primary = &turn->cluster->primary;
    const struct report *winner = turn->view->primary;
    const struct pg_status *pg = &turn->view->pg;

    if (winner && winner->pg_state == PG_STANDBY && lsn_cmp(winner->end, primary->position) > 0)
        return false;
    return token_is(report->token, primary->token) && report->data &&
           directory_is(report->directory, turn->view->directory) && report->timeline.no == primary->from_timeline.no &&
           lsn_cmp(report->end, primary->position) <= 0 && lsn_cmp(report->end, pg->end) == 0 &&
           (pg->torn_end.at == 0 || lsn_cmp(pg->torn_end, primary->position) < 0);
}

struct fork standby_fork_from(const struct pg_status *pg, const struct report *primary)
{
    return history_fork((struct lineage){ &pg->history, pg->timeline, pg->end },
                        (struct lineage){ &primary->history, primary->timeline, primary->end });
}

/* Moves the fork back over timelines that have no WAL in this history, such as bridges. */
static struct fork standby_skip_empty(const struct history *history, struct fork fork)
{
    for (uint32_t i = history->count; i-- > 1;)
        if (history->rows[i].timeline.no == fork.timeline.no && history->rows[i].end.at == history->rows[i - 1].end.at)
            fork.timeline = history->rows[i - 1].timeline;
    return fork;
}

/*
 * Two standbys that are promoted by hand at the same position get equal histories for different WAL. If one of them has
 * begun a new epoch, no comparison shows the difference when the other one joins. And a new epoch forgets the stamps
 * of earlier winners, so only the primary's own WAL shows a twin of theirs.
 */
bool standby_may_be_twin(const struct node_turn *turn)
{
    const struct pg_status *pg = &turn->view->pg;
    const struct report *primary = node_primary_report(turn);

    if (!primary || pg->needs_wal)
        return false;
    struct fork fork = standby_skip_empty(&pg->history, standby_fork_from(pg, primary));
    fork = standby_skip_empty(&primary->history, fork);
    return cluster_adopted_timeline(turn->cluster, fork.timeline) ||
           (cluster_owns_wal(turn->cluster, &pg->history, pg->timeline) &&
            history_stamps_differ(&pg->history, &primary->history, fork.at));
}

enum comparison standby_compare_wal(const struct node_turn *turn)
{
    const struct pg_status *pg = &turn->view->pg;
    const struct report *primary = node_primary_report(turn);
    /* While the settings name an upstream, a WAL receiver may start at any moment and move the end of WAL. */
    bool held = pg->state != PG_STANDBY || (pg->conf_present && pg->conf.upstream == 0 && pg->conf_loaded);
    /* After a rewind, `end` is no end of WAL. It says to which history the data belongs. */
    bool final = pg->needs_wal || (pg->end_final && !pg->receiver && held);

    if (token_is(turn->view->diverged_under, turn->cluster->primary.token) || standby_is_written_off(turn))
        return COMPARE_DIVERGED;
    /*
     * WAL of a promotion by hand. Its history may look like the cluster's, and the election did not count its report.
     */
    if (!cluster_owns_wal(turn->cluster, &pg->history, pg->timeline) ||
        directory_is_unpermitted(turn->view->directory) || standby_may_be_twin(turn))
        return final && primary ? COMPARE_DIVERGED : COMPARE_UNKNOWN;
    if (final && compared_by_election(turn))
        return COMPARE_FOLLOW;
    if (!final || !primary)
        return COMPARE_UNKNOWN;
    if (pg->timeline.no == primary->timeline.no && lsn_cmp(pg->end, primary->end) > 0)
        return COMPARE_UNKNOWN;
    /* The primary's report does not reach back to this timeline. pg_rewind has compared the whole histories. */
    if (history_may_omit(&primary->history, pg->timeline) &&
        token_is(turn->view->unchanged_under, turn->cluster->primary.token))
        return COMPARE_FOLLOW;
    struct fork fork = standby_fork_from(pg, primary);
    return fork.diverged || fork.timeline.no == 0 ? COMPARE_DIVERGED : COMPARE_FOLLOW;
}

bool node_follows_predecessor(const struct node_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    const struct operation *operation = &cluster->operation;
    const struct node_view *view = turn->view;
    const struct pg_status *pg = &view->pg;
    bool elected = operation->kind == OPERATION_SWITCHOVER && operation->to != operation->from &&
                   cluster->primary.node_id == operation->to;
    bool attached = pg->conf_present && pg->conf_loaded && pg->conf.upstream == operation->from &&
                    pg->conf.token.no + 1 == cluster->primary.token.no;
    bool sound = !turn->self->written_off && directory_is(view->directory, turn->self->directory) &&
                 !directory_is_unpermitted(view->directory) && cluster_owns_wal(cluster, &pg->history, pg->timeline);

    return elected && attached && sound && pg->timeline.no == cluster->primary.from_timeline.no;
}
