/* facts.c - collects the facts for the status from the parts of the daemon. */
#include "daemon/daemon.h"

#include "base/clock.h"
#include "base/text.h"
#include "daemon/failure_note.h"

static void facts_add_failed_calls(const struct daemon *daemon, struct status_facts *facts)
{
    const struct cluster *cluster = manager_known_cluster(daemon->manager);

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct net_call call = net_peer_call(daemon->net, cluster->members[i].raft_id);
        if (call.failure[0])
            facts->failed_calls[facts->failed_call_count++] =
                (struct failed_call){ cluster->members[i].node_id, call.address, call.failure };
    }
}

void daemon_facts(const struct daemon *daemon, int64_t now_us, struct status_facts *ret_facts)
{
    struct guard_state guard;

    *ret_facts = (struct status_facts){
        .settings = &daemon->settings,
        .manager = daemon->manager,
        .start_no = daemon->identity.start_no,
        .founder = daemon->identity.founder,
        .member = daemon->consensus != NULL,
        .join_problem = daemon->join.problem,
        .join_unreached = daemon->join.unreached,
        .http_ends = &daemon->http_keeper.ends,
        .member_ends = &daemon->certificate_keeper.ends,
        .backups = &daemon->backup_keeper.watch,
        .drilled = daemon->drilled,
        .proxies = daemon->proxy_keeper.count > 0 ? daemon->proxy_keeper.guests : NULL,
        .guard_attached = guard_alive(&daemon->guard_keeper.guard),
        .begun_us = daemon->begun_us,
        .crashed_wall_us = failure_note_crashed_us(),
        .now_us = now_us,
        .wall_us = clock_wall_us(),
    };
    if (daemon->consensus) {
        struct consensus_status raft;
        consensus_status(daemon->consensus, &raft);
        ret_facts->down = raft.role == CONSENSUS_DOWN;
        ret_facts->unwritten = raft.unwritten;
        ret_facts->term = raft.term;
        ret_facts->commit_index = raft.commit_index;
        ret_facts->applied_index = raft.applied_index;
        (void)text_copy(ret_facts->raft_problem, sizeof ret_facts->raft_problem, raft.problem);
    }
    if (daemon->consensus && daemon->net)
        facts_add_failed_calls(daemon, ret_facts);
    if (!ret_facts->raft_problem[0] && daemon->net && net_distrust(daemon->net)[0])
        (void)text_print(ret_facts->raft_problem, sizeof ret_facts->raft_problem,
                         "the other members to accept this node: %s", net_distrust(daemon->net));
    if (!ret_facts->raft_problem[0] && daemon->net && net_is_refused(daemon->net))
        (void)text_copy(ret_facts->raft_problem, sizeof ret_facts->raft_problem,
                        "connections to the other members: they fail, most likely because this node has another "
                        "secret or certificate than they have. Compare the files, then restart raftmgrd");
    if (ret_facts->guard_attached && guard_state(&daemon->guard_keeper.guard, &guard)) {
        ret_facts->guard_pid = guard.pid;
        ret_facts->guard_armed = guard_armed(&daemon->guard_keeper.guard);
    }
}
