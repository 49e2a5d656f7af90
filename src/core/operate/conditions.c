/* conditions.c - see conditions.h. */
#include "core/operate/conditions.h"

#define RECONNECTS_US INT64_C(120000000) /* a standby without a stream for so long is not about to get one */
#define RETURN_MS 10000                  /* part of the timeout that is reserved for returning to the old primary */

/* The list that is being made, and the member that the next conditions are about. */
struct checks {
    const struct sight *sight;
    const struct cluster *cluster;
    struct conditions *conditions;
    const struct member *member;
    const struct report *report;
};

static void checks_turn_to(struct checks *checks, const struct member *member)
{
    checks->member = member;
    checks->report = member ? assessment_report(checks->sight->members, member->node_id) : NULL;
}

static struct condition *checks_add(struct checks *checks, enum condition_kind kind, bool met)
{
    struct conditions *conditions = checks->conditions;

    assert(conditions->count < ARRAY_LEN(conditions->list));
    struct condition *condition = &conditions->list[conditions->count++];
    *condition = (struct condition){ .kind = kind, .met = met, .member = checks->member, .report = checks->report };
    conditions->failed += !met;
    return condition;
}

static void checks_refuse_for(struct checks *checks, enum condition_kind kind, const struct problem *problem)
{
    if (problem)
        checks_add(checks, kind, false)->problem = problem;
}

static void checks_cluster(struct checks *checks, bool ends_pause)
{
    const struct cluster *cluster = checks->cluster;
    uint32_t reachable = 0;

    for (uint32_t i = 0; i < cluster->member_count; i++)
        reachable +=
            cluster->members[i].voter && assessment_report(checks->sight->members, cluster->members[i].node_id);
    checks_add(checks, CONDITION_LEADER, checks->sight->raft->leader_id != 0);
    checks_add(checks, CONDITION_MAJORITY, reachable >= cluster_majority(cluster))->figure = reachable;
    checks_add(checks, CONDITION_NO_OPERATION, cluster->operation.kind == OPERATION_NONE);
    checks_add(checks, CONDITION_NO_PAUSE, cluster->pause == PAUSE_OFF || ends_pause);
}

static void checks_primary(struct checks *checks, bool ends_pause)
{
    const struct sight *sight = checks->sight;
    const struct cluster *cluster = checks->cluster;
    const struct report *report = checks->report;
    bool own = checks->member->raft_id == sight->node->raft_id;

    checks_add(checks, CONDITION_ACTIVE, cluster->primary.phase == PRIMARY_ACTIVE && !cluster_fenced(cluster));
    checks_add(checks, CONDITION_REACHABLE, report != NULL);
    if (!report)
        return;
    /* A fault that spares open sessions may keep raftmgrd out. Status advises a switchover, which needs no session. */
    bool works = report->pg_answering || report->service.spared != 0;
    checks_add(checks, CONDITION_WRITES, report->pg_state == PG_PRIMARY && works && report->trouble == TROUBLE_NONE);
    if (ends_pause || cluster->pause != PAUSE_OFF)
        return; /* the primary gets a lease and an armed guard when the pause ends */
    checks_add(checks, CONDITION_LEASE,
               own ? lease_valid(&sight->node->lease, cluster, sight->now_us) : report->lease_valid);
    checks_add(checks, CONDITION_GUARD, report->guard_armed);
}

/* Whether the primary has a WAL sender for the target. */
static bool checks_is_attached(const struct checks *checks, const struct report *primary, struct lsn *ret_flushed)
{
    *ret_flushed = checks->report->end;
    for (uint32_t i = 0; primary && i < primary->walsender_count; i++) {
        if (primary->walsenders[i].node_id != checks->member->node_id)
            continue;
        /* A new WAL sender has no position yet. */
        if (primary->walsenders[i].flushed.at != 0)
            *ret_flushed = primary->walsenders[i].flushed;
        return primary->walsenders[i].streaming;
    }
    return false;
}

static void checks_lag(struct checks *checks, enum condition_kind kind, struct lsn end, struct lsn position)
{
    uint64_t behind = end.at > position.at ? end.at - position.at : 0;
    uint64_t most = kind == CONDITION_RECEIVED ? CONDITION_RECEIVE_BYTES_MAX : CONDITION_REPLAY_BYTES_MAX;

    checks_add(checks, kind, end.at != 0 && behind <= most)->figure = behind;
}

static void checks_data(struct checks *checks, const struct report *primary)
{
    const struct report *report = checks->report;
    struct directory_id directory = checks->member->directory;
    struct lsn end = primary ? primary->end : (struct lsn){ 0 };
    struct lsn flushed;

    bool attached = checks_is_attached(checks, primary, &flushed);
    checks_add(checks, CONDITION_STREAMS, report->following && report->receiver_streaming && attached);
    checks_add(checks, CONDITION_TIMELINE,
               report->timeline.no == checks->cluster->primary.timeline.no && !report->timeline_unknown);
    checks_lag(checks, CONDITION_RECEIVED, end, flushed);
    checks_lag(checks, CONDITION_REPLAYED, end, report->replayed);
    checks_refuse_for(checks, CONDITION_NO_PROBLEM, problems_obstacle(&report->problems));
    checks_refuse_for(checks, CONDITION_NO_PROBLEM, problems_find(&report->problems, PROBLEM_KIND_ROOM));
    checks_refuse_for(checks, CONDITION_NO_PROBLEM, problems_find(&report->problems, PROBLEM_KIND_UNARCHIVED));
    checks_add(checks, CONDITION_DIRECTORY, directory_is(report->directory, directory) && directory.no != 0);
}

static void checks_target(struct checks *checks, const struct report *primary)
{
    const struct report *report = checks->report;

    if (!checks_add(checks, CONDITION_ELIGIBLE, member_may_be_primary(checks->member) == VERDICT_READY)->met)
        return;
    checks_add(checks, CONDITION_REACHABLE, report && report->hello);
    if (!report || !report->hello)
        return;
    if (checks_add(checks, CONDITION_STANDBY,
                   report->pg_state == PG_STANDBY && report->pg_answering && !report->host_stops)
            ->met)
        checks_data(checks, primary);
    if (fitness_find_bar(report))
        checks_add(checks, CONDITION_FIT, false);
}

/* The old primary and the other standbys will stream from the target. Each of them has tried it (member/upstreams.c).
 */
static void checks_followers(struct checks *checks, const struct member *to)
{
    uint32_t failed_before = checks->conditions->failed;

    for (uint32_t i = 0; i < checks->cluster->member_count; i++) {
        checks_turn_to(checks, &checks->cluster->members[i]);
        if (checks->report)
            checks_refuse_for(checks, CONDITION_FOLLOWERS, problems_upstream(&checks->report->problems, to->node_id));
    }
    checks_turn_to(checks, NULL);
    if (checks->conditions->failed == failed_before)
        checks_add(checks, CONDITION_FOLLOWERS, true);
}

void conditions_check(const struct sight *sight, const struct member *to, bool ends_pause, struct conditions *ret)
{
    struct checks checks = { .sight = sight, .cluster = sight->applied, .conditions = ret };
    const struct member *from = cluster_member(checks.cluster, checks.cluster->primary.node_id);

    assert(from && from != to);
    ret->count = 0;
    ret->failed = 0;
    checks_cluster(&checks, ends_pause);
    checks_turn_to(&checks, from);
    checks_primary(&checks, ends_pause);
    const struct report *primary = checks.report;
    checks_turn_to(&checks, to);
    if (!to) {
        checks_add(&checks, CONDITION_TARGET, false);
        return;
    }
    checks_target(&checks, primary);
    checks_followers(&checks, to);
}

void conditions_accept_flaw(struct conditions *conditions)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < conditions->count; i++)
        if (conditions->list[i].kind != CONDITION_FIT)
            conditions->list[kept++] = conditions->list[i];
    conditions->failed -= conditions->count - kept;
    conditions->count = kept;
}

bool conditions_await_leader(const struct sight *sight)
{
    return sight->raft->leader_id == 0 && sight->leaderless_since_us != 0 &&
           sight_leaderless_us(sight) <= assess_current_us(sight->applied);
}

/* The trial connection has failed on its way, and no server has refused it. These are libpq's English words. */
static bool condition_shows_lost_connection(const struct problem *problem)
{
    static const char *const errors[] = { "timeout expired", "timed out", "closed the connection", "reset by peer" };

    for (size_t i = 0; i < ARRAY_LEN(errors); i++)
        if (strstr(problem->text, errors[i]))
            return true;
    return false;
}

static bool condition_depends_on_link(const struct sight *sight, const struct condition *condition)
{
    const bool of_primary = condition->member && condition->member->node_id == sight->applied->primary.node_id;

    switch (condition->kind) {
    case CONDITION_LEADER:
    case CONDITION_LEASE:
    case CONDITION_GUARD:
        return true;
    case CONDITION_REACHABLE:
        return of_primary || cluster_is_primary(sight->applied, sight->node->node_id);
    case CONDITION_MAJORITY:
        return cluster_is_primary(sight->applied, sight->node->node_id);
    case CONDITION_STREAMS:
        return condition->member && condition->report->following &&
               assessment_member(sight->members, condition->member->node_id)->detached_us < RECONNECTS_US &&
               !problems_named(&condition->report->problems, PROBLEM_STANDBY_WAL_GONE) &&
               !problems_named(&condition->report->problems, PROBLEM_STANDBY_PROCESS_STOPPED);
    case CONDITION_RECEIVED:
    case CONDITION_REPLAYED:
        return condition->figure == 0; /* the primary's position is not known */
    case CONDITION_FOLLOWERS:
        return of_primary && condition_shows_lost_connection(condition->problem);
    default:
        return false;
    }
}

bool conditions_await_link(const struct sight *sight, const struct conditions *conditions)
{
    if (conditions->failed == 0 || !assessment_loses_packets(sight->members, sight->applied->primary.node_id))
        return false;
    for (uint32_t i = 0; i < conditions->count; i++)
        if (!conditions->list[i].met && !condition_depends_on_link(sight, &conditions->list[i]))
            return false;
    return true;
}

struct command_switchover conditions_make_command(int32_t to, struct token token, int64_t timeout_ms)
{
    int64_t kept_ms = timeout_ms / 4 < RETURN_MS ? timeout_ms / 4 : RETURN_MS;

    return (struct command_switchover){ .node_id = to, .token = token, .timeout_ms = (uint32_t)(timeout_ms - kept_ms) };
}
