/* fill_command.h - commands of each kind whose fields are from chance. See fill.h. */
#ifndef RAFTMGR_TEST_FILL_COMMAND_H
#define RAFTMGR_TEST_FILL_COMMAND_H

#include "fill_parts.h"
#include "fill_slots.h"

/* Commands that follow from people's actions. */
static inline void fill_change(struct command *command)
{
    switch (command->kind) {
    case COMMAND_REGISTER:
        FILL(&command->registration, node_id);
        break;
    case COMMAND_VOTER:
        FILL2(&command->voter, node_id, config_version);
        command->voter.votes = number_to(1);
        break;
    case COMMAND_DIRECTORY:
        FILL(&command->directory, directory);
        break;
    case COMMAND_POLICY:
        fill_policy(&command->policy.policy);
        FILL(&command->policy, policy_version);
        fill_text(command->policy.change, sizeof command->policy.change);
        break;
    case COMMAND_LEASE_MAX:
        FILL2(&command->lease_max, lease_max_ms, policy_version);
        break;
    case COMMAND_SWITCHOVER:
        FILL2(&command->switchover, node_id, token);
        FILL(&command->switchover, timeout_ms);
        fill_text(command->switchover.reason, command->format >= 3 ? sizeof command->switchover.reason : 1);
        break;
    case COMMAND_SCHEDULE:
        command->schedule.step = (enum schedule_step)number_to(SCHEDULE_END);
        command->schedule.successful = number_to(1);
        FILL(&command->schedule, version);
        fill_job(&command->schedule.job);
        fill_text(command->schedule.text, sizeof command->schedule.text);
        break;
    case COMMAND_REINIT:
        fill_reinit(&command->reinit);
        break;
    case COMMAND_REMOVE:
        FILL2(&command->remove, node_id, raft_id);
        command->remove.finish = number_to(1);
        break;
    case COMMAND_MEMBER_SET:
        FILL4(&command->member_set, node_id, raft_id, set_version, priority);
        command->member_set.which = number_to(MEMBER_SET_ALL_OF_4);
        command->member_set.manual = number_to(1);
        fill_replication(&command->member_set.replication);
        fill_text(command->member_set.location, sizeof command->member_set.location);
        fill_text(command->member_set.change, sizeof command->member_set.change);
        if (command->member_set.which & MEMBER_SET_ADDRESS)
            fill_text(command->member_set.address, sizeof command->member_set.address);
        break;
    case COMMAND_CLEANUP:
        FILL2(&command->cleanup, standby_id, keep_days);
        FILL(&command->cleanup, record_count);
        break;
    case COMMAND_PARAMETER:
        fill_text(command->parameter.row.name, sizeof command->parameter.row.name);
        fill_text(command->parameter.row.value, sizeof command->parameter.row.value);
        FILL(&command->parameter, version);
        command->parameter.remove = number_to(1);
        break;
    case COMMAND_RESTART_ORDER:
        FILL4(&command->restart_order, node_id, raft_id, token, record_count);
        break;
    case COMMAND_SETTINGS:
        fill_settings(&command->settings);
        break;
    case COMMAND_FILE_VALUES:
        fill_values(&command->file_values);
        break;
    case COMMAND_CHANGE:
    case COMMAND_ADVANCE:
    case COMMAND_PART:
        fill_change_command(command);
        break;
    case COMMAND_FOLLOW:
        fill_follow(&command->follow);
        break;
    case COMMAND_TAKE_OVER:
        fill_take_over(&command->take_over);
        break;
    case COMMAND_PASSWORD:
        fill_password(&command->password);
        break;
    case COMMAND_PAUSE:
        FILL2(&command->pause, pause_version, token);
        command->pause.state = (enum pause_state)number_to(PAUSE_ENDING);
        break;
    default:
        fill_keys(command);
    }
}

static inline void fill_command(struct command *command, enum command_kind kind)
{
    memset(command, 0, sizeof *command);
    command->kind = kind;
    command->format = command_since(kind) + number_to(FORMAT_NEWEST - command_since(kind));
    FILL2(command, raft_id, start_no);
    FILL(command, wall_us);
    switch (kind) {
    case COMMAND_FOUND:
        fill_found(&command->found, command->format);
        break;
    case COMMAND_HELLO:
        fill_profile(&command->hello.profile);
        break;
    case COMMAND_JOIN:
        fill_join(&command->join);
        if (command->format >= 2)
            FILL(command, join.key);
        break;
    case COMMAND_FENCE:
        FILL(&command->fence, token);
        fill_text(command->fence.reason, sizeof command->fence.reason);
        break;
    case COMMAND_ELECT:
        fill_elect(&command->elect);
        break;
    case COMMAND_PROMOTED:
        FILL2(&command->promoted, token, timeline);
        FILL(&command->promoted, begin);
        if (command->format >= 3)
            FILL(&command->promoted, stamp);
        break;
    case COMMAND_RESTART:
        FILL4(&command->restart, node_id, directory, token, permitted_at);
        FILL(&command->restart, start_no);
        fill_text(command->restart.reason, sizeof command->restart.reason);
        break;
    case COMMAND_ADD:
        FILL(&command->add, token);
        fill_requirement(&command->add.requirement, DIRECTORIES_MAX);
        break;
    case COMMAND_END:
        FILL2(&command->end, token, requirement_version);
        break;
    case COMMAND_RESERVE:
        FILL(&command->reserve, timeline);
        if (command->format >= 3)
            FILL(&command->reserve, token);
        break;
    case COMMAND_WRITE_OFF:
    case COMMAND_ACCEPT_LOSS:
        fill_override(&command->override);
        break;
    case COMMAND_CONNECTION:
        FILL2(&command->connection, node_id, record_count);
        command->connection.disconnected = number_to(1);
        break;
    case COMMAND_SLOTS:
    case COMMAND_FORGET_SLOT:
        fill_slots_command(command);
        break;
    case COMMAND_LAPSE:
        FILL(command, lapse);
        break;
    case COMMAND_KEEP:
        FILL(command, keep);
        break;
    case COMMAND_NOMINATE:
    case COMMAND_REPLACE:
        FILL2(&command->nominate, node_id, token);
        break;
    case COMMAND_CALL_OFF:
        FILL(&command->call_off, switchover_at);
        fill_text(command->call_off.reason, sizeof command->call_off.reason);
        break;
    case COMMAND_HOST_OFF:
        FILL2(&command->host_off, node_id, token);
        FILL(&command->host_off, start_no);
        break;
    case COMMAND_FORMAT:
    case COMMAND_DETACH:
        break;
    case COMMAND_BEGIN_ANEW:
        FILL2(&command->begin_anew, epoch, directory);
        if (command->format >= 4)
            command->begin_anew.stays = (struct stays){ 2, { 3, 4 } };
        break;
    case COMMAND_RETURN:
        command->returned = (struct command_return){ 1, "a name", { { 2 }, { 3 }, 4, number_to(1) } };
        break;
    case COMMAND_TAKE_BACK:
        FILL(command, take_back);
        break;
    default:
        fill_change(command);
        break;
    }
}

#endif
