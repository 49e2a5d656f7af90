/* lease_max.c - lowers lease_max once no longer lease can be left (G1.4). */
#include "core/leader/leader.h"

/* Lowers lease_max when the primary has renewed by the shorter lease for as long as the longer one lasts (R12). */
bool leader_lower_lease_max(struct leader_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    const struct report *primary = leader_report(turn, cluster->primary.node_id);
    int64_t ttl_us = (int64_t)cluster->policy.lease_ttl_ms * 1000;

    if (cluster->lease_max_ms <= cluster->policy.lease_ttl_ms || !primary || !primary->lease_valid ||
        primary->lease_length_us > ttl_us || turn->view->shorter_since_us == 0 ||
        turn->now_us - turn->view->shorter_since_us < (int64_t)cluster->lease_max_ms * 1000)
        return false;
    leader_propose(turn, COMMAND_LEASE_MAX)->lease_max =
        (struct command_lease_max){ cluster->policy.lease_ttl_ms, cluster->policy_version };
    leader_because(turn, WHY_LEASE_MAX, NULL);
    return true;
}
