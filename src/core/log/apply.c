/* apply.c - runs the rule of each command. See apply.h; the rules are in rules_*.c. */
#include "core/log/apply.h"

#include "core/log/check.h"
#include "core/log/codec.h"
#include "core/log/format0.h"
#include "core/log/rules.h"

/* A proposal does not outlive its proposer's restart (R35). */
static bool proposer_current(const struct cluster *cluster, const struct command *command)
{
    const struct member *proposer = cluster_member_by_raft(cluster, command->raft_id);

    return proposer && proposer->start_no == command->start_no && command->start_no != 0;
}

static enum apply_result apply_run_rule(struct cluster *cluster, const struct command *command, char *reason)
{
    rule_fn rule = rules_of(command->kind);

    if (!rule)
        return rules_refuse(reason, "unknown command");
    if (cluster->cluster_id == 0 && command->kind != COMMAND_FOUND)
        return rules_refuse(reason, "the cluster has not been created yet");
    /* BEGIN_ANEW comes before HELLO. Sent twice, it has no effect the second time. */
    bool first =
        command->kind == COMMAND_FOUND || command->kind == COMMAND_HELLO || command->kind == COMMAND_BEGIN_ANEW;
    if (!first && !proposer_current(cluster, command))
        return rules_refuse(reason, "the daemon that sent it has restarted since, or is not a member");
    /* An earlier format cannot store their effects. What format 2 has added is applied as that release did. */
    if (command_since(command->kind) >= 3 && cluster->format < command_since(command->kind))
        return rules_refuse(reason, "this command needs format %" PRIu32, command_since(command->kind));
    const struct member *sender = cluster_member_by_raft(cluster, command->raft_id);
    if (sender && sender->keys.untrusted && !command_is_harmless(command, sender))
        return rules_refuse(reason, "an untrusted witness changes nothing: run this command on a node with data");
    if (rules_check_following(cluster, command->kind, reason) != APPLY_OK)
        return APPLY_REFUSED;
    return rule(cluster, command, reason);
}

void cluster_copy(struct cluster *to, const struct cluster *from)
{
    size_t members_end = offsetof(struct cluster, members) + sizeof from->members;
    size_t shared_end = offsetof(struct cluster, shared) + sizeof from->shared;
    size_t slots_end = offsetof(struct cluster, slots) + sizeof from->slots;

    memcpy(to, from, offsetof(struct cluster, members) + from->member_count * sizeof from->members[0]);
    memcpy((char *)to + members_end, (const char *)from + members_end, offsetof(struct cluster, shared) - members_end);
    to->shared.text[0] = '\0';
    shared_copy(&to->shared, &from->shared);
    memcpy((char *)to + shared_end, (const char *)from + shared_end,
           offsetof(struct cluster, slots.slots) - shared_end);
    memcpy(to->slots.slots, from->slots.slots, from->slots.count * sizeof from->slots.slots[0]);
    memcpy((char *)to + slots_end, (const char *)from + slots_end, sizeof *to - slots_end);
}

/* The invariant that the command would break; NULL: none. */
static const char *apply_find_broken(const struct cluster *before, const struct cluster *after)
{
    const char *broken = cluster_check(after);

    return broken || before->cluster_id == 0 ? broken : cluster_check_step(before, after);
}

enum apply_result cluster_apply(struct cluster *cluster, const struct command *command, char *ret_reason)
{
    struct cluster before;

    if (ret_reason)
        ret_reason[0] = '\0';
    cluster->version++;
    cluster_copy(&before, cluster);
    enum apply_result result = apply_run_rule(cluster, command, ret_reason);
    const char *broken = result == APPLY_OK ? apply_find_broken(&before, cluster) : NULL;
    if (broken) {
        /* If the state was unsound before, the command is not the cause. This member's memory is damaged: it stops. */
        assert(!cluster_check(&before));
        (void)rules_refuse(ret_reason, "%s", broken);
        result = APPLY_UNSOUND;
    }
    if (result != APPLY_OK) {
        shared_take(&cluster->shared, (struct borrowed){ 0 }); /* nothing of a longer text stays behind */
        cluster_copy(cluster, &before);
    } else if (cluster->requirement_version != before.requirement_version) {
        trail_extend(cluster, command);
    }
    return result;
}

int cluster_apply_entry(struct cluster *cluster, const uint8_t *bytes, size_t length, struct applied_entry *ret,
                        struct err *err)
{
    ret->reason[0] = '\0';
    if (format0_takes(cluster, bytes, length)) {
        ret->result = format0_apply(cluster, bytes, length, &ret->command, ret->reason);
        /* Format 0 has no invariants, and the rules that follow rely on them. */
        const char *broken = cluster->origin == ORIGIN_FORMAT0_CLOSED ? cluster_check(cluster) : NULL;
        return broken ? err_set(err, ERR_CORRUPT, "%s", broken) : 0;
    }
    int failed = command_decode(bytes, length, &ret->command, err);
    if (!failed)
        ret->result = cluster_apply(cluster, &ret->command, ret->reason);
    return failed;
}
