/* member_distrust.c - `rmctl member set NODE untrusted`: makes a witness untrusted, or records that it is trusted. */
#include "control/request.h"

#include "control/trust_choice.h"

struct member_distrust {
    char node_name[NAME_SIZE]; /* name or number */
    bool untrusted;
    bool force;       /* the node need not be a member yet */
    uint64_t raft_id; /* 0 until the arguments are checked */
    bool was;
    uint64_t keyed_at; /* a cluster version with the new log key; 0: none yet */
};

static const struct argument member_distrust_arguments[] = {
    { ARGUMENT(member_distrust, node_name, TEXT), .needed = true },
    { ARGUMENT(member_distrust, untrusted, FLAG) },
    { ARGUMENT(member_distrust, force, FLAG) },
    { .name = NULL },
};

static bool distrust_begin(struct request *request)
{
    struct member_distrust *task = request->task;
    const struct member *member = request_find_node(request, task->node_name);

    if (!member) {
        request_refuse_node(request, task->node_name);
    } else if (!task->untrusted && member->keys.untrusted) {
        request_refuse(request, ERR_REFUSED,
                       "remove it, and let it join by \"rmctl member invite --witness --trusted\"",
                       "node \"%s\" stays untrusted, because its log lacks the secrets", member->name);
    } else if (task->untrusted && request->control->settings->tls_cert_file[0]) {
        request_refuse(request, ERR_REFUSED, NULL,
                       "this cluster has certificates, and each of them admits nodes: no member can be untrusted");
    } else if (task->untrusted && request->control->settings->node_kind != NODE_DATA) {
        request_refuse(request, ERR_REFUSED, "run this command on a node with data", "this node is a witness");
    } else {
        task->raft_id = member->raft_id;
        task->was = member->keys.untrusted;
    }
    return request->open;
}

/* A member that lacks the change still trusts the witness. False: the request waits. */
static bool distrust_is_heard(struct request *request, const struct cluster *cluster, uint64_t version)
{
    const struct member_distrust *task = request->task;

    for (const struct member *member = cluster->members; member < cluster->members + cluster->member_count; member++) {
        const struct report *report = request_report(request, member->node_id);
        if (member->raft_id == task->raft_id || member->keys.untrusted || (report && report->applied >= version))
            continue;
        request_wait(request, "node \"%s\", which trusts the witness until it has the change", member->name);
        return false;
    }
    return true;
}

static void distrust_answer(struct request *request, int32_t node_id, const char *name, bool spoiled)
{
    const struct member_distrust *task = request->task;

    request_answer(request, json_pack("{s:i, s:s, s:s, s:s, s:s, s:b}", "node_id", (int)node_id, "node_name", name,
                                      "name", "untrusted", "value", task->untrusted ? "yes" : "no", "old",
                                      task->was ? "yes" : "no", "secret_spoiled", spoiled));
}

/* The choice for a witness that will join by the secret or a certificate. */
static void distrust_before_join(struct request *request, const struct cluster *cluster)
{
    struct member_distrust *task = request->task;
    const struct trust_choice choice = { .name = task->node_name };

    if (request->proposed_us == 0)
        task->was = !trust_is_listed(cluster, choice);
    if (!task->node_name[strspn(task->node_name, "0123456789")])
        request_refuse(request, ERR_USAGE, NULL, "a witness that has not joined yet is chosen by its node_name");
    else if (trust_choice_step(request, choice, !task->untrusted))
        distrust_answer(request, 0, task->node_name, false);
}

static void member_distrust_step(struct request *request)
{
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    struct member_distrust *task = request->task;

    if (!request_knows_cluster(request))
        return;
    if (task->raft_id == 0 && task->force && !request_find_node(request, task->node_name)) {
        distrust_before_join(request, cluster);
        return;
    }
    if (task->raft_id == 0 && !distrust_begin(request))
        return;
    const struct member *member = cluster_member_by_raft(cluster, task->raft_id);
    struct command command = { .kind = COMMAND_DISTRUST, .distrust.raft_id = task->raft_id };
    request_wait(request, "the change to be committed");
    if (!member || (task->untrusted && !member->keys.untrusted)) {
        if (request_try(request, &command) && distrust_is_heard(request, cluster, 0))
            (void)request_propose(request, &command);
        return;
    }
    if (task->keyed_at == 0 && cluster->log_key.made)
        task->keyed_at = cluster->version;
    if (task->untrusted && (task->keyed_at == 0 || !distrust_is_heard(request, cluster, task->keyed_at)))
        return;
    if (!trust_is_held(member) || trust_choice_step(request, (struct trust_choice){ .node_id = member->node_id }, true))
        distrust_answer(request, member->node_id, member->name, cluster->admissions.spoiled);
}

const struct request_kind requests_member_distrust[] = {
    { .name = "member_distrust",
      .timeout_ms = REQUEST_QUICK_MS,
      .arguments = member_distrust_arguments,
      .task_size = sizeof(struct member_distrust),
      .step = member_distrust_step },
    { .name = NULL },
};
