/*
 * rules_operations.c - which node is primary: FENCE, ELECT, PROMOTED, RESTART, SWITCHOVER, CALL_OFF, PAUSE, DETACH.
 *
 * A token belongs to one node. ELECT is accepted once per token, and another attempt begins with a new FENCE (R13).
 * Timeline numbers are given out once (rules_timelines.c). Only ELECT and RESTART permit a start as primary (G2).
 */
#include "core/log/rules.h"

#include "core/log/coverage.h"

static bool open_primary(const struct cluster *cluster, struct token token)
{
    return cluster->primary.phase != PRIMARY_NONE && token_is(token, cluster->token) &&
           token_is(token, cluster->primary.token);
}

void fields_fence(struct walk *walk, struct command *command)
{
    walk_token(walk, &command->fence.token);
    walk_text(walk, command->fence.reason, sizeof command->fence.reason);
}

enum apply_result rules_fence(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct command_fence *fence = &command->fence;

    if (!open_primary(cluster, fence->token))
        return rules_refuse(reason, "token %" PRIu64 " is outdated: another primary was elected", fence->token.no);
    if (cluster->pause == PAUSE_ON)
        return rules_refuse(reason, "failover is paused");
    int32_t from = cluster->primary.node_id;
    struct overrides kept = overrides_kept(cluster);
    if (cluster->operation.kind != OPERATION_FAILOVER)
        cluster->operation =
            (struct operation){ .kind = OPERATION_FAILOVER, .from = from, .since_us = command->wall_us };
    cluster->operation.at = cluster->version;
    cluster->operation.overrides = kept;
    (void)text_copy(cluster->operation.reason, sizeof cluster->operation.reason, fence->reason);
    cluster->token.no++;
    rules_record(cluster, command, from, RECORD_FENCE, "a failover begins (%s %" PRIu64 "); %s is replaced: %s",
                 rules_wording(cluster, "token", "fencing token"), cluster->token.no, rules_node(cluster, from).text,
                 fence->reason);
    rules_change_disturb(cluster, command, fence->reason);
    return APPLY_OK;
}

void fields_elect(struct walk *walk, struct command *command)
{
    struct command_elect *elect = &command->elect;

    walk_i32(walk, &elect->node_id);
    walk_directory(walk, &elect->directory);
    walk_token(walk, &elect->token);
    walk_u64(walk, &elect->requirement_version);
    walk_timeline(walk, &elect->timeline);
    walk_lsn(walk, &elect->position);
    walk_u64(walk, &elect->stopped_start_no);
    walk_requirement(walk, &elect->requirement);
}

static enum apply_result elect_refused(const struct cluster *cluster, const struct command_elect *elect, char *reason)
{
    const struct operation *operation = &cluster->operation;
    const struct member *winner = cluster_member(cluster, elect->node_id);

    if (cluster->change.sealed)
        return rules_refuse(reason, "an upgrade or a restore holds the election back");
    if (operation->kind == OPERATION_FAILOVER) {
        if (!cluster_fenced(cluster) || !token_is(elect->token, cluster->token))
            return rules_refuse(reason, "token %" PRIu64 " was used already, or does not belong to this failover",
                                elect->token.no);
        if (elect->stopped_start_no != 0)
            return rules_refuse(reason, "a failover has replaced the switchover");
        if (overrides_keep_more(cluster, elect->timeline, elect->position))
            return rules_refuse(reason, "the node has less data than the operator agreed to keep");
        if (!operation->overrides.accepted &&
            elect_falls_short(cluster, elect->directory, (struct wal_point){ elect->timeline, elect->position }))
            return rules_refuse(reason, "the node has less WAL than at its last election");
    } else if (operation->kind == OPERATION_SWITCHOVER) {
        const struct member *from = cluster_member(cluster, operation->from);
        if (cluster->primary.phase != PRIMARY_ACTIVE || elect->token.no != cluster->token.no + 1)
            return rules_refuse(reason, "token %" PRIu64 " was used already, or does not belong to this switchover",
                                elect->token.no);
        if (!from || from->start_no != elect->stopped_start_no)
            return rules_refuse(reason, "the daemon of the old primary has restarted after it reported the stop");
        if (elect->node_id != operation->from && elect->node_id != operation->to)
            return rules_refuse(reason, "node %d is not part of this switchover", elect->node_id);
    } else {
        return rules_refuse(reason, "no failover or switchover is in progress");
    }
    if (elect->requirement_version != cluster->requirement_version)
        return rules_refuse(reason, "the synchronous standbys have changed since this was decided");
    if (!winner || winner->kind != NODE_DATA || !winner->registered || winner->written_off ||
        winner->directory.no == 0 || !directory_is(winner->directory, elect->directory))
        return rules_refuse(reason, "node %d cannot become primary with this data directory", elect->node_id);
    if (!cluster_gave_out(cluster, elect->timeline))
        return rules_refuse(reason, "the node's timeline %" PRIu32 " does not belong to this cluster",
                            elect->timeline.no);
    if (!elect_requirement_allowed(cluster, winner->directory, &elect->requirement))
        return rules_refuse(reason, "the new synchronous standbys would not have all acknowledged commits");
    return APPLY_OK;
}

enum apply_result rules_elect(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct command_elect *elect = &command->elect;
    enum apply_result refused = elect_refused(cluster, elect, reason);

    if (refused != APPLY_OK)
        return refused;
    struct election_terms terms[MEMBERS_MAX];
    for (uint32_t i = 0; i < cluster->member_count; i++)
        terms[i] = preserved_next_terms(cluster, &cluster->members[i]);
    rules_slots_elect(cluster, elect->directory);
    cluster->token = elect->token;
    cluster->primary = (struct primary){
        .node_id = elect->node_id,
        .phase = PRIMARY_ELECTED,
        .directory = elect->directory,
        .token = elect->token,
        .timeline = rules_give_timeline(cluster, elect->node_id, elect->timeline, elect->position),
        .from_timeline = elect->timeline,
        .position = elect->position,
        .permitted_at = cluster->version,
        .since_us = command->wall_us,
    };
    /* A failover needs this node, so it stays. */
    struct member *winner = rules_member(cluster, elect->node_id);
    winner->being_removed = false;
    /* From format 6 on, the log also remembers lost commits in data that a clone has set aside. */
    if (cluster->format < 6 || directory_is(winner->kept, winner->directory))
        winner->kept = (struct directory_id){ 0 };
    if (reinit_is_open(&winner->reinit) && winner->reinit.task != REINIT_CLEANUP)
        rules_end_reinit(cluster, command, winner, "a failover has needed its data, and has made it the primary");
    for (uint32_t i = 0; i < cluster->member_count && cluster->format >= 5; i++)
        preserved_record_election(&cluster->members[i].preserved, cluster, &terms[i]);
    cluster->requirement_count = 1;
    cluster->requirements[0] = elect->requirement;
    cluster->requirements[0].version = ++cluster->requirement_version;
    cluster->requirements[0].token = cluster->token;
    cluster->pause = PAUSE_OFF; /* only the old primary's lease had no end, and it is over; the winner's lease ends */
    rules_record(cluster, command, elect->node_id, RECORD_ELECT,
                 "%s elected %s token %" PRIu64 " for timeline %" PRIu32, rules_node(cluster, elect->node_id).text,
                 rules_wording(cluster, "under", "with fencing"), cluster->token.no, cluster->primary.timeline.no);
    rules_change_disturb(cluster, command, "the primary was elected again");
    return APPLY_OK;
}

void fields_promoted(struct walk *walk, struct command *command)
{
    walk_token(walk, &command->promoted.token);
    walk_timeline(walk, &command->promoted.timeline);
    walk_lsn(walk, &command->promoted.begin);
    if (walk->format >= 3)
        walk_u64(walk, &command->promoted.stamp);
}

enum apply_result rules_promoted(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct command_promoted *promoted = &command->promoted;
    struct primary *primary = &cluster->primary;
    const struct member *proposer = cluster_member_by_raft(cluster, command->raft_id);

    if (primary->phase != PRIMARY_ELECTED || !open_primary(cluster, promoted->token))
        return rules_refuse(reason, "token %" PRIu64 " does not belong to the elected node", promoted->token.no);
    if (!proposer || proposer->node_id != primary->node_id || promoted->timeline.no != primary->timeline.no)
        return rules_refuse(reason,
                            "only the elected node can report its promotion, on the timeline that was reserved for it");
    if (promoted->begin.at == 0)
        return rules_refuse(reason, "the report does not contain the start of the timeline");
    if (cluster->format >= 5 && lsn_cmp(promoted->begin, primary->position) < 0)
        return rules_refuse(reason,
                            "the new timeline begins at " LSN_FORMAT ", before the elected position " LSN_FORMAT,
                            LSN_PARTS(promoted->begin), LSN_PARTS(primary->position));
    const struct operation *operation = &cluster->operation;
    int32_t from = operation->from;
    const struct member *old = cluster_member(cluster, from);
    const char *old_name = old ? old->name : "";
    const struct record *take_over = cluster_find_record(cluster, from, RECORD_TAKE_OVER, 0);
    if (from == primary->node_id)
        rules_record(cluster, command, primary->node_id, RECORD_STANDBY_PROMOTE,
                     "server \"%s\" (ID: %d) is primary%s on timeline %" PRIu32, proposer->name, primary->node_id,
                     take_over && token_is(take_over->token, cluster->token) ? "" : " again", primary->timeline.no);
    else if (operation->kind == OPERATION_SWITCHOVER)
        rules_record(cluster, command, primary->node_id, RECORD_STANDBY_SWITCHOVER,
                     "node \"%s\" (ID: %d) promoted to primary, node \"%s\" (ID: %d) demoted to standby",
                     proposer->name, primary->node_id, old_name, from);
    else
        rules_record(cluster, command, primary->node_id, RECORD_FAILOVER_PROMOTE,
                     "node \"%s\" (ID: %d) promoted to primary; old primary \"%s\" (ID: %d) marked as failed",
                     proposer->name, primary->node_id, old_name, from);
    rules_last_record(cluster)->former_primary = from != primary->node_id ? from : 0;
    rules_timeline_begins(cluster, primary->timeline, promoted->begin, cluster->format >= 3 ? promoted->stamp : 0);
    if (cluster->format >= 3)
        rules_take_back_timelines(cluster);
    primary->phase = PRIMARY_ACTIVE;
    primary->position = promoted->begin;
    primary->since_us = command->wall_us;
    cluster->operation = (struct operation){ .kind = OPERATION_NONE, .overrides = overrides_kept(cluster) };
    for (uint32_t i = 0; i < cluster->member_count; i++)
        cluster->members[i].nominated = false;
    return APPLY_OK;
}

void fields_restart(struct walk *walk, struct command *command)
{
    struct command_restart *restart = &command->restart;

    walk_i32(walk, &restart->node_id);
    walk_directory(walk, &restart->directory);
    walk_token(walk, &restart->token);
    walk_u64(walk, &restart->permitted_at);
    walk_u64(walk, &restart->start_no);
    walk_text(walk, restart->reason, sizeof restart->reason);
}

enum apply_result rules_restart(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct command_restart *restart = &command->restart;
    struct primary *primary = &cluster->primary;
    const struct member *member = cluster_member(cluster, restart->node_id);

    if (cluster->operation.kind != OPERATION_NONE || primary->phase != PRIMARY_ACTIVE ||
        !open_primary(cluster, restart->token))
        return rules_refuse(reason, "a failover or switchover is in progress, or token %" PRIu64 " is outdated",
                            restart->token.no);
    if (!member || primary->node_id != restart->node_id || !directory_is(primary->directory, restart->directory) ||
        !directory_is(member->directory, restart->directory))
        return rules_refuse(reason, "node %d is not the primary with that data directory", restart->node_id);
    if (restart->permitted_at != primary->permitted_at || restart->start_no != member->start_no)
        return rules_refuse(reason, "the restart was permitted already, or the daemon has restarted since");
    primary->permitted_at = cluster->version;
    rules_record(cluster, command, member->node_id, RECORD_RESTART, "PostgreSQL on node \"%s\" (ID: %d) %s: %s",
                 member->name, member->node_id,
                 rules_wording(cluster, "is started again", "is starting again. The reason for its stop was"),
                 restart->reason);
    return APPLY_OK;
}

void fields_switchover(struct walk *walk, struct command *command)
{
    walk_i32(walk, &command->switchover.node_id);
    walk_token(walk, &command->switchover.token);
    walk_u32(walk, &command->switchover.timeout_ms);
    if (walk->format >= 3)
        walk_text(walk, command->switchover.reason, sizeof command->switchover.reason);
}

enum apply_result rules_switchover(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct command_switchover *wanted = &command->switchover;
    const struct member *target = cluster_member(cluster, wanted->node_id);

    if (!open_primary(cluster, wanted->token) || cluster->primary.phase != PRIMARY_ACTIVE)
        return rules_refuse(reason, "another node has become primary in the meantime");
    if (cluster->operation.kind != OPERATION_NONE)
        return rules_refuse(reason, "another failover or switchover is in progress");
    if (cluster->pause != PAUSE_OFF)
        return rules_refuse(reason, "failover is paused: run \"rmctl unpause\" first");
    if (!target || target->kind != NODE_DATA || !target->registered || target->written_off || target->being_removed ||
        target->directory.no == 0 || target->node_id == cluster->primary.node_id)
        return rules_refuse(reason, "node %d cannot become primary", wanted->node_id);
    if (reinit_clones(&target->reinit))
        return rules_refuse(reason, "node \"%s\" is being rebuilt", target->name);
    cluster->operation = (struct operation){
        .kind = OPERATION_SWITCHOVER,
        .from = cluster->primary.node_id,
        .to = target->node_id,
        .at = cluster->version,
        .timeout_ms = wanted->timeout_ms,
        .since_us = command->wall_us,
        .overrides = overrides_kept(cluster),
    };
    rules_record(cluster, command, target->node_id, RECORD_SWITCHOVER, "switchover from %s to %s begins%s%s",
                 rules_node(cluster, cluster->primary.node_id).text, rules_node(cluster, target->node_id).text,
                 wanted->reason[0] ? ": " : "", wanted->reason);
    return APPLY_OK;
}

void fields_call_off(struct walk *walk, struct command *command)
{
    walk_u64(walk, &command->call_off.switchover_at);
    walk_text(walk, command->call_off.reason, sizeof command->call_off.reason);
}

enum apply_result rules_call_off(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct command_call_off *call_off = &command->call_off;
    const struct member *proposer = cluster_member_by_raft(cluster, command->raft_id);
    const struct operation *operation = &cluster->operation;

    if (operation->kind != OPERATION_SWITCHOVER || operation->at != call_off->switchover_at ||
        cluster->primary.phase != PRIMARY_ACTIVE)
        return rules_refuse(reason, "that switchover is not open, or another primary was elected");
    if (!proposer || proposer->node_id != operation->from)
        return rules_refuse(reason, "only the old primary's node can call a switchover off");
    rules_record(cluster, command, operation->to, RECORD_CALL_OFF, "switchover from %s to %s refused: %s",
                 rules_node(cluster, operation->from).text, rules_node(cluster, operation->to).text, call_off->reason);
    rules_last_record(cluster)->successful = false;
    cluster->operation = (struct operation){ .kind = OPERATION_NONE, .overrides = overrides_kept(cluster) };
    rules_change_disturb(cluster, command, call_off->reason);
    return APPLY_OK;
}

void fields_pause(struct walk *walk, struct command *command)
{
    WALK_ENUM(walk, &command->pause.state, PAUSE_ENDING);
    walk_u64(walk, &command->pause.pause_version);
    walk_token(walk, &command->pause.token);
}

enum apply_result rules_pause(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct command_pause *wanted = &command->pause;
    const struct member *proposer = cluster_member_by_raft(cluster, command->raft_id);
    struct member *primary = rules_member(cluster, cluster->primary.node_id);

    if (wanted->state == PAUSE_ON) {
        if (cluster->operation.kind != OPERATION_NONE)
            return rules_refuse(reason, "a failover or switchover is in progress");
        if (cluster->pause == PAUSE_ON)
            return APPLY_NOTHING;
        if (wanted->pause_version != cluster->pause_version)
            return rules_refuse(reason, "another operator has paused or unpaused the cluster at the same time");
        primary->detached = false;
        /* Consumers of logical slots are released at once, because the majority may be gone in a moment. */
        if (cluster->slots.awaited_count > 0)
            cluster->slots.version = cluster->version;
        cluster->slots.awaited_count = 0;
        cluster->pause = PAUSE_ON;
        cluster->pause_version = cluster->version;
        rules_record(cluster, command, 0, RECORD_PAUSE, "%s", "automatic failover is paused");
        return APPLY_OK;
    }
    if (wanted->state == PAUSE_ENDING) {
        if (cluster->pause != PAUSE_ON)
            return APPLY_NOTHING;
        if (wanted->pause_version != cluster->pause_version)
            return rules_refuse(reason, "another operator has paused or unpaused the cluster at the same time");
        /* A failover would begin that no report can end. The primary's own daemon calls the detach off. */
        if (primary->detached && proposer != primary)
            return rules_refuse(reason,
                                "node %d, the primary, was detached: run \"rmctl detach\" on each other node. If its "
                                "raftmgrd still runs, \"rmctl unpause\" there cancels that",
                                primary->node_id);
        cluster->pause = PAUSE_ENDING;
        cluster->pause_version = cluster->version;
        rules_record(cluster, command, 0, RECORD_UNPAUSE, "%s", "automatic failover is active again");
        return APPLY_OK;
    }
    if (cluster->pause != PAUSE_ENDING)
        return APPLY_NOTHING;
    if (!open_primary(cluster, wanted->token) || !proposer || proposer->node_id != cluster->primary.node_id)
        return rules_refuse(reason, "only the primary can report that its guard is armed");
    if (wanted->pause_version != cluster->pause_version)
        return rules_refuse(reason, "the report about the guard belongs to an earlier pause");
    cluster->pause = PAUSE_OFF;
    return APPLY_OK;
}

void fields_detach(struct walk *walk, struct command *command)
{
    (void)walk;
    (void)command;
}

/* The proposer's daemon is about to end for good, and its server goes on as the primary (`rmctl detach`). */
enum apply_result rules_detach(struct cluster *cluster, const struct command *command, char *reason)
{
    struct member *primary = rules_member(cluster, cluster->primary.node_id);

    if (cluster->format < 2 || cluster->pause != PAUSE_ON || primary->raft_id != command->raft_id)
        return rules_refuse(reason, "only the primary of a paused cluster is detached");
    if (primary->detached)
        return APPLY_NOTHING;
    primary->detached = true;
    return APPLY_OK;
}
