/*
 * switchover.c - makes a standby the primary without losing data (G5).
 *
 * The request first checks and reports each condition. It changes nothing before all conditions are met. After the
 * command is committed, the Raft leader and the two nodes complete the switchover without this request. The request
 * only reports the progress, and may end early without harm.
 */
#include "control/switchover.h"
#include "base/shell.h"

#include <stdlib.h>

#include "base/path.h"
#include "control/unfit.h"
#include "core/leader/outage.h"
#include "core/node/report/wal_report.h"
#include "view/notes.h"
#include "view/overview.h"

#define TRIALS_US 5000000        /* two connections that time out. After this, older results count */
#define STALE_COPY_US 6000000    /* a standby wakes its copying process within 3 s, and then reports */
#define CONFIRMED_US 1000000     /* for the report that ends the outage */
#define LOSSY_FOLLOW_US 10000000 /* for an old primary that loses packets, until it streams */
#define HELD_UP_US 5000000       /* a daemon without a turn for so long has missed the stages of the outage */

enum switchover_step {
    SWITCHOVER_TRY,
    SWITCHOVER_CHECK,
    SWITCHOVER_WARM,
    SWITCHOVER_PROPOSE,
    SWITCHOVER_RUN,
    SWITCHOVER_FOLLOW
};
enum switchover_shown { SHOWN_NOTHING, SHOWN_OPEN, SHOWN_ELECTED };

struct switchover {
    char to[NAME_SIZE];          /* name or number; "": the best standby */
    char to_location[NAME_SIZE]; /* of this location; "": of any */
    char accept[NAME_SIZE];      /* losses, with commas */
    uint32_t accepted;           /* these and the cluster's */
    char confirm[NAME_SIZE];     /* the code that accepts a target that may give wrong results; "": not given */
    bool dry_run;
    bool hurry;      /* the host shuts down: the last trial connections count */
    bool ends_pause; /* dry run: the client would end a pause first */
    enum switchover_step step;
    uint64_t trials; /* the round of trial connections that it has asked for */
    int64_t trials_until_us;
    bool awaited; /* the copies of slots, or a lossy link */
    int32_t warm_timeout_s;
    struct switchover_warmth warmth;
    int32_t from_id, to_id;
    struct token token;    /* the cluster's token before the switchover */
    uint64_t record_count; /* the records of that time: later ones tell what became of the switchover */
    enum switchover_shown shown;
    bool failover; /* a failover has taken over */
    bool crashed;  /* the old primary has not shut down cleanly */
    uint64_t held_no, target_held_no;
    bool held_up;
    int64_t turned_us;
    int64_t served_us;   /* when the old primary was last seen to serve */
    int64_t promoted_us; /* when the new one was first seen to serve */
    int64_t followed_us; /* when the old primary was first seen to stream */
};

static const struct argument switchover_arguments[] = {
    { ARGUMENT(switchover, to, TEXT) },
    { ARGUMENT(switchover, to_location, TEXT) },
    { ARGUMENT(switchover, dry_run, FLAG) },
    { ARGUMENT(switchover, hurry, FLAG) },
    { ARGUMENT(switchover, ends_pause, FLAG) },
    { ARGUMENT(switchover, accept, TEXT) },
    { ARGUMENT(switchover, confirm, TEXT) },
    { ARGUMENT(switchover, warm_timeout_s, NUMBER) },
    { .name = NULL },
};

/* -- checks ------------------------------------------------------------------------------------------------------- */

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
        request_refuse(request, ERR_REFUSED, "for another node of that location, specify it with --to",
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
    struct overview overview;

    if (location && !switchover_check_location(request, location))
        return NULL;
    const struct status_facts facts = request_facts(request);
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

    if (switchover->to_id != 0) /* it has warmed its cache */
        return cluster_member(manager_snapshot(request->control->manager).cluster, switchover->to_id);
    if (!switchover->to[0])
        return switchover_find_next(request);
    const struct member *target = request_find_node(request, switchover->to);
    if (!target)
        request_refuse_node(request, switchover->to);
    return target;
}

/* -- steps -------------------------------------------------------------------------------------------------------- */

/* pg_hba.conf may have changed a moment ago. So the nodes try their replication connections, and read their traits,
 * before the checks. */
static void switchover_try(struct request *request)
{
    struct switchover *switchover = request->task;
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    bool done = true;

    if (!switchover_read_accepted(request, switchover->accept, &switchover->accepted))
        return;
    if (switchover->trials_until_us == 0 && !switchover->hurry) {
        int64_t share_us = (int64_t)request->timeout_ms * 1000 / 8;
        switchover->trials_until_us = request->now_us + (share_us < TRIALS_US ? share_us : TRIALS_US);
        switchover->trials = manager_ask_for_trials(request->control->manager);
        request->control->wake(request->control->ctx);
    }
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct report *report = request_report(request, cluster->members[i].node_id);
        if (cluster->members[i].kind == NODE_DATA && report && report->hello &&
            (report->trials_done < switchover->trials ||
             (report->traits.surveys && report->traits.round < switchover->trials)))
            done = false;
    }
    if (!done && cluster->operation.kind == OPERATION_NONE && request->now_us < switchover->trials_until_us)
        request_wait(request, "the nodes to try their replication connections");
    else if (cluster->operation.kind != OPERATION_NONE ||
             !switchover_awaits_search(request, switchover->trials, switchover->accepted))
        switchover->step = SWITCHOVER_CHECK;
}

/*
 * Waits for the target's copies of logical slots, for at most two thirds of the request's time. A copy that
 * is still missing then is a loss, which the operator can accept. Returns false if the wait is over.
 */
static bool switchover_awaits_slots(struct request *request, const struct cluster *cluster, const struct member *to)
{
    const struct switchover *switchover = request->task;
    const struct report *primary = request_report(request, cluster->primary.node_id);
    const struct report *target = request_report(request, to->node_id);
    int64_t waited_us = request->now_us - request->begun_us;

    if (switchover->hurry || switchover->dry_run || !primary || !target || primary->trouble != TROUBLE_NONE)
        return false;
    if (waited_us >= request->timeout_ms * 1000 * 2 / 3)
        return false;
    const char *name = slot_outlook_find_coming(primary, target, true);
    if (!name && waited_us < STALE_COPY_US)
        name = slot_outlook_find_stale(cluster, primary, target);
    if (name)
        request_wait(request, "node \"%s\" to copy the logical slot %s", to->name, name);
    return name != NULL;
}

/* Waits for a moment in which the link of a lossy primary works, for at most two thirds of the request's time. */
static bool switchover_awaits_link(struct request *request, const struct sight *sight,
                                   const struct conditions *conditions, const struct member *to)
{
    const struct switchover *switchover = request->task;

    if (switchover->hurry || request->now_us - request->begun_us >= request->timeout_ms * 1000 * 2 / 3 ||
        !conditions_await_link(sight, conditions))
        return false;
    request_wait(request, "node \"%s\" to stream from the primary, which loses packets", to->name);
    return true;
}

/* Returns whether the operator has given the code for a target that may give wrong results. */
static bool switchover_is_confirmed(const struct request *request, const struct cluster *cluster,
                                    const struct member *to, char ret_code[CONFIRM_SIZE])
{
    const struct report *report = to ? request_report(request, to->node_id) : NULL;

    ret_code[0] = '\0';
    if (!fitness_find_bar(report))
        return false;
    unfit_make_code(cluster, report, ret_code);
    return strcmp(((const struct switchover *)request->task)->confirm, ret_code) == 0;
}

/* code: the one that would lift the only condition that is not met; "": there is none. */
static void switchover_refuse(struct request *request, const struct conditions *conditions, const struct member *to,
                              const char *code)
{
    const struct switchover *switchover = request->task;

    if (code[0])
        request_refuse_advice(
            request, ERR_REFUSED,
            advice_anywhere("rmctl switchover %s --confirm=%s", shell_word(to->name).text, shell_word(code).text),
            "if you accept this risk, run", "the switchover was not started, because %s",
            switchover->confirm[0] ? "the confirmation code is not valid for this situation"
                                   : "its target may give wrong results");
    else
        request_refuse(request, ERR_REFUSED, "solve the problems above, then try again",
                       "the switchover was not started, because %" PRIu32 " of its conditions %s not met",
                       conditions->failed, conditions->failed == 1 ? "is" : "are");
}

static void switchover_check(struct request *request)
{
    struct switchover *switchover = request->task;
    const struct sight sight = manager_sight(request->control->manager, request->now_us);
    const struct cluster *cluster = sight.applied;
    const struct member *from = cluster_member(cluster, cluster->primary.node_id);
    struct conditions conditions;
    char code[CONFIRM_SIZE];

    if (conditions_await_leader(&sight)) {
        request_wait(request, "the election of a Raft leader");
        return;
    }
    if (!from) {
        request_refuse(request, ERR_REFUSED, NULL, "the cluster has no primary to switch over from");
        return;
    }
    const struct member *to = switchover_find_target(request);
    if (!request->open)
        return;
    if (to == from) {
        request_refuse(request, ERR_SWITCHOVER,
                       "\"rmctl switchover NODE\" specifies the standby that should become primary",
                       "node \"%s\" (ID: %d) is the primary already", to->name, to->node_id);
        return;
    }
    conditions_check(&sight, to, switchover->dry_run && switchover->ends_pause && cluster->pause == PAUSE_ON,
                     &conditions);
    const bool confirmed = switchover_is_confirmed(request, cluster, to, code);
    if (confirmed)
        conditions_accept_flaw(&conditions);
    if (to && (conditions.failed ? switchover_awaits_link(request, &sight, &conditions, to)
                                 : switchover_awaits_slots(request, cluster, to))) {
        switchover->awaited = true;
        return;
    }
    if (switchover->awaited) /* the switchover itself still gets the whole timeout */
        request->begun_us = request->now_us;
    switchover_tell_conditions(request, &conditions);
    if (to)
        switchover_warn(request, &sight, from, to);
    if (conditions.failed || !to) {
        switchover_refuse(request, &conditions, to, conditions.failed == 1 && !confirmed ? code : "");
        return;
    }
    if (!switchover->hurry && switchover_refuse_losses(request, to, switchover->accepted, switchover->dry_run))
        return;
    switchover->held_no = request_report(request, from->node_id)->held_stop.no;
    switchover->target_held_no = request_report(request, to->node_id)->held_stop.no;
    switchover->from_id = from->node_id;
    switchover->to_id = to->node_id;
    switchover->token = cluster->token;
    switchover->record_count = cluster->record_count;
    switchover->step = SWITCHOVER_WARM;
    if (switchover->dry_run && switchover->warm_timeout_s > 0)
        switchover_tell_warmth(request, to);
    if (switchover->dry_run)
        request_answer(request, json_pack("{s:o, s:o}", "from", request_node_json(request, switchover->from_id), "to",
                                          request_node_json(request, switchover->to_id)));
}

/* After a wait for the target's cache, all is checked again. Under a new token the proposal is refused instead. */
static void switchover_warm(struct request *request)
{
    struct switchover *switchover = request->task;
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    const bool same = token_is(cluster->token, switchover->token) && cluster->operation.kind == OPERATION_NONE;

    if (same && switchover_awaits_warmth(request, &switchover->warmth, switchover->to_id, switchover->warm_timeout_s))
        return;
    switchover->step = same && switchover->warmth.waited ? SWITCHOVER_TRY : SWITCHOVER_PROPOSE;
    switchover->trials_until_us = 0;
    switchover->warm_timeout_s = 0;
    switchover->warmth = (struct switchover_warmth){ 0 };
    if (switchover->step == SWITCHOVER_TRY)
        request->control->wake(request->control->ctx);
}

/* The first record of this event since the checks, under the same token; NULL: there is none. */
static const struct record *switchover_find_record(const struct switchover *switchover, const struct cluster *cluster,
                                                   enum record_kind event)
{
    struct records records = records_since(cluster, switchover->record_count);

    for (const struct record *record; (record = records_take_oldest(&records));) {
        if (token_is(record->token, switchover->token) && record->kind == event)
            return record;
    }
    return NULL;
}

static void switchover_propose(struct request *request)
{
    struct switchover *switchover = request->task;
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    /* The switchover may have ended already, which only the history shows. */
    const struct record *committed = switchover_find_record(switchover, cluster, RECORD_SWITCHOVER);
    int32_t committed_to = committed ? committed->node_id : 0;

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
        .switchover = conditions_make_command(switchover->to_id, switchover->token, request->timeout_ms),
    };
    (void)text_copy(command.switchover.reason, sizeof command.switchover.reason,
                    switchover->hurry ? "the primary's host is shutting down" : "");
    request_wait(request, "the switchover to be committed");
    (void)request_propose(request, &command);
}

/* Reports each stage once. */
static void switchover_watch(struct request *request)
{
    struct switchover *switchover = request->task;
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    const struct member *from = cluster_member(cluster, switchover->from_id);
    const struct member *to = cluster_member(cluster, cluster->primary.node_id);
    bool elected = cluster->primary.phase == PRIMARY_ELECTED && !token_is(cluster->primary.token, switchover->token);

    if (switchover->shown < SHOWN_OPEN) {
        switchover->shown = SHOWN_OPEN;
        request_tell(request, "NOTICE", "node \"%s\" is writing a checkpoint and stopping", from ? from->name : "");
        request_wait(request, "the old primary to stop and the target to receive its last record");
    }
    if (request_tell_held_stop(request, switchover->from_id, &switchover->held_no))
        switchover->crashed = true;
    if (switchover->shown < SHOWN_ELECTED && elected) {
        switchover->shown = SHOWN_ELECTED;
        request_tell(request, "NOTICE", "node \"%s\" is elected with fencing token %" PRIu64 ", and is being promoted",
                     to ? to->name : "", cluster->primary.token.no);
        request_wait(request, "the promotion");
    }
    switchover->failover = switchover->failover || request_saw_failover(request, switchover->record_count);
}

static void switchover_run(struct request *request)
{
    struct switchover *switchover = request->task;
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    const struct primary *primary = &cluster->primary;
    const struct member *now = cluster_member(cluster, primary->node_id);
    const char *name = now ? now->name : "";
    const struct record *refused = switchover_find_record(switchover, cluster, RECORD_CALL_OFF);

    switchover_watch(request);
    if (switchover->turned_us != 0 && request->now_us - switchover->turned_us > HELD_UP_US)
        switchover->held_up = true;
    switchover->turned_us = request->now_us;
    if (switchover->served_us == 0 || (!switchover->held_up && token_is(primary->token, switchover->token) &&
                                       manager_snapshot(request->control->manager).outage->served_at_us != 0))
        switchover->served_us = request->now_us;
    if (cluster->operation.kind != OPERATION_NONE || primary->phase != PRIMARY_ACTIVE)
        return;
    if (switchover->failover) {
        request_refuse(request, ERR_SWITCHOVER, "look at \"rmctl status\" and \"rmctl cluster event\"",
                       "a failover has taken over: node \"%s\" is primary with fencing token %" PRIu64, name,
                       primary->token.no);
    } else if (refused) {
        request_refuse(request, ERR_REFUSED, "the server was not stopped: solve the problem, then try again", "%s",
                       refused->text);
    } else if (primary->node_id != switchover->to_id) {
        request_refuse(request, ERR_SWITCHOVER, "look at \"rmctl cluster event\" and at the daemons' logs",
                       "%s, so node \"%s\" stays primary (token %" PRIu64 ")",
                       switchover->crashed ? "the shutdown was not clean, and the target lacks some of its WAL"
                                           : "the target did not take over in time",
                       name, primary->token.no);
    } else {
        switchover->promoted_us = request->now_us;
        switchover->step = SWITCHOVER_FOLLOW;
        request_wait(request, "the old primary to come back as a standby");
    }
}

/* The target is primary. Waits until the old primary streams from it. */
static void switchover_follow(struct request *request)
{
    struct switchover *switchover = request->task;
    const struct primary *primary = &manager_snapshot(request->control->manager).cluster->primary;
    const struct report *old = request_report(request, switchover->from_id);

    if (request_saw_failover(request, switchover->record_count)) {
        switchover->step = SWITCHOVER_RUN;
        request_wait(request, "the end of a failover: the new primary has failed");
        return;
    }
    (void)request_tell_held_stop(request, switchover->to_id, &switchover->target_held_no);
    /* A node that loses packets may need minutes to connect, which says nothing about the switchover. */
    const bool lossy =
        assessment_loses_packets(manager_snapshot(request->control->manager).members, switchover->from_id);
    if ((old && old->pg_state == PG_STANDBY && old->following && old->receiver_streaming) ||
        (lossy && (request->now_us - switchover->promoted_us > LOSSY_FOLLOW_US || request_is_late(request)))) {
        /* If commits need this standby, the outage ends with the new primary's next report. */
        const struct outage *outage = manager_snapshot(request->control->manager).outage;
        switchover->followed_us = switchover->followed_us ? switchover->followed_us : request->now_us;
        if (outage->counted_to_us != 0 && request->now_us - switchover->followed_us < CONFIRMED_US &&
            !request_is_late(request))
            return;
        if (lossy)
            request_tell(request, "WARNING",
                         "the old primary loses packets, so it may not stream until that is repaired");
        json_t *result = json_pack("{s:o, s:o, s:I, s:I}", "from", request_node_json(request, switchover->from_id),
                                   "to", request_node_json(request, switchover->to_id), "token",
                                   (json_int_t)primary->token.no, "timeline", (json_int_t)primary->timeline.no);
        if (!switchover->held_up && (outage->counted_to_us != 0 || token_is(outage->token, primary->token))) {
            const int64_t total_us = outage_total_us(outage);
            (void)json_object_set_new(result, "no_commits_ms", json_integer(total_us / 1000));
            (void)json_object_set_new(result, "outage_ms",
                                      json_integer((total_us - outage->step_us[OUTAGE_CONFIRM]) / 1000));
        } else { /* This daemon was held up and has no measurement, but scripts rely on the field. */
            (void)json_object_set_new(result, "outage_ms",
                                      json_integer((switchover->promoted_us - switchover->served_us) / 1000));
        }
        request_answer(request, result);
        return;
    }
    const struct member *from =
        cluster_member(manager_snapshot(request->control->manager).cluster, switchover->from_id);
    char named[NOTE_SIZE];
    if (old && from)
        request_wait(request, "the old primary to stream from the new one; %s",
                     notes_name_node(old->waiting, from->name, named));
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
    if (switchover->step == SWITCHOVER_CHECK)
        switchover_check(request);
    if (request->open && switchover->step == SWITCHOVER_WARM)
        switchover_warm(request);
    if (request->open && switchover->step == SWITCHOVER_PROPOSE)
        switchover_propose(request);
    if (request->open && switchover->step == SWITCHOVER_RUN)
        switchover_run(request);
    if (request->open && switchover->step == SWITCHOVER_FOLLOW)
        switchover_follow(request);
}

const struct request_kind requests_switchover[] = {
    { .name = "switchover",
      .needs_primary = true,
      .keeps_safety = true,
      .timeout_ms = REQUEST_LONG_MS,
      .arguments = switchover_arguments,
      .task_size = sizeof(struct switchover),
      .step = switchover_step },
    { .name = NULL },
};

bool switchover_begin_in_hurry(struct request *request, int64_t timeout_ms, int64_t now_us)
{
    struct switchover *switchover = calloc(1, sizeof *switchover);

    if (!switchover)
        return false;
    switchover->hurry = true;
    request_release(request);
    request->now_us = request->begun_us = request->told_us = now_us;
    request->kind = &requests_switchover[0];
    request->timeout_ms = timeout_ms;
    request->task = switchover;
    request->open = true;
    return true;
}
