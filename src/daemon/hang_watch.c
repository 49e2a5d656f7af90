/* hang_watch.c - see hang_watch.h. */
#include "daemon/hang_watch.h"

#include <poll.h>
#include <stdatomic.h>
#include <unistd.h>

#include "base/blocking.h"
#include "base/thread_state.h"
#include "core/host/hang.h"
#include "daemon/crash.h"
#include "daemon/disk_calls.h"
#include "daemon/priority.h"

static struct {
    uv_timer_t timer;
    int threads; /* stays open, because a daemon that hangs may have used up its descriptors */
    atomic_uint beats;
    _Atomic int64_t limit_ms; /* 0: none */
} watch;

/* The processor times at the previous look. */
struct hang_times {
    bool known;
    int64_t own_ms, others_ms;
};

static void hang_watch_beat(uv_timer_t *timer)
{
    const struct daemon *daemon = timer->data;
    const struct cluster *cluster = manager_known_cluster(daemon->manager);
    const bool agreed = cluster->cluster_id != 0;

    watch.limit_ms = hang_limit_ms(daemon->settings.hang_timeout, agreed ? &cluster->policy : &daemon->settings.policy);
    watch.beats++;
}

static struct hang_look hang_watch_look(struct hang_times *times)
{
    const bool was_in_call = disk_calls_hold_loop();
    const struct thread_state loop = thread_state_read(watch.threads, getpid());
    struct hang_look look = { .traced = thread_state_is_traced(watch.threads, getpid()),
                              .in_disk_call = was_in_call || disk_calls_hold_loop(),
                              .sleeps = loop.letter == 'S',
                              .awaits_lock = loop.awaits_lock };
    pid_t ids[THREADS_MAX];
    size_t count = thread_state_list(watch.threads, ids);
    int64_t others_ms = 0;

    for (size_t i = 0; i < count; i++) {
        if (ids[i] == getpid() || ids[i] == gettid())
            continue;
        const struct thread_state other = thread_state_read(watch.threads, ids[i]);
        others_ms += other.used_ms;
        look.other_is_busy = look.other_is_busy || (other.letter != 'S' && !other.awaits_child);
    }
    if (times->known) {
        look.own_ms = loop.used_ms - times->own_ms;
        look.others_ms = others_ms - times->others_ms;
    }
    *times = (struct hang_times){ loop.letter != 0, loop.used_ms, others_ms };
    return look;
}

static void hang_watch_run(void *unused)
{
    struct hang_times times = { 0 };
    int64_t wasted_ms = 0;

    (void)unused;
    for (;;) {
        const unsigned beats = watch.beats;
        (void)poll(NULL, 0, HANG_LOOK_MS);
        const int64_t limit_ms = watch.limit_ms;
        if (watch.beats != beats || limit_ms == 0) {
            wasted_ms = 0;
            times.known = false;
            continue;
        }
        const struct hang_look look = hang_watch_look(&times);
        wasted_ms += hang_wasted_ms(&look);
        if (wasted_ms >= limit_ms && watch.beats == beats)
            crash_end_hang(watch.threads, wasted_ms);
    }
}

/* Without the lease thread no call is marked, and a wait for a disk could not be told from a hang. */
void hang_watch_begin(struct daemon *daemon)
{
    (void)uv_timer_init(&daemon->loop, &watch.timer);
    watch.timer.data = daemon;
    watch.threads = thread_state_open(0);
    if (watch.threads < 0 || !blocking_is_watched() || !priority_start_thread(hang_watch_run, NULL))
        return;
    (void)uv_timer_start(&watch.timer, hang_watch_beat, HANG_LOOK_MS, HANG_LOOK_MS);
    uv_unref((uv_handle_t *)&watch.timer);
    hang_watch_beat(&watch.timer);
}

void hang_watch_close_timer(void)
{
    uv_close((uv_handle_t *)&watch.timer, NULL);
}

void hang_watch_end(void)
{
    watch.limit_ms = 0;
}
