/* disk_calls.c - see disk_calls.h. All calls within USUAL_US share one timer, so most need no system call of ours. */
#include "daemon/disk_calls.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "base/blocking.h"
#include "base/clock.h"
#include "daemon/priority.h"

#define SECOND_US INT64_C(1000000)
#define STEP_US INT64_C(10000)   /* between two exchanges */
#define USUAL_US INT64_C(100000) /* since the last turn or exchange: for so long the daemon only waits */

static struct {
    pthread_mutex_t lock; /* the loop's thread holds it, except during a call */
    int timer;
    atomic_bool timer_runs;
    int64_t due_us; /* of the next exchange, by libuv's clock */
    bool may_act;   /* the loop has given the lock up */
    bool marks;     /* see disk_calls_mark() */
    atomic_bool holds_loop;
    bool waiting;
    bool kept_up; /* during the present call */
    bool gave_up; /* likewise */
} deputy = { .lock = PTHREAD_MUTEX_INITIALIZER };

/* Wakes the deputy at this time, unless it is going to wake anyway. */
static void disk_calls_wake_at(int64_t at_us)
{
    const struct itimerspec once = { .it_value = { at_us / SECOND_US, at_us % SECOND_US * 1000 } };

    if (!atomic_exchange(&deputy.timer_runs, true))
        (void)timerfd_settime(deputy.timer, TFD_TIMER_ABSTIME, &once, NULL);
}

static void disk_calls_keep_up(struct daemon *daemon)
{
    deputy.waiting = deputy.kept_up = true;
    net_receive_messages(daemon->net);
    deputy.gave_up = !manager_keep_up(daemon->manager, clock_boot_us());
    control_socket_keep_up(daemon->control_socket, clock_boot_us());
    control_socket_keep_up(daemon->status_socket, clock_boot_us());
    http_server_keep_up(daemon->http_keeper.server);
    deputy.waiting = false;
    deputy.due_us = (int64_t)(uv_hrtime() / 1000) + STEP_US;
}

/*
 * If the loop holds the lock, its next call sets the timer again. So timer_runs is cleared before the lock is tried.
 * That is an exchange and no mere store, because a failed trylock orders nothing. If the loop has just found the flag
 * set and left the timer alone, the exchange reads what it wrote, and this thread then sees its unlock too.
 */
static void disk_calls_deputize(void *argument)
{
    uint64_t ticks;

    while (read(deputy.timer, &ticks, sizeof ticks) > 0 || errno == EINTR) {
        (void)atomic_exchange(&deputy.timer_runs, false);
        if (pthread_mutex_trylock(&deputy.lock) != 0)
            continue;
        if (!deputy.gave_up && (int64_t)(uv_hrtime() / 1000) >= deputy.due_us)
            disk_calls_keep_up(argument);
        if (!deputy.gave_up)
            disk_calls_wake_at(deputy.due_us);
        (void)pthread_mutex_unlock(&deputy.lock);
    }
}

/* With RAFTMGR_MARK_CALLS in the environment, strace shows getpgid(0) before each blocking call, and getppid() after
 * it. */
static void disk_calls_mark(bool begins)
{
    if (deputy.marks && begins)
        (void)getpgid(0);
    else if (deputy.marks)
        (void)getppid();
}

/* Many short calls in a row hold the loop up like a long one. So the time counts from the loop's last wake-up. */
static void disk_calls_leave(struct daemon *daemon)
{
    const int64_t due_us = (int64_t)uv_now(&daemon->loop) * 1000 + USUAL_US;

    if (daemon->net)
        net_send_gathered(daemon->net);
    if (!daemon->consensus || daemon->stopping || daemon->closing || daemon->takes_message)
        return;
    deputy.due_us = due_us;
    deputy.kept_up = deputy.gave_up = false;
    deputy.may_act = true;
    (void)pthread_mutex_unlock(&deputy.lock);
    disk_calls_wake_at(due_us);
    disk_calls_mark(true);
}

static void disk_calls_watch(void *context, bool begins)
{
    deputy.holds_loop = false;
    if (begins) {
        disk_calls_leave(context);
        deputy.holds_loop = true;
    } else if (deputy.may_act) {
        disk_calls_mark(false);
        (void)pthread_mutex_lock(&deputy.lock);
        deputy.may_act = false;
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
    deputy.marks = getenv("RAFTMGR_MARK_CALLS") != NULL;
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

bool disk_calls_hold_loop(void)
{
    return deputy.holds_loop;
}
