/* background.c - see background.h. */
#include "base/background.h"

#include <errno.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <time.h>

#include "base/blocking.h"
#include "base/memory.h"
#include "base/no_core.h"

#ifdef __SANITIZE_THREAD__
#include <sanitizer/tsan_interface.h>
#endif

#define SECOND_US INT64_C(1000000)

struct background {
    background_fn *run;
    background_fn *release;
    sem_t ended;
    bool runs;         /* as far as the caller knows */
    atomic_int owners; /* the caller and the thread */
    max_align_t job[];
};

static struct background *background_of(void *job)
{
    return (struct background *)((char *)job - offsetof(struct background, job));
}

void *background_new(size_t size, background_fn *release)
{
    struct background *background = memory_new(sizeof *background + size);

    background->release = release;
    atomic_init(&background->owners, 1);
    (void)sem_init(&background->ended, 0, 0);
    return background->job;
}

void background_drop(void *job)
{
    struct background *background = job ? background_of(job) : NULL;

    if (!background || atomic_fetch_sub(&background->owners, 1) > 1)
        return;
    if (background->release)
        background->release(job);
    (void)sem_destroy(&background->ended);
    free(background);
}

static void background_work(struct background *background)
{
    background->run(background->job);
    (void)sem_post(&background->ended);
    background_drop(background->job);
}

static void *background_run(void *background)
{
    no_core_begin_thread();
    background_work(background);
    return NULL;
}

/* The thread blocks signals, because one that the kernel gave to it would wait for the disk too. */
void background_start(void *job, background_fn *run)
{
    struct background *background = background_of(job);
    pthread_t thread;
    sigset_t before;

    assert(!background->runs);
    background->run = run;
    background->runs = true;
    atomic_fetch_add(&background->owners, 1);
    no_core_block_signals(&before);
    bool started = pthread_create(&thread, NULL, background_run, background) == 0;
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (started)
        (void)pthread_detach(thread);
    else
        background_work(background);
}

bool background_await(void *job, int64_t wait_us)
{
    struct background *background = background_of(job);
    struct timespec until;

    background->runs = background->runs && sem_trywait(&background->ended) < 0;
    if (!background->runs || wait_us <= 0)
        return !background->runs;
    (void)clock_gettime(CLOCK_MONOTONIC, &until);
    int64_t end_us = until.tv_nsec / 1000 + wait_us;
    until = (struct timespec){ until.tv_sec + end_us / SECOND_US, end_us % SECOND_US * 1000 };
    blocking_begin();
    do
        background->runs = sem_clockwait(&background->ended, CLOCK_MONOTONIC, &until) < 0;
    while (background->runs && errno == EINTR);
#ifdef __SANITIZE_THREAD__ /* gcc's ThreadSanitizer does not know that sem_clockwait() orders the two threads */
    if (!background->runs)
        __tsan_acquire(&background->ended);
#endif
    blocking_end();
    return !background->runs;
}
