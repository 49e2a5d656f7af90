/*
 * rules_override.c - the overrides of operators while a failover is open: WRITE_OFF, ACCEPT_LOSS, HOST_OFF (R17, R25,
 * R30).
 *
 * Each override belongs to one FENCE: it names the token of the FENCE, and the next FENCE clears it. NOMINATE risks no
 * data, so it lasts until a node is promoted.
 *
 * An override about data also names the requirement version, and applying it makes a new version. So an override is
 * refused if it comes late or twice, or if the requirements have changed since. An ELECT that was decided before the
 * override is refused for the same reason. The override also names the end of the data that the operator agreed to
 * keep. No node with less data is elected, even if another member leads by then and has received fewer reports.
 *
 * WRITE_OFF of a directory X works on the merged requirement {S, k}: the union of S, and the least k.
 * - k > 1: an acknowledged commit is on k directories of S, so on at least k - 1 of S less X. The new requirement
 *   {S less X, k - 1} still asks for one of them.
 * - k = 1, or k = 0 where X is the primary's own: all directories of S less X must report. Data that any of them holds
 *   is kept. Data that X alone held is lost.
 * - S less X is empty: no directory has to report.
 * A directory that no member has any more is removed in the same way, because its data does not exist any more.
 */
#include "core/log/rules.h"
#include "core/wal/wal_held.h"

static enum apply_result override_check_open(const struct cluster *cluster, struct token token, char *reason)
{
    if (cluster->operation.kind != OPERATION_FAILOVER || !cluster_fenced(cluster) || !token_is(token, cluster->token))
        return rules_refuse(reason, "the failover with token %" PRIu64 " is not waiting any more", token.no);
    if (cluster->change.sealed)
        return rules_refuse(reason, "the election waits for the %s: \"rmctl %s --cancel\" lets it continue",
                            change_kind_name(cluster->change.wish.kind), change_kind_name(cluster->change.wish.kind));
    return APPLY_OK;
}

static enum apply_result not_as_shown(const struct cluster *cluster, const struct command_override *override,
                                      char *reason)
{
    enum apply_result refused = override_check_open(cluster, override->token, reason);

    if (refused != APPLY_OK)
        return refused;
    if (override->requirement_version != cluster->requirement_version)
        return rules_refuse(
            reason, "the situation has changed since the code was printed: run the command without the code again");
    if (override->timeline.no == 0 || override->position.at == 0)
        return rules_refuse(reason, "the command does not name the data that is kept");
    return APPLY_OK;
}

static void override_keep_position(struct cluster *cluster, const struct command_override *override)
{
    struct overrides *overrides = &cluster->operation.overrides;

    overrides->timeline = override->timeline;
    overrides->lsn = override->position;
    cluster->requirements[cluster->requirement_count - 1].version = ++cluster->requirement_version;
}

static void take_out(struct requirement *requirement, struct directory_id directory)
{
    uint32_t kept = 0;

    if (!requirement_names(requirement, directory))
        return;
    if (requirement->k > 1)
        requirement->k--;

    for (uint32_t i = 0; i < requirement->count; i++)
        if (!directory_is(requirement->directories[i], directory))
            requirement->directories[kept++] = requirement->directories[i];
    memset(&requirement->directories[kept], 0, (requirement->count - kept) * sizeof requirement->directories[0]);
    requirement->count = kept;
}

/*
 * A directory that no member has any more was overwritten by a rewind or a clone, so its data cannot come back. As long
 * as a member has not named its directory yet, no directory is removed: the member may have that one.
 */
static void requirement_remove_retired(const struct cluster *cluster, struct requirement *requirement)
{
    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (cluster->members[i].kind == NODE_DATA && cluster->members[i].directory.no == 0)
            return;
    for (uint32_t i = requirement->count; i > 0; i--)
        if (!cluster_member_by_directory(cluster, requirement->directories[i - 1]))
            take_out(requirement, requirement->directories[i - 1]);
}

/* Another node could be elected. The last such node cannot be written off, because the failover could never end. */
static bool override_leaves_candidate(const struct cluster *cluster, int32_t node_id)
{
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *member = &cluster->members[i];
        if (member->node_id != node_id && member->kind == NODE_DATA && member->registered && !member->written_off &&
            member->directory.no != 0)
            return true;
    }
    return false;
}

void fields_override(struct walk *walk, struct command *command)
{
    struct command_override *override = &command->override;

    walk_i32(walk, &override->node_id);
    walk_directory(walk, &override->directory);
    walk_token(walk, &override->token);
    walk_u64(walk, &override->requirement_version);
    walk_timeline(walk, &override->timeline);
    walk_lsn(walk, &override->position);
    walk_text(walk, override->loss, sizeof override->loss);
}

enum apply_result rules_write_off(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct command_override *override = &command->override;
    enum apply_result refused = not_as_shown(cluster, override, reason);
    struct member *member = rules_member(cluster, override->node_id);
    bool named = false;
    uint32_t least = UINT32_MAX;

    if (refused != APPLY_OK)
        return refused;
    if (!member || !directory_is(member->directory, override->directory) || override->directory.no == 0)
        return rules_refuse(reason, "node %d does not have that data directory", override->node_id);
    for (uint32_t i = 0; i < cluster->requirement_count; i++) {
        named = named || requirement_names(&cluster->requirements[i], override->directory);
        least = cluster->requirements[i].k < least ? cluster->requirements[i].k : least;
    }
    bool alone = least == 0 && directory_is(override->directory, cluster->primary.directory);
    if (!named && !alone)
        return rules_refuse(reason, "no failover waits for node %d", override->node_id);
    if (!override_leaves_candidate(cluster, override->node_id))
        return rules_refuse(reason, "node %d is the only node left with data", override->node_id);
    if (cluster->requirement_count == REQUIREMENTS_MAX)
        rules_merge_requirements(cluster);
    struct requirement *requirement = &cluster->requirements[0];
    take_out(requirement, override->directory);
    requirement_remove_retired(cluster, requirement);
    if (alone)
        requirement->k = 1;
    override_keep_position(cluster, override);
    cluster->operation.overrides.written_off = true;
    cluster->operation.overrides.accepted =
        false; /* it was given in another situation: the remaining directories must report */
    member->written_off = true;
    rules_record(cluster, command, override->node_id, RECORD_WRITE_OFF,
                 "the data of node \"%s\" (ID: %d) was given up: %s", member->name, override->node_id, override->loss);
    return APPLY_OK;
}

enum apply_result rules_accept_loss(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct command_override *override = &command->override;
    enum apply_result refused = not_as_shown(cluster, override, reason);
    struct member *member = rules_member(cluster, override->node_id);

    if (refused != APPLY_OK)
        return refused;
    if (!member || !directory_is(member->directory, override->directory) || override->directory.no == 0)
        return rules_refuse(reason, "node %d does not have that data directory", override->node_id);
    override_keep_position(cluster, override);
    cluster->operation.overrides.accepted = true;
    member->written_off = false; /* if no other node is left, the operator names one that was written off before */
    rules_record(cluster, command, override->node_id, RECORD_ACCEPT_LOSS, "%s", override->loss);
    return APPLY_OK;
}

void fields_host_off(struct walk *walk, struct command *command)
{
    walk_i32(walk, &command->host_off.node_id);
    walk_token(walk, &command->host_off.token);
    walk_u64(walk, &command->host_off.start_no);
}

enum apply_result rules_host_off(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct command_host_off *host_off = &command->host_off;
    enum apply_result refused = override_check_open(cluster, host_off->token, reason);
    const struct member *member = cluster_member(cluster, host_off->node_id);

    if (refused != APPLY_OK)
        return refused;
    if (!member || host_off->node_id != cluster->primary.node_id)
        return rules_refuse(reason, "node %d is not the old primary", host_off->node_id);
    if (host_off->start_no != member->start_no)
        return rules_refuse(reason, "the host is not off: its daemon has started");
    if (cluster->operation.overrides.host_off)
        return APPLY_NOTHING;
    cluster->operation.overrides.host_off = true;
    rules_record(cluster, command, host_off->node_id, RECORD_HOST_OFF,
                 "an operator confirmed that the host of node \"%s\" (ID: %d) is off: the failover with token %" PRIu64
                 " does not wait for its lease",
                 member->name, member->node_id, host_off->token.no);
    return APPLY_OK;
}

void fields_nominate(struct walk *walk, struct command *command)
{
    walk_i32(walk, &command->nominate.node_id);
    walk_token(walk, &command->nominate.token);
}

enum apply_result rules_nominate(struct cluster *cluster, const struct command *command, char *reason)
{
    enum apply_result refused = override_check_open(cluster, command->nominate.token, reason);
    struct member *member = rules_member(cluster, command->nominate.node_id);

    if (refused != APPLY_OK)
        return refused;
    if (!member || member->kind != NODE_DATA)
        return rules_refuse(reason, "node %d is not a data node", command->nominate.node_id);
    if (member->nominated)
        return APPLY_NOTHING;
    member->nominated = true;
    rules_record(cluster, command, member->node_id, RECORD_NOMINATE,
                 "an operator lets node \"%s\" (ID: %d) become primary in this failover", member->name,
                 member->node_id);
    return APPLY_OK;
}

/* An operator's FENCE and NOMINATE in one entry, so that no election can come between them. */
enum apply_result rules_replace(struct cluster *cluster, const struct command *command, char *reason)
{
    struct command step = *command;

    if (cluster->operation.kind != OPERATION_NONE)
        return rules_refuse(reason, "a failover or switchover is in progress");
    step.kind = COMMAND_FENCE;
    step.fence = (struct command_fence){ .token = command->nominate.token, .reason = "an operator has asked for it" };
    enum apply_result result = rules_fence(cluster, &step, reason);
    if (result != APPLY_OK)
        return result;
    step.kind = COMMAND_NOMINATE;
    step.nominate = (struct command_nominate){ command->nominate.node_id, cluster->token };
    return rules_nominate(cluster, &step, reason);
}

void rules_overrides_hello(struct cluster *cluster, int32_t node_id)
{
    if (node_id == cluster->primary.node_id)
        cluster->operation.overrides.host_off = false;
}
