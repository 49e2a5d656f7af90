/*
 * member_register.c - standby register and witness register: this node may vote from now on. A standby also becomes a
 * candidate.
 *
 * The steps are admission, replication, registration and the vote. Each one waits for the agreed state. If the request
 * ends early, the operator can run it again.
 */
#include "control/request.h"
#include "core/node/facts/others_wal.h"

#include "base/shell.h"
#include "base/text.h"
#include "control/common_values.h"
#include "control/inherited.h"
#include "core/assess/outlook.h"

#define PATIENCE_US 5000000 /* how long the same refusal must last before the request fails */
#define INVITE_HINT "give --join an invitation of a member that runs; or set join to its host:port and restart raftmgrd"

enum member_register_step {
    MEMBER_REGISTER_ADMISSION,
    MEMBER_REGISTER_BEGIN,
    MEMBER_REGISTER_STREAMING,
    MEMBER_REGISTER_VOTE
};

struct member_register {
    bool force;
    bool dry_run;
    bool members_follow;      /* more nodes will join soon: there is no need to ask for them */
    int32_t upstream_node_id; /* the standby to stream from; 0: not given */
    char join[ADDRESS_SIZE];  /* the member that has invited this node; "": none */
    enum member_register_step step;
    bool asked;                  /* the members have been asked to admit this node */
    bool updated;                /* this node was registered before */
    char problem[TEXT_SIZE * 2]; /* why this node is not admitted */
    int64_t problem_since_us;
    struct lsn received; /* the end of WAL when the server was first seen to receive; 0: it was not */
    int64_t registered_since_us, voter_since_us;
};

static const struct argument member_register_arguments[] = {
    { ARGUMENT(member_register, force, FLAG) },          { ARGUMENT(member_register, dry_run, FLAG) },
    { ARGUMENT(member_register, members_follow, FLAG) }, { ARGUMENT(member_register, upstream_node_id, NUMBER) },
    { ARGUMENT(member_register, join, TEXT) },           { .name = NULL },
};

static const struct member *member_register_self(const struct request *request)
{
    const struct manager *manager = request->control->manager;

    return cluster_member_by_raft(manager_snapshot(manager).cluster, manager_snapshot(manager).node->raft_id);
}

/* Refuses the request only after the same problem has lasted for a while, since a member may be restarting. */
static void member_register_await_admission(struct request *request)
{
    struct member_register *task = request->task;

    const struct status_facts facts = request_facts(request);
    request_wait(request, "a member to admit this node: %s", request->control->settings->join);
    if (strcmp(facts.join_problem, task->problem) != 0) {
        (void)text_copy(task->problem, sizeof task->problem, facts.join_problem);
        task->problem_since_us = request->now_us;
    } else if (task->problem[0] && request->now_us - task->problem_since_us >= PATIENCE_US) {
        request_refuse(request, ERR_REFUSED, facts.join_unreached && !task->join[0] ? INVITE_HINT : NULL,
                       "this node is not admitted: %s", task->problem);
    }
}

static void member_register_admission(struct request *request)
{
    struct member_register *task = request->task;
    const struct control *control = request->control;

    if (request_is_of_member(request)) {
        task->step = MEMBER_REGISTER_BEGIN;
        return;
    }
    if (!task->asked && !task->dry_run)
        control->join(control->ctx, task->join, task->force);
    task->asked = true;
    if (control->settings->join[0] == '\0') {
        request_refuse(request, ERR_REFUSED,
                       task->dry_run ? "without --dry-run, it also asks its former members, and that of an invitation"
                                     : INVITE_HINT,
                       "this daemon does not know any member of the cluster: '%s' has no join", control->config_path);
        return;
    }
    member_register_await_admission(request);
}

static void member_register_begin(struct request *request)
{
    struct member_register *task = request->task;
    const struct member *self = member_register_self(request);

    if (!request_knows_cluster(request))
        return;
    if (!self) {
        request_refuse(request, ERR_REFUSED, "run this command again in a moment, with --force",
                       "this node was removed from the cluster");
        return;
    }
    if (cluster_is_primary(manager_snapshot(request->control->manager).cluster, self->node_id) && !task->asked) {
        request_refuse(request, ERR_REFUSED, NULL, "node \"%s\" (ID: %d) is the primary", self->name, self->node_id);
        return;
    }
    task->updated = self->registered;
    if (self->registered && !task->force) {
        request_refuse(request, ERR_REFUSED, "use --force to register it again",
                       "node \"%s\" (ID: %d) is registered already", self->name, self->node_id);
        return;
    }
    if (request_check_upstream(request, self, &task->upstream_node_id))
        task->step = MEMBER_REGISTER_STREAMING;
}

/* A WAL receiver calls itself streaming also in the moment before its upstream refuses it. */
static bool member_register_streams(struct request *request)
{
    struct member_register *task = request->task;
    const struct report *own = manager_snapshot(request->control->manager).report;
    const struct report *upstream = request_report(request, own->upstream);

    if (cluster_follows(manager_snapshot(request->control->manager).cluster))
        return source_is_followed(own->source.state);
    if (own->pg_state != PG_STANDBY || !report_receives(own) || !own->following)
        return false;
    for (uint32_t i = 0; upstream && i < upstream->walsender_count; i++)
        if (upstream->walsenders[i].node_id == own->node_id && upstream->walsenders[i].streaming)
            return true;
    if (task->received.at == 0)
        task->received = own->end;
    return own->end.at > task->received.at;
}

/* A standby is registered only after it streams from the primary. */
static void member_register_await_streaming(struct request *request)
{
    struct member_register *task = request->task;
    const struct control *control = request->control;
    const struct manager *manager = control->manager;
    const struct pg_status *pg = &manager_snapshot(manager).node->pg;
    const char *failure = manager_problem_text(manager, SOURCE_ACTION);
    const char *problem = failure[0] ? failure : pg->problem[0] ? pg->problem : pg->no_wal_reason;

    if (pg->misled)
        request_refuse(request, ERR_CONFIG, "", MISLED_TEXT);
    /* A failover that was waiting for this node may elect it. */
    else if (control->settings->node_kind == NODE_WITNESS || member_register_streams(request) ||
             manager_serves_writes(manager, request->now_us))
        task->step = MEMBER_REGISTER_VOTE;
    else if (wal_report_shows_gone(manager_snapshot(manager).node, pg) && !pg->restore_broken &&
             control->settings->rejoin != REJOIN_CLONE)
        request_refuse_advice(request, ERR_REFUSED,
                              advice_anywhere("rmctl node reinit %s", shell_word(control->settings->node_name).text),
                              "to rebuild it, run",
                              "this node cannot stream: the primary has removed WAL that it needs");
    else if (pg->state == PG_ABSENT &&
             manager_snapshot(manager).node->acting == ACT_NONE) /* a rewind and a clone move it for a while */
        request_refuse_advice(request, ERR_REFUSED,
                              advice_anywhere("rmctl node reinit %s", shell_word(control->settings->node_name).text),
                              "to rebuild it, run", "there is no data directory at '%s'",
                              control->settings->data_directory);
    else if (cluster_follows(manager_snapshot(manager).cluster))
        request_wait(request, "the server to follow the source; its state is \"%s\". %s",
                     source_state_name(manager_snapshot(manager).report->source.state),
                     problem[0] ? problem : manager_snapshot(manager).node->source.look.error);
    else
        request_wait(request, "the server to stream from the primary; it is %s%s%s", pg_state_name(pg->state),
                     problem[0] ? ", " : "", problem);
}

/*
 * Enough members vote (core/leader/votes.h). The third member brings the second its vote too, which follows its own
 * within a lease (R11). Until then no failure is survivable.
 */
static bool member_register_voters_complete(struct request *request, const struct member *self)
{
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    struct member_register *task = request->task;
    uint32_t here = 0;

    if (!self->voter || task->voter_since_us == 0)
        task->voter_since_us = request->now_us;
    if (task->registered_since_us == 0)
        task->registered_since_us = request->now_us;
    /* A member's first report may still be on its way to this node. */
    bool early = request->now_us - task->registered_since_us < (int64_t)cluster->policy.failure_timeout_ms * 1000;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *member = &cluster->members[i];
        here |= (uint32_t)(member->registered && (early || request_report(request, member->node_id))) << i;
    }
    return cluster_voters(cluster) >= cluster_voters_wanted(cluster, here) ||
           request->now_us - task->voter_since_us > 2 * (int64_t)cluster->lease_max_ms * 1000;
}

/* True when the log names the standby from which this node should stream, or when none was given. */
static bool member_register_set_upstream(struct request *request, const struct member *self)
{
    const struct member_register *task = request->task;
    struct command command = { .kind = COMMAND_MEMBER_SET,
                               .member_set = { .node_id = self->node_id,
                                               .raft_id = self->raft_id,
                                               .set_version = self->set_version,
                                               .which = MEMBER_SET_UPSTREAM,
                                               .replication.upstream = task->upstream_node_id } };

    if (task->upstream_node_id == 0 || self->replication.upstream == task->upstream_node_id)
        return true;
    (void)text_print(command.member_set.change, sizeof command.member_set.change, "upstream_node_id: %d -> %d",
                     self->replication.upstream, task->upstream_node_id);
    request_wait(request, "the upstream to be committed");
    (void)request_propose(request, &command);
    return false;
}

/* If the disk is full, the state of the cluster is known here all the same: the others have written it. */
static bool member_register_is_written(struct request *request)
{
    const struct status_facts facts = request_facts(request);
    request_wait(request, "the Raft log to be written on this node");
    return !facts.unwritten;
}

static void member_register_vote(struct request *request)
{
    const struct member_register *task = request->task;
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    const struct member *self = member_register_self(request);
    bool witness = request->control->settings->node_kind == NODE_WITNESS;

    if (!self)
        return;
    if (task->dry_run) {
        request_answer(request, NULL);
        return;
    }
    if (self->registered && !member_register_set_upstream(request, self))
        return;
    if (self->registered && member_register_voters_complete(request, self)) {
        if (!member_register_is_written(request))
            return;
        int32_t upstream = self->replication.upstream ? self->replication.upstream : cluster->primary.node_id;
        if (!witness) {
            request_warn_no_rewind(request);
            common_values_tell_lacking(request);
        }
        if (manager_problem_text(request->control->manager, SOURCE_HTTP_NEW)[0])
            request_tell(request, "WARNING", "node \"%s\": %s", self->name,
                         manager_problem_text(request->control->manager, SOURCE_HTTP_NEW));
        if (!witness && !task->updated)
            inherited_tell_replaced(request, request->control->replaced(request->control->ctx));
        if (outlook_is_pair(cluster) && !task->members_follow)
            request_tell(request, "WARNING", "%s", OUTLOOK_PAIR_TEXT);
        request_answer(request, json_pack("{s:i, s:s, s:o, s:b}", "node_id", (int)self->node_id, "node_name",
                                          self->name, witness ? "primary" : "upstream",
                                          cluster_follows(cluster) ? json_null() : request_node_json(request, upstream),
                                          "updated", task->updated));
        return;
    }
    struct command command = { .kind = COMMAND_REGISTER, .registration = { self->node_id } };
    if (!self->registered && !request_propose(request, &command))
        return;
    request_wait(request,
                 self->registered ? "the leader to give this node a vote" : "the registration to be committed");
}

/*
 * With --force, a member that has lost its cluster joins it anew. Its log stays until a leader has admitted it: the
 * majority may only be down. False: this node takes part, or is about to.
 */
static bool member_register_anew(struct request *request)
{
    const struct member_register *task = request->task;
    const struct control *control = request->control;
    const struct manager_snapshot seen = manager_snapshot(control->manager);
    const struct member *self = member_register_self(request);
    bool old_copy = self && self->start_no > seen.node->start_no;
    struct err err = { 0 };

    if (!task->force || task->dry_run || task->asked || task->step > MEMBER_REGISTER_BEGIN || !control->join_anew ||
        !request_is_of_member(request) || (seen.raft->leader_id != 0 && !old_copy))
        return false;
    if ((old_copy || request->now_us - request->begun_us >= PATIENCE_US) &&
        control->join_anew(control->ctx, task->join, old_copy, &err) < 0) {
        request_fail(request, &err, NULL);
        return true;
    }
    const struct status_facts facts = request_facts(request);
    request_wait(request, "a Raft leader, or a member that admits this node again%s%s",
                 facts.join_problem[0] ? ": " : "", facts.join_problem);
    (void)text_copy(request->helps, sizeof request->helps,
                    "if the members that this node knew are lost, give --join an invitation of one that runs");
    return true;
}

/*
 * Returns whether raftmgr.conf describes another node than this member, and deals with the request then. With --force,
 * it is refused only if the cluster still has this member. Otherwise the daemon starts again as that other node.
 */
static bool member_register_is_other(struct request *request)
{
    const struct member_register *task = request->task;
    const char *ignored = manager_problem_text(request->control->manager, SOURCE_IDENTITY);

    if (!ignored[0])
        return false;
    if (!task->force || task->dry_run || (!member_register_anew(request) && request_knows_cluster(request)))
        request_refuse(request, ERR_REFUSED, NULL, "this node is a member already, and %s", ignored);
    return true;
}

static void member_register_next(struct request *request)
{
    const struct member_register *task = request->task;

    if (member_register_anew(request))
        return;
    if (task->step == MEMBER_REGISTER_ADMISSION)
        member_register_admission(request);
    if (request->open && task->step == MEMBER_REGISTER_BEGIN)
        member_register_begin(request);
    if (request->open && task->step == MEMBER_REGISTER_STREAMING)
        member_register_await_streaming(request);
    if (request->open && task->step == MEMBER_REGISTER_VOTE)
        member_register_vote(request);
}

static void standby_register_step(struct request *request)
{
    if (member_register_is_other(request))
        return;
    if (request->control->settings->node_kind == NODE_WITNESS)
        request_refuse(request, ERR_REFUSED, "use \"rmctl witness register\"", "this node is a witness");
    else
        member_register_next(request);
}

static void witness_register_step(struct request *request)
{
    if (member_register_is_other(request))
        return;
    if (request->control->settings->node_kind != NODE_WITNESS)
        request_refuse(request, ERR_REFUSED, "use \"rmctl standby register\"",
                       "this node has data: it is not a witness");
    else
        member_register_next(request);
}

#define MEMBER_REGISTER                                                                                                \
    .timeout_ms = REQUEST_LONG_MS, .arguments = member_register_arguments, .task_size = sizeof(struct member_register)

const struct request_kind requests_member_register[] = {
    { .name = "standby_register", MEMBER_REGISTER, .step = standby_register_step },
    { .name = "witness_register", .harmless = true, MEMBER_REGISTER, .step = witness_register_step },
    { .name = NULL },
};
