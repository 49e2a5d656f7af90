/* reinit.c - see reinit.h. */
#include "core/operate/reinit.h"

static bool reinit_streams(const struct report *report)
{
    return report && report->pg_state == PG_STANDBY && report->following && report_receives(report);
}

static bool reinit_may_exceed_source(const struct report *own)
{
    return own->pg_state != PG_ABSENT && !source_is_followed(own->source.state) &&
           (own->source.state != FOLLOW_WAL_GONE || own->source.contradicts);
}

bool reinit_has_own_wal(const struct cluster *cluster, const struct report *own, const struct report *primary)
{
    if (cluster_follows(cluster))
        return reinit_may_exceed_source(own);
    if (reinit_streams(own) || own->timeline.no == 0 || own->pg_state == PG_ABSENT)
        return false;
    return own->pg_was_primary || own->comparison.foreign || directory_is_unpermitted(own->directory) ||
           !cluster_owns_wal(cluster, &own->history, own->timeline) ||
           history_fork((struct lineage){ &own->history, own->timeline, own->end },
                        (struct lineage){ &primary->history, primary->timeline, primary->end })
               .diverged;
}

enum last_copy reinit_find_last_copy(const struct sight *sight, const struct member *member, enum reinit_task task)
{
    const struct cluster *cluster = sight->cluster;
    const struct report *own = sight_recent(sight, member);
    const struct report *primary =
        cluster_follows(cluster) ? NULL : sight_recent(sight, cluster_member(cluster, cluster->primary.node_id));
    const enum last_copy evidence = last_copy_find(task == REINIT_CLEANUP ? GIVE_UP_OLD_DATA : GIVE_UP_DATA, member,
                                                   own ? &own->comparison : NULL, primary);

    /* PostgreSQL 18 does not count the failures of a base backup, so only this node may know of the damage. */
    if (evidence == LAST_COPY_NO && own && problems_named(&own->problems, PROBLEM_CLONE_SOURCE_DAMAGED))
        return LAST_COPY_OF_PAGES;
    return evidence;
}

bool reinit_needs_code(const struct sight *sight, const struct member *member, struct reinit order, bool force)
{
    const bool cleans = order.task == REINIT_CLEANUP;
    const enum last_copy evidence = reinit_find_last_copy(sight, member, order.task);

    if (evidence == LAST_COPY_NO || (!cleans && reinit_clones(&member->reinit)))
        return false;
    /* A rebuild that keeps the data is harmless: it fails on the damaged page, and the node takes its data back. */
    if (evidence == LAST_COPY_OF_PAGES)
        return !force && (cleans || order.permits & REINIT_DISCARD);
    return cleans || !cluster_follows(sight->cluster);
}

/* Without this member, commits would wait. */
static bool reinit_is_needed(const struct sight *sight, const struct member *member)
{
    const struct cluster *cluster = sight->cluster;
    const struct member *primary = cluster_member(cluster, cluster->primary.node_id);
    uint32_t others = 0;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *other = &cluster->members[i];
        others += other != member && other->registered && !other->being_removed && !reinit_clones(&other->reinit) &&
                  reinit_streams(sight_recent(sight, other)) && sync_set_strict_counts(cluster, primary, other);
    }
    return cluster->policy.durability == DURABILITY_STRICT && others < cluster_requirement(cluster)->k;
}

/* In a standby cluster, the node itself waits until another one has consistent data (node/roles/follower_repair.c). */
static enum reinit_obstacle reinit_judge_follower(const struct cluster *cluster, const struct report *own,
                                                  struct reinit order, bool force)
{
    if (!own)
        return REINIT_IS_SILENT;
    if (order.task == REINIT_CLEANUP)
        return force || source_is_followed(own->source.state) ? REINIT_MAY_BEGIN : REINIT_LACKS_DATA;
    if (cluster->following.link.archive[0])
        return REINIT_NO_SERVER;
    if (!cluster_is_at_rest(cluster) || (own->source.fresh && own->source.answer != ANSWER_GIVEN) ||
        own->source.state == FOLLOW_OTHER_SYSTEM)
        return REINIT_NO_SOURCE;
    return !force && order.permits & REINIT_DISCARD && reinit_may_exceed_source(own) ? REINIT_DELETES_WAL
                                                                                     : REINIT_MAY_BEGIN;
}

static void reinit_make_order(const struct member *member, struct reinit order, struct command *ret_command)
{
    order.at = member->reinit.at;
    order.step = REINIT_ORDERED;
    *ret_command = (struct command){ .kind = COMMAND_REINIT, .reinit = { member->node_id, member->raft_id, order } };
}

enum reinit_obstacle reinit_prepare(const struct sight *sight, const struct member *member, struct reinit order,
                                    bool force, struct command *ret_command)
{
    const struct cluster *cluster = sight->cluster;
    const struct report *primary = sight_recent(sight, cluster_member(cluster, cluster->primary.node_id));
    const struct report *own = sight_recent(sight, member);
    bool is_primary = member->node_id == cluster->primary.node_id;
    bool clones = order.task != REINIT_CLEANUP;

    if (member->kind == NODE_WITNESS)
        return REINIT_IS_WITNESS;
    if (cluster_follows(cluster)) {
        const enum reinit_obstacle obstacle = reinit_judge_follower(cluster, own, order, force);
        if (obstacle == REINIT_MAY_BEGIN)
            reinit_make_order(member, order, ret_command);
        return obstacle;
    }
    if (clones && is_primary)
        return REINIT_IS_PRIMARY;
    if (!primary || primary->pg_state != PG_PRIMARY || cluster->operation.kind != OPERATION_NONE)
        return REINIT_NO_PRIMARY;
    if (!own)
        return REINIT_IS_SILENT;
    bool needed = clones && reinit_is_needed(sight, member);
    if (!force && needed && reinit_streams(own) &&
        !(member->reinit.permits & REINIT_COMMITS_WAIT && reinit_clones(&member->reinit)))
        return REINIT_STOPS_COMMITS;
    if (!force && order.permits & REINIT_DISCARD && reinit_has_own_wal(cluster, own, primary))
        return REINIT_DELETES_WAL;
    if (!force && !clones && !is_primary && !reinit_streams(own))
        return REINIT_LACKS_DATA;
    order.permits |= needed ? REINIT_COMMITS_WAIT : 0;
    reinit_make_order(member, order, ret_command);
    return REINIT_MAY_BEGIN;
}
