/*
 * start_alone.c - the node with the only vote goes on without the other data node: `rmctl failover start-alone`.
 *
 * The operator says that the other node was not promoted. That is a statement about this moment, so nothing stores it
 * (core/leader/alone.h).
 */
#include "control/confirm.h"
#include "control/request.h"

struct alone_start {
    bool dry_run;
    char confirm[NAME_SIZE]; /* "": the caller needs no code */
};

static const struct argument start_alone_arguments[] = {
    { ARGUMENT(alone_start, dry_run, FLAG) },
    { ARGUMENT(alone_start, confirm, TEXT) },
    { .name = NULL },
};

static void start_alone_step(struct request *request)
{
    const struct alone_start *task = request->task;

    if (!request_knows_cluster(request))
        return;
    const struct member *awaited = manager_find_awaited(request->control->manager, request->now_us);
    if (!awaited) {
        request_refuse(request, ERR_REFUSED, "look at \"rmctl status\"",
                       "this node does not wait for another data node before its start");
        return;
    }
    const struct manager_snapshot seen = manager_snapshot(request->control->manager);
    char code[CONFIRM_SIZE];
    confirm_text(confirm_add(confirm_add(confirm_add(CONFIRM_BEGIN, seen.cluster->cluster_id), seen.node->start_no),
                             awaited->raft_id),
                 code);
    if (task->confirm[0] && strcmp(task->confirm, code) != 0) {
        request_refuse(request, ERR_STALE, "run it with --dry-run, and read its new output",
                       "the situation has changed: the confirmation code '%s' is no longer valid", task->confirm);
        return;
    }
    request_tell(request, "WARNING",
                 "if node \"%s\" was promoted after all, there will be two primaries (split brain), and what this node "
                 "acknowledges from now on is lost",
                 awaited->name);
    if (!task->dry_run) {
        manager_start_alone(request->control->manager, request->now_us);
        request->control->wake(request->control->ctx);
    }
    request_answer(request, json_pack("{s:b, s:s, s:o}", "begun", !task->dry_run, "confirm", code, "without",
                                      request_node_json(request, awaited->node_id)));
}

const struct request_kind requests_start_alone[] = {
    { .name = "start_alone",
      .timeout_ms = REQUEST_QUICK_MS,
      .arguments = start_alone_arguments,
      .task_size = sizeof(struct alone_start),
      .step = start_alone_step },
    { .name = NULL },
};
