/* rejoin_task.c - chooses the task for an order of the daemon. See rejoin.h. */
#include "pg/clone/old_data.h"
#include "worker/former_data.h"
#include "worker/rewind/rewind.h"

static int rejoin_choose(struct rejoin_task *task, struct err *err)
{
    const struct rejoin_order *order = &task->order;

    assert(order->config.data_directory[0] == '/' && order->config.state_directory[0] == '/');
    switch (order->what.kind) {
    case ACT_REWIND:
        return rewind_run(task, err);
    case ACT_CLONE:
    case ACT_CHECK_CLONE:
        return rejoin_clone(task, err);
    case ACT_REMOVE_OLD:
        return old_data_remove(&order->config, order->what.with_diverged, &task->giving_up, NULL, err);
    case ACT_TAKE_BACK:
        return former_data_take_back(&order->config, order->what.cluster_id, err);
    case ACT_START_STANDBY:
        rewind_again_remove(&order->config);
        return 0;
    default:
        return err_set(err, ERR_USAGE, "raftmgr-worker has no task for the action %d", (int)order->what.kind);
    }
}

static void rejoin_tick(void *ctx)
{
    rejoin_waits(ctx, COPY_GOES_ON);
}

int rejoin_run(struct rejoin_task *task, struct err *err)
{
    const struct pg_action *what = &task->order.what;
    const struct data_loss *loss = &task->giving_up.loss;

    task->giving_up = (struct giving_up){
        .accepted = what->accepted_loss, .primary = what->source_conninfo, .tick = rejoin_tick, .ctx = task
    };
    int failed = rejoin_choose(task, err);
    if (loss->state != LOSS_UNEXAMINED)
        rejoin_say(task, REJOIN_LOSS "%d %" PRIu32 " %s", (int)loss->state, loss->code, loss->text);
    return failed;
}
