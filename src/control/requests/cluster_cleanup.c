/* cluster_cleanup.c - records that rmctl has deleted rows of repmgr.monitoring_history. */
#include "control/request.h"

struct cluster_cleanup {
    int32_t node_id; /* the standby; 0: all */
    int32_t keep_days;
    bool begun;
    uint64_t record_count; /* before the command */
};

static const struct argument cluster_cleanup_arguments[] = {
    { ARGUMENT(cluster_cleanup, node_id, NUMBER) },
    { ARGUMENT(cluster_cleanup, keep_days, NUMBER) },
    { .name = NULL },
};

static void cluster_cleanup_step(struct request *request)
{
    struct cluster_cleanup *cleanup = request->task;
    const struct manager *manager = request->control->manager;

    if (!request_knows_cluster(request))
        return;
    if (!cleanup->begun)
        cleanup->record_count = manager_snapshot(manager).cluster->record_count;
    cleanup->begun = true;
    const struct record *record =
        cluster_find_record(manager_snapshot(manager).cluster, manager_snapshot(manager).node->node_id,
                            RECORD_CLUSTER_CLEANUP, cleanup->record_count);
    if (record) {
        request_answer(request, json_pack("{s:s}", "details", record->text));
        return;
    }
    struct command command = { .kind = COMMAND_CLEANUP,
                               .cleanup = { cleanup->node_id, cleanup->keep_days, cleanup->record_count } };
    request_wait(request, "the event to be committed");
    (void)request_propose(request, &command);
}

const struct request_kind requests_cluster_cleanup[] = {
    { .name = "cluster_cleanup",
      .needs_primary = true,
      .timeout_ms = REQUEST_QUICK_MS,
      .arguments = cluster_cleanup_arguments,
      .task_size = sizeof(struct cluster_cleanup),
      .step = cluster_cleanup_step },
    { .name = NULL },
};
