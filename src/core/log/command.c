/* command.c - the names of commands. See command.h. */
#include "core/log/command.h"

const char *command_name(enum command_kind kind)
{
    static const char *const names[COMMAND_COUNT] = {
#define COMMAND(number, kind, name, fields, rule) [number] = (name),
#include "core/log/commands.def"
#undef COMMAND
    };

    return kind < COMMAND_COUNT && names[kind] ? names[kind] : "unknown";
}

uint32_t command_since(enum command_kind kind)
{
    if (kind > COMMAND_TAKE_OVER)
        return 7;
    if (kind > COMMAND_TAKE_BACK)
        return kind > COMMAND_REPLACE ? 6 : 5;
    return kind < COMMAND_FORMAT ? 1 : kind <= COMMAND_PERMIT ? 2 : kind <= COMMAND_LOG_KEY ? 3 : 4;
}

bool command_is_harmless(const struct command *command, const struct member *sender)
{
    return command->kind == COMMAND_HELLO || command->kind == COMMAND_FILE_VALUES ||
           (command->kind == COMMAND_KEY && !command->key.named) ||
           (command->kind == COMMAND_REGISTER && command->registration.node_id == sender->node_id);
}

int32_t command_about(const struct command *command)
{
    switch (command->kind) {
    case COMMAND_FOUND:
        return command->found.node_id;
    case COMMAND_JOIN:
        return command->join.node_id;
    case COMMAND_REGISTER:
        return command->registration.node_id;
    case COMMAND_VOTER:
        return command->voter.node_id;
    case COMMAND_ELECT:
        return command->elect.node_id;
    case COMMAND_RESTART:
        return command->restart.node_id;
    case COMMAND_SWITCHOVER:
        return command->switchover.node_id;
    case COMMAND_WRITE_OFF:
    case COMMAND_ACCEPT_LOSS:
        return command->override.node_id;
    case COMMAND_HOST_OFF:
        return command->host_off.node_id;
    case COMMAND_REMOVE:
        return command->remove.node_id;
    case COMMAND_RESTART_ORDER:
        return command->restart_order.node_id;
    case COMMAND_REINIT:
        return command->reinit.node_id;
    case COMMAND_MEMBER_SET:
        return command->member_set.node_id;
    case COMMAND_SCHEDULE:
        return command->schedule.job.node_id;
    default:
        return 0;
    }
}
