/* disk_calls.c - see disk_calls.h. A call that ends in time costs a timer, and wakes no thread. */
#include "daemon/disk_calls.h"

#include <errno.h>
#include <pthread.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "base/blocking.h"
#include "base/clock.h"
#include "daemon/priority.h"

#define STEP_NS 10000000L        /* between two exchanges */
#define USUAL_US INT64_C(100000) /* since the last turn or exchange: for so long the daemon only waits */

static struct {
    pthread_mutex_t lock; /* the loop's thread holds it, except during a call */
    int timer;
    bool may_act; /* the loop has given the lock up */
    bool waiting;
    bool kept_up; /* during the present call */
    bool gave_up; /* likewise */
} deputy = { .lock = PTHREAD_MUTEX_INITIALIZER };

static void disk_calls_keep_up(struct daemon *daemon)
{
    deputy.waiting = deputy.kept_up = true;
    net_receive_messages(daemon->net);
    deputy.gave_up = !manager_keep_up(daemon->manager, clock_boot_us());
    deputy.waiting = false;
}

static void disk_calls_deputize(void *argument)
{
    uint64_t ticks;

    while (read(deputy.timer, &ticks, sizeof ticks) > 0 || errno == EINTR) {
        if (pthread_mutex_trylock(&deputy.lock) != 0)
            continue;
        if (!deputy.gave_up)
            disk_calls_keep_up(argument);
        (void)pthread_mutex_unlock(&deputy.lock);
    }
}

/* Many short calls in a row hold the loop up like a long one. So the time counts from the loop's last wake-up. */
static void disk_calls_leave(struct daemon *daemon)
{
    if (daemon->net)
        net_send_gathered(daemon->net);
    if (!daemon->consensus || daemon->stopping || daemon->closing || daemon->takes_message)
        return;
    int64_t left_us = USUAL_US - (int64_t)(uv_hrtime() / 1000 - uv_now(&daemon->loop) * 1000);
    const struct itimerspec steps = { .it_value.tv_nsec = left_us > 0 && left_us <= USUAL_US ? left_us * 1000 : 1,
                                      .it_interval.tv_nsec = STEP_NS };
    deputy.kept_up = deputy.gave_up = false;
    deputy.may_act = true;
    (void)timerfd_settime(deputy.timer, 0, &steps, NULL);
    (void)pthread_mutex_unlock(&deputy.lock);
}

static void disk_calls_watch(void *context, bool begins)
{
    const struct itimerspec never = { 0 };

    if (begins) {
        disk_calls_leave(context);
    } else if (deputy.may_act) {
        (void)pthread_mutex_lock(&deputy.lock);
        deputy.may_act = false;
        (void)timerfd_settime(deputy.timer, 0, &never, NULL);
        if (deputy.kept_up)
            daemon_wake(context);
    }
}

/* A child has neither the deputy nor the connections. */
static void disk_calls_forget(void)
{
    blocking_set_watcher(NULL, NULL);
}

void disk_calls_begin(struct daemon *daemon)
{
    deputy.timer = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC);
    (void)pthread_mutex_lock(&deputy.lock);
    if (deputy.timer >= 0 && pthread_atfork(NULL, NULL, disk_calls_forget) == 0 &&
        priority_start_thread(disk_calls_deputize, daemon))
        blocking_set_watcher(disk_calls_watch, daemon);
}

bool disk_calls_are_waiting(void)
{
    return deputy.waiting;
}
