/* outside.c - what the other parts of the daemon read of the manager, and what they ask of it. */
#include "core/node/facts/leave.h"
#include "core/node/observe/observe.h"
#include "member/parts.h"

struct manager_snapshot manager_snapshot(const struct manager *manager)
{
    return (struct manager_snapshot){
        .cluster = &manager->cluster,
        .node = &manager->node,
        .raft = &manager->lead.raft,
        .members = &manager->leader_plan.members,
        .voter = &manager->voter,
        .releases = &manager->lead.releases,
        .border = &manager->lead.border,
        .report = &manager->report,
        .failed_action = manager->failed_action.code != 0 ? &manager->failed_action : NULL,
        .traits = manager->traits,
        .outage = &manager->outage,
        .started_us = manager->started_us,
        .leaderless_since_us = manager->lead.leaderless_since_us,
        .prepare_stop = manager->node_plan.prepare_stop,
    };
}

void manager_plan_as_leader(const struct manager *manager, int64_t now_us, struct leader_plan *ret_plan)
{
    struct leader_view view = manager->lead;

    if (!view.raft.leader) {
        view.raft.leader = view.imagines = true;
        view.leader_since_us = manager->started_us;
        view.proposed_at_us = 0;
        view.raft.changing = true; /* the plan needs no membership changes */
    }
    leader_decide(&manager->cluster, &view, now_us, ret_plan);
}

void manager_common(struct manager *manager, struct common_report common)
{
    manager->common = common;
}

void manager_password(struct manager *manager, const struct password_report *password)
{
    manager->password = *password;
}

void manager_peer_up(struct manager *manager)
{
    manager->reported_at_us = 0;
    manager->hello_at_us = 0; /* one that was sent before had no way to the leader */
}

void manager_await_preparations(struct manager *manager, bool holds_clients)
{
    manager->node.prepares_stop = true;
    manager->node.holds_clients = holds_clients;
}

void manager_has_readers(struct manager *manager, bool has)
{
    manager->node.has_readers = has;
}

void manager_prepared(struct manager *manager, const char *refusal, int64_t now_us)
{
    node_observe_prepared(&manager->node, &manager->cluster, refusal, now_us);
}

void manager_restart_server(struct manager *manager, int64_t until_us)
{
    node_observe_restart(&manager->node, until_us);
}

void manager_left_behind(struct manager *manager, bool stays)
{
    manager->node.left_behind = true;
    manager->node.stays = stays;
}

void manager_host_stops(struct manager *manager)
{
    node_observe_host_stop(&manager->node);
}

void manager_leave(struct manager *manager, uint32_t restart_ms, int64_t now_us)
{
    leave_begin(&manager->node, &manager->cluster, restart_ms, now_us);
}

bool manager_may_end(const struct manager *manager, int64_t now_us)
{
    return leave_is_over(&manager->node, &manager->cluster, now_us);
}

void manager_notifies(struct manager *manager, bool notifies)
{
    manager->notifies = notifies;
}
