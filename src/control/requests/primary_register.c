/*
 * primary_register.c - founds a cluster on the running server of this host, or writes the primary's record again.
 *
 * Founding happens at once. After that, the request only waits for the agreed state. If it ends early, the operator can
 * run it again.
 */
#include "control/request.h"

#include "control/inherited.h"
#include "core/assess/sync_set.h"

#define PATIENCE_US 5000000 /* how long a primary may refuse connections before the request fails */

enum primary_register_step { PRIMARY_REGISTER_BEGIN, PRIMARY_REGISTER_FOUNDED, PRIMARY_REGISTER_SCHEMA };

struct primary_register {
    bool force;
    bool dry_run;
    enum primary_register_step step;
    bool updated;                /* the primary was registered before */
    char problem[TEXT_SIZE * 2]; /* the last reported problem with the schema */
};

static const struct argument primary_register_arguments[] = {
    { ARGUMENT(primary_register, force, FLAG) },
    { ARGUMENT(primary_register, dry_run, FLAG) },
    { .name = NULL },
};

/* A cluster is founded on a running primary. True: this host has one. Otherwise the request waits or is refused. */
static bool primary_register_server_fits(struct request *request)
{
    const struct pg_status *status = request->control->pg_status;
    bool young = request->now_us - request->begun_us < PATIENCE_US;

    if (status->state == PG_PRIMARY && status->answering)
        return true;
    if (young && status->at_us < request->begun_us) { /* the server may have been started or promoted since that look */
        request_wait(request, "the PostgreSQL server of this host to answer");
    } else if (status->state == PG_STANDBY) {
        request_refuse(request, ERR_REFUSED,
                       "register it with \"rmctl standby register\", or create the cluster on its primary",
                       "the server is in recovery: it is a standby, and a cluster is created from a primary");
    } else if (status->state == PG_UNKNOWN || status->state == PG_STARTING || (status->state == PG_PRIMARY && young)) {
        request_wait(request, "the PostgreSQL server of this host to answer");
    } else if (status->state == PG_PRIMARY) {
        request_refuse(request, ERR_DB_CONN, "check conninfo, pg_hba.conf and passfile",
                       "could not connect to the server of this host: %s", status->problem);
    } else {
        request_refuse(request, ERR_REFUSED,
                       status->state == PG_STOPPED
                           ? "start PostgreSQL once by hand (pg_ctl start); from then on raftmgrd does it"
                       : status->state == PG_ABSENT ? "check data_directory, and whether its volume is mounted"
                                                    : "processes of an earlier server are still running there",
                       "the server in '%s' is not running (%s)", request->control->settings->data_directory,
                       pg_state_name(status->state));
    }
    return false;
}

/* A primary runs without its history, but no standby can be made from it. */
static bool primary_register_history_fits(struct request *request)
{
    const struct pg_status *status = request->control->pg_status;

    if (status->timeline.no <= 1 || status->history.count > 0)
        return true;
    if (request->now_us - request->begun_us < PATIENCE_US) { /* the file may be newer than the last look at it */
        request_wait(request, "the timeline history of the server to be read");
        return false;
    }
    request_refuse(
        request, ERR_REFUSED,
        "copy that file from the archive, or correct it. If it is lost, write the line \"1 0/28 lost\" into it",
        "no standby could follow this server: pg_wal/%08" PRIX32
        ".history in its data directory is missing, or is not a timeline history",
        status->timeline.no);
    return false;
}

/* What becomes of the server's own synchronous_standby_names. */
static void primary_register_tell_standbys(struct request *request, const struct policy *policy)
{
    const struct pg_status *seen = request->control->pg_status;
    struct pg_conf kept = { 0 };

    if (seen->conf.sync_count == 0)
        return;
    sync_set_inherit(seen, &kept);
    if (policy->durability == DURABILITY_ASYNC || kept.sync_count == 0) {
        request_tell(request, "WARNING", "synchronous_standby_names is emptied, because %s",
                     kept.sync_count == 0 ? "none of those standbys is connected" : "durability is async");
        return;
    }
    request_tell(
        request, kept.sync_count > 1 || kept.sync_count < seen->conf.sync_count ? "WARNING" : "NOTICE",
        "commits keep waiting for %" PRIu32 " of the synchronous standbys that are connected now. When a "
        "standby is registered, only registered ones count, by the settings synchronous_count (%" PRIu32
        ") and durability. With quorum, commits continue when the last of them is lost; with strict, they wait",
        kept.sync_count, policy->synchronous_count);
}

static void primary_register_found(struct request *request)
{
    struct primary_register *task = request->task;
    const struct control *control = request->control;
    struct inheritance inheritance;
    struct err err = { 0 };

    if (manager_snapshot(control->manager).node->removed) {
        request_refuse_advice(request, ERR_REFUSED, advice_here("rmctl standby register --force"), "run",
                              "this node cannot create a cluster, because it was removed from one");
        return;
    }
    if (control->settings->join[0]) {
        request_refuse(
            request, ERR_REFUSED, "run \"rmctl standby register\"; or remove join from the file, and restart raftmgrd",
            "this node cannot create a cluster, because it has members to join ('%s')", control->settings->join);
        return;
    }
    if (!primary_register_server_fits(request) || !primary_register_history_fits(request))
        return;
    if (control->inheritance(control->ctx, &inheritance, &err) < 0) {
        request_fail(request, &err, "correct that file");
        return;
    }
    inherited_tell_taken(request, &inheritance);
    primary_register_tell_standbys(request, &inheritance.policy);
    if (task->dry_run) {
        request_answer(request, NULL);
        return;
    }
    if (control->found(control->ctx, NULL, &err) < 0) {
        request_fail(request, &err, NULL);
        return;
    }
    task->step = PRIMARY_REGISTER_FOUNDED;
    request_wait(request, "the creation of the cluster to be committed");
    control->wake(control->ctx);
}

/* This node is a member already. Only the primary can be registered again, and only with --force. */
static void primary_register_again(struct request *request)
{
    struct primary_register *task = request->task;
    const struct settings *settings = request->control->settings;
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    const struct member *primary = cluster_member(cluster, cluster->primary.node_id);

    if (!request_knows_cluster(request))
        return;
    if (!cluster_is_primary(cluster, manager_snapshot(request->control->manager).node->node_id)) {
        request_refuse(request, ERR_REFUSED, "\"rmctl standby register\" registers this node",
                       "this node is a member of cluster %016" PRIx64 " already, whose primary is node \"%s\"",
                       cluster->cluster_id, primary ? primary->name : "");
    } else if (!task->force) {
        request_refuse(request, ERR_REFUSED, "use --force to write node record and schema again",
                       "node \"%s\" (ID: %d) is registered as primary already", settings->node_name, settings->node_id);
    } else if (task->dry_run) {
        request_answer(request, NULL);
    } else {
        task->updated = true;
        task->step = PRIMARY_REGISTER_FOUNDED;
    }
}

static void primary_register_await_founding(struct request *request)
{
    struct primary_register *task = request->task;
    const struct control *control = request->control;
    const char *problem = manager_problem_text(control->manager, SOURCE_ACTION);

    if (!request_knows_cluster(request))
        return;
    if (!manager_snapshot(control->manager).node->pg.conf_present) {
        request_wait(request, "the server to be taken under management%s%s", problem[0] ? ": " : "", problem);
        return;
    }
    if (task->updated)
        control->write_schema(control->ctx);
    task->step = PRIMARY_REGISTER_SCHEMA;
    request_wait(request, "the repmgr schema to be written");
}

static void primary_register_await_schema(struct request *request)
{
    struct primary_register *task = request->task;
    const struct control *control = request->control;
    const char *problem = "";
    bool written = control->schema_written(control->ctx, &problem);

    if (strcmp(problem, task->problem) != 0) {
        (void)text_copy(task->problem, sizeof task->problem, problem);
        if (problem[0])
            request_tell(request, "WARNING", "could not write the repmgr schema: %s", problem);
        request_wait(request, "the repmgr schema to be written: %s", problem);
    }
    if (!written)
        return;
    request_warn_no_rewind(request);
    request_answer(request, json_pack("{s:i, s:s, s:b, s:s}", "node_id", (int)control->settings->node_id, "node_name",
                                      control->settings->node_name, "updated", task->updated, "schema",
                                      task->updated ? "present" : control->schema_origin(control->ctx)));
}

static void primary_register_step(struct request *request)
{
    const struct primary_register *task = request->task;

    if (request->control->settings->node_kind == NODE_WITNESS) {
        request_refuse(request, ERR_REFUSED, "use \"rmctl witness register\"", "a witness cannot be a primary");
        return;
    }
    if (task->step == PRIMARY_REGISTER_BEGIN && !request_is_of_member(request))
        primary_register_found(request);
    else if (task->step == PRIMARY_REGISTER_BEGIN)
        primary_register_again(request);
    if (request->open && task->step == PRIMARY_REGISTER_FOUNDED)
        primary_register_await_founding(request);
    if (request->open && task->step == PRIMARY_REGISTER_SCHEMA)
        primary_register_await_schema(request);
}

const struct request_kind requests_primary_register[] = {
    { .name = "primary_register",
      .needs_primary = true,
      .timeout_ms = REQUEST_LONG_MS,
      .arguments = primary_register_arguments,
      .task_size = sizeof(struct primary_register),
      .step = primary_register_step },
    { .name = NULL },
};
