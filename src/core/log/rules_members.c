/*
 * rules_members.c - the members: their raft ids, their data directories, and which of them are voters.
 *
 * The members table decides whose leases and fences count, not libraft's configuration. Voters change one at a time.
 * Each change names the configuration that it follows. Voters never change between a FENCE and the end of its operation
 * (R11). A node that lost its raft directory never gets its old raft id back (R19): every JOIN gives out a new one.
 */
#include "core/log/coverage.h"
#include "core/log/generation.h"
#include "core/log/rules.h"

void fields_found(struct walk *walk, struct command *command)
{
    struct command_found *found = &command->found;

    walk_u64(walk, &found->cluster_id);
    walk_u64(walk, &found->system_identifier);
    walk_timeline(walk, &found->timeline);
    walk_directory(walk, &found->directory);
    walk_policy(walk, &found->policy);
    walk_i32(walk, &found->node_id);
    walk_text(walk, found->name, sizeof found->name);
    walk_profile(walk, &found->profile);
    if (walk->format < 3)
        return;
    walk_shared(walk, &found->shared);
    walk_common(walk, &found->common);
    if (walk->format >= 6)
        walk_source_link(walk, &found->link);
}

static void rules_add_founder(struct cluster *cluster, const struct command *command)
{
    const struct command_found *found = &command->found;
    struct member *founder = &cluster->members[0];

    *founder = (struct member){
        .node_id = found->node_id,
        .raft_id = command->raft_id,
        .kind = NODE_DATA,
        .voter = true,
        .registered = true,
        .directory = found->directory,
        .start_no = command->start_no,
    };
    (void)text_copy(founder->name, sizeof founder->name, found->name);
    member_take_profile(founder, &found->profile);
}

enum apply_result rules_found(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct command_found *found = &command->found;

    if (cluster->cluster_id != 0)
        return rules_refuse(reason, "the cluster exists already");

    uint64_t version = cluster->version;
    *cluster = (struct cluster){
        .cluster_id = found->cluster_id,
        .system_identifier = found->system_identifier,
        .format = format_or_newest(command->format),
        .version = version,
        .config_version = version,
        .policy_version = version,
        .raft_id_last = command->raft_id,
        .policy = found->policy,
        .lease_max_ms = found->policy.lease_ttl_ms,
        .member_count = 1,
        .token = { 1 },
        .requirement_version = 1,
        .requirement_count = 1,
        .timeline_max = found->timeline,
        .timeline_old = { found->timeline.no - 1 },
        .known_timeline_count = 1,
        .known_timelines = { { .timeline = found->timeline, .node_id = found->node_id } },
    };
    rules_add_founder(cluster, command);
    if (cluster->format >= 3) {
        cluster->inherited_rules = true;
        cluster->common = found->common;
        cluster->shared.version = found->shared.length > 0 ? version : 0;
        shared_take(&cluster->shared, found->shared);
    }
    cluster->requirements[0] = (struct requirement){ .version = 1, .token = cluster->token };
    cluster->primary = (struct primary){
        .node_id = found->node_id,
        .phase = PRIMARY_ACTIVE,
        .directory = found->directory,
        .token = cluster->token,
        .timeline = found->timeline,
        .from_timeline = found->timeline,
        .permitted_at = version,
        .since_us = command->wall_us,
    };
    rules_record(cluster, command, found->node_id, RECORD_CLUSTER_CREATED, "cluster %s by node \"%s\" (ID: %d)",
                 rules_wording(cluster, "founded", "created"), found->name, found->node_id);
    if (found->link.tag[0])
        return rules_found_following(cluster, command, reason);
    rules_record(cluster, command, found->node_id, RECORD_PRIMARY_REGISTER, "%s", "");
    return APPLY_OK;
}

void fields_hello(struct walk *walk, struct command *command)
{
    walk_profile(walk, &command->hello.profile);
}

enum apply_result rules_hello(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct member *found = cluster_member_by_raft(cluster, command->raft_id);

    if (!found)
        return rules_refuse(reason, "raft id %" PRIu64 " is not a member", command->raft_id);
    if (command->start_no <= found->start_no)
        return rules_refuse(reason, "start %" PRIu64 " is not newer than start %" PRIu64, command->start_no,
                            found->start_no);
    struct member *member = rules_member(cluster, found->node_id);
    rules_take_file(member, &command->hello.profile);
    member->start_no = command->start_no;
    rules_overrides_hello(cluster, member->node_id);
    return APPLY_OK;
}

/*
 * The voters must not change while a lease longer than lease_ttl may be valid. A renewal by the new voters does not
 * show when the lease from the old voters ends (R11).
 */
static bool voters_frozen(const struct cluster *cluster)
{
    return cluster->operation.kind == OPERATION_FAILOVER || cluster->pause == PAUSE_ENDING ||
           cluster->lease_max_ms > cluster->policy.lease_ttl_ms;
}

void fields_join(struct walk *walk, struct command *command)
{
    struct command_join *join = &command->join;

    walk_i32(walk, &join->node_id);
    WALK_ENUM(walk, &join->kind, NODE_WITNESS);
    walk_text(walk, join->name, sizeof join->name);
    walk_profile(walk, &join->profile);
    walk_u64(walk, &join->system_identifier);
    walk_bool(walk, &join->force);
    walk_u64(walk, &join->config_version);
    if (walk->format < 2)
        return;
    walk_key(walk, &join->key);
    walk_key(walk, &join->permit);
    walk_bool(walk, &join->named);
    if (walk->format >= 3)
        walk_bool(walk, &join->untrusted);
}

bool cluster_readmits_in_failover(const struct cluster *cluster, const struct member *member)
{
    const bool in_failover = cluster_fenced(cluster) && !change_is_open(&cluster->change);

    if (cluster->format < 6 || !member || !in_failover)
        return false;
    const bool data_counts = member->kind == NODE_DATA && !member->written_off && !part_is_behind(&member->part);
    const bool was_primary = member->node_id == cluster->primary.node_id;
    const bool awaits_hello = member->registered && member->start_no == 0;
    const bool data_is_needed = was_primary || cluster_requires(cluster, member) || awaits_hello;
    /* The voters may change once in a failover (R11). A standby cluster has no lease that a change could endanger. */
    const bool voters_may_change = cluster->config_version < cluster->operation.at || cluster_follows(cluster);

    return data_counts && data_is_needed && (!member->voter || voters_may_change);
}

static enum apply_result join_refused(const struct cluster *cluster, const struct command *command, char *reason)
{
    const struct command_join *wanted = &command->join;
    const struct member *same = cluster_member(cluster, wanted->node_id);
    const struct member *namesake = cluster_member_by_name(cluster, wanted->name);
    const bool awaited = cluster_readmits_in_failover(cluster, same);

    if (wanted->kind == NODE_DATA && wanted->system_identifier != cluster->system_identifier)
        return rules_refuse(reason,
                            "its data directory belongs to another PostgreSQL system (%" PRIu64 ", here %" PRIu64
                            "): clone it from this cluster",
                            wanted->system_identifier, cluster->system_identifier);
    if (namesake && namesake->node_id != wanted->node_id)
        return rules_refuse(
            reason, "node %d has the name '%s' already: choose another node_name (upper and lower case count as equal)",
            namesake->node_id, namesake->name);
    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (cluster->members[i].node_id != wanted->node_id &&
            strcmp(cluster->members[i].address, wanted->profile.address) == 0)
            return rules_refuse(reason, "node %d has the address '%s' already: set another peer_advertise",
                                cluster->members[i].node_id, wanted->profile.address);
    if (!same && cluster->member_count >= MEMBERS_MAX)
        return rules_refuse(reason, "the cluster is full: it has %d members", MEMBERS_MAX);
    if (!same || (same->start_no == 0 && !same->voter && cluster->primary.node_id != same->node_id))
        return APPLY_OK;
    if (!wanted->force)
        return rules_refuse(reason,
                            "node id %d belongs to member '%s' already; if that node lost its state directory, run "
                            "\"rmctl standby register --force\" (a witness: \"rmctl witness register --force\") on it",
                            wanted->node_id, same->name);
    if (cluster->primary.node_id == wanted->node_id && !awaited)
        return rules_refuse(reason, "node %d is the primary: it can join again after another node has become primary",
                            wanted->node_id);
    if (same->voter && ((voters_frozen(cluster) && !awaited) || wanted->config_version != cluster->config_version))
        return rules_refuse(reason, "another change of the cluster is in progress: try again");
    if (same->voter && cluster_voters(cluster) == 1)
        return rules_refuse(reason, "node %d is the only voter", wanted->node_id);
    if (same->kind != wanted->kind)
        return rules_refuse(reason, "node %d is a %s", wanted->node_id,
                            same->kind == NODE_WITNESS ? "witness" : "data node");
    return APPLY_OK;
}

enum apply_result rules_join(struct cluster *cluster, const struct command *command, char *reason)
{
    enum apply_result refused = join_refused(cluster, command, reason);
    const struct command_join *join = &command->join;

    if (refused == APPLY_OK && cluster->format >= 3 && join->untrusted)
        refused = rules_check_untrusted(cluster, join, reason);
    if (refused == APPLY_OK && cluster->format >= 2)
        refused = rules_use_permit(cluster, command, reason);
    if (refused != APPLY_OK)
        return refused;
    struct member *member = rules_member(cluster, join->node_id);
    /* The node's old server may still be streaming. Its acknowledgements must not count for the new one, so the new
     * server gets a slot with another name. */
    bool left = cluster->removed_count > 0 || (cluster->format >= 2 && cluster->epoch != 0);
    bool anew = join->kind == NODE_DATA &&
                (member ? member->start_no != 0 || member->slot_no != 0 : left); /* perhaps it was this node */
    uint64_t raft_id = rules_next_raft_id(cluster);
    bool was_trusted = member && !member->keys.untrusted;
    /* A node that a failover needs has no primary to stream from, so it could not register again. */
    const bool registered = member && member->registered && cluster_readmits_in_failover(cluster, member);
    if (!member)
        member = &cluster->members[cluster->member_count++];
    else if (member->voter)
        cluster->config_version = cluster->version;
    /* The member is not registered, does not vote, and has no directory yet. DIRECTORY sets the directory, because it
     * compares it with those of all other members (R20). */
    *member = (struct member){ .node_id = join->node_id, .kind = join->kind, .raft_id = raft_id };
    member->registered = registered;
    member->slot_no = anew ? member->raft_id : 0;
    if (cluster->format >= 2)
        member->keys = (struct member_keys){ .key = join->key, .named = join->named };
    (void)text_copy(member->name, sizeof member->name, join->name);
    member_take_profile(member, &join->profile);
    rules_left_joins(cluster, member);
    if (member->kind == NODE_WITNESS)
        member->priority = 0;
    if (join->untrusted && cluster->format >= 3)
        rules_mark_untrusted(cluster, command, member, was_trusted && !key_is_set(&join->permit));
    else if (was_trusted)
        rules_drop_log_key(cluster);
    rules_record(cluster, command, member->node_id, RECORD_JOIN, "node \"%s\" (ID: %d) admitted under raft id %" PRIu64,
                 member->name, member->node_id, member->raft_id);
    return APPLY_OK;
}

void fields_register(struct walk *walk, struct command *command)
{
    walk_i32(walk, &command->registration.node_id);
}

enum apply_result rules_register(struct cluster *cluster, const struct command *command, char *reason)
{
    struct member *member = rules_member(cluster, command->registration.node_id);

    if (!member)
        return rules_refuse(reason, "node %d is not a member", command->registration.node_id);
    if (member->registered)
        return APPLY_NOTHING;
    member->registered = true;
    rules_forget_left(cluster, member->node_id);
    bool witness = member->kind == NODE_WITNESS;
    const struct label upstream = label_of("; upstream node ID is %d", cluster->primary.node_id);
    rules_record(cluster, command, member->node_id, witness ? RECORD_WITNESS_REGISTER : RECORD_STANDBY_REGISTER,
                 "%s registration succeeded%s", witness ? "witness" : "standby",
                 cluster_follows(cluster) ? "" : upstream.text);
    return APPLY_OK;
}

void fields_voter(struct walk *walk, struct command *command)
{
    walk_i32(walk, &command->voter.node_id);
    walk_bool(walk, &command->voter.votes);
    walk_u64(walk, &command->voter.config_version);
}

enum apply_result rules_voter(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct command_voter *wanted = &command->voter;
    struct member *member = rules_member(cluster, wanted->node_id);

    if (!member)
        return rules_refuse(reason, "node %d is not a member", wanted->node_id);
    if (member->voter == wanted->votes)
        return APPLY_NOTHING;
    if (voters_frozen(cluster) || wanted->config_version != cluster->config_version)
        return rules_refuse(reason, "another change of the cluster is in progress");
    if (!wanted->votes && cluster_voters(cluster) == 1)
        return rules_refuse(reason, "node %d is the only voter", wanted->node_id);
    if (wanted->votes && !member->registered)
        return rules_refuse(reason, "node %d is not registered", wanted->node_id);
    member->voter = wanted->votes;
    cluster->config_version = cluster->version;
    return APPLY_OK;
}

void fields_directory(struct walk *walk, struct command *command)
{
    walk_directory(walk, &command->directory.directory);
}

enum apply_result rules_directory(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct member *proposer = cluster_member_by_raft(cluster, command->raft_id);
    struct directory_id directory = command->directory.directory;

    if (!proposer || proposer->kind != NODE_DATA)
        return rules_refuse(reason, "only a data node names its data directory");
    if (directory_is_unpermitted(directory))
        return rules_refuse(reason,
                            "the server of node %d was a primary without permission: it needs a rewind or clone",
                            proposer->node_id);
    if (directory_is(proposer->directory, directory))
        return APPLY_NOTHING;
    if (part_is_behind(&proposer->part))
        return rules_refuse(reason, "the data of node %d is of an earlier generation", proposer->node_id);
    if (cluster_is_primary(cluster, proposer->node_id))
        return rules_refuse(reason, "the data directory of the primary cannot change");
    const struct member *other = cluster_member_by_directory(cluster, directory);
    if (other)
        return rules_refuse(reason, "data directory %" PRIx64 " belongs to node %d", directory.no, other->node_id);
    struct member *member = rules_member(cluster, proposer->node_id);
    member->directory = directory;
    member->written_off = false;
    return APPLY_OK;
}

void fields_policy(struct walk *walk, struct command *command)
{
    walk_policy(walk, &command->policy.policy);
    walk_u64(walk, &command->policy.policy_version);
    walk_text(walk, command->policy.change, sizeof command->policy.change);
}

enum apply_result rules_take_policy(struct cluster *cluster, const struct policy *next, char *reason)
{
    const struct policy *now = &cluster->policy;
    const struct member *leaving = rules_find_stuck_removal(cluster, next);
    bool open = !cluster_is_at_rest(cluster);

    if (open && (next->lease_ttl_ms != now->lease_ttl_ms || next->durability != now->durability ||
                 next->fence_wait != now->fence_wait || next->guard_kill_time_ms != now->guard_kill_time_ms))
        return rules_refuse(
            reason,
            "lease_ttl, guard_kill_time, durability and fence_wait cannot change during a failover or switchover");
    if (leaving)
        return rules_refuse(reason,
                            "durability = strict needs %" PRIu32 " standbys besides node %d, which is being removed: "
                            "add another standby, or lower synchronous_count",
                            next->synchronous_count, leaving->node_id);
    cluster->policy = *next;
    cluster->policy_version = cluster->version;
    if (next->lease_ttl_ms > cluster->lease_max_ms || cluster_follows(cluster))
        cluster->lease_max_ms = next->lease_ttl_ms;
    return APPLY_OK;
}

enum apply_result rules_policy(struct cluster *cluster, const struct command *command, char *reason)
{
    if (command->policy.policy_version != cluster->policy_version)
        return rules_refuse(reason,
                            "another operator has changed the settings at the same time: check them, and try again");
    if (rules_take_policy(cluster, &command->policy.policy, reason) != APPLY_OK)
        return APPLY_REFUSED;
    rules_record(cluster, command, 0, RECORD_CONFIG, "%s", command->policy.change);
    return APPLY_OK;
}

void fields_lease_max(struct walk *walk, struct command *command)
{
    walk_u32(walk, &command->lease_max.lease_max_ms);
    walk_u64(walk, &command->lease_max.policy_version);
}

/* The primary's daemon ends (node/state/leave.h). The new policy_version makes every earlier wish to lower lease_max
 * void. */
static enum apply_result raise_lease_max(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct member *proposer = cluster_member_by_raft(cluster, command->raft_id);
    uint32_t lease_max_ms = command->lease_max.lease_max_ms;

    if (!cluster_is_primary(cluster, proposer->node_id) || cluster->operation.kind != OPERATION_NONE ||
        command->lease_max.policy_version != cluster->policy_version || lease_max_ms > LEASE_MS_MAX)
        return rules_refuse(reason, "only the primary of a cluster at rest gets a longer lease");
    if (lease_max_ms > cluster->lease_max_ms)
        cluster->lease_max_ms = lease_max_ms;
    cluster->policy_version = cluster->version;
    return APPLY_OK;
}

enum apply_result rules_lease_max(struct cluster *cluster, const struct command *command, char *reason)
{
    uint32_t lease_max_ms = command->lease_max.lease_max_ms;

    if (cluster->format >= 2 && lease_max_ms > cluster->policy.lease_ttl_ms)
        return raise_lease_max(cluster, command, reason);
    if (lease_max_ms >= cluster->lease_max_ms)
        return APPLY_NOTHING;
    if (cluster->operation.kind != OPERATION_NONE || lease_max_ms < cluster->policy.lease_ttl_ms ||
        command->lease_max.policy_version != cluster->policy_version)
        return rules_refuse(reason, "an earlier, longer lease may still be valid");
    cluster->lease_max_ms = lease_max_ms;
    return APPLY_OK;
}
