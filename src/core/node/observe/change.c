/* change.c - notes the tasks of the worker for an upgrade or a restore, and their results. */
#include "core/log/generation.h"
#include "core/node/observe/observe.h"

#define FAILURES_SHOWN 3 /* in a row; one alone may come from a failover */

void node_observe_work_plan(struct node_view *view, const struct cluster *cluster, const struct node_plan *plan)
{
    struct work_memory *memory = &view->work;

    memory->canceled = memory->canceled || plan->work_cancel;
    if (plan->work_left)
        memory->left = cluster->generation.change_at;
    if (!plan->work_begins)
        return;
    memory->running = (struct work_key){ plan->work.task, plan->work.step };
    memory->canceled = false;
    memory->owns = plan->work_owns;
    memory->ended_at_us = 0;
    memory->progress[0] = '\0';
}

void node_observe_work(struct node_view *view, const struct cluster *cluster, const struct work_result *result,
                       int64_t now_us)
{
    struct work_memory *memory = &view->work;
    struct work_key key = memory->running;

    assert(key.task != WORK_NONE);
    memory->running = memory->ended = (struct work_key){ 0 };
    memory->ended_at_us = now_us;
    if (memory->canceled)
        return;
    memory->ended = key;
    memory->result = *result;
    if (work_is_of_change(cluster, key))
        return;
    if (key.task == WORK_BUILD && result->code != 0)
        memory->at_seal = 0;
    const struct member *self = cluster_member_by_raft(cluster, view->raft_id);
    if (key.task == WORK_FINISH && self)
        view->sole.finished = (struct sole_copy){ result->loss, self->reinit.at, now_us };
    if (result->loss.code != 0) { /* it has a problem of its own */
        memory->failures[key.task] = 1;
        memory->failed_at_us[key.task] = now_us;
        return;
    }
    bool shown = memory->failures[key.task] >= FAILURES_SHOWN;
    memory->failures[key.task] = result->code != 0 ? memory->failures[key.task] + 1 : 0;
    if (shown || memory->failures[key.task] >= FAILURES_SHOWN)
        (void)text_copy(memory->failure, sizeof memory->failure, result->text);
    memory->failed_at_us[key.task] = now_us;
}

void node_observe_seal(struct node_view *view, const struct cluster *cluster)
{
    const struct member *self = cluster_member_by_raft(cluster, view->raft_id);
    bool late = self && self->part.data == DATA_LATE;
    const struct wal_point *seal = late ? &cluster->generation.seal : &cluster->change.seal;
    bool replayed = view->pg.state == PG_STANDBY && view->pg.timeline.no == seal->timeline.no &&
                    lsn_cmp(view->pg.replayed, seal->lsn) >= 0;
    /* A server that takes no login cannot tell. BUILD compares its control file with the seal in any case. */
    bool mute = token_is(view->closed_under, cluster->token) && view->pg.from_files;

    if ((late || cluster->change.sealed) && seal->lsn.at != 0 && (replayed || mute))
        view->work.at_seal = late ? cluster->generation.change_at : cluster->change.at;
}

static void take_mark(struct wal_point *furthest, struct timeline timeline, struct lsn at)
{
    if (timeline.no == furthest->timeline.no)
        furthest->lsn = lsn_max(furthest->lsn, at);
}

/* A node saves its own mark only now and then. So each member remembers the furthest one, a witness too. */
void node_observe_marks(struct node_view *view, const struct cluster *cluster)
{
    struct wal_point *furthest = &view->work.archived;
    const struct timeline present = generation_branch(cluster).timeline;

    if (furthest->timeline.no != present.no)
        *furthest = (struct wal_point){ .timeline = present };
    take_mark(furthest, view->pg.wal.archive.mark.timeline, view->pg.wal.archive.mark.wal);
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct report *report = view->reports[i];
        if (!report)
            continue;
        take_mark(furthest, report->wal.archive.timeline, report->wal.archive.wal);
        take_mark(furthest, report->archived_on, report->archived);
    }
}
