/*
 * rules_member_set.c - MEMBER_SET: an operator changes settings of one member for the whole cluster.
 *
 * The member's file still has the old value, and each HELLO reports the file. So the log remembers which settings an
 * operator has set, and HELLO leaves them alone. Once the file has the same value, the file counts again.
 *
 * The address is an exception: the next HELLO sets it. A wrong one may cost the majority that is needed to correct it,
 * so a restart of the daemon has to be a way out.
 */
#include "core/log/rules.h"

void fields_member_set(struct walk *walk, struct command *command)
{
    struct command_member_set *set = &command->member_set;

    walk_i32(walk, &set->node_id);
    walk_u64(walk, &set->raft_id);
    walk_u64(walk, &set->set_version);
    walk_member_settings(walk, &set->which, MEMBER_SET_ALL);
    walk_i32(walk, &set->priority);
    walk_replication(walk, &set->manual, &set->replication);
    walk_text(walk, set->location, sizeof set->location);
    walk_text(walk, set->change, sizeof set->change);
    if (set->which & MEMBER_SET_ADDRESS)
        walk_text(walk, set->address, sizeof set->address);
}

void member_take_set(struct member *member, const struct command_member_set *set)
{
    if (set->which & MEMBER_SET_PRIORITY)
        member->priority = set->priority;
    if (set->which & MEMBER_SET_FAILOVER)
        member->manual = set->manual;
    if (set->which & MEMBER_SET_LOCATION)
        (void)text_copy(member->location, sizeof member->location, set->location);
    if (set->which & MEMBER_SET_NOSYNC)
        member->replication.nosync = set->replication.nosync;
    if (set->which & MEMBER_SET_NOLOADBALANCE)
        member->replication.noloadbalance = set->replication.noloadbalance;
    if (set->which & MEMBER_SET_APPLY_DELAY)
        member->replication.apply_delay_ms = set->replication.apply_delay_ms;
    if (set->which & MEMBER_SET_UPSTREAM)
        member->replication.upstream = set->replication.upstream;
    if (set->which & MEMBER_SET_VOTE)
        member->replication.vote = set->replication.vote;
    if (set->which & MEMBER_SET_ADDRESS)
        (void)text_copy(member->address, sizeof member->address, set->address);
}

struct member_values member_values_of(const struct member *member)
{
    struct member_values values = { .raft_id = member->raft_id,
                                    .which = member->set_by_operator & MEMBER_SET_LASTING,
                                    .priority = member->priority,
                                    .manual = member->manual,
                                    .replication = member->replication };

    (void)text_copy(values.location, sizeof values.location, member->location);
    return values;
}

void member_take_values(struct member *member, const struct member_values *values)
{
    struct command_member_set set = { .which = values->which & MEMBER_SET_LASTING,
                                      .priority = values->priority,
                                      .manual = values->manual,
                                      .replication = values->replication };

    (void)text_copy(set.location, sizeof set.location, values->location);
    member_take_set(member, &set);
}

void rules_take_file(struct member *member, const struct node_profile *file)
{
    struct command_member_set kept = { .priority = member->priority,
                                       .manual = member->manual,
                                       .replication = member->replication };
    uint32_t differ = 0;

    (void)text_copy(kept.location, sizeof kept.location, member->location);
    if (file->priority != kept.priority)
        differ |= MEMBER_SET_PRIORITY;
    if (file->manual != kept.manual)
        differ |= MEMBER_SET_FAILOVER;
    if (strcmp(file->location, kept.location) != 0)
        differ |= MEMBER_SET_LOCATION;
    if (file->replication.nosync != kept.replication.nosync)
        differ |= MEMBER_SET_NOSYNC;
    if (file->replication.noloadbalance != kept.replication.noloadbalance)
        differ |= MEMBER_SET_NOLOADBALANCE;
    if (file->replication.apply_delay_ms != kept.replication.apply_delay_ms)
        differ |= MEMBER_SET_APPLY_DELAY;
    if (file->replication.upstream != kept.replication.upstream)
        differ |= MEMBER_SET_UPSTREAM;
    if (file->replication.vote != kept.replication.vote)
        differ |= MEMBER_SET_VOTE;
    member->set_by_operator &= differ;
    member->given_back = 0;
    kept.which = member->set_by_operator;
    member_take_profile(member, file);
    member_take_set(member, &kept);
}

enum apply_result rules_check_settings(const struct cluster *cluster, const struct member *member, uint32_t which,
                                       char *reason)
{
    if (member->kind == NODE_WITNESS && (which & ~(uint32_t)MEMBER_SET_OF_WITNESS))
        return rules_refuse(reason, "node %d is a witness, which never becomes primary", member->node_id);
    if ((which & MEMBER_SET_NOLOADBALANCE) && cluster->format < 5)
        return rules_refuse(reason,
                            "noloadbalance needs format 5, and the cluster still has format %" PRIu32
                            ": upgrade raftmgr on all hosts first",
                            cluster->format);
    return APPLY_OK;
}

enum apply_result rules_member_set(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct command_member_set *set = &command->member_set;
    struct member *member = rules_member(cluster, set->node_id);

    if (!member || member->raft_id != set->raft_id)
        return rules_refuse(reason, "node %d is not a member, or was admitted again", set->node_id);
    if (member->set_version != set->set_version)
        return rules_refuse(reason, "another operator has changed node %d at the same time: check it, and try again",
                            set->node_id);
    if (rules_check_settings(cluster, member, set->which, reason) != APPLY_OK)
        return APPLY_REFUSED;
    member_take_set(member, set);
    member->set_by_operator |= set->which;
    member->set_version = cluster->version;
    rules_record(cluster, command, member->node_id, RECORD_MEMBER_SET, "%s", set->change);
    return APPLY_OK;
}
