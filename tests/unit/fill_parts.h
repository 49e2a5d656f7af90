/* fill_parts.h - the fields of the larger commands, from chance. See fill.h. */
#ifndef RAFTMGR_TEST_FILL_PARTS_H
#define RAFTMGR_TEST_FILL_PARTS_H

#include "fill.h"

static inline void fill_common(struct common_settings *common)
{
    for (enum common_setting which = 0; which < COMMON_COUNT; which++) {
        size_t size;
        char *field = common_field(common, which, &size);
        fill_text(field, size);
    }
}

static inline void fill_values(struct member_values *values)
{
    FILL2(values, raft_id, priority);
    values->which = number_to(MEMBER_SET_LASTING & MEMBER_SET_ALL_OF_4);
    values->manual = number_to(1);
    fill_replication(&values->replication);
    fill_text(values->location, sizeof values->location);
}

static inline void fill_settings(struct command_settings *settings)
{
    FILL(settings, based_on);
    fill_policy(&settings->policy);
    fill_common(&settings->common);
    settings->shared = fill_borrowed(SHARED_TEXT_SIZE_OLD);
    settings->member_count = number_to(MEMBERS_MAX);
    for (uint32_t i = 0; i < settings->member_count; i++)
        fill_values(&settings->members[i]);
    fill_text(settings->change, sizeof settings->change);
}

static inline void fill_reinit(struct command_reinit *reinit)
{
    FILL2(reinit, node_id, raft_id);
    FILL(&reinit->order, at);
    reinit->order.task = (enum reinit_task)number_to(REINIT_CLEANUP);
    reinit->order.step = (enum reinit_step)number_to(REINIT_FAILED);
    reinit->order.permits = number_to(REINIT_PERMITS);
    fill_text(reinit->order.failure, sizeof reinit->order.failure);
}

static inline void fill_password(struct command_password *password)
{
    FILL2(password, former, token);
    FILL(password, change.id);
    password->step = (enum password_step)number_to(PASSWORD_DONE);
    password->change.replication = number_to(1);
    fill_text(password->change.superuser, NAME_SIZE);
    fill_text(password->change.valid_until, NAME_SIZE);
}

static inline void fill_found(struct command_found *found, uint32_t format)
{
    FILL4(found, cluster_id, system_identifier, timeline, directory);
    FILL(found, node_id);
    fill_policy(&found->policy);
    fill_text(found->name, sizeof found->name);
    fill_profile(&found->profile);
    found->shared = fill_borrowed(format >= 3 ? SHARED_TEXT_SIZE_OLD : 1);
    if (format >= 3)
        fill_common(&found->common);
    if (format >= 6)
        fill_link(&found->link);
}

static inline void fill_join(struct command_join *join)
{
    FILL(join, node_id);
    FILL2(join, system_identifier, config_version);
    join->kind = (enum node_kind)number_to(NODE_WITNESS);
    join->force = number_to(1);
    fill_text(join->name, sizeof join->name);
    fill_profile(&join->profile);
}

static inline void fill_elect(struct command_elect *elect)
{
    FILL4(elect, node_id, directory, token, requirement_version);
    FILL2(elect, timeline, position);
    FILL(elect, stopped_start_no);
    fill_requirement(&elect->requirement, DIRECTORIES_MAX);
}

static inline void fill_override(struct command_override *override)
{
    FILL4(override, node_id, directory, token, requirement_version);
    FILL2(override, timeline, position);
    fill_text(override->loss, sizeof override->loss);
}

static inline void fill_keys(struct command *command)
{
    if (command->kind == COMMAND_KEY) {
        FILL(command, key.former);
        FILL(command, key.key);
        FILL(command, key.secret.answer);
        command->key.named = number_to(1);
    } else if (command->kind == COMMAND_PERMIT) {
        command->permit.change = (enum permit_change)number_to(PERMIT_NEW_SECRET);
        fill_permit(&command->permit.permit);
        FILL(command, permit.former);
        command->permit.permit.untrusted = command->format >= 3 && command->permit.permit.witness;
    } else if (command->kind == COMMAND_DISTRUST) {
        FILL(command, distrust.raft_id);
    } else if (command->kind == COMMAND_LOG_KEY) {
        FILL2(command, log_key.no, log_key.key);
        command->log_key.made = number_to(1);
    } else {
        CU_FAIL_FATAL("a command that this test does not know");
    }
}

#endif
