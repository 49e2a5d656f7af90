/* rules_trust.c - DISTRUST: a witness becomes untrusted. LOG_KEY: the key that such witnesses lack. See keys.h. */
#include "core/log/rules.h"

#define DIGITS "0123456789"
#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

void rules_drop_log_key(struct cluster *cluster)
{
    if (cluster->log_key.no != 0 || cluster_find_untrusted(cluster))
        cluster->log_key = (struct log_key){ .no = cluster->version };
}

void rules_mark_untrusted(struct cluster *cluster, const struct command *command, struct member *member, bool has_read)
{
    struct node_profile profile;

    member->keys.untrusted = true;
    member_profile(member, &profile);
    member_take_profile(member, &profile);
    rules_drop_log_key(cluster);
    if (!has_read)
        return;
    rules_end_invitations(cluster, command);
    cluster->admissions.spoiled = true;
}

enum apply_result rules_check_untrusted(const struct cluster *cluster, const struct command_join *join, char *reason)
{
    const struct member *same = cluster_member(cluster, join->node_id);
    const char *name = join->name;
    bool keeps_name = same && strcmp(same->name, name) == 0;

    if (!key_is_set(&join->permit) && (!keeps_name || same->being_removed))
        return rules_refuse(reason, "an untrusted witness needs an invitation for another name, or after its removal");
    /* Status puts the name into commands that operators paste. */
    if (!keeps_name && (name[0] == '-' || name[strspn(name, LETTERS DIGITS "_.-")] || !name[strspn(name, DIGITS)]))
        return rules_refuse(reason, "the name of an untrusted witness has only letters, digits, '_', '.' and '-', and "
                                    "is no number: choose another node_name");
    return APPLY_OK;
}

uint64_t rules_next_raft_id(struct cluster *cluster)
{
    for (bool taken = true; taken;) {
        taken = false;
        cluster->raft_id_last++;
        for (uint32_t i = 0; i < cluster->member_count && cluster->log_key.no != 0; i++)
            taken = taken || (cluster->raft_id_last - cluster->members[i].raft_id) % RAFT_ID_ENDINGS == 0;
    }
    return cluster->raft_id_last;
}

void fields_distrust(struct walk *walk, struct command *command)
{
    walk_u64(walk, &command->distrust.raft_id);
}

enum apply_result rules_distrust(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct member *member = cluster_member_by_raft(cluster, command->distrust.raft_id);

    if (!member)
        return rules_refuse(reason, "that node is not a member, or was admitted again");
    if (member->kind != NODE_WITNESS)
        return rules_refuse(reason, "node %d has data: only a witness can be untrusted", member->node_id);
    if (member->keys.untrusted)
        return APPLY_NOTHING;
    if (!cluster_keys_in_force(cluster))
        return rules_refuse(reason, "not every member has its own key yet");
    bool led = false;
    for (const struct member *other = cluster->members; other < cluster->members + cluster->member_count; other++)
        led = led || (other != member && member_may_lead(other));
    if (!led)
        return rules_refuse(reason,
                            "no other voter could lead: run \"rmctl member set NODE vote voter\" for a data node");
    rules_record(cluster, command, member->node_id, RECORD_MEMBER_SET, "%s", "untrusted: no -> yes");
    rules_mark_untrusted(cluster, command, rules_member(cluster, member->node_id), true);
    return APPLY_OK;
}

void walk_log_key(struct walk *walk, struct log_key *key)
{
    walk_u64(walk, &key->no);
    walk_bool(walk, &key->made);
    walk_seed(walk, &key->key);
}

void fields_log_key(struct walk *walk, struct command *command)
{
    walk_log_key(walk, &command->log_key);
}

enum apply_result rules_log_key(struct cluster *cluster, const struct command *command, char *reason)
{
    if (cluster->log_key.made)
        return APPLY_NOTHING;
    /* A key from before the last DISTRUST may have passed through that witness. */
    if (command->log_key.no != cluster->log_key.no || !command->log_key.made || !cluster_find_untrusted(cluster))
        return rules_refuse(reason, "the members have changed since this key was made");
    cluster->log_key = command->log_key;
    return APPLY_OK;
}
