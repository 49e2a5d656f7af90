/* rules_keys.c - KEY and PERMIT, and what the commands about members do to the permits. See keys.h. */
#include "core/log/rules.h"

void fields_key(struct walk *walk, struct command *command)
{
    walk_key(walk, &command->key.former);
    walk_key(walk, &command->key.key);
    walk_pass(walk, &command->key.secret);
    walk_bool(walk, &command->key.named);
}

static void permit_end(struct cluster *cluster, const struct command *command, struct permit *permit)
{
    permit->state = PERMIT_WITHDRAWN;
    rules_record(cluster, command, 0, RECORD_INVITATION, "invitation %s withdrawn", key_id(&permit->pass.key).text);
}

void rules_end_invitations(struct cluster *cluster, const struct command *command)
{
    struct admissions *admissions = &cluster->admissions;

    for (uint32_t i = 0; i < admissions->permit_count; i++)
        if (!admissions->permits[i].left_behind && admissions->permits[i].state == PERMIT_OPEN)
            permit_end(cluster, command, &admissions->permits[i]);
}

/* Only this secret admits from now on. Before format 3, `rmctl secret rotate` has to end each invitation itself. */
static void replace_secret(struct cluster *cluster, const struct command *command, const struct pass *secret)
{
    if (cluster->format >= 3)
        rules_end_invitations(cluster, command);
    cluster->admissions.secret = *secret;
    cluster->admissions.spoiled = false;
}

/* An operator may also change the secret by replacing its file on each host. */
static bool all_files_have(const struct cluster *cluster, const struct key *secret)
{
    for (const struct member *member = cluster->members; member < cluster->members + cluster->member_count; member++)
        if (member->kind == NODE_DATA && key_is_set(&member->keys.secret) && !key_is(&member->keys.secret, secret))
            return false;
    return true;
}

static void take_secret(struct cluster *cluster, const struct command *command, struct member *member)
{
    const struct pass *secret = &command->key.secret;
    struct pass *agreed = &cluster->admissions.secret;
    bool replaced = key_is_set(&member->keys.secret) && !key_is(&member->keys.secret, &secret->key);

    member->keys.secret = secret->key;
    if (member->kind != NODE_DATA || !key_is_set(&secret->key) || key_is(&agreed->key, &secret->key))
        return;
    if (!key_is_set(&agreed->key)) {
        *agreed = *secret;
    } else if (replaced && all_files_have(cluster, &secret->key) && !cluster_permit(cluster, &secret->key)) {
        replace_secret(cluster, command, secret);
        rules_record(cluster, command, 0, RECORD_KEY, "%s",
                     "the nodes with data have a new secret, and only that one admits");
    }
}

enum apply_result rules_key(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct command_key *wanted = &command->key;
    struct member *member = rules_member(cluster, cluster_member_by_raft(cluster, command->raft_id)->node_id);
    bool same_key = key_is(&member->keys.key, &wanted->key);
    bool renewed = !same_key && key_is_set(&member->keys.key);

    if (same_key && key_is(&member->keys.secret, &wanted->secret.key) && member->keys.named == wanted->named)
        return APPLY_NOTHING;
    if (!key_is(&member->keys.key, &wanted->former) || (renewed && !key_is_set(&wanted->key)))
        return rules_refuse(reason, "node %d has another key", member->node_id);
    member->keys.key = wanted->key;
    member->keys.named = wanted->named;
    take_secret(cluster, command, member);
    if (renewed)
        rules_record(cluster, command, member->node_id, RECORD_KEY, "node \"%s\" (ID: %d) has the new key %s",
                     member->name, member->node_id, key_id(&wanted->key).text);
    else if (!same_key && cluster->member_count > 1 && cluster_keys_in_force(cluster))
        rules_record(cluster, command, 0, RECORD_KEY, "%s",
                     "each member has its own key: the secret only admits new nodes from now on");
    return APPLY_OK;
}

void fields_permit(struct walk *walk, struct command *command)
{
    WALK_ENUM(walk, &command->permit.change, PERMIT_NEW_SECRET);
    walk_permit(walk, &command->permit.permit);
    walk_key(walk, &command->permit.former);
}

static struct permit *permit_find(struct cluster *cluster, const struct key *key)
{
    const struct permit *found = cluster_permit(cluster, key);

    return found ? &cluster->admissions.permits[found - cluster->admissions.permits] : NULL;
}

static void permit_drop(struct admissions *admissions, uint32_t index)
{
    struct permit *row = &admissions->permits[index];

    memmove(row, row + 1, (--admissions->permit_count - index) * sizeof *row);
    memset(&admissions->permits[admissions->permit_count], 0, sizeof *row);
}

static bool permit_is_former_secret(const struct permit *permit)
{
    return permit->left_behind && permit->node_id == 0;
}

/* Those that have ended stay as long as there is room: their holders are told why they are refused. */
static void permit_append(struct admissions *admissions, const struct permit *permit, int64_t wall_us)
{
    uint32_t ended = 0;

    while (ended < admissions->permit_count && (permit_admits(&admissions->permits[ended], wall_us) ||
                                                permit_is_former_secret(&admissions->permits[ended])))
        ended++;
    if (admissions->permit_count == PERMITS_MAX)
        permit_drop(admissions, ended < PERMITS_MAX ? ended : 0);
    admissions->permits[admissions->permit_count++] = *permit;
}

static enum apply_result permit_invite(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct permit *wanted = &command->permit.permit;
    uint32_t open = 0;

    if (cluster_permit(cluster, &wanted->pass.key))
        return APPLY_NOTHING;
    if (wanted->left_behind || wanted->until_us == 0 || !permit_admits(wanted, command->wall_us))
        return rules_refuse(reason, "an invitation needs an end, which must be in the future");
    if (wanted->untrusted && (cluster->format < 3 || !wanted->witness || !wanted->once))
        return rules_refuse(reason, "an untrusted member needs format 3, and an invitation for one witness");
    for (uint32_t i = 0; i < cluster->admissions.permit_count; i++) {
        const struct permit *permit = &cluster->admissions.permits[i];
        open += !permit->left_behind && permit_admits(permit, command->wall_us);
    }
    if (open >= INVITATIONS_MAX)
        return rules_refuse(reason, "%d invitations are open already: revoke some with 'rmctl member withdraw'",
                            INVITATIONS_MAX);
    struct permit given = *wanted;
    given.holder_count = 0;
    if (cluster->format >= 3)
        given.holders[given.holder_count++] = cluster_member_by_raft(cluster, command->raft_id)->node_id;
    permit_append(&cluster->admissions, &given, command->wall_us);
    rules_record(cluster, command, 0, RECORD_INVITATION, "invitation %s given out", key_id(&wanted->pass.key).text);
    return APPLY_OK;
}

static enum apply_result permit_withdraw(struct cluster *cluster, const struct command *command, char *reason)
{
    struct permit *permit = permit_find(cluster, &command->permit.permit.pass.key);

    if (!permit)
        return rules_refuse(reason, "there is no such invitation");
    if (permit->state == PERMIT_WITHDRAWN)
        return APPLY_NOTHING;
    permit_end(cluster, command, permit);
    return APPLY_OK;
}

static enum apply_result permit_new_secret(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct pass *secret = &cluster->admissions.secret;

    if (key_is(&secret->key, &command->permit.permit.pass.key))
        return APPLY_NOTHING;
    if (!key_is(&secret->key, &command->permit.former))
        return rules_refuse(reason, "another operator has changed the secret at the same time");
    /* A host may still have the former secret, or get it again at a start. That must not bring it back. */
    if (key_is_set(&secret->key) && !cluster_permit(cluster, &secret->key))
        permit_append(&cluster->admissions,
                      &(struct permit){ .pass.key = secret->key, .state = PERMIT_WITHDRAWN, .left_behind = true },
                      command->wall_us);
    replace_secret(cluster, command, &command->permit.permit.pass);
    rules_record(cluster, command, 0, RECORD_KEY, "%s", "the cluster has a new secret, and only that one admits");
    return APPLY_OK;
}

enum apply_result rules_permit(struct cluster *cluster, const struct command *command, char *reason)
{
    if (!key_is_set(&command->permit.permit.pass.key))
        return rules_refuse(reason, "the command names no key");
    if (command->permit.change == PERMIT_WITHDRAW)
        return permit_withdraw(cluster, command, reason);
    /* A member without a key accepts nobody who lacks its secret. */
    if (!cluster_keys_in_force(cluster))
        return rules_refuse(reason, "not every member has its own key yet");
    if (command->permit.change == PERMIT_INVITE)
        return permit_invite(cluster, command, reason);
    return permit_new_secret(cluster, command, reason);
}

/* Only nodes that were left behind can make more holders than members. */
static void permit_add_holder(struct permit *permit, int32_t node_id)
{
    if (permit->holder_count < ARRAY_LEN(permit->holders))
        permit->holders[permit->holder_count++] = node_id;
    else
        permit->state = PERMIT_USED;
}

/*
 * A node that was left behind may have begun anew too. Its key lets the two clusters meet (R18), so it is kept if
 * another host takes the node id.
 */
enum apply_result rules_use_permit(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct command_join *join = &command->join;
    struct admissions *admissions = &cluster->admissions;
    struct permit *used = permit_find(cluster, &join->permit);

    if (key_is_set(&join->permit) && (!used || !permit_admits(used, command->wall_us)))
        return rules_refuse(reason, "its invitation has ended");
    if (used && used->once)
        used->state = PERMIT_USED;
    else if (used && used->holder_count > 0 && !cluster_permit_is_held(cluster, used, join->node_id))
        permit_add_holder(used, join->node_id);
    for (uint32_t i = admissions->permit_count; i-- > 0;) {
        struct permit *permit = &admissions->permits[i];
        if (!permit->left_behind || permit_is_former_secret(permit))
            continue;
        if (key_is(&permit->pass.key, &join->permit) || key_is(&permit->pass.key, &join->key))
            permit_drop(admissions, i);
        else if (permit->node_id == join->node_id && permit->state == PERMIT_OPEN)
            permit->state = PERMIT_USED;
    }
    return APPLY_OK;
}

void rules_leave_key_behind(struct cluster *cluster, const struct command *command, const struct member *member,
                            uint64_t foreign_above)
{
    const struct permit permit = { .pass.key = member->keys.key,
                                   .left_behind = true,
                                   .once = true,
                                   .witness = member->kind == NODE_WITNESS,
                                   .untrusted = member->keys.untrusted,
                                   .node_id = member->node_id,
                                   .foreign_above = foreign_above };
    const struct permit *earlier = cluster_permit(cluster, &permit.pass.key);

    if (!key_is_set(&permit.pass.key) || member->being_removed)
        return;
    if (earlier)
        permit_drop(&cluster->admissions, (uint32_t)(earlier - cluster->admissions.permits));
    permit_append(&cluster->admissions, &permit, command->wall_us);
}

void rules_withdraw_permits(struct cluster *cluster, const struct command *command, int32_t node_id)
{
    for (uint32_t i = 0; i < cluster->admissions.permit_count; i++) {
        struct permit *permit = &cluster->admissions.permits[i];
        if (permit->node_id == node_id)
            permit->state = PERMIT_WITHDRAWN;
        else if (permit->state == PERMIT_OPEN && cluster_permit_is_held(cluster, permit, node_id))
            permit_end(cluster, command, permit);
    }
}
