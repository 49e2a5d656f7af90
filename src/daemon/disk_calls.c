/* disk_calls.c - see disk_calls.h. */
#include "daemon/disk_calls.h"

#include "base/blocking.h"
#include "base/clock.h"

#define USUAL_US INT64_C(100000)     /* for so long the daemon only waits */
#define STEP_NS UINT64_C(10000000)   /* between two exchanges */
#define CALL_MAX_US INT64_C(4000000) /* a call syncs a file and its directory */

static bool waiting;

struct disk_call {
    blocking_work *work;
    void *argument;
    uv_mutex_t mutex;
    uv_cond_t ended;
    bool done;
};

static void disk_call_work(void *argument)
{
    struct disk_call *call = argument;

    call->work(call->argument);
    uv_mutex_lock(&call->mutex);
    call->done = true;
    uv_cond_signal(&call->ended);
    uv_mutex_unlock(&call->mutex);
}

/* Waits for one step at most. */
static bool disk_call_is_done(struct disk_call *call)
{
    uv_mutex_lock(&call->mutex);
    if (!call->done)
        (void)uv_cond_timedwait(&call->ended, &call->mutex, STEP_NS);
    bool done = call->done;
    uv_mutex_unlock(&call->mutex);
    return done;
}

static void disk_call_wait(struct daemon *daemon, struct disk_call *call)
{
    int64_t begun_us = clock_boot_us();

    while (!disk_call_is_done(call)) {
        int64_t waited_us = clock_boot_us() - begun_us;
        if (waited_us > CALL_MAX_US)
            return;
        if (waited_us < USUAL_US)
            continue;
        waiting = true;
        net_receive_messages(daemon->net);
        manager_keep_up(daemon->manager, clock_boot_us());
        waiting = false;
    }
}

static void disk_call_run(void *context, blocking_work *work, void *argument)
{
    struct daemon *daemon = context;
    struct disk_call call = { .work = work, .argument = argument };
    uv_thread_t thread;

    if (daemon->net)
        net_send_gathered(daemon->net);
    if (!daemon->consensus || daemon->stopping || daemon->closing || uv_mutex_init(&call.mutex) != 0) {
        work(argument);
        return;
    }
    bool can_wait = uv_cond_init(&call.ended) == 0;
    if (can_wait && uv_thread_create(&thread, disk_call_work, &call) == 0) {
        disk_call_wait(daemon, &call);
        (void)uv_thread_join(&thread);
        daemon_wake(daemon);
    } else {
        work(argument);
    }
    if (can_wait)
        uv_cond_destroy(&call.ended);
    uv_mutex_destroy(&call.mutex);
}

void disk_calls_begin(struct daemon *daemon)
{
    blocking_set_runner(disk_call_run, daemon);
}

bool disk_calls_are_waiting(void)
{
    return waiting;
}
