/*
 * rules_timelines.c - which timelines are the cluster's own: given out by FOUND or ELECT, each once (R9, R36;
 * decision 0013).
 *
 * An election gives out the next number above all that were given out or seen, as PostgreSQL would take it: a restore
 * looks for newer timelines number by number. A server that is promoted by hand may take the same number. Its WAL is
 * told from the winner's by the position and the first record of the timeline.
 */
#include "core/log/rules.h"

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

struct timeline rules_own_timeline(uint64_t raft_id, uint32_t above)
{
    uint32_t own = (uint32_t)(raft_id % MEMBERS_MAX);

    return (struct timeline){ above + 1 + (own + MEMBERS_MAX - (above + 1) % MEMBERS_MAX) % MEMBERS_MAX };
}

/*
 * A new epoch may have begun twice, on two members with the same end of WAL. If their first timelines had the same
 * number, the histories of their servers would look alike, and a standby could follow a primary whose WAL differs from
 * its own. So a winner without WAL of this epoch gets a number of its own. Later histories differ by these timelines.
 */
static struct timeline next_timeline(const struct cluster *cluster, int32_t node_id, struct timeline parent)
{
    /* Earlier formats have no stamps. They leave one number to a promotion by hand. */
    uint32_t next = cluster->timeline_max.no + (cluster->format >= 3 ? 1 : 2);

    if (cluster->epoch == 0 || parent.no > cluster->timeline_old.no ||
        token_is(cluster->generation.token, cluster->token))
        return (struct timeline){ next };
    return rules_own_timeline(cluster_member(cluster, node_id)->raft_id, next - 1);
}

struct timeline rules_give_timeline(struct cluster *cluster, int32_t node_id, struct timeline parent, struct lsn floor)
{
    cluster->timeline_max = next_timeline(cluster, node_id, parent);
    if (cluster->known_timeline_count == KNOWN_TIMELINES_MAX) {
        cluster->timeline_old = cluster->known_timelines[0].timeline;
        memmove(&cluster->known_timelines[0], &cluster->known_timelines[1],
                (KNOWN_TIMELINES_MAX - 1) * sizeof cluster->known_timelines[0]);
        cluster->known_timeline_count--;
    }
    cluster->known_timelines[cluster->known_timeline_count++] = (struct known_timeline){
        .timeline = cluster->timeline_max,
        .node_id = node_id,
        .parent = parent,
        .floor = { cluster->format >= 5 ? floor.at : 0 },
    };
    return cluster->timeline_max;
}

void rules_timeline_begins(struct cluster *cluster, struct timeline timeline, struct lsn begin, uint64_t stamp)
{
    for (uint32_t i = 0; i < cluster->known_timeline_count; i++) {
        if (cluster->known_timelines[i].timeline.no == timeline.no) {
            cluster->known_timelines[i].begin = begin;
            cluster->known_timelines[i].stamp = stamp;
        }
    }
}

void rules_take_back_timelines(struct cluster *cluster)
{
    while (cluster->known_timeline_count > 1) {
        struct known_timeline *newest = &cluster->known_timelines[cluster->known_timeline_count - 1];
        struct known_timeline *earlier = newest - 1;
        if (earlier->node_id != newest->node_id || earlier->parent.no != newest->parent.no || earlier->begin.at != 0)
            return;
        *earlier = *newest;
        memset(newest, 0, sizeof *newest);
        cluster->known_timeline_count--;
    }
}

bool cluster_may_reserve(const struct cluster *cluster, struct timeline timeline)
{
    return timeline.no <= TIMELINE_LIMIT && timeline.no <= cluster->timeline_max.no + RESERVE_SPAN_MAX;
}

void fields_reserve(struct walk *walk, struct command *command)
{
    walk_timeline(walk, &command->reserve.timeline);
    if (walk->format >= 3)
        walk_token(walk, &command->reserve.token);
}

/*
 * The archive has the winner's number already, from a restored copy for example. The winner keeps that number too: if
 * this command comes late, its server may have taken it.
 */
static enum apply_result reserve_for_winner(struct cluster *cluster, const struct command *command, char *reason)
{
    struct primary *primary = &cluster->primary;
    const struct member *proposer = cluster_member_by_raft(cluster, command->raft_id);
    struct timeline taken = command->reserve.timeline;

    if (primary->phase != PRIMARY_ELECTED || cluster_fenced(cluster) ||
        !token_is(command->reserve.token, primary->token) || !proposer || proposer->node_id != primary->node_id)
        return rules_refuse(reason, "only the elected node can ask for another timeline");
    if (taken.no != primary->timeline.no)
        return APPLY_NOTHING;
    if (!cluster_may_reserve(cluster, cluster->timeline_max))
        return rules_refuse(reason, "no timeline is left after %" PRIu32, cluster->timeline_max.no);
    primary->timeline = rules_give_timeline(cluster, primary->node_id, primary->from_timeline, primary->position);
    rules_record(cluster, command, primary->node_id, RECORD_FOREIGN_TIMELINE,
                 "the archive has a timeline %" PRIu32 " of another server: node %d gets timeline %" PRIu32, taken.no,
                 primary->node_id, primary->timeline.no);
    return APPLY_OK;
}

enum apply_result rules_reserve(struct cluster *cluster, const struct command *command, char *reason)
{
    struct timeline timeline = command->reserve.timeline;

    if (cluster->format >= 3 && command->reserve.token.no != 0)
        return reserve_for_winner(cluster, command, reason);
    if (timeline.no <= cluster->timeline_max.no)
        return APPLY_NOTHING;
    if (!cluster_may_reserve(cluster, timeline))
        return rules_refuse(reason, "timeline %" PRIu32 " is too far beyond timeline %" PRIu32, timeline.no,
                            cluster->timeline_max.no);
    cluster->timeline_max = timeline;
    if (cluster_follows(cluster))
        return APPLY_OK; /* the source has failed over */
    /* Before the first election of a new epoch, this is all the data that is left. It came from another new epoch. */
    if (cluster_awaits_first_election(cluster)) {
        rules_fence_survivor(cluster, command, cluster_member(cluster, cluster->primary.node_id));
        return APPLY_OK;
    }
    rules_record(cluster, command, 0, RECORD_FOREIGN_TIMELINE,
                 "timeline %" PRIu32 " was created by hand: its data does not belong to the cluster", timeline.no);
    return APPLY_OK;
}
