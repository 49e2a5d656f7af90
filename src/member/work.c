/* work.c - hands the tasks of an upgrade or a restore to the worker, and takes their results. See core/data/work.h. */
#include "member/parts.h"

#include "base/log.h"
#include "core/node/observe/observe.h"

bool manager_is_behind(const struct manager *manager)
{
    const struct member *self = cluster_member_by_raft(&manager->cluster, manager->node.raft_id);

    return self && part_is_behind(&self->part);
}

void manager_perform_work(struct manager *manager)
{
    const struct node_plan *plan = &manager->node_plan;

    node_observe_work_plan(&manager->node, &manager->cluster, plan);
    if (plan->work_cancel)
        manager->ports.work_cancel(manager->ports.ctx);
    if (!plan->work_begins)
        return;
    manager->work_since_us = manager->turned_at_us;
    manager_event(manager, EVENT_WORK_BEGIN, "node=%d task=%s", manager->node.node_id, work_name(plan->work.task));
    manager->ports.work(manager->ports.ctx, &plan->work, plan->work_owns);
}

void manager_work_progress(struct manager *manager, const char *text)
{
    (void)text_copy(manager->node.work.progress, sizeof manager->node.work.progress, text);
    manager_event(manager, EVENT_WORK_PROGRESS, "node=%d task=%s step=%s", manager->node.node_id,
                  work_name(manager->node.work.running.task), log_quoted(text).text);
}

void manager_worked(struct manager *manager, const struct work_result *result, int64_t now_us)
{
    const struct work_memory *memory = &manager->node.work;
    const char *task = work_name(memory->running.task);
    int64_t ms = (now_us - manager->work_since_us) / 1000;

    if (result->code == 0)
        manager_event(manager, EVENT_WORK_DONE, "node=%d task=%s ms=%" PRId64, manager->node.node_id, task, ms);
    else if (!memory->canceled)
        manager_event(manager, EVENT_WORK_FAILED, "node=%d task=%s ms=%" PRId64 " error=%s", manager->node.node_id,
                      task, ms, log_quoted(result->text).text);
    node_observe_work(&manager->node, &manager->cluster, result, now_us);
    if (memory->owns)
        manager->ports.query_status(manager->ports.ctx);
}
