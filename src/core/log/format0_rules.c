/*
 * format0_rules.c - what the commands of format 0 do. See format0.h.
 *
 * A command is translated, and the rule of format 1 applies it. This file has what differs: format 0 has conditions
 * where format 1 has invariants, its overrides end with their FENCE, and it records fewer events, in other words.
 * tests/unit/test_format_steps.c holds the result against the program of format 0.
 */
#include "base/text.h"
#include "core/log/codec.h"
#include "core/log/format.h"
#include "core/log/format0.h"
#include "core/log/rules.h"

#include <stdarg.h>

#define VOTERS_MAX_LIMIT 7

static void translate_membership(const struct format0_command *old, struct command *command)
{
    const struct member *member = &old->member;

    switch (old->kind) {
    case COMMAND_FOUND:
        command->raft_id = member->raft_id;
        command->found = (struct command_found){ .cluster_id = old->cluster_id,
                                                 .system_identifier = old->system_identifier,
                                                 .timeline = old->timeline,
                                                 .directory = member->directory,
                                                 .policy = old->policy,
                                                 .node_id = member->node_id };
        (void)text_copy(command->found.name, sizeof command->found.name, member->name);
        member_profile(member, &command->found.profile);
        break;
    case COMMAND_HELLO:
        member_profile(member, &command->hello.profile);
        break;
    case COMMAND_JOIN:
        command->join = (struct command_join){ .node_id = member->node_id,
                                               .kind = member->kind,
                                               .system_identifier = old->system_identifier,
                                               .force = old->flag,
                                               .config_version = old->expect };
        (void)text_copy(command->join.name, sizeof command->join.name, member->name);
        member_profile(member, &command->join.profile);
        break;
    case COMMAND_REGISTER:
        command->registration.node_id = old->node_id;
        break;
    case COMMAND_VOTER:
        command->voter =
            (struct command_voter){ .node_id = old->node_id, .votes = old->flag, .config_version = old->expect };
        break;
    case COMMAND_DIRECTORY:
        command->directory.directory = old->directory;
        break;
    case COMMAND_POLICY:
        command->policy = (struct command_policy){ .policy = old->policy, .policy_version = old->expect };
        (void)text_copy(command->policy.change, sizeof command->policy.change, old->text);
        break;
    case COMMAND_LEASE_MAX:
        command->lease_max = (struct command_lease_max){ .lease_max_ms = old->number, .policy_version = old->expect };
        break;
    default:
        break;
    }
}

static void translate_operation(const struct format0_command *old, struct command *command)
{
    switch (old->kind) {
    case COMMAND_FENCE:
        command->fence.token = old->token;
        (void)text_copy(command->fence.reason, sizeof command->fence.reason, old->text);
        break;
    case COMMAND_ELECT:
        command->elect = (struct command_elect){ .node_id = old->node_id,
                                                 .directory = old->directory,
                                                 .token = old->token,
                                                 .requirement_version = old->expect,
                                                 .timeline = old->timeline,
                                                 .position = old->lsn,
                                                 .stopped_start_no = old->stopped_start_no,
                                                 .requirement = old->requirement };
        break;
    case COMMAND_PROMOTED:
        command->promoted =
            (struct command_promoted){ .token = old->token, .timeline = old->timeline, .begin = old->lsn };
        break;
    case COMMAND_RESTART:
        command->restart = (struct command_restart){ .node_id = old->node_id,
                                                     .directory = old->directory,
                                                     .token = old->token,
                                                     .permitted_at = old->expect,
                                                     .start_no = old->stopped_start_no };
        (void)text_copy(command->restart.reason, sizeof command->restart.reason, old->text);
        break;
    case COMMAND_SWITCHOVER:
        command->switchover =
            (struct command_switchover){ .node_id = old->node_id, .token = old->token, .timeout_ms = old->number };
        break;
    case COMMAND_RESERVE:
        command->reserve.timeline = old->timeline;
        break;
    case COMMAND_PAUSE:
        command->pause = (struct command_pause){
            .state = old->number <= PAUSE_ENDING ? (enum pause_state)old->number : PAUSE_OFF,
            .pause_version = old->expect,
            .token = old->token,
        };
        break;
    default:
        break;
    }
}

static void translate_durability(const struct format0_command *old, struct command *command)
{
    switch (old->kind) {
    case COMMAND_ADD:
        command->add = (struct command_add){ .token = old->token, .requirement = old->requirement };
        break;
    case COMMAND_END:
        command->end = (struct command_end){ .token = old->token, .requirement_version = old->expect };
        break;
    case COMMAND_WRITE_OFF:
    case COMMAND_ACCEPT_LOSS:
        command->override = (struct command_override){ .node_id = old->node_id,
                                                       .directory = old->directory,
                                                       .token = old->token,
                                                       .requirement_version = old->expect,
                                                       .timeline = old->timeline,
                                                       .position = old->lsn };
        (void)text_copy(command->override.loss, sizeof command->override.loss, old->text);
        break;
    case COMMAND_HOST_OFF:
        command->host_off = (struct command_host_off){ .node_id = old->node_id,
                                                       .token = old->token,
                                                       .start_no = old->stopped_start_no };
        break;
    default:
        break;
    }
}

static void format0_translate(const struct format0_command *old, struct command *ret_command)
{
    ret_command->format = 1;
    ret_command->kind = old->kind;
    ret_command->raft_id = old->raft_id;
    ret_command->start_no = old->start_no;
    ret_command->wall_us = old->wall_us;
    translate_membership(old, ret_command);
    translate_operation(old, ret_command);
    translate_durability(old, ret_command);
}

/* All directories that the requirements name, those of `added` and the primary's fit into one requirement. */
static bool format0_has_room(const struct cluster *cluster, const struct requirement *added)
{
    uint32_t count = 1 + added->count;

    for (uint32_t i = 0; i < cluster->requirement_count; i++)
        for (uint32_t j = 0; j < cluster->requirements[i].count; j++) {
            struct directory_id directory = cluster->requirements[i].directories[j];
            count += !requirement_names(added, directory) &&
                     !(i > 0 && requirement_names(&cluster->requirements[0], directory));
        }
    return count <= DIRECTORIES_MAX;
}

/* The conditions that the rules of format 1 do not have. */
static bool format0_permits(const struct cluster *cluster, const struct format0_command *old)
{
    const struct member *proposer = cluster_member_by_raft(cluster, old->raft_id);

    if (old->kind == COMMAND_FOUND)
        return old->cluster_id != 0 && old->member.kind == NODE_DATA && old->member.directory.no != 0 &&
               old->timeline.no != 0;
    if (!proposer || (old->kind != COMMAND_HELLO && (proposer->start_no != old->start_no || old->start_no == 0)))
        return false;
    switch (old->kind) {
    case COMMAND_JOIN:
        return old->member.node_id > 0 && old->member.name[0] != '\0';
    case COMMAND_DIRECTORY:
        return proposer->node_id == old->node_id;
    case COMMAND_ELECT:
        return requirement_sound(&old->requirement) && !requirement_names(&old->requirement, old->directory);
    case COMMAND_ADD:
        return requirement_sound(&old->requirement) &&
               !requirement_names(&old->requirement, cluster->primary.directory) &&
               format0_has_room(cluster, &old->requirement);
    default:
        return true;
    }
}

/* Replaces the sentence of the newest event. */
static PRINTF_LIKE(2, 3) void format0_reword(struct cluster *cluster, const char *format, ...)
{
    struct record *record = rules_last_record(cluster);
    va_list args;

    memset(record->text, 0, sizeof record->text);
    va_start(args, format);
    (void)vsnprintf(record->text, sizeof record->text, format, args);
    va_end(args);
}

/* The command has taken effect by the rule of format 1. */
static void format0_amend(struct cluster *cluster, const struct format0_command *old)
{
    const struct member *member = cluster_member(cluster, old->node_id);
    const char *name = member ? member->name : "";

    if (old->kind == COMMAND_FOUND)
        cluster->origin = ORIGIN_FORMAT0_OPEN;
    if (old->kind == COMMAND_FENCE || old->kind == COMMAND_PROMOTED)
        cluster->operation.overrides = (struct overrides){ 0 };
    if (old->kind == COMMAND_FENCE)
        format0_reword(cluster, "token %" PRIu64 " fences node %d: %s", cluster->token.no, cluster->primary.node_id,
                       old->text);
    else if (old->kind == COMMAND_RESTART)
        format0_reword(cluster, "node \"%s\" (ID: %d) is started again in place: %s", name, old->node_id, old->text);
    else if (old->kind == COMMAND_PAUSE && old->number == PAUSE_ENDING)
        format0_reword(cluster, "automatic failover goes on");
    else if (old->kind == COMMAND_RESERVE)
        format0_reword(cluster, "timeline %" PRIu32 " was made by hand: it counts nowhere", old->timeline.no);
    else if (old->kind == COMMAND_WRITE_OFF)
        format0_reword(cluster, "node \"%s\" (ID: %d) is written off: %s", name, old->node_id, old->text);
    else if (old->kind == COMMAND_HOST_OFF)
        format0_reword(cluster,
                       "an operator says that the host of node \"%s\" (ID: %d) is off: token %" PRIu64
                       " waits for no lease",
                       name, old->node_id, old->token.no);
}

/* ADD records no events. */
static enum apply_result format0_add(struct cluster *cluster, const struct command *command, char *reason)
{
    uint64_t record_count = cluster->record_count;
    struct record records[RECORDS_MAX];

    memcpy(records, cluster->records, sizeof records);
    enum apply_result result = rules_add(cluster, command, reason);
    memcpy(cluster->records, records, sizeof records);
    cluster->record_count = record_count;
    return result;
}

/* Every registered member of format 0 votes, so a large cluster keeps as many voters as it can have. */
static enum apply_result format0_end(struct cluster *cluster, const struct command *command)
{
    cluster->origin = ORIGIN_FORMAT0_CLOSED;
    cluster->format = command->format;
    if (cluster->format >= 5)
        cluster->policy.compatibility = cluster->format == 5 ? COMPATIBILITY_0_3_AND_0_5 : COMPATIBILITY_0_3;
    if (cluster_voters(cluster) >= VOTERS_MAX_LIMIT)
        cluster->policy.voters_max = VOTERS_MAX_LIMIT;
    rules_record(cluster, command, 0, RECORD_FORMAT, "the cluster goes from format 0 to format %" PRIu32,
                 cluster->format);
    return APPLY_OK;
}

bool format0_takes(const struct cluster *cluster, const uint8_t *bytes, size_t length)
{
    if (cluster->cluster_id == 0)
        return format0_is_found(bytes, length);
    return cluster->origin == ORIGIN_FORMAT0_OPEN && format_of(bytes, length) <= FORMAT_NEWEST;
}

enum apply_result format0_apply(struct cluster *cluster, const uint8_t *bytes, size_t length,
                                struct command *ret_command, char *ret_reason)
{
    struct format0_command old;

    cluster->version++;
    if (command_decode(bytes, length, ret_command, NULL) == 0 && ret_command->kind == COMMAND_FORMAT &&
        ret_command->format >= 2)
        return format0_end(cluster, ret_command);
    memset(ret_command, 0, sizeof *ret_command);
    /* The program of format 0 counts such an entry, and goes on. Its snapshots include that. */
    if (!format0_command_decode(bytes, length, &old))
        return rules_refuse(ret_reason, "it is no command of format 0");
    format0_translate(&old, ret_command);
    if (!format0_permits(cluster, &old))
        return rules_refuse(ret_reason, "the rules of format 0 refuse it");
    rule_fn rule = old.kind == COMMAND_ADD ? format0_add : rules_of(old.kind);
    enum apply_result result = rule(cluster, ret_command, ret_reason);
    if (result == APPLY_OK)
        format0_amend(cluster, &old);
    return result;
}
