/*
 * lead.c - the leader's part of manager_turn(). leader_decide() gets the reports of all members. Its plan becomes
 * proposals, changes of the Raft group, and transfers of the leadership.
 */
#include "member/parts.h"

#include "core/leader/memory.h"
#include "core/log/codec.h"

static void propose_as_leader(struct manager *manager, struct command *command, int64_t now_us)
{
    AUTO(buf) bytes = { .max = COMMAND_BYTES_MAX };

    manager_sign(manager, command);
    if (!manager->node.hello) /* only the conversion is proposed then */
        command->start_no = border_find_start_no(&manager->cluster, command->raft_id);
    command_encode(command, &bytes);
    assert(!bytes.failed);
    /* A leader's POLICY is the conversion's. It repeats stored settings, which today's limits must not refuse. */
    if (command->kind != COMMAND_POLICY && !manager_may_propose(manager, command, manager->node.raft_id, now_us))
        return;
    if (command->kind == COMMAND_ADD)
        leader_observe_add(&manager->lead, &command->add.requirement);
    manager->ports.propose(manager->ports.ctx, bytes.bytes, bytes.length,
                           command->kind == COMMAND_ADD ? TICKET_ADD : TICKET_DECISION);
}

/* The glossary's words. */
static const char *lead_role_name(enum raft_role role)
{
    static const char *const names[] = {
        [RAFT_ROLE_NONE] = "none",
        [RAFT_ROLE_SPARE] = "spare",
        [RAFT_ROLE_LEARNER] = "learner",
        [RAFT_ROLE_VOTER] = "voter",
    };

    return names[role];
}

static void perform_lead(struct manager *manager, int64_t now_us)
{
    struct leader_plan *plan = &manager->leader_plan;

    leader_observe_plan(&manager->lead, &manager->cluster, plan, now_us);
    for (uint32_t i = 0; i < plan->command_count; i++)
        propose_as_leader(manager, &plan->commands[i], now_us);
    if (plan->raft_change != 0) {
        manager_event(manager, EVENT_RAFT_MEMBER, "raft_id=%" PRIu64 " role=%s", plan->raft_change,
                      lead_role_name(plan->raft_role));
        manager->ports.raft_change(manager->ports.ctx, plan->raft_change, plan->raft_address, plan->raft_role);
    }
    if (plan->transfer_to != 0)
        manager->ports.transfer(manager->ports.ctx, plan->transfer_to);
}

void manager_decide_lead(struct manager *manager, int64_t now_us)
{
    enum why before = manager->leader_plan.why;

    manager_link_leader(manager, now_us);
    manager_ask_if_alone(manager, now_us);
    leader_decide(&manager->cluster, &manager->lead, now_us, &manager->leader_plan);
    if (manager->leader_plan.why != before && manager->lead.raft.leader)
        manager_event(manager, EVENT_LEADER_WHY, "node=%d why=%s token=%" PRIu64, manager->node.node_id,
                      why_name(manager->leader_plan.why), manager->cluster.token.no);
    perform_lead(manager, now_us);
}
