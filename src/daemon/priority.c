/*
 * priority.c - see priority.h.
 *
 * Leases are renewed while all processors are busy. And when a postmaster dies, hundreds of sessions end at once: at
 * their priority, the daemon would learn of it half a second late.
 */
#include "daemon/priority.h"

#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/file.h"
#include "base/no_core.h"

#define NICE (-15)
#define NICE_TEXT "-15"

/* Without a control group for processors, Linux shares them among sessions, and each process of PostgreSQL has its own.
 * So has each program that the daemon starts. */
static void priority_raise_session(void)
{
    if (getsid(0) == getpid())
        (void)file_write("/proc/self/autogroup", NICE_TEXT, strlen(NICE_TEXT), 0, NULL);
}

void priority_raise(void)
{
    const struct sched_param none = { 0 };

    if (getpriority(PRIO_PROCESS, 0) != 0 || sched_getscheduler(0) != SCHED_OTHER)
        return;
    if (sched_setscheduler(0, SCHED_OTHER | SCHED_RESET_ON_FORK, &none) == 0 && setpriority(PRIO_PROCESS, 0, NICE) == 0)
        priority_raise_session();
}

struct thread_start {
    void (*run)(void *argument);
    void *argument;
    int nice;
};

/* On Linux each thread has a priority of its own, and SCHED_RESET_ON_FORK resets that of a new one too. */
static void *priority_run_thread(void *argument)
{
    struct thread_start start = *(struct thread_start *)argument;

    free(argument);
    no_core_begin_thread();
    (void)setpriority(PRIO_PROCESS, 0, start.nice);
    start.run(start.argument);
    return NULL;
}

bool priority_start_thread(void (*run)(void *argument), void *argument)
{
    struct thread_start *start = malloc(sizeof *start);
    pthread_t thread;
    sigset_t before;

    if (!start)
        return false;
    *start = (struct thread_start){ run, argument, getpriority(PRIO_PROCESS, 0) };
    no_core_block_signals(&before);
    bool started = pthread_create(&thread, NULL, priority_run_thread, start) == 0;
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (!started)
        free(start);
    return started;
}
