/* timelines.c - answers which timelines are the cluster's own. See timelines.h; rules_timelines.c gives them out. */
#include "core/log/timelines.h"

#include "core/log/cluster.h"

#define RESERVE_SPAN_MAX 1000
#define TIMELINE_LIMIT (UINT32_MAX - 100000) /* leaves numbers for later elections */

const struct known_timeline *cluster_known_timeline(const struct cluster *cluster, struct timeline timeline)
{
    for (uint32_t i = 0; i < cluster->known_timeline_count; i++)
        if (cluster->known_timelines[i].timeline.no == timeline.no)
            return &cluster->known_timelines[i];
    return NULL;
}

bool cluster_gave_out(const struct cluster *cluster, struct timeline timeline)
{
    return timeline.no != 0 && (timeline.no <= cluster->timeline_old.no || cluster_known_timeline(cluster, timeline));
}

bool cluster_gave_to(const struct cluster *cluster, int32_t node_id, struct timeline timeline)
{
    const struct known_timeline *given = cluster_known_timeline(cluster, timeline);

    return given ? given->node_id == node_id : cluster_gave_out(cluster, timeline);
}

bool cluster_awaits_first_election(const struct cluster *cluster)
{
    return cluster->epoch != 0 && cluster->known_timeline_count == 1 && !cluster_follows(cluster) &&
           !token_is(cluster->generation.token, cluster->token);
}

bool cluster_adopts_wal_of(const struct cluster *cluster, int32_t node_id)
{
    return cluster_awaits_first_election(cluster) && cluster->primary.node_id == node_id;
}

/* This row of the history agrees with what the log knows of its timeline. After the last row: the present timeline. */
static bool row_fits(const struct cluster *cluster, const struct history *history, uint32_t index,
                     struct timeline timeline)
{
    const struct known_timeline *given = cluster_known_timeline(cluster, timeline);

    if (!given)
        return cluster_gave_out(cluster, timeline);
    if (index == 0 || given->parent.no == 0)
        return true; /* the history or the log does not know where it begins */
    struct lsn begin = history->rows[index - 1].end;
    bool of_parent = false;
    for (uint32_t i = 0; i < index; i++)
        of_parent = of_parent ||
                    (history->rows[i].timeline.no == given->parent.no && lsn_cmp(history->rows[i].end, begin) == 0);
    uint64_t stamp = history->rows[index - 1].stamp;
    return of_parent && lsn_cmp(begin, given->floor) >= 0 &&
           (given->begin.at == 0 || lsn_cmp(given->begin, begin) == 0) &&
           (given->stamp == 0 || stamp == 0 || given->stamp == stamp);
}

/* The index of the first foreign timeline: a row of the history, or after these the present one. -1: there is none. */
static int32_t find_foreign(const struct cluster *cluster, const struct history *history, struct timeline timeline)
{
    if (timeline.no == 0 || cluster_follows(cluster))
        return -1;
    for (uint32_t i = 0; i < history->count; i++) {
        /* A timeline that ends where it begins has no WAL. */
        if (i > 0 && lsn_cmp(history->rows[i].end, history->rows[i - 1].end) == 0)
            continue;
        if (!row_fits(cluster, history, i, history->rows[i].timeline))
            return (int32_t)i;
    }
    return row_fits(cluster, history, history->count, timeline) ? -1 : (int32_t)history->count;
}

bool cluster_owns_wal(const struct cluster *cluster, const struct history *history, struct timeline timeline)
{
    return find_foreign(cluster, history, timeline) < 0;
}

const struct history_row *cluster_leaves_wal_at(const struct cluster *cluster, const struct history *history,
                                                struct timeline timeline)
{
    int32_t index = find_foreign(cluster, history, timeline);

    return index > 0 ? &history->rows[index - 1] : NULL;
}

bool cluster_may_reserve(const struct cluster *cluster, struct timeline timeline)
{
    return timeline.no <= TIMELINE_LIMIT && timeline.no <= cluster->timeline_max.no + RESERVE_SPAN_MAX;
}
