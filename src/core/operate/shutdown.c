/* shutdown.c - see shutdown.h. */
#include "core/operate/shutdown.h"

#define LISTEN_US 1000000
#define STOP_MAX_US 60000000
#define VOTE_MAX_US 15000000
#define RELEASE_MAX_US 2000000
#define STAND_DOWN_MAX_US 3000000
#define LEADERLESS_MAX_US 1000000 /* an election is usually over by then */

static bool shutdown_is_primary(const struct sight *sight)
{
    return cluster_is_primary(sight->applied, sight->node->node_id);
}

static bool shutdown_has_stopped(const struct node_view *node)
{
    return (node->pg.state == PG_STOPPED || node->pg.state == PG_ABSENT) && node->acting == ACT_NONE;
}

/*
 * The new primary needs a majority for its lease. Of two data nodes only one votes: the new primary gets the vote a
 * moment after the switchover (core/leader/votes.h). If its daemon does not answer, there is nothing to wait for.
 */
static bool shutdown_needs_vote(const struct sight *sight)
{
    const struct member *primary = cluster_member(sight->applied, sight->applied->primary.node_id);

    return !cluster_follows(sight->applied) && !shutdown_is_primary(sight) && sight_recent(sight, primary) &&
           !sight_shows_majority(sight, false);
}

/*
 * While a durability requirement names this node, the primary's commits may wait for it. The daemon reports that the
 * server has stopped, so the requirement changes at once. Without that report it would take failure_timeout.
 */
static bool shutdown_is_required(const struct sight *sight)
{
    const struct member *self = cluster_member(sight->applied, sight->node->node_id);

    return self && cluster_requires(sight->applied, self) && !shutdown_is_primary(sight);
}

/*
 * Returns whether a standby would be promoted if this server stopped now. That empties the unlogged tables, and helps
 * only if the standby's host stays up. Hosts that are shut down together do not get the order at the same instant.
 */
static bool shutdown_has_successor(const struct sight *sight)
{
    const struct cluster *cluster = sight->applied;

    if (!shutdown_is_primary(sight) || cluster->pause != PAUSE_OFF || cluster->operation.kind != OPERATION_NONE)
        return false;
    for (uint32_t i = 0; i < sight->members->count; i++)
        if (sight->members->members[i].verdict == VERDICT_READY)
            return true;
    return false;
}

bool shutdown_waits(const struct sight *sight, enum departure_step step, int64_t waited_us)
{
    assert(step >= DEPARTURE_LISTEN && step <= DEPARTURE_STAND_DOWN);
    if (step == DEPARTURE_LISTEN)
        return shutdown_has_successor(sight) && waited_us < LISTEN_US;
    /* All hosts may be shutting down. Then no node takes over, and the server has to stop before its lease ends. A node
     * that is elected again would only be promoted to stop a moment later. */
    if (step == DEPARTURE_HAND_OVER)
        return shutdown_is_primary(sight) && sight->applied->primary.phase == PRIMARY_ACTIVE &&
               sight_leaderless_us(sight) < LEADERLESS_MAX_US;
    if (step == DEPARTURE_STOP)
        return !shutdown_has_stopped(sight->node) && waited_us <= STOP_MAX_US;
    if (step == DEPARTURE_VOTE)
        return shutdown_needs_vote(sight) && waited_us <= VOTE_MAX_US;
    /* rmctl waits for the end of the stop, which may take longer than the daemon would allow. */
    if (step == DEPARTURE_STAND_DOWN)
        return shutdown_is_required(sight) && waited_us < STAND_DOWN_MAX_US;
    return shutdown_is_required(sight) && waited_us < RELEASE_MAX_US;
}
