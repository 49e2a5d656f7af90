/* turn.c - the steps from which all rules of the leader make their plan. See turn.h. */
#include "core/leader/turn.h"

void leader_because(struct leader_turn *turn, enum why why, const char *detail)
{
    turn->plan->why = why;
    (void)text_copy(turn->plan->waiting, sizeof turn->plan->waiting, detail ? detail : "");
}

bool leader_wait(struct leader_turn *turn, struct wait wait)
{
    if (turn->now_us >= wait.until_us)
        return false;
    turn->plan->wait = wait;
    if (wait.until_us < turn->plan->wake_at_us)
        turn->plan->wake_at_us = wait.until_us;
    return true;
}

struct command *leader_propose(struct leader_turn *turn, enum command_kind kind)
{
    struct command *command = &turn->plan->commands[turn->plan->command_count];

    assert(turn->plan->command_count < LEADER_COMMANDS);
    turn->plan->command_count++;
    memset(command, 0, sizeof *command);
    command->kind = kind;
    return command;
}

int64_t leader_failure_us(const struct leader_turn *turn)
{
    return assess_current_us(turn->cluster);
}

const struct report *leader_report(const struct leader_turn *turn, int32_t node_id)
{
    return assessment_report(&turn->plan->members, node_id);
}

void leader_fence(struct leader_turn *turn, enum why why, const char *reason)
{
    struct command_fence *fence = &leader_propose(turn, COMMAND_FENCE)->fence;

    fence->token = turn->cluster->primary.token;
    (void)text_copy(fence->reason, sizeof fence->reason, reason);
    leader_because(turn, why, reason);
}

bool leader_was_away(const struct leader_turn *turn)
{
    return turn->now_us < turn->view->silence.excused_until_us;
}

enum raft_role leader_raft_role(const struct leader_turn *turn, uint64_t raft_id)
{
    for (uint32_t i = 0; i < turn->view->raft.server_count; i++)
        if (turn->view->raft.servers[i].raft_id == raft_id)
            return turn->view->raft.servers[i].role;
    return RAFT_ROLE_NONE;
}
