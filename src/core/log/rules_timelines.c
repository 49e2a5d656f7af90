/*
 * rules_timelines.c - gives out timelines by FOUND or ELECT, each once (R9, R36; decision 0013).
 *
 * An election gives out the next number above all that were given out or seen, as PostgreSQL would take it: a restore
 * looks for newer timelines number by number. A server that is promoted by hand may take the same number. Its WAL is
 * told from the winner's by the position and the first record of the timeline.
 */
#include "core/log/rules.h"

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
