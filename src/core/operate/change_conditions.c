/* change_conditions.c - see change_conditions.h. */
#include "core/operate/change_conditions.h"

#include "core/log/generation.h"

#define VERSION_NUMBERS_A_MAJOR 10000

static enum change_obstacle judge_for_upgrade(const struct cluster *cluster, const struct change_wish *wish,
                                              const struct report *report)
{
    if (report->node_id != cluster->primary.node_id)
        return report->pg_state == PG_STANDBY && report->following ? CHANGE_MAY_BEGIN : CHANGE_NODE_NO_STANDBY;
    if (report->pg_state != PG_PRIMARY)
        return CHANGE_NODE_NO_PRIMARY;
    return report->version_number / VERSION_NUMBERS_A_MAJOR >= wish->major ? CHANGE_NODE_HAS_VERSION : CHANGE_MAY_BEGIN;
}

static enum change_obstacle judge_member(const struct sight *sight, const struct command_change *wanted,
                                         const struct member *member)
{
    const struct report *report = sight_recent(sight, member);
    bool opens = wanted->step == CHANGE_OPEN;

    if (opens && member->node_id == wanted->maker && member->kind == NODE_WITNESS)
        return CHANGE_NODE_WITNESS;
    if (opens && member->node_id == wanted->maker && wanted->wish.from_delayed &&
        member->replication.apply_delay_ms == 0)
        return CHANGE_NODE_NOT_DELAYED;
    if (opens && wish_is_drill(&wanted->wish) && member->node_id == sight->cluster->primary.node_id &&
        (!report || report->pg_state != PG_PRIMARY || cluster_fenced(sight->cluster)))
        return CHANGE_NODE_NO_PRIMARY;
    if (member->kind != NODE_DATA || !member->registered || change_is_without(wanted, member->node_id) ||
        (!opens && !part_takes_part(&member->part)))
        return CHANGE_MAY_BEGIN;
    /* Until --commit, a restore needs only its maker. */
    if (!report && (!opens || wanted->wish.kind == CHANGE_UPGRADE || member->node_id == wanted->maker))
        return CHANGE_NODE_SILENT;
    return opens && wanted->wish.kind == CHANGE_UPGRADE ? judge_for_upgrade(sight->cluster, &wanted->wish, report)
                                                        : CHANGE_MAY_BEGIN;
}

enum change_obstacle change_find_obstacle(const struct sight *sight, const struct command_change *wanted,
                                          const struct member **ret_member)
{
    const struct cluster *cluster = sight->cluster;

    /* All candidates of a held upgrade are built, and a node that has gone since finds its own later. */
    if (wanted->step == CHANGE_GO && cluster->change.wish.kind == CHANGE_UPGRADE)
        return CHANGE_MAY_BEGIN;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        enum change_obstacle obstacle = judge_member(sight, wanted, &cluster->members[i]);
        *ret_member = &cluster->members[i];
        if (obstacle != CHANGE_MAY_BEGIN)
            return obstacle;
    }
    return CHANGE_MAY_BEGIN;
}

int32_t change_choose_driller(const struct sight *sight, int32_t asked_on)
{
    const struct cluster *cluster = sight->cluster;
    int32_t chosen = cluster->primary.node_id;
    unsigned best = 0;

    for (const struct member *member = cluster->members; member < cluster->members + cluster->member_count; member++) {
        const struct report *report = sight_recent(sight, member);
        if (!report || report->pg_state != PG_STANDBY || member->node_id == cluster->primary.node_id ||
            !member->registered || member->being_removed || change_has_data_of(cluster, member) ||
            reinit_is_open(&member->reinit))
            continue;
        unsigned rank = member->node_id == asked_on ? 3 : cluster_requires(cluster, member) ? 1 : 2;
        chosen = rank > best ? member->node_id : chosen;
        best = rank > best ? rank : best;
    }
    return chosen;
}
