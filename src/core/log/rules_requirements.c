/*
 * rules_requirements.c - the durability requirements. During a change, the old and the new one both apply (R1, R2).
 *
 * ADD appends a new requirement. If there are two already, they first merge into {union of S, least k}, which is met
 * only if both are met. END removes the older requirement. It is refused if a newer one has been added since.
 *
 * ADD is refused in two cases: after a FENCE or an ELECT, and if its requirement is invalid. A requirement must not
 * name the primary itself, or too many directories (check.h).
 */
#include "core/log/rules.h"

void rules_merge_requirements(struct cluster *cluster)
{
    requirement_merge(&cluster->requirements[0], &cluster->requirements[1]);
    cluster->requirement_count = 1;
}

void fields_add(struct walk *walk, struct command *command)
{
    walk_token(walk, &command->add.token);
    walk_requirement(walk, &command->add.requirement);
}

/* A standby that is lost leaves the synchronous set, and enters it again when it is back. */
static void record_changes(struct cluster *cluster, const struct command *command, const struct requirement *older,
                           const struct requirement *newer)
{
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *member = &cluster->members[i];
        bool was = member->directory.no != 0 && requirement_names(older, member->directory);
        bool is = member->directory.no != 0 && requirement_names(newer, member->directory);
        if (is && !was)
            rules_record(cluster, command, member->node_id, RECORD_SYNC_ENTER,
                         "standby \"%s\" (ID: %d) is synchronous now", member->name, member->node_id);
        else if (was && !is)
            rules_record(cluster, command, member->node_id, RECORD_SYNC_LEAVE,
                         "standby \"%s\" (ID: %d) is not synchronous any more", member->name, member->node_id);
    }
}

enum apply_result rules_add(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct requirement *requirement = &command->add.requirement;
    struct token token = command->add.token;

    if (!token_is(token, cluster->token) || !token_is(token, cluster->primary.token))
        return rules_refuse(reason, "the primary with token %" PRIu64 " is being replaced, or was replaced", token.no);
    for (uint32_t i = 0; i < cluster->member_count && cluster->policy.durability != DURABILITY_STRICT; i++) {
        const struct member *member = &cluster->members[i];
        if (member->reinit.step == REINIT_CHECKED && requirement_names(requirement, member->directory))
            return rules_refuse(reason, "node %d is about to give its data up", member->node_id);
    }
    const struct requirement older = cluster->requirements[cluster->requirement_count - 1];
    if (cluster->requirement_count == REQUIREMENTS_MAX)
        rules_merge_requirements(cluster);
    struct requirement *newest = &cluster->requirements[cluster->requirement_count++];
    *newest = *requirement;
    newest->version = ++cluster->requirement_version;
    newest->token = cluster->token;
    record_changes(cluster, command, &older, newest);
    return APPLY_OK;
}

void fields_end(struct walk *walk, struct command *command)
{
    walk_token(walk, &command->end.token);
    walk_u64(walk, &command->end.requirement_version);
}

enum apply_result rules_end(struct cluster *cluster, const struct command *command, char *reason)
{
    struct token token = command->end.token;

    if (!token_is(token, cluster->token) || !token_is(token, cluster->primary.token))
        return rules_refuse(reason, "the primary with token %" PRIu64 " is being replaced, or was replaced", token.no);
    if (command->end.requirement_version != cluster->requirement_version)
        return rules_refuse(reason, "the synchronous standbys have changed again");
    if (cluster->requirement_count < REQUIREMENTS_MAX)
        return APPLY_NOTHING;
    cluster->requirements[0] = cluster->requirements[1];
    cluster->requirement_count = 1;
    return APPLY_OK;
}

void fields_lapse(struct walk *walk, struct command *command)
{
    walk_token(walk, &command->lapse);
}

/*
 * The primary may have acknowledged commits without a standby. The present requirements get k = 0, and the newest one
 * is added again, so the primary keeps its settings and END follows as after any change. This is also allowed under a
 * FENCE: the election then needs the report of the old primary.
 */
enum apply_result rules_lapse(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct member *proposer = cluster_member_by_raft(cluster, command->raft_id);

    if (!proposer || proposer->node_id != cluster->primary.node_id || proposer->written_off ||
        !token_is(command->lapse, cluster->primary.token))
        return rules_refuse(reason, "the proposer is not the primary with token %" PRIu64, command->lapse.no);
    struct requirement newest = cluster->requirements[cluster->requirement_count - 1];
    if (cluster->requirements[0].k == 0 || newest.k == 0)
        return APPLY_NOTHING;
    if (cluster->requirement_count == REQUIREMENTS_MAX)
        rules_merge_requirements(cluster);
    cluster->requirements[0].k = 0;
    newest.version = ++cluster->requirement_version;
    cluster->requirements[cluster->requirement_count++] = newest;
    return APPLY_OK;
}
