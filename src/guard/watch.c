/* watch.c - the guard's loop. See watch.h. */
#include "guard/watch.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <sys/file.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <sys/un.h>
#include <syslog.h>
#include <unistd.h>

#include "base/clock.h"
#include "guard/fds.h"
#include "guard/process.h"

#define LINE_BYTES_MAX 512
#define DISMISSED_LOOK_US 200000 /* after SIGTERM: how often the guard checks whether PostgreSQL has ended */

static const struct sockaddr_un journal_address = { .sun_family = AF_UNIX, .sun_path = "/dev/log" };

/* Writes to the system's log, but only if it accepts the line at once: the log must not delay the guard. */
static void watch_log(const struct watch *watch, const char *name, const char *format, ...) PRINTF_LIKE(3, 4);

static void watch_log(const struct watch *watch, const char *name, const char *format, ...)
{
    char line[LINE_BYTES_MAX];
    va_list args;

    if (watch->journal < 0)
        return;
    int used = snprintf(line, sizeof line, "<%d>raftmgr-guard[%d]: %s data_directory=\"%s\" ", LOG_DAEMON | LOG_WARNING,
                        (int)watch->state.pid, name, page_data_directory(watch->page));
    if (used < 0 || used >= (int)sizeof line)
        return;
    va_start(args, format);
    (void)vsnprintf(line + used, sizeof line - (size_t)used, format, args);
    va_end(args);
    (void)sendto(watch->journal, line, strlen(line), MSG_DONTWAIT | MSG_NOSIGNAL,
                 (const struct sockaddr *)&journal_address, sizeof journal_address);
}

static int watch_open_signals(void)
{
    sigset_t mask;

    (void)sigemptyset(&mask);
    (void)sigaddset(&mask, SIGUSR1);
    (void)sigaddset(&mask, SIGTERM);
    return signalfd(-1, &mask, SFD_NONBLOCK | SFD_CLOEXEC);
}

/* If the guard that the page names is alive, this one continues its deadline and its report. */
static void watch_inherit(struct watch *watch)
{
    struct guard_state before;
    struct guard_order order;

    page_read_state(watch->page, &before);
    watch->predecessor = before.pid > 0 ? process_open(before.pid, before.started) : -1;
    if (watch->predecessor < 0)
        return;
    (void)page_read_order(watch->page, &order);
    rule_inherit(&watch->rule, before.deadline_us, order.kill_time_us);
    watch->state.stops = before.stops;
    watch->state.kills = before.kills;
    watch->state.act = before.act;
    watch->state.act_at_us = before.act_at_us;
}

int watch_open(struct watch *watch, struct guard_page *page, const struct guard_state *state, struct err *err)
{
    *watch = (struct watch){ .page = page, .state = *state, .daemon = -1, .daemon_pid = -1 };
    rule_init(&watch->rule);
    watch_inherit(watch);
    (void)snprintf(watch->signal_path, sizeof watch->signal_path, "%s/standby.signal", page_data_directory(page));
    int failed = instance_open(&watch->instance, page_data_directory(page), err);
    if (failed)
        return failed;
    watch->timer = timerfd_create(CLOCK_BOOTTIME, TFD_NONBLOCK | TFD_CLOEXEC);
    watch->signals = watch_open_signals();
    if (watch->timer < 0 || watch->signals < 0)
        return err_set_errno(err, errno, "could not make a timer and a signal descriptor");
    watch->journal = socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    return 0;
}

int watch_lock(struct watch *watch, struct err *err)
{
    char text[64];

    if (flock(GUARD_FD_LOCK, LOCK_EX | LOCK_NB) < 0)
        return err_set_errno(err, errno, "could not lock guard.lock");
    int length = snprintf(text, sizeof text, "%d %" PRIu64 "\n", (int)watch->state.pid, watch->state.started);
    if (ftruncate(GUARD_FD_LOCK, 0) < 0 || pwrite(GUARD_FD_LOCK, text, (size_t)length, 0) != length)
        return err_set_errno(err, errno, "could not write guard.lock");
    watch->locked = true;
    return 0;
}

/* True when no predecessor is left. A starting daemon may hold the lock for a moment: the next turn then takes it. */
static bool watch_is_alone(struct watch *watch)
{
    if (!process_ended(watch->predecessor))
        return false;
    if (watch->predecessor >= 0)
        (void)close(watch->predecessor);
    watch->predecessor = -1;
    if (!watch->locked)
        (void)watch_lock(watch, NULL);
    return true;
}

static void watch_forget_daemon(struct watch *watch, int64_t now_us)
{
    if (watch->daemon >= 0)
        (void)close(watch->daemon);
    watch->daemon = -1;
    watch->idle_at_us = now_us + page_linger(watch->page);
}

/* Watches the daemon that the page names now. */
static void watch_follow_daemon(struct watch *watch, int64_t now_us)
{
    pid_t pid;
    uint64_t started;

    page_daemon(watch->page, &pid, &started);
    if (pid != watch->daemon_pid || started != watch->daemon_started) {
        watch_forget_daemon(watch, now_us);
        watch->dismissed = false;
        watch->daemon_pid = pid;
        watch->daemon_started = started;
        watch->daemon = process_open(pid, started);
    } else if (watch->daemon >= 0 && process_ended(watch->daemon)) {
        watch_forget_daemon(watch, now_us);
    }
}

static void watch_record_act(struct watch *watch, enum guard_act act, int64_t now_us)
{
    watch->state.act = act;
    watch->state.act_at_us = now_us;
}

/* Signals the instance once, with the signal of this step. */
static void watch_stop_instance(struct watch *watch, enum rule_do what)
{
    static const struct {
        enum instance_whom whom;
        int signal;
        enum guard_act act;
        const char *name;
    } steps[] = {
        [RULE_FAST] = { INSTANCE_HEADS, SIGINT, GUARD_ACT_FAST, "fast" },
        [RULE_QUIT] = { INSTANCE_HEADS, SIGQUIT, GUARD_ACT_QUIT, "quit" },
        [RULE_KILL] = { INSTANCE_ALL, SIGKILL, GUARD_ACT_KILL, "kill" },
    };
    struct guard_state *state = &watch->state;
    int32_t before = state->left;
    int sent = 0;

    int left = instance_signal(&watch->instance, steps[what].whom, steps[what].signal, &sent, NULL);
    int64_t now_us = clock_boot_us();
    state->left = left < 0 ? -1 : left;
    if (what == RULE_KILL)
        state->kills += (uint64_t)sent;
    if (sent > 0)
        watch_record_act(watch, steps[what].act, now_us);
    if (left > 0 && before <= 0) {
        state->stops++;
        watch_log(watch, "guard.stop", "token=%" PRIu64 " processes=%d signal=%s late_us=%" PRId64, watch->token, left,
                  steps[what].name, now_us - watch->rule.deadline_us);
    }
    if (left == 0 && before > 0) {
        watch_record_act(watch, GUARD_ACT_STOPPED, now_us);
        watch_log(watch, "guard.stopped", "token=%" PRIu64 " after_us=%" PRId64, watch->token,
                  now_us - watch->rule.deadline_us);
    }
}

/* Another node may be the primary by now, and these clients would never learn of it. The server itself may go on. */
static void watch_dismiss_clients(struct watch *watch)
{
    int sent = 0;

    (void)instance_signal(&watch->instance, INSTANCE_CLIENTS, SIGTERM, &sent, NULL);
    /* This only wakes the walsenders. The module ends those that serve no member. */
    (void)instance_signal(&watch->instance, INSTANCE_WALSENDERS, SIGUSR1, NULL, NULL);
    if (sent > 0)
        watch_log(watch, "guard.dismiss", "token=%" PRIu64 " sessions=%d", watch->token, sent);
}

static void watch_follow_rule(struct watch *watch, const struct guard_order *order, int64_t now_us)
{
    struct guard_state *state = &watch->state;

    rule_take(&watch->rule, order, now_us);
    if (rule_asks_for_signal(&watch->rule, state->left, now_us) && access(watch->signal_path, F_OK) == 0)
        rule_signal_seen(&watch->rule);
    bool dismisses = rule_dismisses(&watch->rule, now_us);
    if (rule_holds_archiver(&watch->rule, now_us) || dismisses)
        (void)instance_signal(&watch->instance, INSTANCE_ARCHIVER, SIGHUP, NULL, NULL); /* see fence/archiver.c */
    if (dismisses)
        watch_dismiss_clients(watch);
    enum rule_do what = rule_now(&watch->rule, now_us);
    if (what != RULE_WAIT && !state->stopping)
        state->left = -1;
    if (what == RULE_WAIT && state->stopping) {
        watch_record_act(watch, GUARD_ACT_RELEASE, now_us);
        watch_log(watch, "guard.release", "token=%" PRIu64 " mode=%s", order->token, guard_mode_name(order->mode));
    }
    if (what != RULE_WAIT)
        watch_stop_instance(watch, what);
    state->stopping = watch->rule.stopping;
    state->deadline_us = watch->rule.deadline_us;
    int64_t after_us = clock_boot_us();
    state->wake_at_us = rule_wake_at(&watch->rule, state->left, after_us - now_us, after_us);
}

/* True when the guard can end: its daemon is gone, and there is nothing to guard. */
static bool watch_is_idle(struct watch *watch, int64_t now_us)
{
    if (watch->daemon >= 0 || watch->mode != GUARD_STANDBY || watch->rule.deadline_us != RULE_NEVER)
        return false;
    if (now_us >= watch->idle_at_us) {
        if (instance_count(&watch->instance, NULL) == 0)
            return true;
        watch->idle_at_us = now_us + page_linger(watch->page);
    }
    watch->state.wake_at_us = watch->idle_at_us;
    return false;
}

/*
 * SIGTERM comes when the host shuts down, and the host waits for the guard. It also comes from a person who ends the
 * daemon by its name. So it neither stops PostgreSQL nor leaves it without a guard.
 */
static bool watch_is_dismissed(struct watch *watch, int64_t now_us)
{
    if (!watch->dismissed || watch->daemon >= 0)
        return false;
    if (now_us + DISMISSED_LOOK_US < watch->state.wake_at_us)
        watch->state.wake_at_us = now_us + DISMISSED_LOOK_US;
    return instance_count(&watch->instance, NULL) == 0;
}

static void watch_set_timer(struct watch *watch)
{
    int64_t at_us = watch->state.wake_at_us;
    struct itimerspec when = { 0 };

    if (at_us != RULE_NEVER) {
        when.it_value.tv_sec = at_us > 0 ? at_us / 1000000 : 0;
        /* One nanosecond more, because zero would switch the timer off. */
        when.it_value.tv_nsec = at_us > 0 ? at_us % 1000000 * 1000 + 1 : 1;
    }
    (void)timerfd_settime(watch->timer, TFD_TIMER_ABSTIME, &when, NULL);
}

bool watch_turn(struct watch *watch)
{
    struct guard_order order;
    int64_t now_us = clock_boot_us();

    uint64_t sequence = page_read_order(watch->page, &order);
    if (order.mode == GUARD_QUIT)
        return false;
    watch->state.wakes++;
    watch->mode = order.mode;
    watch->token = order.token;
    watch_follow_daemon(watch, now_us);
    watch_follow_rule(watch, &order, now_us);
    if (watch_is_idle(watch, now_us) || watch_is_dismissed(watch, now_us))
        return false;
    watch_set_timer(watch);
    watch->state.seen = sequence;
    if (watch_is_alone(watch))
        page_write_state(watch->page, &watch->state);
    return true;
}

void watch_sleep(struct watch *watch)
{
    struct pollfd reasons[] = {
        { .fd = watch->timer, .events = POLLIN },
        { .fd = watch->signals, .events = POLLIN },
        { .fd = watch->daemon, .events = POLLIN },
        { .fd = watch->predecessor, .events = POLLIN },
    };
    uint64_t ticks;
    struct signalfd_siginfo info;

    (void)poll(reasons, ARRAY_LEN(reasons), -1);
    /* Both descriptors are non-blocking, and may be empty. */
    while (read(watch->timer, &ticks, sizeof ticks) > 0)
        continue;
    while (read(watch->signals, &info, sizeof info) > 0)
        watch->dismissed |= info.ssi_signo == SIGTERM;
}
