/*
 * switchover.c - makes a standby the primary without losing data (G5).
 *
 * The request first checks and reports each condition. It changes nothing before all conditions are met. After the
 * command is committed, the Raft leader and the two nodes complete the switchover without this request. The request
 * only reports the progress, and may end early without harm.
 */
#include "control/request.h"
#include "view/overview.h"

#define LAG_BYTES_MAX (16u << 20) /* one WAL segment, which a standby receives in a moment */
#define REPLAY_BYTES_MAX (64u << 20)
#define TRIALS_US 5000000 /* two connections that time out. After this, older results count */
#define RETURN_MS 10000   /* part of the timeout that is reserved for returning to the old primary */

enum switchover_step { SWITCHOVER_TRY, SWITCHOVER_CHECK, SWITCHOVER_PROPOSE, SWITCHOVER_RUN, SWITCHOVER_FOLLOW };
enum switchover_shown { SHOWN_NOTHING, SHOWN_OPEN, SHOWN_STOPPED, SHOWN_ELECTED };

struct switchover {
    char to[NAME_SIZE];          /* name or number; "": the best standby */
    char to_location[NAME_SIZE]; /* of this location; "": of any */
    bool dry_run;
    bool hurry;      /* the host shuts down: the last trial connections count */
    bool ends_pause; /* dry run: the client would end a pause first */
    enum switchover_step step;
    uint64_t trials; /* the round of trial connections that it has asked for */
    int64_t trials_until_us;
    int32_t from_id, to_id;
    struct token token;    /* the cluster's token before the switchover */
    uint64_t record_count; /* the records of that time: later ones tell what became of the switchover */
    enum switchover_shown shown;
    bool failover; /* a failover has taken over */
    int64_t stopped_us;
    int64_t promoted_us;
};

static const struct argument switchover_arguments[] = {
    { ARGUMENT(switchover, to, TEXT) },         { ARGUMENT(switchover, to_location, TEXT) },
    { ARGUMENT(switchover, dry_run, FLAG) },    { ARGUMENT(switchover, hurry, FLAG) },
    { ARGUMENT(switchover, ends_pause, FLAG) }, { .name = NULL },
};

/* -- checks ------------------------------------------------------------------------------------------------------- */

struct checks {
    struct request *request;
    const struct manager *manager;
    const struct cluster *cluster;
    const struct assessment *members;
    const struct member *from, *to;
    const struct report *primary, *target;
    bool ends_pause; /* a pause would end before the switchover */
    uint32_t failed;
};

static bool checks_tell(struct checks *checks, bool met, const char *yes, const char *no)
{
    request_tell(checks->request, met ? "INFO" : "ERROR", "%s", met ? yes : no);
    checks->failed += !met;
    return met;
}

static const char *checks_node_text(const struct member *member, char *text, size_t size)
{
    (void)snprintf(text, size, "node \"%s\" (ID: %d)", member->name, member->node_id);
    return text;
}

static void checks_cluster(struct checks *checks)
{
    const struct cluster *cluster = checks->cluster;
    uint32_t reachable = 0;
    char text[TEXT_SIZE];

    checks_tell(checks, manager_snapshot(checks->manager).raft->leader_id != 0, "the Raft group has a leader",
                "no Raft leader is known");
    for (uint32_t i = 0; i < cluster->member_count; i++)
        reachable += cluster->members[i].voter && assessment_report(checks->members, cluster->members[i].node_id);
    (void)snprintf(text, sizeof text, "%" PRIu32 " of %" PRIu32 " voters are reachable, %" PRIu32 " needed", reachable,
                   cluster_voters(cluster), cluster_majority(cluster));
    checks_tell(checks, reachable >= cluster_majority(cluster), text, text);
    const struct member *next = cluster_member(cluster, cluster->operation.to);
    (void)snprintf(text, sizeof text, "a %s%s%s is in progress: look at \"rmctl status\"",
                   cluster->operation.kind == OPERATION_SWITCHOVER ? "switchover" : "failover", next ? " to " : "",
                   next ? next->name : "");
    checks_tell(checks, cluster->operation.kind == OPERATION_NONE, "no other operation is in progress", text);
    checks_tell(checks, cluster->pause == PAUSE_OFF || checks->ends_pause,
                checks->ends_pause ? "failover is paused: the pause ends for the switchover" : "failover is not paused",
                "failover is paused: run \"rmctl unpause\"");
}

static void checks_primary(struct checks *checks)
{
    const struct report *report = checks->primary;
    const struct manager *manager = checks->manager;
    char name[TEXT_SIZE];
    char yes[2 * TEXT_SIZE];
    char no[2 * TEXT_SIZE];

    checks_node_text(checks->from, name, sizeof name);
    (void)snprintf(yes, sizeof yes, "%s is the active primary", name);
    (void)snprintf(no, sizeof no, "there is no active primary");
    checks_tell(checks, checks->cluster->primary.phase == PRIMARY_ACTIVE && !cluster_fenced(checks->cluster), yes, no);
    (void)snprintf(yes, sizeof yes, "the daemon of %s is reachable", name);
    (void)snprintf(no, sizeof no, "the daemon of %s is not reachable", name);
    if (!checks_tell(checks, report != NULL, yes, no))
        return;
    (void)snprintf(yes, sizeof yes, "its server accepts connections and writes");
    (void)snprintf(no, sizeof no, "its server has a problem: %s",
                   report->problems.count ? report->problems.list[0].text : report->waiting);
    checks_tell(checks, report->pg_state == PG_PRIMARY && report->pg_answering && report->trouble == TROUBLE_NONE, yes,
                no);
    const struct problem *archive = problems_find(&report->problems, PROBLEM_ARCHIVE);
    if (archive)
        checks_tell(checks, false, "", archive->text);
    if (checks->ends_pause)
        return; /* the primary gets a lease and an armed guard when the pause ends */
    bool own = checks->from->raft_id == manager_snapshot(manager).node->raft_id;
    bool leased = own ? lease_valid(&manager_snapshot(manager).node->lease, checks->cluster, checks->request->now_us)
                      : report->lease_valid;
    checks_tell(checks, leased, "its lease is valid", "it holds no valid lease");
    checks_tell(checks, report->guard_armed, "its guard is armed", "its guard is not armed");
}

/* Whether the primary has a WAL sender for the target. */
static bool checks_is_attached(const struct checks *checks, struct lsn *ret_flushed)
{
    const struct report *primary = checks->primary;

    *ret_flushed = checks->target->end;
    for (uint32_t i = 0; primary && i < primary->walsender_count; i++) {
        if (primary->walsenders[i].node_id != checks->to->node_id)
            continue;
        /* A new WAL sender has no position yet. */
        if (primary->walsenders[i].flushed.at != 0)
            *ret_flushed = primary->walsenders[i].flushed;
        return primary->walsenders[i].streaming;
    }
    return false;
}

static void checks_lag(struct checks *checks, const char *doing, struct lsn position, uint32_t bytes_max)
{
    uint64_t end = checks->primary ? checks->primary->end.at : 0;
    uint64_t behind = end > position.at ? end - position.at : 0;
    char text[TEXT_SIZE];

    (void)snprintf(text, sizeof text, "it is %" PRIu64 " bytes behind in %s (at most %u)", behind, doing, bytes_max);
    checks_tell(checks, end != 0 && behind <= bytes_max, text, text);
}

static void checks_data(struct checks *checks)
{
    const struct report *report = checks->target;
    struct lsn flushed;
    char text[2 * TEXT_SIZE];

    bool attached = checks_is_attached(checks, &flushed);
    checks_tell(checks, report->following && report->receiver_streaming && attached,
                "it streams from the primary, through its slot", "it does not stream from the primary");
    (void)snprintf(text, sizeof text, "it is on timeline %" PRIu32 ", the primary on timeline %" PRIu32,
                   report->timeline.no, checks->cluster->primary.timeline.no);
    checks_tell(checks, report->timeline.no == checks->cluster->primary.timeline.no && !report->timeline_unknown, text,
                text);
    checks_lag(checks, "receiving", flushed, LAG_BYTES_MAX);
    checks_lag(checks, "replaying", report->replayed, REPLAY_BYTES_MAX);
    const struct problem *obstacle = problems_obstacle(&report->problems);
    if (obstacle)
        checks_tell(checks, false, "", obstacle->text);
    const struct problem *room = problems_find(&report->problems, PROBLEM_ROOM);
    if (room)
        checks_tell(checks, false, "", room->text);
    checks_tell(checks, directory_is(report->directory, checks->to->directory) && checks->to->directory.no != 0,
                "its data directory is the one that the cluster knows", verdict_text(VERDICT_DIRECTORY));
}

static void checks_target(struct checks *checks)
{
    const struct member *to = checks->to;
    enum verdict verdict = member_may_be_primary(to);
    char name[TEXT_SIZE];
    char yes[2 * TEXT_SIZE];
    char no[2 * TEXT_SIZE];

    checks_node_text(to, name, sizeof name);
    (void)snprintf(yes, sizeof yes, "%s is a registered standby", name);
    (void)snprintf(no, sizeof no, "%s cannot become primary: %s%s", name, verdict == VERDICT_DELAYED ? "" : "it ",
                   verdict_text(verdict));
    if (!checks_tell(checks, verdict == VERDICT_READY, yes, no))
        return;
    (void)snprintf(yes, sizeof yes, "the daemon of %s is reachable", name);
    (void)snprintf(no, sizeof no, "the daemon of %s is not reachable", name);
    if (!checks_tell(checks, checks->target && checks->target->hello, yes, no))
        return;
    (void)snprintf(no, sizeof no, "its server has a problem: %s",
                   checks->target->problems.count ? checks->target->problems.list[0].text : checks->target->waiting);
    if (checks_tell(checks, checks->target->pg_state == PG_STANDBY && checks->target->pg_answering,
                    "its server is a standby and accepts connections", no))
        checks_data(checks);
}

/* The old primary and the other standbys will stream from the target. Each of them has tried it (member/upstreams.c).
 */
static void checks_followers(struct checks *checks)
{
    const struct cluster *cluster = checks->cluster;
    char no[2 * TEXT_SIZE];
    uint32_t refused = 0;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct report *report = assessment_report(checks->members, cluster->members[i].node_id);
        const struct problem *problem = report ? problems_upstream(&report->problems, checks->to->node_id) : NULL;
        if (!problem)
            continue;
        (void)snprintf(no, sizeof no, "%s %s", cluster->members[i].name, problem->text);
        checks_tell(checks, false, "", no);
        refused++;
    }
    if (refused == 0)
        checks_tell(checks, true, "no node has failed to connect to it for replication", "");
}

/* The other standbys follow the new primary as soon as they can. The switchover does not depend on them. */
static void checks_warn_of_others(const struct checks *checks)
{
    const struct cluster *cluster = checks->cluster;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *member = &cluster->members[i];
        if (member != checks->from && member != checks->to && member->kind == NODE_DATA &&
            !assessment_report(checks->members, member->node_id))
            request_tell(checks->request, "WARNING",
                         "node \"%s\" (ID: %d) is not reachable: it follows the new primary when it is back",
                         member->name, member->node_id);
    }
}

/* The old primary pauses the clients of a PgBouncer, and the new one leads them to itself. */
static void checks_warn_of_poolers(const struct checks *checks)
{
    const struct report *reports[] = { checks->primary, checks->target };

    for (size_t i = 0; i < ARRAY_LEN(reports); i++)
        for (uint32_t j = 0; reports[i] && j < reports[i]->problems.count; j++)
            if (reports[i]->problems.list[j].kind == PROBLEM_POOLER)
                request_tell(checks->request, "WARNING", "clients may get errors. Node \"%s\" has a problem with %s",
                             (i == 0 ? checks->from : checks->to)->name, reports[i]->problems.list[j].text);
}

/* Tells why the nodes of this location cannot become primary. */
static void switchover_tell_obstacles(struct request *request, const struct overview *overview, const char *location)
{
    for (uint32_t i = 0; i < overview->candidate_count; i++) {
        const struct overview_candidate *row = &overview->candidates[i];
        const struct member *member = cluster_member(overview->cluster, row->node_id);
        if (row->why && strcmp(member->location, location) == 0)
            request_tell(request, "ERROR", "node \"%s\" (ID: %d) %s", member->name, member->node_id, row->why);
    }
}

/* A script may ask again after the primary has moved: a second switchover would interrupt the clients for nothing.
 * False: the request is refused. */
static bool switchover_check_location(struct request *request, const char *location)
{
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    const struct member *primary = cluster_member(cluster, cluster->primary.node_id);
    bool known = false;

    for (uint32_t i = 0; i < cluster->member_count; i++)
        known = known || strcmp(cluster->members[i].location, location) == 0;
    if (!known)
        request_refuse(request, ERR_NOT_FOUND, "\"rmctl cluster show\" lists the locations",
                       "no node has the location '%s'", location);
    else if (primary && strcmp(primary->location, location) == 0)
        request_refuse(request, ERR_REFUSED, "for another node of that location, name it with --to",
                       "the primary \"%s\" is at location '%s' already", primary->name, location);
    return request->open;
}

/* The standby that would be elected if the primary were lost now: the one that `rmctl status` names. With to_location:
 * the first one there. NULL: none, or the request is refused. */
static const struct member *switchover_find_next(struct request *request)
{
    const struct switchover *switchover = request->task;
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    const char *location = switchover->to_location[0] ? switchover->to_location : NULL;
    struct status_facts facts;
    struct overview overview;

    if (location && !switchover_check_location(request, location))
        return NULL;
    request->control->facts(request->control->ctx, request->now_us, &facts);
    overview_make(&facts, &overview);
    const struct member *next = cluster_member(cluster, overview_next_primary(&overview, location));
    if (location && !next) {
        switchover_tell_obstacles(request, &overview, location);
        request_refuse(request, ERR_REFUSED, "\"rmctl status\" shows the state of all nodes",
                       "no standby at location '%s' could become primary", location);
    }
    return next;
}

/* The standby that shall become primary. NULL: none, or the request is refused. */
static const struct member *switchover_find_target(struct request *request)
{
    const struct switchover *switchover = request->task;

    if (!switchover->to[0])
        return switchover_find_next(request);
    const struct member *target = request_find_node(request, switchover->to);
    if (!target)
        request_refuse(request, ERR_NOT_FOUND, "\"rmctl cluster show\" lists the nodes", "there is no node '%s'",
                       switchover->to);
    return target;
}

static void checks_run(struct checks *checks)
{
    checks_cluster(checks);
    checks->primary = assessment_report(checks->members, checks->from->node_id);
    checks_primary(checks);
    if (!checks->to) {
        checks_tell(checks, false, "", "no standby could become primary: \"rmctl status\" says why");
        return;
    }
    checks->target = assessment_report(checks->members, checks->to->node_id);
    checks_target(checks);
    checks_followers(checks);
    checks_warn_of_others(checks);
    checks_warn_of_poolers(checks);
}

/* -- steps -------------------------------------------------------------------------------------------------------- */

/* pg_hba.conf may have changed a moment ago. So the nodes try their replication connections before the checks. */
static void switchover_try(struct request *request)
{
    struct switchover *switchover = request->task;
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    bool done = true;

    if (switchover->trials_until_us == 0 && !switchover->hurry) {
        int64_t share_us = (int64_t)request->timeout_ms * 1000 / 8;
        switchover->trials_until_us = request->now_us + (share_us < TRIALS_US ? share_us : TRIALS_US);
        switchover->trials = manager_ask_for_trials(request->control->manager);
        request->control->wake(request->control->ctx);
    }
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct report *report = request_report(request, cluster->members[i].node_id);
        if (cluster->members[i].kind == NODE_DATA && report && report->hello &&
            report->trials_done < switchover->trials)
            done = false;
    }
    if (done || cluster->operation.kind != OPERATION_NONE || request->now_us >= switchover->trials_until_us)
        switchover->step = SWITCHOVER_CHECK;
    else
        request_wait(request, "the nodes to try their replication connections");
}

/* A healthy cluster has no Raft leader for a moment when one member hands that role to another. */
static bool switchover_awaits_leader(struct request *request)
{
    const struct manager *manager = request->control->manager;
    int64_t since_us = manager_snapshot(manager).leaderless_since_us;

    if (manager_snapshot(manager).raft->leader_id != 0 || since_us == 0 ||
        request->now_us - since_us > assess_current_us(manager_snapshot(manager).cluster))
        return false;
    request_wait(request, "the election of a Raft leader");
    return true;
}

static void switchover_check(struct request *request)
{
    struct switchover *switchover = request->task;
    const struct manager *manager = request->control->manager;
    const struct cluster *cluster = manager_snapshot(manager).cluster;
    struct checks checks = {
        .request = request, .manager = manager, .cluster = cluster, .members = manager_snapshot(manager).members
    };

    checks.ends_pause = switchover->dry_run && switchover->ends_pause && cluster->pause == PAUSE_ON;
    checks.from = cluster_member(cluster, cluster->primary.node_id);
    if (!checks.from) {
        request_refuse(request, ERR_REFUSED, NULL, "the cluster has no primary to switch over from");
        return;
    }
    checks.to = switchover_find_target(request);
    if (!request->open)
        return;
    if (checks.to == checks.from) {
        request_refuse(request, ERR_SWITCHOVER, "\"--to NAME\" names the standby that shall become primary",
                       "node \"%s\" (ID: %d) is the primary already", checks.to->name, checks.to->node_id);
        return;
    }
    checks_run(&checks);
    if (checks.failed) {
        request_refuse(request, ERR_REFUSED, "solve the problems above, then try again",
                       "the switchover was not started, because %" PRIu32 " of its conditions are not met",
                       checks.failed);
        return;
    }
    switchover->from_id = checks.from->node_id;
    switchover->to_id = checks.to->node_id;
    switchover->token = cluster->token;
    switchover->record_count = cluster->record_count;
    switchover->step = SWITCHOVER_PROPOSE;
    if (switchover->dry_run)
        request_answer(request, json_pack("{s:o, s:o}", "from", request_node_json(request, switchover->from_id), "to",
                                          request_node_json(request, switchover->to_id)));
}

/* The first record of this event since the checks, under the same token; NULL: there is none. */
static const struct record *switchover_find_record(const struct switchover *switchover, const struct cluster *cluster,
                                                   const char *event)
{
    uint64_t oldest = cluster->record_count > RECORDS_MAX ? cluster->record_count - RECORDS_MAX : 0;

    for (uint64_t i = switchover->record_count > oldest ? switchover->record_count : oldest; i < cluster->record_count;
         i++) {
        const struct record *record = &cluster->records[i % RECORDS_MAX];
        if (token_is(record->token, switchover->token) && strcmp(record->event, event) == 0)
            return record;
    }
    return NULL;
}

static void switchover_propose(struct request *request)
{
    struct switchover *switchover = request->task;
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    /* The switchover may have ended already, which only the history shows. */
    const struct record *committed = switchover_find_record(switchover, cluster, "raftmgr_switchover");
    int32_t committed_to = committed ? committed->node_id : 0;
    int64_t kept_ms = request->timeout_ms / 4 < RETURN_MS ? request->timeout_ms / 4 : RETURN_MS;

    if (committed_to == switchover->to_id) {
        switchover->step = SWITCHOVER_RUN;
        return;
    }
    if (committed_to != 0) {
        const struct member *other = cluster_member(cluster, committed_to);
        request_refuse(request, ERR_REFUSED, "wait until it has ended: \"rmctl status\" shows it",
                       "another switchover began first, to node \"%s\" (ID: %d); yours was not started",
                       other ? other->name : "", committed_to);
        return;
    }
    struct command command = {
        .kind = COMMAND_SWITCHOVER,
        .switchover = { .node_id = switchover->to_id,
                        .token = switchover->token,
                        .timeout_ms = (uint32_t)(request->timeout_ms - kept_ms) },
    };
    request_wait(request, "the switchover to be committed");
    (void)request_propose(request, &command);
}

/* Reports each stage once, and measures the outage. */
static void switchover_watch(struct request *request)
{
    struct switchover *switchover = request->task;
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    const struct report *old = request_report(request, switchover->from_id);
    const struct member *from = cluster_member(cluster, switchover->from_id);
    const struct member *to = cluster_member(cluster, cluster->primary.node_id);
    bool elected = cluster->primary.phase == PRIMARY_ELECTED && !token_is(cluster->primary.token, switchover->token);

    if (switchover->shown < SHOWN_OPEN) {
        switchover->shown = SHOWN_OPEN;
        request_tell(request, "NOTICE", "node \"%s\" writes a checkpoint and stops", from ? from->name : "");
        request_wait(request, "the old primary to stop and the target to receive its last record");
    }
    if (switchover->shown < SHOWN_STOPPED && old && (old->acting == ACT_STOP || old->pg_state != PG_PRIMARY)) {
        switchover->shown = SHOWN_STOPPED;
        switchover->stopped_us = request->now_us;
    }
    if (switchover->shown < SHOWN_ELECTED && elected) {
        switchover->shown = SHOWN_ELECTED;
        request_tell(request, "NOTICE", "node \"%s\" is elected under token %" PRIu64 " and promotes",
                     to ? to->name : "", cluster->primary.token.no);
        request_wait(request, "the promotion");
    }
    switchover->failover = switchover->failover || cluster->operation.kind == OPERATION_FAILOVER;
}

static void switchover_run(struct request *request)
{
    struct switchover *switchover = request->task;
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    const struct primary *primary = &cluster->primary;
    const struct member *now = cluster_member(cluster, primary->node_id);
    const char *name = now ? now->name : "";
    const struct record *refused = switchover_find_record(switchover, cluster, "raftmgr_call_off");

    switchover_watch(request);
    if (cluster->operation.kind != OPERATION_NONE || primary->phase != PRIMARY_ACTIVE)
        return;
    if (switchover->failover) {
        request_refuse(request, ERR_SWITCHOVER, "look at \"rmctl status\" and \"rmctl cluster event\"",
                       "a failover has taken over: node \"%s\" is primary under token %" PRIu64, name,
                       primary->token.no);
    } else if (refused) {
        request_refuse(request, ERR_REFUSED, "the server was not stopped: solve the problem, then try again", "%s",
                       refused->text);
    } else if (primary->node_id != switchover->to_id) {
        request_refuse(request, ERR_SWITCHOVER, "look at \"rmctl cluster event\" and at the daemons' logs",
                       "the target did not take over in time, so node \"%s\" stays primary (token %" PRIu64 ")", name,
                       primary->token.no);
    } else {
        switchover->promoted_us = request->now_us;
        switchover->step = SWITCHOVER_FOLLOW;
        request_wait(request, "the old primary to come back as a standby");
    }
}

/* The target is primary. Waits until the old primary streams from it. */
static void switchover_follow(struct request *request)
{
    const struct switchover *switchover = request->task;
    const struct primary *primary = &manager_snapshot(request->control->manager).cluster->primary;
    const struct report *old = request_report(request, switchover->from_id);

    if (old && old->pg_state == PG_STANDBY && old->following && old->receiver_streaming) {
        json_t *result = json_pack("{s:o, s:o, s:I, s:I}", "from", request_node_json(request, switchover->from_id),
                                   "to", request_node_json(request, switchover->to_id), "token",
                                   (json_int_t)primary->token.no, "timeline", (json_int_t)primary->timeline.no);
        if (switchover->stopped_us != 0)
            (void)json_object_set_new(result, "outage_ms",
                                      json_integer((switchover->promoted_us - switchover->stopped_us) / 1000));
        request_answer(request, result);
        return;
    }
    if (old)
        request_wait(request, "the old primary to stream from the new one; %s", old->waiting);
    if (request_is_late(request))
        request_refuse(request, ERR_INCOMPLETE, "raftmgrd keeps trying; \"rmctl status\" shows the progress",
                       "the switchover succeeded, but the old primary is not a streaming standby yet; it waits for %s",
                       request->waits);
}

static void switchover_step(struct request *request)
{
    const struct switchover *switchover = request->task;

    if (!request_knows_cluster(request))
        return;
    if (switchover->step == SWITCHOVER_TRY)
        switchover_try(request);
    if (switchover->step == SWITCHOVER_CHECK && !switchover_awaits_leader(request))
        switchover_check(request);
    if (request->open && switchover->step == SWITCHOVER_PROPOSE)
        switchover_propose(request);
    if (request->open && switchover->step == SWITCHOVER_RUN)
        switchover_run(request);
    if (request->open && switchover->step == SWITCHOVER_FOLLOW)
        switchover_follow(request);
}

const struct request_kind requests_switchover[] = {
    { .name = "switchover",
      .timeout_ms = REQUEST_LONG_MS,
      .arguments = switchover_arguments,
      .task_size = sizeof(struct switchover),
      .step = switchover_step },
    { .name = NULL },
};
