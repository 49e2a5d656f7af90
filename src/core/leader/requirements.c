/*
 * requirements.c - proposes ADD and END, so that the requirement follows the standbys that can confirm commits (G3.1).
 */
#include "core/assess/sync_set.h"
#include "core/leader/leader.h"

#define ATTACH_EACH_US 200000 /* for each standby to confirm commits of a new primary */

/* The primary misses a standby of S, which may only have shared this leader's absence. Or the primary has just started,
 * and a lower k would show commits that no standby has (R22). */
static bool standby_is_excused(const struct leader_turn *turn)
{
    const struct assessment *members = &turn->plan->members;

    for (const struct assessed *row = members->members; row < members->members + members->count; row++) {
        bool may_stream = row->report ? row->report->pg_state == PG_STANDBY : leader_was_away(turn);
        /* detached_us is still 0 in the turn that first misses the standby. */
        bool is_missed = turn->view->detached_since_us[row - members->members] != 0;
        bool was_away = is_missed && turn->now_us < turn->view->silence.streams_due_us;
        bool reconnects = row->report && turn->now_us < turn->view->reconnect_until_us;
        if (requirement_names(cluster_requirement(turn->cluster), row->member->directory) && may_stream &&
            (was_away || reconnects))
            return true;
    }
    return false;
}

/*
 * Returns whether enough standbys are just switching to the timeline of a new primary. Their streams pause for that.
 * A change of the synchronous set would compete with the first commits, or let them go on without a standby.
 * A standby that has reported its WAL in this failover counts too, because it may wait its turn (node/care/stagger.c).
 */
static bool standbys_are_attaching(const struct leader_turn *turn, const struct requirement *newest, int64_t at_us)
{
    uint32_t following = 0;

    for (uint32_t i = 0; i < turn->cluster->member_count; i++) {
        const struct report *report = turn->plan->members.members[i].report;
        if (report && report->pg_state == PG_STANDBY && requirement_names(newest, report->directory))
            following +=
                report->following || (report->fence.data && token_is(report->fence.token, turn->cluster->token));
    }
    return following >= newest->k && turn->view->promoted_at_us != 0 &&
           at_us - turn->view->promoted_at_us < (int64_t)following * ATTACH_EACH_US;
}

/*
 * After a failover, many standbys attach one by one, and each change makes all servers load their settings. So a set
 * that has more standbys than commits need gathers its newcomers. One that is lost leaves at once: the next failover
 * would wait for it. But k falls only for a primary that has outlived the loss. If both have failed together, a lower k
 * would only keep the standby from being elected when it is back. For the same reason, a new primary must have reported
 * since its standbys were due.
 */
static bool requirement_can_wait(const struct leader_turn *turn, const struct requirement *wanted)
{
    const struct requirement *newest = cluster_requirement(turn->cluster);
    const struct member *primary = cluster_member(turn->cluster, turn->cluster->primary.node_id);
    const int64_t reported_at_us = turn->now_us - turn->view->peers[primary - turn->cluster->members].age_us;
    uint32_t kept = 0;

    if (wanted->k < newest->k)
        return standbys_are_attaching(turn, newest, reported_at_us) ||
               sync_set_awaits_primary(turn->cluster, &turn->plan->members) || standby_is_excused(turn);
    if (wanted->k == newest->k && standbys_are_attaching(turn, newest, turn->now_us))
        return true;
    for (uint32_t i = 0; i < wanted->count; i++)
        kept += requirement_names(newest, wanted->directories[i]);
    return turn->cluster->policy.durability == DURABILITY_QUORUM && wanted->k == newest->k && kept > wanted->k &&
           kept == newest->count && turn->now_us - turn->view->requirement_since_us < leader_failure_us(turn);
}

bool leader_keep_requirements(struct leader_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    const struct report *primary = leader_report(turn, cluster->primary.node_id);
    struct requirement wanted;

    if (!primary || !token_is(primary->token, cluster->token) || primary->pg_state != PG_PRIMARY)
        return false;
    if (sync_set_wanted(cluster, &turn->plan->members, &wanted) && !requirement_can_wait(turn, &wanted)) {
        /* A commit without a standby would be on no disk, until the primary has written its checkpoint (G3.23). */
        if (primary->comparison.unrecoverable && wanted.k < cluster_requirement(cluster)->k &&
            cluster->policy.durability != DURABILITY_ASYNC)
            return false;
        if (leader_keeps_standby(turn, primary, &wanted))
            return turn->plan->command_count > 0;
        leader_propose(turn, COMMAND_ADD)->add = (struct command_add){ cluster->token, wanted };
        leader_because(turn, WHY_REQUIREMENT_ADD, NULL);
        return true;
    }
    if (cluster->requirement_count < REQUIREMENTS_MAX)
        return false;
    if (primary->requirement_settled == cluster->requirement_version) {
        leader_propose(turn, COMMAND_END)->end = (struct command_end){ cluster->token, cluster->requirement_version };
        leader_because(turn, WHY_REQUIREMENT_END, NULL);
        return true;
    }
    leader_because(turn, WHY_REQUIREMENT_SETTLING, NULL);
    return true;
}
