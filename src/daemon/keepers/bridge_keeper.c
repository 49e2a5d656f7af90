/* bridge_keeper.c - see bridge_keeper.h. */
#include "daemon/keepers/bridge_keeper.h"

#include "base/disk_child.h"
#include "base/path.h"
#include "base/text.h"
#include "pg/files/bridge.h"

#define AGAIN_US (10 * INT64_C(1000000))

static bool bridge_keeper_copy(void *argument)
{
    struct bridge_keeper *keeper = argument;

    return bridge_copy_segments(keeper->data_directory, keeper->timeline, &keeper->err) == 0;
}

static void bridge_keeper_work(uv_work_t *work)
{
    struct bridge_keeper *keeper = work->data;
    /* Any directory of the server would do for this lock, except for archive_status, which saved_wal_lock() takes. */
    const struct path turn = path_of("%s/pg_twophase", keeper->data_directory);
    const struct disk_child child = { .work = bridge_keeper_copy, .argument = keeper, .exclusive = turn.text };

    keeper->err = (struct err){ 0 };
    if (!disk_child_run(&child) && !keeper->err.code)
        (void)err_set(&keeper->err, ERR_TIMEOUT,
                      "the copy was interrupted, or an earlier one still waits for the disk");
}

static void bridge_keeper_done(uv_work_t *work, int status)
{
    struct bridge_keeper *keeper = work->data;
    char text[TEXT_SIZE] = "";

    keeper->busy = false;
    if (status < 0)
        return;
    if (keeper->err.code) {
        (void)text_print(text, sizeof text, "cannot send the WAL before its timeline: %s", keeper->err.text);
    } else {
        keeper->kept = keeper->timeline;
        keeper->next_at_us = 0;
    }
    manager_problem(keeper->manager, SOURCE_BRIDGE, text);
}

static bool bridge_keeper_has_work(const struct history *history)
{
    for (uint32_t i = 1; i < history->count; i++)
        if (lsn_cmp(history->rows[i].end, history->rows[i - 1].end) == 0)
            return true;
    return false;
}

void bridge_keeper_turn(struct bridge_keeper *keeper, int64_t now_us)
{
    const struct pg_status *pg = &manager_snapshot(keeper->manager).node->pg;

    if (pg->state != PG_PRIMARY && pg->state != PG_STANDBY) {
        keeper->kept.no = 0; /* it may be rewound or cloned */
        return;
    }
    if (keeper->busy || keeper->kept.no == pg->timeline.no || now_us < keeper->next_at_us ||
        !bridge_keeper_has_work(&pg->history))
        return;
    (void)text_copy(keeper->data_directory, sizeof keeper->data_directory, keeper->settings->data_directory);
    keeper->timeline = pg->timeline;
    keeper->next_at_us = now_us + AGAIN_US;
    keeper->work.data = keeper;
    keeper->busy = uv_queue_work(keeper->loop, &keeper->work, bridge_keeper_work, bridge_keeper_done) == 0;
}
