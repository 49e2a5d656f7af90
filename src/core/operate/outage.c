/* outage.c - see outage.h. */
#include "core/operate/outage.h"

#include "core/operate/offers.h"
#include "core/operate/replace.h"
#include "core/operate/survivor.h"
#include "core/operate/verdict.h"

static struct wait outage_read_report(const struct sight *sight, const struct member *member)
{
    const struct report *report = sight_recent(sight, member);

    if (!report)
        return (struct wait){ .kind = WAIT_NONE };
    if (report->contact.held_up)
        return (struct wait){ .kind = WAIT_DAEMON_HELD };
    int64_t sent_us = sight->now_us - sight->peers[member - sight->cluster->members].age_us;
    return (struct wait){ wait_find(report->wait.name),
                          report->wait.left_ms != 0 ? sent_us + report->wait.left_ms * INT64_C(1000) : 0 };
}

/*
 * With durability = strict, the standbys' own reports can show that too few of them receive WAL. A standby that does
 * not report, or cannot ask its server, may still confirm commits.
 */
static bool outage_lacks_standbys(const struct sight *sight)
{
    const struct cluster *cluster = sight->cluster;
    const struct requirement *newest = cluster_requirement(cluster);
    uint32_t possible = 0;

    if (!newest || cluster->policy.durability != DURABILITY_STRICT)
        return false;
    for (const struct member *member = cluster->members; member < cluster->members + cluster->member_count; member++) {
        const struct report *report = sight_recent(sight, member);
        possible += requirement_names(newest, member->directory) &&
                    (!report || report->pg_state == PG_UNKNOWN || report->pg_from_files || report->receiver_streaming ||
                     report->acting == ACT_RECEIVE);
    }
    return possible < newest->k;
}

/* The Raft leader's wait comes first, because it acts on it. Otherwise the primary knows best what holds it up. */
static struct wait outage_find_wait(const struct sight *sight, const struct leader_plan *plan)
{
    const struct cluster *cluster = sight->cluster;
    const struct member *primary = cluster_member(cluster, cluster->primary.node_id);
    const struct report *report = sight_recent(sight, primary);
    struct wait wait = plan->wait.kind != WAIT_NONE ? plan->wait : (struct wait){ .kind = wait_of_why(plan->why) };

    if (cluster->operation.kind == OPERATION_NONE && replace_is_needless(sight)) {
        enum wait_kind own = outage_read_report(sight, primary).kind;
        bool closed = report && report->service.spared & (HINDERED(NETWORK) | HINDERED(SESSION) | HINDERED(LOGIN));
        if (!closed && (verdict_on_writes(sight).writes || wait_row(own)->way != WAY_PROMOTE))
            return (struct wait){ .kind = WAIT_NONE };
        return (struct wait){ .kind = cluster->pause == PAUSE_ON ? WAIT_PAUSED : WAIT_SOME_COMMIT };
    }
    if (survivor_is_cut_off(sight))
        return (struct wait){ .kind = survivor_find_informed(sight) ? WAIT_LEADER_UNHEARD : WAIT_NO_MAJORITY };
    if (cluster->operation.kind != OPERATION_NONE || wait.kind == WAIT_ALONE)
        return wait;
    /* The real Raft leader may well reach the primary. */
    if (wait.kind == WAIT_PRIMARY_UNREACHED && !sight->raft->leader && !report)
        wait = (struct wait){ .kind = outage_lacks_standbys(sight) ? WAIT_STRICT : WAIT_NONE };
    if (wait.kind == WAIT_NONE)
        wait = outage_read_report(sight, primary);
    if (cluster->pause == PAUSE_ON && (!report || wait_row(wait.kind)->way == WAY_PROMOTE))
        return (struct wait){ .kind = WAIT_PAUSED };
    if (wait.kind == WAIT_STRICT && cluster->policy.durability != DURABILITY_STRICT)
        return (struct wait){ .kind = WAIT_UNCONFIRMED }; /* the report is older than the change of the setting */
    if (wait.kind == WAIT_HOST_FAULT && !plan->replaceable)
        return (struct wait){ .kind = WAIT_NO_SUCCESSOR };
    return wait;
}

static struct outage_wait outage_make(struct wait wait, const struct member *about)
{
    const struct wait_row *row = wait_row(wait.kind);
    /* These have a deadline, but it brings back no working primary. */
    bool futile = wait.kind == WAIT_DAEMON_SILENT_ALONE || wait.kind == WAIT_NOMINEE_BEHIND;

    return (struct outage_wait){
        .wait = wait, .about = about, .way = row->way, .needs_operator = row->base == WAIT_BY_OPERATOR || futile
    };
}

/* Takes the command away unless status may print it, and names the host that it needs. */
static struct outage_wait outage_check_way(const struct sight *sight, struct outage_wait outage)
{
    const struct member *subject = outage.way == WAY_SWITCHOVER ? outage.run_on : outage.about;
    char command[TEXT_SIZE];

    if (outage.way == WAY_NONE)
        return outage;
    wait_describe_command(outage.way, subject ? subject->name : "", command, sizeof command);
    const struct offer_verdict verdict =
        offer_judge(sight, &(struct offer){ .command = command, .run_on = outage.run_on });
    outage.way = verdict.obstacle ? WAY_NONE : outage.way;
    outage.run_on = verdict.run_on;
    return outage;
}

struct outage_wait outage_find(const struct sight *sight, const struct leader_plan *plan)
{
    const struct cluster *cluster = sight->cluster;
    struct outage_wait outage =
        outage_make(outage_find_wait(sight, plan), cluster_member(cluster, cluster->primary.node_id));

    if (outage.way == WAY_START_ALONE)
        outage.run_on = cluster_member(cluster, sight->node->node_id);
    if (outage.way == WAY_SWITCHOVER) {
        outage.run_on = replace_find_successor(sight, plan);
        if (!outage.run_on)
            outage.way = WAY_NONE;
    }
    if (outage.way == WAY_PROMOTE) {
        outage.run_on = replace_find_successor(sight, plan);
        if (!outage.run_on)
            outage.way = WAY_NONE;
        /* A standby whose own disk fails is no reason to stop the primary. */
        if (outage.run_on && !cluster_fenced(cluster) && !assess_is_fit(sight_recent(sight, outage.run_on)))
            outage.way = WAY_NONE;
    }
    return outage_check_way(sight, outage);
}

/* A standby's reason says what raftmgrd is doing. Its problem also says whether that can still succeed. */
static struct wait outage_qualify_standby(struct wait wait, enum problem_name problem)
{
    if (problem_row(problem)->offer == OFFER_REINIT)
        return (struct wait){ .kind = WAIT_STANDBY_UNUSABLE };
    if (problem == PROBLEM_STANDBY_KEEPS_DATA)
        return (struct wait){ .kind = WAIT_STANDBY_KEEPS };
    if (wait.kind <= WAIT_STANDBY_UNUSABLE && (problem == PROBLEM_STANDBY_BLOCKED || problem == PROBLEM_REBUILD_FAILED))
        return (struct wait){ .kind = WAIT_STANDBY_FAILS };
    return wait.kind == WAIT_STANDBY_UNUSABLE && problem == PROBLEM_STANDBY_REJOINING
               ? (struct wait){ .kind = WAIT_NONE }
               : wait;
}

struct outage_wait outage_find_standby(const struct sight *sight, const struct member *member)
{
    struct wait wait = outage_read_report(sight, member);

    if (sight->cluster->operation.kind != OPERATION_NONE || wait.kind < WAIT_STANDBY_STARTS ||
        member->node_id == sight->cluster->primary.node_id)
        return outage_make((struct wait){ .kind = WAIT_NONE }, member);
    enum problem_name problem = sight_recent(sight, member)->no_stream;
    struct outage_wait outage = outage_make(outage_qualify_standby(wait, problem), member);
    if (problem_row(problem)->offer != OFFER_REINIT)
        outage.way = WAY_NONE;
    return outage_check_way(sight, outage);
}
