/* pending.c - see pending.h. */
#include "core/operate/pending.h"

#include "base/text.h"
#include "core/assess/sync_set.h"
#include "core/leader/votes.h"
#include "core/settings/shared_rules.h"

bool pending_rules(const struct cluster *cluster, const struct report *report)
{
    return report && !problems_named(&report->problems, PROBLEM_HBA_NOT_APPLIED) && report->pg_answering &&
           report->logins.loaded < cluster->shared.version;
}

bool pending_parameters(const struct cluster *cluster, const struct report *report)
{
    return report && report->pg_answering && report->traits.surveys && cluster->shared.text[0] &&
           report->compared != cluster->shared.version;
}

/* A clone takes long, and is no part of another command. */
static bool pending_may_stream(const struct cluster *cluster, const struct assessed *row)
{
    const struct report *report = row->report;

    return row->member->registered && !row->member->being_removed && row->member->part.data != DATA_LATE &&
           !member_keeps_commits(row->member) && report->pg_state != PG_ABSENT && report->acting != ACT_CLONE &&
           !report->service.hindered && !problems_obstacle(&report->problems) &&
           !problems_upstream(&report->problems, cluster->primary.node_id);
}

static const char *pending_of_standby(const struct cluster *cluster, const struct assessed *row,
                                      const struct report *primary)
{
    const struct member *member = row->member;

    if (!pending_may_stream(cluster, row))
        return NULL;
    if (row->report->pg_state != PG_STANDBY || !row->report->following || !report_receives(row->report))
        return "to stream";
    if (row->report->upstream != cluster->primary.node_id || member->replication.apply_delay_ms != 0)
        return NULL;
    bool confirms = cluster->policy.durability != DURABILITY_ASYNC && member_may_confirm(member);
    return sync_set_catches_up(cluster, row, primary, confirms) ? "to catch up" : NULL;
}

static bool pending_follows(const struct cluster *cluster)
{
    return cluster_follows(cluster) && cluster_is_at_rest(cluster);
}

/* primary: NULL unless one runs, and has no trouble. */
static const char *pending_of_member(const struct cluster *cluster, const struct assessed *row,
                                     const struct report *primary)
{
    const struct report *report = row->report;
    const bool follows = pending_follows(cluster);
    struct shared_parameter rule;

    if (report->applied < cluster->version)
        return "to take the change";
    if ((primary || follows) && row->member->registered && report->underway.voter_count != 0 &&
        report->underway.voter_count != cluster_voters(cluster))
        return "to see a vote move";
    if (row->member->kind != NODE_DATA || !(primary || follows))
        return NULL;
    if (pending_parameters(cluster, report))
        return "to load the parameters";
    if (shared_next_rule(cluster->shared.text, &rule) && pending_rules(cluster, report))
        return "to load the rules";
    if (follows)
        return report->source.state == FOLLOW_STARTING && pending_may_stream(cluster, row) ? "to follow the source"
                                                                                           : NULL;
    if (report == primary)
        return report->lease_valid || cluster->pause != PAUSE_OFF ? NULL : "to get its lease";
    return pending_of_standby(cluster, row, primary);
}

static bool pending_failover_goes_on(const struct cluster *cluster, const struct leader_plan *plan)
{
    if (plan->why == WHY_WRITER_LIVE)
        return cluster->pause == PAUSE_OFF && (!plan->ranked || plan->ranking.winner != 0);
    return plan->why == WHY_ELECT || plan->why == WHY_WINNER_WORKS || plan->why == WHY_LOCATION_FIRST ||
           plan->why == WHY_COMPARE_FIRST;
}

/* Who gets a vote while a member is away depends on how long the Raft leader has missed it. */
static bool pending_votes(const struct cluster *cluster, const struct assessment *members)
{
    uint32_t here = 0;

    for (uint32_t i = 0; i < members->count; i++) {
        if (!members->members[i].report && cluster->members[i].voter)
            return false;
        here |= (uint32_t)(members->members[i].report && members->members[i].report->hello) << i;
    }
    return votes_find_change(cluster, here, 0).node_id != 0;
}

static const char *pending_of_cluster(const struct cluster *cluster, const struct leader_plan *plan,
                                      const struct report *primary)
{
    const struct requirement *newest = cluster_requirement(cluster);
    struct requirement wanted;
    uint32_t streaming = 0;

    if (cluster->operation.kind == OPERATION_FAILOVER)
        return pending_failover_goes_on(cluster, plan) ? "the failover to end" : NULL;
    if (pending_follows(cluster) && pending_votes(cluster, &plan->members))
        return "a vote to move";
    if (!primary || !newest)
        return NULL;
    for (const struct assessed *row = plan->members.members; row < plan->members.members + plan->members.count; row++)
        streaming += row->streams && requirement_names(newest, row->member->directory);
    bool settles = cluster->requirement_count > 1 || primary->requirement_settled != newest->version;
    if (sync_set_wanted(cluster, &plan->members, &wanted) || (settles && streaming >= newest->k))
        return "the synchronous standbys to be in effect";
    return pending_votes(cluster, &plan->members) ? "a vote to move" : NULL;
}

void pending_list(const struct cluster *cluster, const struct leader_plan *plan, char ret_lines[PENDING_SIZE])
{
    const struct report *primary = assessment_report(&plan->members, cluster->primary.node_id);
    size_t used = 0;

    ret_lines[0] = '\0';
    if (primary && (cluster->operation.kind != OPERATION_NONE || primary->pg_state != PG_PRIMARY ||
                    !primary->pg_answering || primary->trouble != TROUBLE_NONE))
        primary = NULL;
    for (const struct assessed *row = plan->members.members; row < plan->members.members + plan->members.count; row++) {
        const char *what = row->report && row->report->hello ? pending_of_member(cluster, row, primary) : NULL;
        if (what)
            used += text_print(ret_lines + used, PENDING_SIZE - used, "node \"%s\" %s\n", row->member->name, what);
    }
    const char *what = pending_of_cluster(cluster, plan, primary);
    if (what)
        (void)text_print(ret_lines + used, PENDING_SIZE - used, "%s\n", what);
}
