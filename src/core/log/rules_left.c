/* rules_left.c - RETURN and TAKE_BACK, and what other commands do to the nodes that were left behind. See left.h. */
#include "core/log/rules.h"

const struct left_node *left_find(const struct left_nodes *left, int32_t node_id)
{
    for (uint32_t i = 0; i < left->count; i++)
        if (left->nodes[i].node_id == node_id)
            return &left->nodes[i];
    return NULL;
}

bool left_stays(const struct left_nodes *left, uint64_t raft_id)
{
    for (uint32_t i = 0; i < left->count; i++)
        if (left->nodes[i].values.raft_id == raft_id && left->nodes[i].state == LEFT_STAYS)
            return true;
    return false;
}

bool left_wal_is(const struct left_wal *one, const struct left_wal *other)
{
    return one->timeline.no == other->timeline.no && one->end.at == other->end.at &&
           one->own_bytes == other->own_bytes && one->unsure == other->unsure;
}

void rules_forget_left(struct cluster *cluster, int32_t node_id)
{
    struct left_nodes *left = &cluster->left;
    const struct left_node *found = left_find(left, node_id);

    if (!found)
        return;
    struct left_node *row = &left->nodes[found - left->nodes];
    memmove(row, row + 1, (size_t)(&left->nodes[--left->count] - row) * sizeof *row);
    memset(&left->nodes[left->count], 0, sizeof *row);
}

/* The row of this node, or a new one. A full list loses its oldest row: that node needs an operator in any case. */
static struct left_node *left_place(struct cluster *cluster, int32_t node_id, const char *name)
{
    struct left_nodes *left = &cluster->left;
    const struct left_node *found = left_find(left, node_id);

    if (!found && left->count == MEMBERS_MAX)
        rules_forget_left(cluster, left->nodes[0].node_id);
    struct left_node *row = &left->nodes[found ? (uint32_t)(found - left->nodes) : left->count++];
    row->node_id = node_id;
    (void)text_copy(row->name, sizeof row->name, name);
    return row;
}

void rules_leave_behind(struct cluster *cluster, const struct member *member, const struct stays *stays)
{
    rules_forget_left(cluster, member->node_id);
    if (cluster->format < 4 || member->being_removed)
        return;
    struct left_node *row = left_place(cluster, member->node_id, member->name);
    row->values = member_values_of(member);
    for (uint32_t i = 0; i < stays->count; i++)
        if (stays->raft_ids[i] == member->raft_id)
            row->state = LEFT_STAYS;
}

void rules_left_joins(struct cluster *cluster, struct member *member)
{
    const struct left_node *row = left_find(&cluster->left, member->node_id);
    bool same = row && strcmp(row->name, member->name) == 0;

    if (same) {
        member_take_values(member, &row->values);
        member->set_by_operator = row->values.which;
    }
    /* An operator has let it join by hand, and registers it too. */
    if (!same || row->state == LEFT_AWAY || row->state == LEFT_RETURNED)
        rules_forget_left(cluster, member->node_id);
}

static void walk_left_wal(struct walk *walk, struct left_wal *wal)
{
    walk_timeline(walk, &wal->timeline);
    walk_lsn(walk, &wal->end);
    walk_u64(walk, &wal->own_bytes);
    walk_bool(walk, &wal->unsure);
}

void walk_left(struct walk *walk, struct left_nodes *left)
{
    walk_u64(walk, &left->version);
    walk_small(walk, &left->count, MEMBERS_MAX);
    for (struct left_node *row = left->nodes; row < left->nodes + left->count; row++) {
        walk_i32(walk, &row->node_id);
        walk_text(walk, row->name, sizeof row->name);
        WALK_ENUM(walk, &row->state, LEFT_TAKEN);
        walk_u64(walk, &row->taken_at);
        walk_left_wal(walk, &row->wal);
        walk_values(walk, &row->values);
    }
}

void fields_return(struct walk *walk, struct command *command)
{
    walk_i32(walk, &command->returned.node_id);
    walk_text(walk, command->returned.name, sizeof command->returned.name);
    walk_left_wal(walk, &command->returned.wal);
}

enum apply_result rules_return(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct command_return *returned = &command->returned;
    const struct member *member = cluster_member(cluster, returned->node_id);
    const struct left_node *known = left_find(&cluster->left, returned->node_id);

    if (member && member->start_no != 0)
        return rules_refuse(reason, "node %d is a member", returned->node_id);
    if (known && known->state >= LEFT_RETURNED && left_wal_is(&known->wal, &returned->wal))
        return APPLY_NOTHING;
    struct left_node *row = left_place(cluster, returned->node_id, returned->name);
    row->state = LEFT_RETURNED;
    row->wal = returned->wal;
    cluster->left.version = cluster->version;
    rules_record(cluster, command, row->node_id, RECORD_RETURN,
                 "node \"%s\" (ID: %d) has returned, with %" PRIu64 " bytes of WAL that the primary lacks", row->name,
                 row->node_id, row->wal.own_bytes);
    return APPLY_OK;
}

void fields_take_back(struct walk *walk, struct command *command)
{
    walk_u64(walk, &command->take_back);
}

enum apply_result rules_take_back(struct cluster *cluster, const struct command *command, char *reason)
{
    struct left_nodes *left = &cluster->left;

    if (command->take_back != left->version)
        return rules_refuse(reason, "the hosts that have returned are others by now, or have other WAL");
    left->version = cluster->version;
    for (struct left_node *row = left->nodes; row < left->nodes + left->count; row++) {
        if (row->state != LEFT_RETURNED)
            continue;
        row->state = LEFT_TAKEN;
        row->taken_at = command->take_back;
        rules_record(cluster, command, row->node_id, RECORD_RETURN, "an operator takes node \"%s\" (ID: %d) back",
                     row->name, row->node_id);
    }
    return APPLY_OK;
}
