/* rules_reinit.c - REINIT: an operator's order about the data of a member, and the steps that its daemon reports. */
#include "core/log/rules.h"

void fields_reinit(struct walk *walk, struct command *command)
{
    walk_i32(walk, &command->reinit.node_id);
    walk_u64(walk, &command->reinit.raft_id);
    walk_reinit(walk, &command->reinit.order);
}

void rules_end_reinit(struct cluster *cluster, const struct command *command, struct member *member,
                      const char *failure)
{
    bool cloned = reinit_clones(&member->reinit);

    member->reinit.step = failure ? REINIT_FAILED : REINIT_DONE;
    (void)text_copy(member->reinit.failure, sizeof member->reinit.failure, failure ? failure : "");
    if (cluster->format >= 6 && !failure && member->reinit.task == REINIT_CLEANUP &&
        !directory_is(member->kept, member->directory))
        member->kept.no = 0;
    if (!cloned)
        return;
    rules_record(cluster, command, member->node_id, RECORD_REINIT, "node \"%s\" (ID: %d) was %s%s%s%s", member->name,
                 member->node_id, failure ? "not " : "", rules_wording(cluster, "cloned anew", "rebuilt"),
                 failure ? ": " : "", member->reinit.failure);
    rules_last_record(cluster)->successful = !failure;
}

static enum apply_result reinit_begin(struct cluster *cluster, const struct command *command, struct member *member,
                                      char *reason)
{
    const struct reinit *wanted = &command->reinit.order;
    struct reinit *order = &member->reinit;

    if (wanted->task != REINIT_CLEANUP && cluster->primary.node_id == member->node_id && !cluster_follows(cluster))
        return rules_refuse(reason, "node \"%s\" is the primary", member->name);
    if (!cluster_is_at_rest(cluster))
        return rules_refuse(reason, "a failover or switchover is in progress");
    if (reinit_clones(order) && wanted->task != REINIT_CLONE)
        return rules_refuse(reason, "node \"%s\" is being rebuilt", member->name);
    if (reinit_clones(order)) {
        uint32_t before = order->permits;
        order->permits |= wanted->permits;
        return order->permits == before ? APPLY_NOTHING : APPLY_OK;
    }
    *order = (struct reinit){
        .at = cluster->version, .task = wanted->task, .step = REINIT_ORDERED, .permits = wanted->permits
    };
    if (order->task == REINIT_CLONE)
        rules_record(cluster, command, member->node_id, RECORD_REINIT,
                     "an operator has node \"%s\" (ID: %d) %s data is %s", member->name, member->node_id,
                     rules_wording(cluster, "cloned anew; its present", "rebuilt; its current"),
                     order->permits & REINIT_DISCARD ? "deleted" : "kept");
    return APPLY_OK;
}

enum apply_result rules_reinit(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct reinit *wanted = &command->reinit.order;
    struct member *member = rules_member(cluster, command->reinit.node_id);

    if (!member || member->raft_id != command->reinit.raft_id || member->kind != NODE_DATA)
        return rules_refuse(reason, "node %d is not a member with data, or was admitted again",
                            command->reinit.node_id);
    /* So an order that was sent twice makes one clone. */
    if (wanted->at != member->reinit.at)
        return rules_refuse(reason, "node \"%s\" has got another order meanwhile", member->name);
    if (wanted->step == REINIT_ORDERED)
        return reinit_begin(cluster, command, member, reason);
    if (!reinit_is_open(&member->reinit) || wanted->step == member->reinit.step || wanted->step == REINIT_NONE)
        return APPLY_NOTHING;
    if (wanted->step != REINIT_FAILED && command->raft_id != member->raft_id)
        return rules_refuse(reason, "only node \"%s\" knows how far it has come", member->name);
    if (wanted->step == REINIT_CHECKED && member->reinit.task == REINIT_CLONE)
        member->reinit.step = REINIT_CHECKED;
    else
        rules_end_reinit(cluster, command, member, wanted->step == REINIT_FAILED ? wanted->failure : NULL);
    return APPLY_OK;
}
