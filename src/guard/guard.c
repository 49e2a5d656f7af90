/* guard.c - the daemon's side of the guard. See guard.h. */
#include "guard/guard.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/linux.h"
#include "base/path.h"
#include "guard/fds.h"
#include "guard/instance.h"
#include "guard/launch.h"
#include "guard/other.h"
#include "guard/process.h"

#define LOCK_NAME "guard.lock"
#define LATE_US 250000 /* a guard that is this late for its alarm does not count as armed */
#define NEAR_US 10000
#define NAP_MS 1

/* One try to attach a guard. */
struct attempt {
    const char *binary;
    const char *data_directory;
    int lock_fd;
    int64_t end_us;
};

static void guard_detach(struct guard *guard)
{
    if (guard->page) {
        page_unmap(guard->page);
        (void)close(guard->page_fd);
        if (guard->pidfd >= 0)
            (void)close(guard->pidfd);
    }
    *guard = (struct guard){ .page_fd = -1, .pidfd = -1 };
}

static void guard_wake(const struct guard *guard)
{
    /* Fails only if the guard is dead, and guard_alive() reports that. */
    (void)pidfd_send_signal(guard->pidfd, SIGUSR1, NULL, 0);
}

/* Puts *order in force. False when another daemon has given an order meanwhile. */
static bool guard_publish_order(struct guard *guard, const struct guard_order *order)
{
    uint64_t number = page_write_order(guard->page, guard->sequence, order);

    if (number == 0)
        return false;
    guard->sequence = number;
    guard->last = *order;
    return true;
}

/*
 * Registers this process as the guard's daemon, and takes the order in force over, without its fast shutdown. Commits
 * may wait for a standby before this daemon gives its first order, and a fast shutdown would show them (R47).
 */
static int guard_claim(struct guard *guard, struct err *err)
{
    struct process self;

    if (!process_look(getpid(), &self))
        return err_set(err, ERR_SYSTEM, "could not read this process's own start time");
    page_set_daemon(guard->page, self.pid, self.started);
    guard->sequence = page_read_order(guard->page, &guard->last);
    struct guard_order same = guard->last;
    same.fast_time_us = guard->fast_time_us = 0;
    guard->grace_us = same.grace_us;
    guard->patience_us = same.patience_us;
    /* Gives the same order a new number, so that a pending order of another daemon fails. */
    if (!guard_publish_order(guard, &same))
        return err_set(err, ERR_STALE, "another daemon controls the guard");
    guard->kicked = guard->sequence;
    return 0;
}

/* Opens and locks guard.lock. Returns the descriptor. *ret_ours is false when a guard holds the lock. */
static int open_lock(const char *runtime_directory, bool *ret_ours, struct err *err)
{
    const struct path path = path_of("%s/" LOCK_NAME, runtime_directory);
    int fd = open(path.text, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0)
        return err_set_errno(err, errno, "could not open file '%s'", path.text);
    *ret_ours = flock(fd, LOCK_EX | LOCK_NB) == 0;
    if (*ret_ours || errno == EWOULDBLOCK)
        return fd;
    int failed = err_set_errno(err, errno, "could not lock file '%s'", path.text);
    (void)close(fd);
    return failed;
}

/* Opens a pidfd of the process that the lock's text names. -1 while the text is incomplete, or when the process is
 * gone. */
static int open_holder(int lock_fd, pid_t *ret_pid)
{
    char text[64];
    char *next;

    ssize_t got = pread(lock_fd, text, sizeof text - 1, 0);
    if (got <= 0)
        return -1;
    text[got] = '\0';
    long pid = strtol(text, &next, 10);
    uint64_t started = *next == ' ' ? strtoull(next + 1, &next, 10) : 0;
    if (pid <= 0 || pid > INT32_MAX || *next != '\n')
        return -1;
    *ret_pid = (pid_t)pid;
    return process_open((pid_t)pid, started);
}

static int map_page_of(pid_t pid, struct guard *found, struct err *err)
{
    const struct path path = path_of("/proc/%d/fd/%d", (int)pid, GUARD_FD_PAGE);
    int fd = open(path.text, O_RDWR | O_CLOEXEC);
    if (fd < 0)
        return err_set_errno(err, errno, "could not open the page of the guard, process %d", (int)pid);
    found->page_fd = fd;
    int failed = page_map(fd, &found->page, err);
    if (failed)
        (void)close(fd);
    return failed ? err_wrap(err, "could not take over the guard, process %d", (int)pid) : 0;
}

/* Starts a guard on the page, and follows that process from now on. It ends a living guard that the page names. */
static int guard_launch(struct guard *guard, const struct attempt *attempt, struct err *err)
{
    struct guard_state state;

    int failed = launch_guard(attempt->binary, attempt->data_directory, guard->page_fd, attempt->lock_fd,
                              (attempt->end_us - clock_boot_us()) / 1000, err);
    if (failed)
        return failed;
    page_read_state(guard->page, &state);
    int pidfd = process_open(state.pid, state.started);
    if (pidfd < 0)
        return err_set(err, ERR_COMMAND, "the guard ended right after its start");
    if (guard->pidfd >= 0)
        (void)close(guard->pidfd);
    guard->pidfd = pidfd;
    return 0;
}

/* Waits until the guard has acted on our order. */
static int await_armed(const struct guard *guard, int64_t end_us, struct err *err)
{
    struct guard_state state;

    for (;;) {
        page_read_state(guard->page, &state);
        if (state.seen >= guard->kicked)
            return 0;
        if (process_wait(guard->pidfd, NAP_MS))
            return err_set(err, ERR_NOT_FOUND, "the guard, process %d, has ended", (int)state.pid);
        if (clock_boot_us() >= end_us)
            return err_set(err, ERR_TIMEOUT, "the guard, process %d, does not answer", (int)state.pid);
    }
}

/* An upgrade has moved the node to another directory. The guard of the former one has nothing left to do. */
static bool guard_is_left_over(const struct guard_page *page)
{
    AUTO(instance) instance = { 0 };
    struct guard_order order;
    struct process daemon;
    uint64_t started;
    pid_t pid;

    (void)page_read_order(page, &order);
    page_daemon(page, &pid, &started);
    bool has_daemon = pid != getpid() && process_look(pid, &daemon) && daemon.started == started;
    return (order.mode == GUARD_STANDBY || order.mode == GUARD_QUIT) && !has_daemon &&
           instance_open(&instance, page_data_directory(page), NULL) == 0 && instance_count(&instance, NULL) == 0;
}

/* Takes over this guard, and consumes pidfd. ERR_NOT_FOUND: the guard has ended or is ending; try again. */
static int guard_take_over(struct guard *guard, int pidfd, pid_t pid, const struct attempt *attempt, struct err *err)
{
    const char *data_directory = attempt->data_directory;
    struct guard found = { .pidfd = pidfd };

    int failed = map_page_of(pid, &found, err);
    if (failed) { /* a process that ends loses its descriptors before it counts as ended */
        bool gone = process_wait(found.pidfd, (attempt->end_us - clock_boot_us()) / 1000);
        (void)close(found.pidfd);
        return gone ? err_set(err, ERR_NOT_FOUND, "the guard has ended") : failed;
    }
    if (!page_is_for(found.page, data_directory) && guard_is_left_over(found.page))
        (void)page_write_order(found.page, page_read_order(found.page, &found.last),
                               &(struct guard_order){ .mode = GUARD_QUIT });
    else if (!page_is_for(found.page, data_directory))
        failed = err_set(err, ERR_REFUSED, "the guard, process %d, watches data directory '%s', not '%s'", (int)pid,
                         page_data_directory(found.page), data_directory);
    if (!failed && (page_read_order(found.page, &found.last), found.last.mode == GUARD_QUIT)) {
        /* guard_start() gives this order to a guard that it cannot wake, and that may still sleep. */
        guard_wake(&found);
        failed = err_set(err, ERR_NOT_FOUND, "the guard, process %d, is ending", (int)pid);
    }
    if (!failed)
        failed = guard_claim(&found, err);
    if (!failed) {
        guard_wake(&found);
        failed = await_armed(&found, attempt->end_us, err);
    }
    if (failed == -ERR_TIMEOUT) { /* it hangs, and would let a primary outlive its lease */
        struct attempt successor = *attempt;
        successor.end_us = clock_boot_us() + GUARD_RENEW_MS * 1000;
        failed = guard_launch(&found, &successor, err);
    }
    if (failed) {
        guard_detach(&found);
        return failed;
    }
    found.kill_time_us = guard->kill_time_us;
    guard_detach(guard); /* the page of a guard that has died */
    *guard = found;
    return 0;
}

static int guard_take_over_holder(struct guard *guard, const struct attempt *attempt, struct err *err)
{
    pid_t pid = 0;

    int pidfd = open_holder(attempt->lock_fd, &pid);
    if (pidfd < 0)
        return err_set(err, ERR_NOT_FOUND, "a guard holds the lock, but its process was not found");
    return guard_take_over(guard, pidfd, pid, attempt, err);
}

/* Takes over a guard whose lock file was removed with the runtime directory. */
static int guard_take_over_other(struct guard *guard, pid_t pid, const struct attempt *attempt, struct err *err)
{
    struct process process;

    int pidfd = process_look(pid, &process) ? process_open(pid, process.started) : -1;
    if (pidfd < 0)
        return err_set(err, ERR_NOT_FOUND, "the guard, process %d, has ended", (int)pid);
    int failed = guard_take_over(guard, pidfd, pid, attempt, err);
    if (!failed || failed == -ERR_NOT_FOUND)
        return failed;
    return err_wrap(err,
                    "process %d watches '%s' already, but belongs to another runtime directory: stop PostgreSQL, end "
                    "that process, and start raftmgrd again",
                    (int)pid, attempt->data_directory);
}

/* Starts a guard with the present page, whose order stays in force, or with a new page. */
static int guard_start(struct guard *guard, const struct attempt *attempt, struct err *err)
{
    int failed = 0;

    if (!guard->page)
        failed = page_create(attempt->data_directory, guard->kill_time_us, &guard->page_fd, &guard->page, err);
    if (!failed)
        failed = guard_claim(guard, err);
    if (!failed)
        failed = guard_launch(guard, attempt, err);
    /* The guard may still start late: this order ends it. */
    if (failed && guard->page)
        (void)guard_publish_order(guard, &(struct guard_order){ .mode = GUARD_QUIT });
    return failed;
}

/* Tries once: takes over the guard that holds the lock, or a guard without a lock, or starts a new guard. */
static int guard_try_attach(struct guard *guard, const char *binary, const char *runtime_directory,
                            const char *data_directory, int64_t end_us, bool *ret_taken_over, struct err *err)
{
    bool ours = false;
    int failed;

    int lock_fd = open_lock(runtime_directory, &ours, err);
    if (lock_fd < 0)
        return lock_fd;
    const struct attempt attempt = { binary, data_directory, lock_fd, end_us };
    pid_t other = ours ? other_guard(data_directory, 0) : 0;
    if (!ours)
        failed = guard_take_over_holder(guard, &attempt, err);
    else if (other)
        failed = guard_take_over_other(guard, other, &attempt, err);
    else
        failed = guard_start(guard, &attempt, err);
    (void)close(lock_fd); /* the guard has its own descriptor of the same lock */
    if (!failed)
        *ret_taken_over = !ours || other;
    return failed;
}

int guard_attach(struct guard *guard, const char *binary, const char *runtime_directory, const char *data_directory,
                 int64_t kill_time_us, bool *ret_taken_over, struct err *err)
{
    int64_t end_us = clock_boot_us() + GUARD_START_MS * 1000;
    bool taken_over = true;
    int failed = 0;

    if (guard->page && !page_is_for(guard->page, data_directory))
        return err_set(err, ERR_REFUSED, "this guard watches data directory '%s', not '%s'",
                       page_data_directory(guard->page), data_directory);
    guard->kill_time_us = kill_time_us;
    if (!guard_alive(guard)) {
        if (guard->page && guard->pidfd >= 0)
            (void)close(guard->pidfd);
        guard->pidfd = -1;
        do {
            failed = guard_try_attach(guard, binary, runtime_directory, data_directory, end_us, &taken_over, err);
        } while (failed == -ERR_NOT_FOUND && clock_boot_us() < end_us && poll(NULL, 0, NAP_MS) <= 0);
    }
    if (failed) {
        guard_detach(guard);
        return err_wrap(err, "could not attach a guard");
    }
    if (ret_taken_over)
        *ret_taken_over = taken_over;
    return 0;
}

bool guard_is_outdated(const struct guard *guard, const char *binary)
{
    struct guard_state state;
    struct stat running;
    struct stat installed;

    if (!guard_alive(guard))
        return false;
    page_read_state(guard->page, &state);
    return stat(path_of("/proc/%d/exe", (int)state.pid).text, &running) == 0 && stat(binary, &installed) == 0 &&
           (running.st_dev != installed.st_dev || running.st_ino != installed.st_ino);
}

int guard_renew(struct guard *guard, const char *binary, const char *runtime_directory, struct err *err)
{
    bool ours = false;

    int lock_fd = open_lock(runtime_directory, &ours, err);
    if (lock_fd < 0)
        return lock_fd;
    const struct attempt attempt = { binary, page_data_directory(guard->page), lock_fd,
                                     clock_boot_us() + GUARD_RENEW_MS * 1000 };
    int failed = guard_launch(guard, &attempt, err);
    (void)close(lock_fd);
    return failed;
}

void guard_set_times(struct guard *guard, int64_t kill_time_us, int64_t fast_time_us)
{
    guard->kill_time_us = kill_time_us;
    guard->fast_time_us = fast_time_us;
}

void guard_set_grace(struct guard *guard, int64_t grace_us)
{
    guard->grace_us = grace_us;
}

void guard_set_patience(struct guard *guard, int64_t patience_us)
{
    guard->patience_us = patience_us;
}

/* True when the guard must be woken for the new order. By itself it wakes only when the stop begins that it knows of.
 * If that moment has passed or is very near, the guard may already be stopping PostgreSQL, and must see the new order
 * at once. */
static bool guard_needs_wake(const struct guard_order *old, const struct guard_order *new)
{
    int64_t begins_us = old->kill_at_us + old->grace_us - old->fast_time_us;

    if (old->mode != new->mode || old->kill_time_us != new->kill_time_us || old->fast_time_us != new->fast_time_us ||
        old->grace_us != new->grace_us || old->patience_us != new->patience_us)
        return true;
    return new->mode == GUARD_PRIMARY && (new->kill_at_us < old->kill_at_us || begins_us < clock_boot_us() + NEAR_US);
}

int guard_set(struct guard *guard, enum guard_mode mode, int64_t kill_at_us, uint64_t token, struct err *err)
{
    struct guard_order order = {
        .mode = mode,
        .kill_at_us = mode == GUARD_PRIMARY ? kill_at_us : 0,
        .kill_time_us = guard->kill_time_us,
        .fast_time_us = mode == GUARD_PRIMARY ? guard->fast_time_us : 0,
        .token = token,
        .grace_us = mode == GUARD_PRIMARY ? guard->grace_us : 0,
        .patience_us = mode == GUARD_PRIMARY && guard->grace_us > guard->patience_us ? guard->patience_us : 0,
    };

    if (!guard_alive(guard))
        return err_set(err, ERR_NOT_FOUND, "there is no guard");
    bool wake = guard_needs_wake(&guard->last, &order);
    if (!guard_publish_order(guard, &order))
        return err_set(err, ERR_STALE, "another daemon controls the guard");
    if (wake) {
        guard->kicked = guard->sequence;
        guard_wake(guard);
    }
    return 0;
}

bool guard_read(const struct guard *guard, struct guard_order *ret_order)
{
    if (!guard->page)
        return false;
    (void)page_read_order(guard->page, ret_order);
    return true;
}

bool guard_state(const struct guard *guard, struct guard_state *ret_state)
{
    if (!guard->page)
        return false;
    page_read_state(guard->page, ret_state);
    return true;
}

int guard_pidfd(const struct guard *guard)
{
    return guard->page ? guard->pidfd : -1;
}

bool guard_alive(const struct guard *guard)
{
    return guard->page && !process_ended(guard->pidfd);
}

bool guard_answers(const struct guard *guard)
{
    struct guard_state state;

    if (!guard_alive(guard))
        return false;
    page_read_state(guard->page, &state);
    bool late = state.wake_at_us != INT64_MAX && clock_boot_us() > state.wake_at_us + LATE_US;
    return state.seen >= guard->kicked && !late;
}

bool guard_armed(const struct guard *guard)
{
    struct guard_state state;

    return guard_answers(guard) && guard_state(guard, &state) && !state.stopping;
}

void guard_forget(struct guard *guard)
{
    guard_detach(guard);
}
