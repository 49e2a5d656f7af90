/* reach.c - which members reach which others, for rmctl cluster matrix and crosscheck. See struct reach. */
#include "member/parts.h"

#include "core/assess/assess.h"

_Static_assert(MEMBERS_MAX <= 32, "a row has a bit for each member");

/* The bit of this node; 0: it has no row. Most often all members have the same order, so the row is the expected one.
 */
static uint32_t reach_find_bit(const struct reach *rows, int32_t node_id, uint32_t expected)
{
    if (expected < rows->count && rows->rows[expected].node_id == node_id)
        return 1u << expected;
    for (uint32_t i = 0; i < rows->count; i++)
        if (rows->rows[i].node_id == node_id)
            return 1u << i;
    return 0;
}

/* What a member has said of itself, with the bits in the order of this member's rows. */
static void reach_take_row(const struct reach *from, const struct reach *rows, struct reach_row *ret_row)
{
    const struct reach_row *found = NULL;

    for (uint32_t i = 0; i < from->count; i++)
        if (from->rows[i].node_id == ret_row->node_id && from->rows[i].known)
            found = &from->rows[i];
    ret_row->known = found != NULL;
    for (uint32_t i = 0; found && i < from->count; i++)
        if (found->reached & 1u << i)
            ret_row->reached |= reach_find_bit(rows, from->rows[i].node_id, i);
}

void manager_list_reached(const struct manager *manager, int64_t now_us, struct reach *ret_reach)
{
    const struct cluster *cluster = &manager->cluster;
    uint32_t reached = 0;

    ret_reach->count = cluster->member_count;
    for (uint32_t i = 0; i < cluster->member_count; i++)
        ret_reach->rows[i] = (struct reach_row){ .node_id = cluster->members[i].node_id };
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *member = &cluster->members[i];
        const struct report *report = manager_recent_report(manager, member, now_us);
        bool up = report && (report->pg_state == PG_STANDBY || report->pg_state == PG_PRIMARY) && report->pg_answering;
        reached |= (uint32_t)(report && (up || member->kind == NODE_WITNESS)) << i;
        if (report && member->raft_id != manager->node.raft_id)
            reach_take_row(&report->reach, ret_reach, &ret_reach->rows[i]);
    }
    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (cluster->members[i].raft_id == manager->node.raft_id)
            ret_reach->rows[i] = (struct reach_row){ cluster->members[i].node_id, true, reached, LINK_UNKNOWN };
        else
            ret_reach->rows[i].link = manager->contacts.members[i].link.state;
}
