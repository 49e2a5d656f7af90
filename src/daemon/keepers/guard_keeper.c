/*
 * guard_keeper.c - starts, checks and replaces the guard. See guard_keeper.h.
 *
 * A guard that is dead, or does not take an order in time, cannot enforce a lease. The manager learns this at once, and
 * does not use a lease without a guard. A dead guard is replaced, and the new one gets the order that was in force.
 * One that hangs is replaced as well: when it woke, it would apply its old deadline to whatever server runs by then.
 */
#include "daemon/keepers/guard_keeper.h"

#include "base/clock.h"
#include "daemon/common/event_log.h"
#include "guard/instance.h"

#include <signal.h>
#include <stdlib.h>
#include <time.h>

#define ARM_TRIES 100
#define ARM_PAUSE_NS 200000
#define RETRY_US 2000000 /* pause before the next attempt to start a guard */
#define STUCK_US 250000  /* a guard that has taken no order, or has not woken, for this long is replaced */
#define STUCK_LOOK_US 50000
#define RENEW_FIRST_US 2000000 /* after a start, the lease comes first */
#define RENEW_AGAIN_US 10000000

static enum guard_wish guard_keeper_wish(enum guard_mode mode)
{
    switch (mode) {
    case GUARD_PRIMARY:
        return WISH_PRIMARY;
    case GUARD_PAUSED:
        return WISH_PAUSED;
    case GUARD_STANDBY:
    case GUARD_QUIT:
        break;
    }
    return WISH_STANDBY;
}

static enum guard_mode guard_keeper_mode(enum guard_wish wish)
{
    switch (wish) {
    case WISH_PRIMARY:
        return GUARD_PRIMARY;
    case WISH_PAUSED:
        return GUARD_PAUSED;
    case WISH_STANDBY:
    case WISH_LEAVE:
        break;
    }
    return GUARD_STANDBY;
}

static void guard_keeper_tell_manager(struct guard_keeper *keeper)
{
    struct guard_order order = { .mode = GUARD_STANDBY };
    bool alive = guard_alive(&keeper->guard);

    (void)guard_read(&keeper->guard, &order);
    manager_guard(keeper->manager, alive, guard_keeper_wish(order.mode), order.kill_at_us, clock_boot_us());
    crank_wake(keeper->crank);
}

/* Returns no more than the kill time of the held lease, because its deadline leaves only that much before its end. */
static int64_t guard_keeper_kill_time_us(const struct guard_keeper *keeper, const struct policy *policy)
{
    int64_t held_us = manager_snapshot(keeper->manager).node->lease.held_kill_time_us;
    int64_t set_us = (int64_t)policy->guard_kill_time_ms * 1000;

    return held_us > 0 && held_us < set_us ? held_us : set_us;
}

static int guard_keeper_attach(struct guard_keeper *keeper, struct err *err);

/*
 * Starts another guard. If that fails, the daemon continues without a lease, because it is then the only process that
 * can stop PostgreSQL.
 */
static void guard_keeper_replace(struct guard_keeper *keeper)
{
    struct err err = { 0 };

    if (guard_keeper_attach(keeper, &err) < 0)
        event_log(EVENT_GUARD_DOWN, "node=%d error=%s", keeper->settings->node_id, log_quoted(err.text).text);
    /* Counted from the end of this attempt, which may have blocked the loop for as long as the pause. */
    keeper->retry_at_us = clock_boot_us() + RETRY_US;
    crank_wake(keeper->crank);
}

static void guard_keeper_poll_closed(uv_handle_t *handle)
{
    free(handle);
}

/* Call before the descriptor is closed: libuv would mistake a new descriptor with the same number for it. */
static void guard_keeper_unwatch(struct guard_keeper *keeper)
{
    if (keeper->poll)
        uv_close((uv_handle_t *)keeper->poll, guard_keeper_poll_closed);
    keeper->poll = NULL;
}

/* The guard is dead. The manager learns this before a new guard is started. */
static void guard_keeper_note_death(struct guard_keeper *keeper)
{
    const struct node_view *node = manager_snapshot(keeper->manager).node;
    struct err err = { 0 };
    AUTO(instance) instance = { 0 };

    guard_keeper_unwatch(keeper);
    /* The guard died while it was stopping PostgreSQL. The daemon kills the server before it starts a new guard. */
    if (node->guard_mode == WISH_PRIMARY && node->guard_kill_at_us <= clock_boot_us() &&
        instance_open(&instance, keeper->settings->data_directory, &err) == 0)
        (void)instance_signal(&instance, INSTANCE_ALL, SIGKILL, NULL, &err);
    manager_guard(keeper->manager, false, node->guard_mode, node->guard_kill_at_us, clock_boot_us());
}

static void guard_keeper_guard_gone(uv_poll_t *poll, int status, int events)
{
    struct guard_keeper *keeper = poll->data;

    (void)status;
    (void)events;
    guard_keeper_note_death(keeper);
    if (clock_boot_us() >= keeper->retry_at_us)
        guard_keeper_replace(keeper);
    crank_wake(keeper->crank);
}

static int guard_keeper_watch(struct guard_keeper *keeper, struct err *err)
{
    guard_keeper_unwatch(keeper);
    keeper->poll = calloc(1, sizeof *keeper->poll);
    if (!keeper->poll)
        return err_set(err, ERR_MEMORY, "out of memory");
    int failed = uv_poll_init(keeper->loop, keeper->poll, guard_pidfd(&keeper->guard));
    if (failed) {
        free(keeper->poll);
        keeper->poll = NULL;
        return err_set(err, ERR_SYSTEM, "could not watch the guard: %s", uv_strerror(failed));
    }
    keeper->poll->data = keeper;
    uv_poll_start(keeper->poll, UV_READABLE, guard_keeper_guard_gone);
    return 0;
}

/* The guard is installed beside the daemon. */
static int guard_keeper_find_binary(char binary[PATH_SIZE], struct err *err)
{
    size_t size = PATH_SIZE;

    if (uv_exepath(binary, &size) != 0)
        return err_set(err, ERR_SYSTEM, "could not find the path of this program");
    char *slash = strrchr(binary, '/');
    if (!slash || (size_t)(slash - binary) + sizeof "/raftmgr-guard" > PATH_SIZE)
        return err_set(err, ERR_CONFIG, "path '%s' is too long", binary);
    memcpy(slash, "/raftmgr-guard", sizeof "/raftmgr-guard");
    return 0;
}

static int guard_keeper_attach(struct guard_keeper *keeper, struct err *err)
{
    char binary[PATH_SIZE];
    bool taken_over = false;

    int failed = guard_keeper_find_binary(binary, err);
    if (failed)
        return failed;
    /* A replacement uses the cluster's settings, as each order does. */
    const struct cluster *cluster = manager_snapshot(keeper->manager).cluster;
    const struct policy *policy = cluster->cluster_id != 0 ? &cluster->policy : &keeper->settings->policy;
    failed = guard_attach(&keeper->guard, binary, keeper->settings->runtime_directory, keeper->settings->data_directory,
                          guard_keeper_kill_time_us(keeper, policy), &taken_over, err);
    if (failed)
        return err_wrap(err, "could not start the guard");
    keeper->renew_at_us = taken_over ? clock_boot_us() + RENEW_FIRST_US : 0;
    /* A new guard gets the last order of the dead one. Until the order is in force, no process enforces the lease. */
    const struct node_view *node = manager_snapshot(keeper->manager).node;
    if (!taken_over && node->guard_mode == WISH_PRIMARY)
        failed = guard_set(&keeper->guard, GUARD_PRIMARY, node->guard_kill_at_us,
                           manager_snapshot(keeper->manager).cluster->token.no, err);
    if (!failed)
        failed = guard_keeper_watch(keeper, err);
    if (!failed)
        guard_keeper_tell_manager(keeper);
    return failed;
}

int guard_keeper_start(struct guard_keeper *keeper, struct err *err)
{
    return guard_keeper_attach(keeper, err);
}

/* After a change of mode the guard needs a moment. The order counts only when the guard reports that it is in force. */
static bool guard_keeper_wait_armed(const struct guard_keeper *keeper)
{
    struct timespec pause = { .tv_nsec = ARM_PAUSE_NS };

    for (int i = 0; i < ARM_TRIES; i++) {
        if (guard_armed(&keeper->guard))
            return true;
        (void)nanosleep(&pause, NULL);
    }
    return false;
}

void guard_keeper_order(struct guard_keeper *keeper, enum guard_wish wish, int64_t kill_at_us, int64_t fast_us,
                        int64_t grace_us, struct token token)
{
    struct err err = { 0 };
    struct guard_order before = { .mode = GUARD_STANDBY };

    if (wish == WISH_LEAVE)
        return;
    (void)guard_read(&keeper->guard, &before);
    guard_set_times(&keeper->guard,
                    guard_keeper_kill_time_us(keeper, &manager_snapshot(keeper->manager).cluster->policy), fast_us);
    guard_set_grace(&keeper->guard, grace_us);
    guard_set_patience(&keeper->guard, policy_stall_us(&manager_snapshot(keeper->manager).cluster->policy));
    int failed = guard_set(&keeper->guard, guard_keeper_mode(wish), kill_at_us, token.no, &err);
    bool passed = wish == WISH_PRIMARY && kill_at_us <= clock_boot_us();
    if (failed || (before.mode != guard_keeper_mode(wish) && wish == WISH_PRIMARY && !passed &&
                   !guard_keeper_wait_armed(keeper))) {
        event_log(EVENT_GUARD_DOWN, "node=%d error=%s", keeper->settings->node_id,
                  log_quoted(failed ? err.text : "the guard does not react").text);
        keeper->taken = failed == -ERR_STALE;
        manager_guard(keeper->manager, false, wish, kill_at_us, clock_boot_us());
        crank_wake(keeper->crank);
    }
}

/* Replaces a living guard. The new one follows the order and the deadline in force before it ends the old one. */
static int guard_keeper_exchange(struct guard_keeper *keeper, const char *binary, struct err *err)
{
    guard_keeper_unwatch(keeper);
    int failed = guard_renew(&keeper->guard, binary, keeper->settings->runtime_directory, err);
    (void)guard_keeper_watch(keeper, NULL); /* without it, the next turn notices a dead guard */
    return failed;
}

static void guard_keeper_relieve(struct guard_keeper *keeper)
{
    char binary[PATH_SIZE];
    struct err err = { 0 };

    bool failed = guard_keeper_find_binary(binary, &err) < 0 || guard_keeper_exchange(keeper, binary, &err) < 0;
    event_log(EVENT_GUARD_DOWN, "node=%d error=%s", keeper->settings->node_id,
              log_quoted(failed ? err.text : "the guard did not react, and was replaced").text);
    keeper->relieve_at_us = failed ? clock_boot_us() + RENEW_AGAIN_US : 0;
}

/* A guard of another release would live as long as PostgreSQL. Returns the time for the next call. */
static int64_t guard_keeper_renew(struct guard_keeper *keeper, int64_t now_us)
{
    char binary[PATH_SIZE];
    struct err err = { 0 };

    if (now_us < keeper->renew_at_us)
        return keeper->renew_at_us;
    bool due = keeper->renew_at_us != 0;
    keeper->renew_at_us = 0;
    if (!due || guard_keeper_find_binary(binary, &err) < 0 || !guard_is_outdated(&keeper->guard, binary))
        return INT64_MAX;
    int failed = guard_keeper_exchange(keeper, binary, &err);
    event_log(EVENT_GUARD_RENEWED, "node=%d error=%s", keeper->settings->node_id,
              log_quoted(failed ? err.text : "").text);
    if (failed)
        keeper->renew_at_us = clock_boot_us() + RENEW_AGAIN_US;
    return now_us;
}

int64_t guard_keeper_turn(struct guard_keeper *keeper, int64_t now_us)
{
    const struct node_view *node = manager_snapshot(keeper->manager).node;

    if (!guard_alive(&keeper->guard)) {
        /* The loop has not reported the death yet. */
        if (node->guard_alive || keeper->poll)
            guard_keeper_note_death(keeper);
        if (now_us >= keeper->retry_at_us)
            guard_keeper_replace(keeper);
        return keeper->retry_at_us;
    }
    bool stuck = keeper->stuck_at_us != 0 && now_us - keeper->stuck_at_us >= STUCK_US;
    if (stuck && now_us >= keeper->relieve_at_us && !guard_answers(&keeper->guard))
        guard_keeper_relieve(keeper);
    if (guard_answers(&keeper->guard)) {
        keeper->stuck_at_us = 0;
        if (!node->guard_alive)
            guard_keeper_tell_manager(keeper);
        return guard_keeper_renew(keeper, now_us);
    }
    if (keeper->stuck_at_us == 0)
        keeper->stuck_at_us = now_us;
    if (node->guard_alive && stuck)
        manager_guard(keeper->manager, false, node->guard_mode, node->guard_kill_at_us, now_us);
    return now_us + STUCK_LOOK_US;
}

void guard_keeper_dismiss(struct guard_keeper *keeper)
{
    struct err err = { 0 };
    AUTO(instance) instance = { 0 };

    if (instance_open(&instance, keeper->settings->data_directory, &err) < 0 || instance_count(&instance, &err) != 0)
        return;
    guard_keeper_unwatch(keeper); /* its end is no reason to start another guard */
    (void)guard_set(&keeper->guard, GUARD_QUIT, 0, 0, &err);
}

void guard_keeper_stop(struct guard_keeper *keeper)
{
    guard_keeper_unwatch(keeper);
    guard_forget(&keeper->guard);
}
