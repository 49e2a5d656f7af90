/* marker_keeper.c - see marker_keeper.h. */
#include "daemon/marker_keeper.h"

#include <pthread.h>

#include "base/disk_child.h"
#include "base/path.h"
#include "daemon/priority.h"
#include "pg/files/run_marker.h"

/* The newest answer of a server that has no marker yet. */
struct marker_order {
    struct path data_directory;
    int64_t server_us;
    int64_t asked_at_us;
};

static struct {
    pthread_mutex_t lock; /* for all other fields */
    pthread_cond_t wake;
    bool started;
    bool pending;
    struct marker_order order;
    int64_t marked_us; /* this server has its marker */
} keeper = { .lock = PTHREAD_MUTEX_INITIALIZER, .wake = PTHREAD_COND_INITIALIZER };

static bool marker_keeper_write(void *argument)
{
    static struct run_marking marking;
    const struct marker_order *order = argument;

    return run_marker_advance(&marking, order->data_directory.text, order->server_us, order->asked_at_us);
}

static void marker_keeper_run(void *unused)
{
    (void)unused;
    (void)pthread_mutex_lock(&keeper.lock);
    for (;;) {
        while (!keeper.pending || keeper.order.server_us == keeper.marked_us)
            (void)pthread_cond_wait(&keeper.wake, &keeper.lock);
        struct marker_order order = keeper.order;
        keeper.pending = false;
        (void)pthread_mutex_unlock(&keeper.lock);
        const bool marked = disk_child_run(&(struct disk_child){ .work = marker_keeper_write, .argument = &order });
        (void)pthread_mutex_lock(&keeper.lock);
        if (marked)
            keeper.marked_us = order.server_us;
    }
}

void marker_keeper_turn(const struct manager *manager, const struct settings *settings)
{
    const struct node_view *node = manager_snapshot(manager).node;
    const struct pg_status *pg = &node->pg;
    const int64_t server_us = node->high_water.continuity.server_us;

    if (pg->state != PG_PRIMARY || !pg->answering || pg->from_files || pg->postmaster_started_us != server_us)
        return;
    (void)pthread_mutex_lock(&keeper.lock);
    if (keeper.marked_us != server_us && keeper.order.asked_at_us != pg->at_us) {
        keeper.order = (struct marker_order){ path_of("%s", settings->data_directory), server_us, pg->at_us };
        keeper.pending = true;
        keeper.started = keeper.started || priority_start_thread(marker_keeper_run, NULL);
        (void)pthread_cond_signal(&keeper.wake);
    }
    (void)pthread_mutex_unlock(&keeper.lock);
}
