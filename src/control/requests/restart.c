/*
 * restart.c - restarts PostgreSQL on a node, for settings that need it.
 *
 * The node's own plan stops the server and starts it again (decide_restart()), so nothing is left to do if this request
 * ends early. Another node gets the order by the log. The request waits until the server does its work again.
 */
#include "core/operate/restart.h"
#include "control/request.h"
#include "view/notes.h"

struct restart {
    char node_name[NAME_SIZE]; /* name or number; "": this node */
    bool dry_run;
    bool begun;
    bool primary;            /* its role at the beginning */
    bool failover;           /* one has begun since */
    bool crashed;            /* the shutdown was not clean */
    char failure[TEXT_SIZE]; /* of a start: the last one that was told */
    uint64_t held_no;
    int32_t node_id;
    int64_t started_us; /* the start of the server at the beginning */
    int64_t down_us;    /* when it was first seen down */
    struct command_restart_order order;
};

static const struct argument restart_arguments[] = {
    { ARGUMENT(restart, node_name, TEXT) },
    { ARGUMENT(restart, dry_run, FLAG) },
    { .name = NULL },
};

static void restart_answer(struct request *request, bool primary)
{
    const struct restart *restart = request->task;
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    json_t *result = json_pack("{s:o, s:s, s:b}", "node", request_node_json(request, restart->node_id), "role",
                               primary ? "primary" : "standby", "moved", restart->primary != primary);

    (void)json_object_set_new(result, "failover", json_boolean(restart->failover));
    (void)json_object_set_new(result, "crashed", json_boolean(restart->crashed));
    (void)json_object_set_new(result, "primary",
                              cluster_follows(cluster) ? json_null()
                                                       : request_node_json(request, cluster->primary.node_id));
    if (restart->down_us != 0)
        (void)json_object_set_new(result, "outage_ms", json_integer((request->now_us - restart->down_us) / 1000));
    request_answer(request, result);
}

static bool restart_is_local(const struct request *request)
{
    const struct restart *restart = request->task;

    return restart->node_id == manager_snapshot(request->control->manager).node->node_id;
}

/* False: the request has been refused. */
static bool restart_find_node(struct request *request)
{
    struct restart *restart = request->task;
    const struct manager *manager = request->control->manager;
    const struct member *member = restart->node_name[0] ? request_find_node(request, restart->node_name)
                                                        : cluster_member(manager_snapshot(manager).cluster,
                                                                         manager_snapshot(manager).node->node_id);

    if (!member) {
        request_refuse_node(request, restart->node_name);
        return false;
    }
    if (member->kind == NODE_WITNESS) {
        request_refuse(request, ERR_REFUSED, NULL, "a witness has no PostgreSQL");
        return false;
    }
    restart->node_id = member->node_id;
    restart->order =
        (struct command_restart_order){ member->node_id, member->raft_id, manager_snapshot(manager).cluster->token,
                                        manager_snapshot(manager).cluster->record_count };
    return true;
}

/* The real restart is tried all the same: only a start shows whether a missing library is there by now. */
static void restart_foretell(struct request *request, const struct report *report)
{
    const struct restart *restart = request->task;
    const struct problem *error = problems_find(&report->problems, PROBLEM_KIND_SETTINGS_KEPT);

    if (!error)
        error = problems_find(&report->problems, PROBLEM_KIND_SETTINGS);
    if (error)
        request_refuse(request, ERR_CONFIG, "correct the error first",
                       "a restart would not put the new settings into effect. %s", error->text);
    else
        restart_answer(request, restart->primary);
}

static void restart_begin(struct request *request)
{
    struct restart *restart = request->task;
    struct manager *manager = request->control->manager;

    if (!restart_find_node(request))
        return;
    const struct report *report = request_report(request, restart->node_id);
    switch (restart_find_obstacle(manager_snapshot(manager).cluster, report)) {
    case RESTART_MAY_BEGIN:
        break;
    case RESTART_IS_SILENT:
        request_refuse(request, ERR_REFUSED, "raftmgrd starts it with the present settings when the node is back",
                       "the node does not answer");
        return;
    case RESTART_IS_DOWN:
        request_refuse(request, ERR_REFUSED, "raftmgrd starts it by itself: \"rmctl status\" says what it waits for",
                       "PostgreSQL does not run: it is %s", pg_state_name(report->pg_state));
        return;
    case RESTART_IN_OPERATION:
        request_refuse(request, ERR_REFUSED, "wait until it has ended: \"rmctl status\" shows it",
                       "a failover or switchover is in progress");
        return;
    case RESTART_IS_LAST_COPY:
        request_refuse(request, ERR_REFUSED, "copy what you need from it, and then rebuild it",
                       "PostgreSQL may have the only copy of acknowledged commits, and may not start again");
        return;
    case RESTART_HAS_TROUBLE:
        request_refuse(request, ERR_REFUSED, "\"rmctl status\" reports it",
                       "PostgreSQL has a problem, and is not restarted");
        return;
    }
    restart->primary = report->pg_state == PG_PRIMARY;
    restart->held_no = report->held_stop.no;
    restart->started_us = report->server_started_us;
    if (restart->dry_run) {
        restart_foretell(request, report);
        return;
    }
    restart->begun = true;
    request_wait(request, "PostgreSQL to stop");
    if (restart_is_local(request))
        manager_restart_server(manager, request->begun_us + request->timeout_ms * 1000);
}

/* The new server serves in its role: clients can write, or it streams from the primary. */
static bool restart_serves(const struct request *request, const struct report *report, bool primary)
{
    const struct restart *restart = request->task;
    const struct node_view *own = manager_snapshot(request->control->manager).node;
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    const struct member *member = cluster_member(cluster, restart->node_id);
    bool serves = primary ? report->lease_valid : report_receives(report) && report->following;

    /* A node of a standby cluster serves reads even if its source is lost, or its delay keeps it from connecting. */
    if (cluster_follows(cluster))
        serves = report->source.state != FOLLOW_STARTING || (member && member->replication.apply_delay_ms != 0);
    /* Under synchronous durability, a primary that was started in place is closed to clients at first. */
    if (primary && restart_is_local(request))
        serves = serves && !own->in_place && !own->pg.conf.agent_only;
    /* A standby may stream long before it accepts connections (pg/status/unopened.h). */
    if (!primary && report->wal_check.unopened)
        return serves;
    return report->pg_answering && serves && report->server_started_us != restart->started_us;
}

/* Puts the name of the restarted node into a text from its report. ret has the size NOTE_SIZE. */
static const char *restart_name_node(const struct request *request, const char *text, char *ret)
{
    const struct restart *restart = request->task;
    const struct member *member = cluster_member(manager_snapshot(request->control->manager).cluster, restart->node_id);

    return member ? notes_name_node(text, member->name, ret) : text;
}

static void restart_tell_wait(struct request *request, const struct report *report, bool primary)
{
    char named[NOTE_SIZE];

    if (!report)
        request_wait(request, "a heartbeat from the raftmgrd of that node");
    else if (primary && !report->lease_valid)
        request_wait(request, "the primary to get its lease from a majority of the members");
    else if (primary && restart_is_local(request) && status_refuses_clients(request->control->manager))
        request_wait(request, "a synchronous standby to connect. The primary is up, but refuses clients until then");
    else if (report->pg_state == PG_STANDBY && !report_receives(report))
        request_wait(request, "the standby to stream again. It is up, but receives no WAL");
    else
        request_wait(request, "PostgreSQL to accept clients again (state: %s)%s%s", pg_state_name(report->pg_state),
                     primary ? "" : ": ", primary ? "" : restart_name_node(request, report->waiting, named));
}

/* False: the request has been refused. */
static bool restart_order(struct request *request)
{
    const struct restart *restart = request->task;
    const struct manager *manager = request->control->manager;
    struct command command = { .kind = COMMAND_RESTART_ORDER, .restart_order = restart->order };

    if (restart_is_local(request)) {
        if (manager_snapshot(manager).node->restart != RESTART_NONE)
            return true;
        request_refuse(request, ERR_REFUSED, "wait until it has ended, then try again",
                       "PostgreSQL was not restarted, because a failover or switchover began");
        return false;
    }
    return cluster_find_record(manager_snapshot(manager).cluster, restart->node_id, RECORD_RESTART_ORDER,
                               restart->order.record_count) ||
           request_propose(request, &command);
}

/* Tells what goes wrong as it happens, since the time limit may end the request before the server is back. */
static void restart_watch(struct request *request, const struct report *report)
{
    struct restart *restart = request->task;

    if (request_tell_held_stop(request, restart->node_id, &restart->held_no))
        restart->crashed = true;
    for (uint32_t i = 0; report && i < report->problems.count; i++) {
        const char *text = report->problems.list[i].text;
        if (report->problems.list[i].name != PROBLEM_START_FAILED || strcmp(text, restart->failure) == 0)
            continue;
        (void)text_copy(restart->failure, sizeof restart->failure, text);
        request_tell(request, "WARNING", "PostgreSQL has failed to %s", text);
    }
    if (!restart->failover && request_saw_failover(request, restart->order.record_count)) {
        restart->failover = true;
        request_tell(request, "WARNING", "a failover has begun: \"rmctl why\" says why");
    }
}

static void restart_await(struct request *request)
{
    struct restart *restart = request->task;
    const struct manager *manager = request->control->manager;
    const struct report *report = request_report(request, restart->node_id);
    bool runs = report && (report->pg_state == PG_PRIMARY || report->pg_state == PG_STANDBY);

    restart_watch(request, report);
    if (restart->down_us == 0 && report && (!runs || report->server_started_us != restart->started_us))
        restart->down_us = request->now_us;
    if (restart->down_us == 0) {
        (void)restart_order(request);
        return;
    }
    bool primary = runs && report->pg_state == PG_PRIMARY &&
                   cluster_is_primary(manager_snapshot(manager).cluster, restart->node_id);
    restart_tell_wait(request, report, primary);
    const struct problem *unheard = runs ? problems_find(&report->problems, PROBLEM_KIND_UNHEARD) : NULL;
    if (unheard) {
        char named[NOTE_SIZE];
        request_refuse(request, ERR_CONFIG, NULL, "PostgreSQL was restarted, but %s",
                       restart_name_node(request, unheard->text, named));
        return;
    }
    if (!runs || !restart_serves(request, report, primary) ||
        manager_snapshot(manager).cluster->operation.kind == OPERATION_FAILOVER)
        return;
    const struct problem *kept = problems_find(&report->problems, PROBLEM_KIND_SETTINGS_KEPT);
    if (kept)
        request_refuse(request, ERR_CONFIG, "the server runs; correct its configuration, and restart it again",
                       "the new settings are not in effect. %s", kept->text);
    else
        restart_answer(request, primary);
}

static void restart_step(struct request *request)
{
    const struct restart *restart = request->task;

    if (!request_knows_cluster(request))
        return;
    if (restart->begun)
        restart_await(request);
    else
        restart_begin(request);
}

const struct request_kind requests_restart[] = {
    { .name = "restart",
      .keeps_safety = true,
      .timeout_ms = REQUEST_LONG_MS,
      .arguments = restart_arguments,
      .task_size = sizeof(struct restart),
      .step = restart_step },
    { .name = NULL },
};
