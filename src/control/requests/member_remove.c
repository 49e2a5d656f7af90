/*
 * member_remove.c - removes a member from the cluster: `rmctl member remove`, and repmgr's words for it.
 *
 * The request begins the removal and then waits for the Raft leader, which makes the steps (core/leader/removal.c). The
 * removal also goes on if the client leaves, or if this daemon is the one that is removed.
 */
#include "control/request.h"

#include "base/clock.h"

#include "base/shell.h"
#include "base/text.h"

struct member_remove {
    char node_name[NAME_SIZE]; /* name or number; "": this node */
    int32_t number;            /* of the node; 0: node_name says which one */
    char kind[NAME_SIZE];      /* "data"; "primary": data, but no running standby; "witness"; "": any */
    bool dry_run;
    bool spare_readers; /* refuse a standby that accepts connections: it would be stopped */
    bool begun;         /* the removal was proposed */
    struct key secret;  /* that the node has */
    bool seen;          /* the state shows it */
    uint64_t raft_id;
    int32_t node_id;
    bool witness;
    char name[NAME_SIZE];
};

static const struct argument member_remove_arguments[] = {
    { ARGUMENT(member_remove, node_name, TEXT) },     { ARGUMENT(member_remove, number, NUMBER) },
    { ARGUMENT(member_remove, kind, TEXT) },          { ARGUMENT(member_remove, dry_run, FLAG) },
    { ARGUMENT(member_remove, spare_readers, FLAG) }, { .name = NULL },
};

/* The removal ends the invitations that the node is known to have. Other hosts may need the rest, so it is only named.
 */
static void member_remove_tell_ways_back(struct request *request)
{
    const struct member_remove *task = request->task;
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    const struct admissions *admissions = &cluster->admissions;

    for (const struct permit *permit = admissions->permits; permit < admissions->permits + admissions->permit_count;
         permit++)
        if (permit->node_id == 0 && permit_admits(permit, clock_wall_us()) &&
            !cluster_permit_is_held(cluster, permit, task->node_id))
            request_tell_advice(
                request, "WARNING",
                advice_anywhere("rmctl member withdraw %s", shell_word(key_id(&permit->pass.key).text).text),
                "an open invitation would admit node \"%s\" again. To revoke it, run", task->name);
    if (key_is_set(&task->secret) && key_is(&task->secret, &admissions->secret.key))
        request_tell_advice(
            request, "WARNING", advice_anywhere("rmctl secret rotate"),
            "node \"%s\" has the cluster's secret, which would admit it again. To replace the secret, run", task->name);
}

static void member_remove_answer(struct request *request)
{
    const struct member_remove *task = request->task;
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;

    member_remove_tell_ways_back(request);
    if (cluster_follows(cluster) && cluster->following.link.conninfo[0] && !task->witness)
        request_tell(request, "WARNING",
                     "the node's slot keeps WAL at the source. When its server has stopped, run this on "
                     "each server there: SELECT pg_drop_replication_slot('%s');",
                     source_slot(cluster->following.link.tag, task->node_id).text);
    request_answer(request, json_pack("{s:i, s:s, s:s, s:b}", "node_id", (int)task->node_id, "node_name", task->name,
                                      "kind", task->witness ? "witness" : "data", "removed", !task->dry_run));
}

static bool member_remove_is_of_kind(struct request *request, const struct member *member)
{
    const struct member_remove *task = request->task;
    const struct report *report = request_report(request, member->node_id);
    bool witness = member->kind == NODE_WITNESS;
    bool standby = report && report->pg_state == PG_STANDBY;

    if (task->kind[0] == '\0' || strcmp(task->kind, witness ? "witness" : "data") == 0 ||
        (strcmp(task->kind, "primary") == 0 && !witness && !standby))
        return true;
    request_refuse(request, ERR_REFUSED,
                   witness ? "use \"rmctl witness unregister\"" : "use \"rmctl standby unregister\"",
                   "node \"%s\" (ID: %d) is a %s", member->name, member->node_id,
                   witness   ? "witness"
                   : standby ? "standby"
                             : "data node");
    return false;
}

/* repmgr's `standby unregister` deletes a row and leaves the server alone, so its scripts do not expect the stop. */
static bool member_remove_spares_readers(struct request *request, const struct member *member)
{
    const struct member_remove *task = request->task;
    const struct report *report = request_report(request, member->node_id);

    if (!task->spare_readers || !report || report->pg_state != PG_STANDBY || !report->pg_answering)
        return true;
    request_refuse(request, ERR_REFUSED, "move its clients to another node, then add --force",
                   "PostgreSQL of node \"%s\" (ID: %d) accepts connections, and raftmgrd would stop it", member->name,
                   member->node_id);
    return false;
}

static struct command member_remove_command(const struct member_remove *task)
{
    return (struct command){ .kind = COMMAND_REMOVE, .remove = { task->node_id, task->raft_id, .finish = false } };
}

/* A number is never taken for a name: another node may have that name. */
static const struct member *member_remove_find(struct request *request)
{
    const struct member_remove *task = request->task;
    const struct manager *manager = request->control->manager;

    if (task->number)
        return cluster_member(manager_snapshot(manager).cluster, task->number);
    return task->node_name[0]
               ? request_find_node(request, task->node_name)
               : cluster_member_by_raft(manager_snapshot(manager).cluster, manager_snapshot(manager).node->raft_id);
}

/* A node that a forced promotion has left behind is no member, but status may name it. */
static bool member_remove_finds_left(struct request *request)
{
    struct member_remove *task = request->task;
    const struct left_nodes *left = &manager_snapshot(request->control->manager).cluster->left;

    for (const struct left_node *row = left->nodes; row < left->nodes + left->count && !task->begun; row++) {
        task->begun =
            text_is_same(row->name, task->node_name) || strcmp(label_of("%d", row->node_id).text, task->node_name) == 0;
        task->node_id = row->node_id;
        (void)text_copy(task->name, sizeof task->name, row->name);
    }
    return task->begun;
}

static void member_remove_begin(struct request *request)
{
    struct member_remove *task = request->task;
    const struct member *member = member_remove_find(request);

    if (!member && member_remove_finds_left(request))
        return;
    if (!member) {
        request_refuse_node(request, task->node_name[0] ? task->node_name : request->control->settings->node_name);
        return;
    }
    task->node_id = member->node_id;
    task->raft_id = member->raft_id;
    task->secret = member->keys.secret;
    task->witness = member->kind == NODE_WITNESS;
    (void)text_copy(task->name, sizeof task->name, member->name);
    const struct command command = member_remove_command(task);
    if (!member_remove_is_of_kind(request, member) || !request_try(request, &command) ||
        !member_remove_spares_readers(request, member))
        return;
    task->begun = true;
    if (task->dry_run)
        member_remove_answer(request);
}

/* What the removal needs from the operator, if it does not end in time. */
static void member_remove_advise(struct request *request, const struct member *member)
{
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    const struct member *primary = cluster_member(cluster, cluster->primary.node_id);
    const struct report *report = request_report(request, cluster->primary.node_id);
    const char *silent = "";
    uint32_t reporting = 0;
    char *text = request->helps;

    for (const struct member *other = cluster->members; other < cluster->members + cluster->member_count; other++)
        if (other->voter && request_report(request, other->node_id))
            reporting++;
        else if (other->voter && (other != member || !silent[0]))
            silent = other->name;
    if (reporting < cluster_majority(cluster))
        (void)text_print(text, TEXT_SIZE,
                         "a majority of the voters must run: start raftmgrd on node \"%s\". If they are permanently "
                         "lost, run \"rmctl standby promote\"",
                         silent);
    else if (!member->being_removed)
        text[0] = '\0';
    else if (primary && !cluster_follows(cluster) && (!report || report->pg_state != PG_PRIMARY))
        (void)text_print(text, TEXT_SIZE,
                         "the removal continues when the primary \"%s\" runs, or another node has its place: %s",
                         primary->name, cluster->pause == PAUSE_ON ? "run \"rmctl unpause\"" : "see \"rmctl status\"");
    else if (cluster_requires(cluster, member) && cluster->policy.durability == DURABILITY_STRICT)
        (void)text_copy(text, TEXT_SIZE,
                        "the removal continues by itself when other standbys confirm commits: start them, or run "
                        "\"rmctl config set durability quorum\"");
    else
        (void)text_copy(text, TEXT_SIZE, "the removal continues by itself: look at \"rmctl status\"");
}

/* Says which of its duties the member still has. */
static void member_remove_wait(struct request *request, const struct member *member)
{
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;

    if (cluster_requires(cluster, member))
        request_wait(request, "commits to be confirmed without node \"%s\"", member->name);
    else if (member->voter)
        request_wait(request, "node \"%s\" to lose its vote", member->name);
    else
        request_wait(request, "node \"%s\" to leave the Raft group", member->name);
}

static void member_remove_step(struct request *request)
{
    struct member_remove *task = request->task;
    const struct manager *manager = request->control->manager;

    if (!request_knows_cluster(request))
        return;
    if (!task->begun)
        member_remove_begin(request);
    if (!request->open)
        return;
    if (task->raft_id == 0 && !task->dry_run && left_find(&manager_snapshot(manager).cluster->left, task->node_id)) {
        struct command command = member_remove_command(task);
        request_wait(request, "the members to forget node \"%s\"", task->name);
        (void)request_propose(request, &command);
        return;
    }
    /* An untrusted witness may join again to get away. */
    const struct member *present = cluster_member(manager_snapshot(manager).cluster, task->node_id);
    if (present && present->keys.untrusted && !task->seen)
        task->raft_id = present->raft_id;
    const struct member *member = cluster_member_by_raft(manager_snapshot(manager).cluster, task->raft_id);
    if (!member ||
        (manager_snapshot(manager).node->removed && task->raft_id == manager_snapshot(manager).node->raft_id)) {
        member_remove_answer(request);
        return;
    }
    member_remove_advise(request, member);
    if (member->being_removed) {
        task->seen = true;
        member_remove_wait(request, member);
    } else if (task->seen) {
        request_refuse(request, ERR_REFUSED, "run \"rmctl switchover\", then remove it",
                       "a failover has made node \"%s\" the primary, so it stays", member->name);
    } else {
        struct command command = member_remove_command(task);
        request_wait(request, "the removal of node \"%s\" to be committed", member->name);
        (void)request_propose(request, &command);
    }
}

const struct request_kind requests_member_remove[] = {
    { .name = "member_remove",
      .timeout_ms = REQUEST_LONG_MS,
      .arguments = member_remove_arguments,
      .task_size = sizeof(struct member_remove),
      .step = member_remove_step },
    { .name = NULL },
};
