/*
 * rules_removal.c - REMOVE: takes a member out of the cluster, in two steps.
 *
 * The first step marks the member. It then loses its duties one by one: the durability requirements stop naming its
 * data directory, it loses its vote, and it leaves the Raft group (core/leader/removal.c). The second step takes it out
 * of the members table. By then the log no longer needs the member for any commit, lease or decision, so it may be lost
 * for good.
 */
#include "core/log/rules.h"

void fields_remove(struct walk *walk, struct command *command)
{
    walk_i32(walk, &command->remove.node_id);
    walk_u64(walk, &command->remove.raft_id);
    walk_bool(walk, &command->remove.finish);
}

/* How many standbys could confirm commits if this member were gone. */
static uint32_t removal_count_standbys(const struct cluster *cluster, const struct member *without)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *member = &cluster->members[i];
        count += member != without && member->kind == NODE_DATA && member->registered && !member->being_removed &&
                 !member->written_off && member->directory.no != 0 && member->node_id != cluster->primary.node_id;
    }
    return count;
}

/* Commits would wait for ever if this member were gone (NULL: without those that are being removed). */
static bool removal_stops_commits(const struct cluster *cluster, const struct policy *policy,
                                  const struct member *without)
{
    return policy->durability == DURABILITY_STRICT &&
           removal_count_standbys(cluster, without) < policy->synchronous_count;
}

const struct member *rules_find_stuck_removal(const struct cluster *cluster, const struct policy *next)
{
    const struct policy *now = &cluster->policy;
    bool stricter = now->durability != DURABILITY_STRICT || next->synchronous_count > now->synchronous_count;

    /* Other settings may change even if standbys are missing already. */
    if (!stricter || !removal_stops_commits(cluster, next, NULL))
        return NULL;
    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (cluster->members[i].being_removed && cluster->members[i].kind == NODE_DATA)
            return &cluster->members[i];
    return NULL;
}

static enum apply_result removal_begin(struct cluster *cluster, const struct command *command, struct member *member,
                                       char *reason)
{
    const struct policy *policy = &cluster->policy;

    if (member->being_removed)
        return APPLY_NOTHING;
    if (member->kind == NODE_DATA && member->registered && removal_stops_commits(cluster, policy, member))
        return rules_refuse(reason,
                            "durability = strict needs %" PRIu32
                            " standbys besides node %d: add another standby, or run "
                            "\"rmctl config set durability quorum\" first",
                            policy->synchronous_count, member->node_id);
    member->being_removed = true;
    rules_forget_left(cluster, member->node_id);
    if (cluster->format >= 3)
        rules_withdraw_permits(cluster, command, member->node_id);
    return APPLY_OK;
}

void rules_drop_slot(struct cluster *cluster, const struct member *member)
{
    if (member->kind == NODE_WITNESS)
        return;
    struct removed_member *removed = &cluster->removed[cluster->removed_count++ % REMOVED_MAX];

    *removed = (struct removed_member){ .node_id = member->node_id, .slot_no = member->slot_no };
}

static enum apply_result removal_finish(struct cluster *cluster, const struct command *command, struct member *member,
                                        char *reason)
{
    bool witness = member->kind == NODE_WITNESS;

    if (!member->being_removed)
        return rules_refuse(reason, "nobody has asked to remove node %d", member->node_id);
    if (member->voter || cluster_requires(cluster, member))
        return rules_refuse(reason, "node %d still has a vote, or may hold acknowledged commits", member->node_id);
    rules_record(cluster, command, member->node_id, witness ? RECORD_WITNESS_UNREGISTER : RECORD_STANDBY_UNREGISTER,
                 "node \"%s\" (ID: %d) removed from the cluster", member->name, member->node_id);
    rules_drop_slot(cluster, member);
    rules_withdraw_permits(cluster, command, member->node_id);
    if (!member->keys.untrusted)
        rules_drop_log_key(cluster);
    size_t after = (size_t)(&cluster->members[--cluster->member_count] - member);
    memmove(member, member + 1, after * sizeof *member);
    memset(&cluster->members[cluster->member_count], 0, sizeof *member);
    return APPLY_OK;
}

enum apply_result rules_remove(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct command_remove *remove = &command->remove;
    struct member *member = rules_member(cluster, remove->node_id);

    /* A host that has returned after a forced promotion may be gone for good by now. */
    if (!member && remove->raft_id == 0 && left_find(&cluster->left, remove->node_id)) {
        rules_forget_left(cluster, remove->node_id);
        return APPLY_OK;
    }
    if (!member || member->raft_id != remove->raft_id)
        return rules_refuse(reason, "node %d is not a member, or was admitted again", remove->node_id);
    if (!remove->finish && !cluster_is_at_rest(cluster))
        return rules_refuse(reason, "a failover or switchover is in progress: wait until it has ended");
    if (cluster_follows(cluster) && rules_following_release(cluster, member, reason) != APPLY_OK)
        return APPLY_REFUSED;
    if (cluster->primary.node_id == member->node_id)
        return rules_refuse(reason, "node \"%s\" is the primary: run \"rmctl switchover\" first", member->name);
    return remove->finish ? removal_finish(cluster, command, member, reason)
                          : removal_begin(cluster, command, member, reason);
}
