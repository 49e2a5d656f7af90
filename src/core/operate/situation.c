/* situation.c - see situation.h. */
#include "core/operate/situation.h"

#include "core/assess/lag_limit.h"
#include "core/assess/writer.h"
#include "core/log/generation.h"

bool situation_is_open(const struct cluster *cluster)
{
    return cluster->operation.kind == OPERATION_FAILOVER && cluster_fenced(cluster);
}

struct situation situation_find(const struct sight *sight, const struct leader_plan *plan)
{
    return situation_find_for(sight, plan, 0);
}

struct situation situation_find_for(const struct sight *sight, const struct leader_plan *plan, int32_t chosen)
{
    const struct cluster *cluster = sight->applied;
    struct situation situation = { .sight = sight, .cluster = cluster, .plan = plan };

    assert(situation_is_open(cluster));
    situation.from = cluster_member(cluster, cluster->primary.node_id);
    /* The operator wants to go on without the old primary, although it has reported. */
    struct assessment members = plan->members;
    if (plan->wait.kind == WAIT_NOMINEE_BEHIND)
        members.members[situation.from - cluster->members].report = NULL;
    situation.best =
        cluster_member(cluster, ranking_most_advanced(cluster, &members, chosen, &situation.timeline, &situation.lsn));
    if (situation.best) {
        const struct report *report = members.members[situation.best - cluster->members].report;
        const struct wal_held wal = { .timeline = situation.timeline, .end = situation.lsn };
        situation.undoes_restore =
            generation_gave_up(cluster, situation.best, situation.best->directory, &report->history, wal);
    }
    return situation;
}

/* The member may hold acknowledged commits: a requirement names it, or it is the old primary. */
static bool situation_needs(const struct situation *situation, const struct member *member)
{
    return member == situation->from || cluster_requires(situation->cluster, member);
}

bool situation_misses(const struct situation *situation, const struct member *member)
{
    enum verdict verdict = situation->plan->ranking.verdicts[member - situation->cluster->members];
    bool counts = verdict == VERDICT_READY || verdict == VERDICT_REPLACED || verdict == VERDICT_WINNER ||
                  verdict == VERDICT_BEHIND;

    if (situation->plan->wait.kind == WAIT_NOMINEE_BEHIND && member == situation->from)
        return true;
    return member->kind == NODE_DATA && situation->plan->ranked && situation_needs(situation, member) && !counts;
}

struct lsn situation_last_known(const struct situation *situation)
{
    const struct cluster *cluster = situation->cluster;
    struct lsn known = { 0 };

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct report *report = situation->sight->peers[i].report;
        if (!report)
            continue;
        if (token_is(report->reported_lsn.token, cluster->primary.token) && report->reported_lsn.lsn.at != LAG_BLIND)
            known = lsn_max(known, report->reported_lsn.lsn);
        if (situation_misses(situation, &cluster->members[i]) && report->timeline.no == cluster->primary.timeline.no)
            known = lsn_max(known, report->end);
    }
    return known;
}

static enum override_obstacle situation_may_lose(const struct situation *situation, enum command_kind kind,
                                                 const struct member *target)
{
    if (situation->plan->why == WHY_WRITER_LIVE)
        return OVERRIDE_WRITER;
    if (situation->plan->ranking.covered)
        return OVERRIDE_COVERED;
    /* With fence_wait = none the failover does not wait for the lease, but a missing standby may still confirm. */
    if (!writer_has_stopped(situation->cluster, &situation->plan->members))
        return OVERRIDE_WRITER;
    if (!situation->best)
        return OVERRIDE_NO_DATA;
    if (kind == COMMAND_WRITE_OFF && !situation_misses(situation, target) && situation_needs(situation, target))
        return OVERRIDE_REPORTED;
    return OVERRIDE_POSSIBLE;
}

static enum override_obstacle situation_may_be_off(const struct situation *situation, const struct member *target)
{
    if (target != situation->from)
        return OVERRIDE_OTHER_HOST;
    if (sight_recent(situation->sight, target))
        return OVERRIDE_HOST_ANSWERS;
    return situation->plan->why == WHY_WRITER_LIVE ? OVERRIDE_POSSIBLE : OVERRIDE_NOT_AWAITED;
}

enum override_obstacle situation_override(const struct situation *situation, enum command_kind kind,
                                          const struct member *target, struct command *ret_command)
{
    const struct cluster *cluster = situation->cluster;

    assert(kind == COMMAND_ACCEPT_LOSS || (target && (kind == COMMAND_WRITE_OFF || kind == COMMAND_HOST_OFF)));
    enum override_obstacle obstacle = kind == COMMAND_HOST_OFF ? situation_may_be_off(situation, target)
                                                               : situation_may_lose(situation, kind, target);
    if (obstacle != OVERRIDE_POSSIBLE)
        return obstacle;
    const struct member *about = kind == COMMAND_ACCEPT_LOSS ? situation->best : target;
    memset(ret_command, 0, sizeof *ret_command);
    ret_command->kind = kind;
    if (kind == COMMAND_HOST_OFF)
        ret_command->host_off = (struct command_host_off){ about->node_id, cluster->token, about->start_no };
    else
        ret_command->override = (struct command_override){ .node_id = about->node_id,
                                                           .directory = about->directory,
                                                           .token = cluster->token,
                                                           .requirement_version = cluster->requirement_version,
                                                           .timeline = situation->timeline,
                                                           .position = situation->lsn };
    return OVERRIDE_POSSIBLE;
}
