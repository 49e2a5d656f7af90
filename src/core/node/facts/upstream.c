/*
 * upstream.c - from which server a standby receives WAL: from the primary, or from another standby (cascading).
 *
 * A standby always attaches to the primary first, by the rules of standby.c. So its WAL lies on the primary's history.
 * The same holds for every other standby that follows the primary under the same token. Therefore the standby may go
 * over to one of these without another comparison. It returns to the primary when that standby is lost, receives
 * nothing, or does not follow the primary itself (proof.md, G3.12). For the same reason a node may be cloned from
 * such a standby.
 */
#include "core/node/facts/upstream.h"

#include "core/node/facts/catch_up.h"
#include "core/node/facts/logical_standby.h"

#define CLONE_SOURCE_LAG_BYTES (16u << 20)

/* Two cascaded standbys could wait for each other, so the upstream of a cascaded standby is never cascaded itself. */
static bool upstream_may_feed(const struct node_turn *turn, const struct member *wanted)
{
    const struct report *report = turn->view->reports[wanted - turn->cluster->members];

    return wanted->kind == NODE_DATA && wanted->registered && !wanted->being_removed && !wanted->written_off &&
           !reinit_clones(&wanted->reinit) && wanted->replication.upstream == 0 && report &&
           token_is(report->token, turn->cluster->token) && directory_is(report->directory, wanted->directory) &&
           report->pg_state == PG_STANDBY && !report->timeline_unknown && report->following &&
           report->upstream == turn->cluster->primary.node_id && report->receiver_streaming;
}

/*
 * Too few standbys confirm commits, or with synchronous_locations = other those at the wrong location, and this one
 * could. The requirement can name it only once the primary sees it.
 */
static bool upstream_has_to_confirm(const struct node_turn *turn)
{
    const struct requirement *newest = cluster_requirement(turn->cluster);
    const struct policy *policy = &turn->cluster->policy;
    const struct member *primary = cluster_member(turn->cluster, turn->cluster->primary.node_id);
    bool near_ones = sync_set_names_near(turn->cluster);

    if (policy->durability == DURABILITY_ASYNC || !member_may_confirm(turn->self))
        return false;
    if (!newest || newest->k == 0)
        return true;
    if (sync_set_is_near(turn->cluster, primary, turn->self))
        return near_ones && newest->k < policy->synchronous_count;
    return near_ones || newest->k < policy->synchronous_count;
}

/* has_errand: the node would leave its wanted upstream for a moment. NULL: the primary. */
static const struct member *upstream_choose(const struct node_turn *turn, bool has_errand)
{
    const struct cluster *cluster = turn->cluster;
    const struct replication *replication = &turn->self->replication;
    const struct pg_conf *present = &turn->view->pg.conf;

    /* The old primary of a switchover needs no new connections while it stops. */
    if (cluster->operation.kind != OPERATION_NONE)
        return present->cascaded ? cluster_member(cluster, present->upstream) : NULL;
    const struct member *source = catch_up_source(cluster, turn->view);
    if (source)
        return source;
    /* A primary counts the confirmations of its own connections only. A delayed standby cannot change its upstream
     * before it has replayed all that it has. */
    if (cluster_requires(cluster, turn->self) || upstream_has_to_confirm(turn) || replication->apply_delay_ms != 0 ||
        turn->now_us < turn->view->direct_until_us || has_errand)
        return NULL;
    const struct member *wanted = cluster_member(cluster, replication->upstream);
    return wanted && wanted != turn->self && upstream_may_feed(turn, wanted) ? wanted : NULL;
}

/* PostgreSQL removes the copy of a dropped slot only on a direct standby. */
const struct member *upstream_find_standby(const struct node_turn *turn)
{
    return upstream_choose(turn, logical_has_dropped_copy(turn->cluster, turn->view));
}

bool upstream_stays_primary(const struct node_turn *turn)
{
    return upstream_choose(turn, false) == NULL;
}

/* A copy holds what its source has replayed. If that is far behind, the primary may have removed the WAL that follows.
 */
static bool upstream_is_level(const struct report *standby, const struct report *primary)
{
    return standby->timeline.no == primary->timeline.no &&
           standby->replayed.at + CLONE_SOURCE_LAG_BYTES >= primary->end.at;
}

const struct member *node_find_near_source(const struct node_turn *turn, const struct member *primary)
{
    const struct cluster *cluster = turn->cluster;
    const struct node_view *view = turn->view;
    bool has_failed = view->failed_kind == ACT_CLONE && view->failed_count > 0;

    assert(view->primary);
    if (has_failed || strcmp(primary->location, turn->self->location) == 0)
        return NULL;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *member = &cluster->members[i];
        if (member != turn->self && strcmp(member->location, turn->self->location) == 0 &&
            member->replication.apply_delay_ms == 0 && upstream_may_feed(turn, member) &&
            upstream_is_level(view->reports[i], view->primary))
            return member;
    }
    return NULL;
}
