/*
 * test_guard.c - the guard as a process: it stops PostgreSQL at the deadline, even if the daemon is dead.
 *
 * The tests run build/bin/raftmgr-guard, which lies beside the program of the tests. They check that nothing is stopped
 * too early. How late it is stopped depends on the machine.
 */
#include "guard/guard.h"

#include <libgen.h>
#include <limits.h>

#include "fake_postgres.h"
#include "guard/instance.h"
#include "guard/launch.h"

#define MS INT64_C(1000)
#define KILL_TIME_US (400 * MS)
#define SOON_US (150 * MS)
#define LATER_US (60000 * MS)

static const char *guard_binary(void)
{
    static char path[PATH_MAX + 32];
    char self[PATH_MAX];

    ssize_t length = readlink("/proc/self/exe", self, sizeof self - 1);
    CU_ASSERT_FATAL(length > 0);
    self[length] = '\0';
    (void)snprintf(path, sizeof path, "%s/raftmgr-guard", dirname(self));
    return path;
}

static void attach_guard(struct guard *guard, const struct fake *fake, bool expect_taken_over)
{
    struct err err = { 0 };
    bool taken_over = !expect_taken_over;

    int failed = guard_attach(guard, guard_binary(), fake->runtime, fake->data, KILL_TIME_US, &taken_over, &err);
    if (failed)
        (void)printf("%s\n", err.text);
    CU_ASSERT_FATAL(failed == 0);
    CU_ASSERT_EQUAL(taken_over, expect_taken_over);
}

static int64_t set_primary(struct guard *guard, int64_t in_us)
{
    int64_t kill_at_us = clock_boot_us() + in_us;

    CU_ASSERT_EQUAL(guard_set(guard, GUARD_PRIMARY, kill_at_us, 42, NULL), 0);
    return kill_at_us;
}

static struct guard_state state_of(const struct guard *guard)
{
    struct guard_state state = { 0 };

    CU_ASSERT_TRUE(guard_state(guard, &state));
    return state;
}

static void put_signal_file(const struct fake *fake)
{
    char path[FAKE_PATH_SIZE + 16];

    (void)snprintf(path, sizeof path, "%s/standby.signal", fake->data);
    CU_ASSERT_EQUAL(file_replace(path, "", 0, 0600, NULL), 0);
}

static void end_guard(struct guard *guard)
{
    CU_ASSERT_TRUE(fake_end_guard(guard));
}

static void stops_at_the_deadline(void)
{
    struct fake fake;
    struct guard guard = { 0 };

    fake_init(&fake, "guard-deadline");
    attach_guard(&guard, &fake, false);
    pid_t server = fake_server(&fake);
    pid_t bystander = fake_run(fake.other, fake.data, NULL);
    int64_t kill_at_us = set_primary(&guard, SOON_US);
    FAKE_AWAIT(guard_armed(&guard));
    CU_ASSERT_EQUAL(WTERMSIG(fake_await_end(server)), SIGQUIT);
    CU_ASSERT(clock_boot_us() >= kill_at_us);
    FAKE_AWAIT(state_of(&guard).act == GUARD_ACT_STOPPED);
    CU_ASSERT_TRUE(state_of(&guard).stopping);
    CU_ASSERT_EQUAL(state_of(&guard).stops, 1);
    CU_ASSERT_EQUAL(state_of(&guard).kills, 0);
    CU_ASSERT_TRUE(fake_lives(bystander));
    fake_end(bystander);
    end_guard(&guard);
}

/* The order names a fast shutdown, so the server gets SIGINT before the deadline. */
static void shuts_down_before_the_deadline(void)
{
    struct fake fake;
    struct guard guard = { 0 };

    fake_init(&fake, "guard-fast");
    attach_guard(&guard, &fake, false);
    pid_t server = fake_server(&fake);
    guard_set_times(&guard, KILL_TIME_US, LATER_US);
    int64_t kill_at_us = set_primary(&guard, LATER_US + SOON_US);
    FAKE_AWAIT(guard_armed(&guard));
    CU_ASSERT_EQUAL(WTERMSIG(fake_await_end(server)), SIGINT);
    CU_ASSERT(clock_boot_us() >= kill_at_us - LATER_US && clock_boot_us() < kill_at_us);
    end_guard(&guard);
}

/* R47: the next daemon may make commits wait before its first order. The guard must not show them by a fast shutdown.
 */
static void the_next_daemon_ends_the_fast_shutdown(void)
{
    struct fake fake;
    struct guard guard = { 0 };
    struct guard next = { 0 };
    struct guard_order order;

    fake_init(&fake, "guard-fast-ends");
    attach_guard(&guard, &fake, false);
    guard_set_times(&guard, KILL_TIME_US, LATER_US / 2);
    int64_t kill_at_us = set_primary(&guard, LATER_US);
    attach_guard(&next, &fake, true);
    CU_ASSERT_TRUE(guard_read(&next, &order));
    CU_ASSERT_EQUAL(order.kill_at_us, kill_at_us);
    CU_ASSERT_EQUAL(order.fast_time_us, 0);
    CU_ASSERT_EQUAL(state_of(&next).wake_at_us, kill_at_us);
    guard_forget(&guard);
    end_guard(&next);
}

/* A daemon of format 1 knows no grace, so its orders have none. */
static void a_grace_belongs_to_one_order(void)
{
    struct fake fake;
    struct guard guard = { 0 };
    struct guard next = { 0 };
    struct guard_order order;

    fake_init(&fake, "guard-grace");
    attach_guard(&guard, &fake, false);
    guard_set_grace(&guard, 10 * LATER_US);
    int64_t kill_at_us = set_primary(&guard, -SOON_US);
    attach_guard(&next, &fake, true);
    CU_ASSERT_EQUAL(state_of(&next).wake_at_us, kill_at_us + 10 * LATER_US);
    next.page->sequence += 2;
    CU_ASSERT(guard_read(&next, &order) && order.kill_at_us == kill_at_us && order.grace_us == 0);
    next.page->sequence -= 2;
    guard_set_grace(&next, 0);
    (void)set_primary(&next, -SOON_US);
    FAKE_AWAIT(state_of(&next).stopping);
    guard_forget(&guard);
    end_guard(&next);
}

/* Children of a non-interactive shell ignore SIGQUIT, as a stubborn backend does. */
static void kills_a_slow_server(void)
{
    struct fake fake;
    struct guard guard = { 0 };
    char script[FAKE_PATH_SIZE + 16];
    AUTO(instance) instance = { 0 };

    fake_init(&fake, "guard-stubborn");
    CU_ASSERT_EQUAL(instance_open(&instance, fake.data, NULL), 0);
    attach_guard(&guard, &fake, false);
    (void)snprintf(script, sizeof script, "%s " FAKE_LIFE " & wait", fake.server);
    pid_t head = fake_run(fake.parent, fake.data, script);
    FAKE_AWAIT(instance_count(&instance, NULL) == 2);
    int64_t kill_at_us = set_primary(&guard, SOON_US);
    CU_ASSERT_EQUAL(WTERMSIG(fake_await_end(head)), SIGQUIT);
    FAKE_AWAIT(instance_count(&instance, NULL) == 0);
    CU_ASSERT(clock_boot_us() >= kill_at_us + KILL_TIME_US / 2);
    CU_ASSERT(state_of(&guard).kills >= 1);
    end_guard(&guard);
}

/* A renewed deadline does not wake the guard. The guard finds it at the old deadline. */
static void lets_a_renewed_lease_live(void)
{
    struct fake fake;
    struct guard guard = { 0 };

    fake_init(&fake, "guard-renewed");
    attach_guard(&guard, &fake, false);
    pid_t server = fake_server(&fake);
    int64_t first = set_primary(&guard, SOON_US);
    FAKE_AWAIT(guard_armed(&guard));
    CU_ASSERT_EQUAL(state_of(&guard).deadline_us, first);
    uint64_t wakes = state_of(&guard).wakes;
    int64_t second = set_primary(&guard, LATER_US);
    FAKE_AWAIT(state_of(&guard).deadline_us == second);
    CU_ASSERT(clock_boot_us() >= first);
    CU_ASSERT_EQUAL(state_of(&guard).wakes, wakes + 1);
    CU_ASSERT_TRUE(fake_lives(server));
    /* An earlier one does wake it. */
    int64_t third = set_primary(&guard, SOON_US);
    CU_ASSERT_EQUAL(WTERMSIG(fake_await_end(server)), SIGQUIT);
    CU_ASSERT(clock_boot_us() >= third);
    end_guard(&guard);
}

static void stops_later_servers(void)
{
    struct fake fake;
    struct guard guard = { 0 };

    fake_init(&fake, "guard-later");
    attach_guard(&guard, &fake, false);
    (void)set_primary(&guard, -KILL_TIME_US);
    FAKE_AWAIT(state_of(&guard).stopping);
    for (int i = 0; i < 2; i++)
        CU_ASSERT_EQUAL(WTERMSIG(fake_await_end(fake_server(&fake))), SIGKILL);
    /* A server that starts under a new lease keeps running. */
    (void)set_primary(&guard, LATER_US);
    FAKE_AWAIT(guard_armed(&guard));
    CU_ASSERT_FALSE(state_of(&guard).stopping);
    CU_ASSERT_EQUAL(state_of(&guard).act, GUARD_ACT_RELEASE);
    end_guard(&guard);
}

static void standby_needs_its_signal(void)
{
    struct fake fake;
    struct guard guard = { 0 };

    fake_init(&fake, "guard-standby");
    attach_guard(&guard, &fake, false);
    (void)set_primary(&guard, -KILL_TIME_US);
    FAKE_AWAIT(state_of(&guard).stopping);
    CU_ASSERT_EQUAL(guard_set(&guard, GUARD_STANDBY, 0, 42, NULL), 0);
    FAKE_AWAIT(state_of(&guard).seen >= guard.kicked);
    CU_ASSERT_EQUAL(WTERMSIG(fake_await_end(fake_server(&fake))), SIGKILL);
    put_signal_file(&fake);
    FAKE_AWAIT(!state_of(&guard).stopping);
    CU_ASSERT_EQUAL(state_of(&guard).deadline_us, INT64_MAX);
    end_guard(&guard);
}

static void pause_stops_nothing(void)
{
    struct fake fake;
    struct guard guard = { 0 };

    fake_init(&fake, "guard-paused");
    attach_guard(&guard, &fake, false);
    pid_t server = fake_server(&fake);
    (void)set_primary(&guard, LATER_US);
    CU_ASSERT_EQUAL(guard_set(&guard, GUARD_PAUSED, 0, 42, NULL), 0);
    FAKE_AWAIT(guard_armed(&guard));
    CU_ASSERT_EQUAL(state_of(&guard).deadline_us, INT64_MAX);
    CU_ASSERT_TRUE(fake_lives(server));
    fake_end(server);
    end_guard(&guard);
}

/*
 * A daemon in a process of its own: it attaches, gives one order, reports this, and lives until it is killed. With a
 * lease it is a primary's. The lease begins when the guard runs, which may take long on a busy machine.
 */
static pid_t run_daemon(const struct fake *fake, int64_t lease_us, int64_t linger_us, int64_t *ret_kill_at_us)
{
    int told[2];
    int64_t kill_at_us = -1;

    CU_ASSERT_FATAL(pipe2(told, O_CLOEXEC) == 0);
    pid_t pid = fork();
    if (pid == 0) {
        struct guard guard = { 0 };
        enum guard_mode mode = lease_us > 0 ? GUARD_PRIMARY : GUARD_STANDBY;
        bool done = guard_attach(&guard, guard_binary(), fake->runtime, fake->data, KILL_TIME_US, NULL, NULL) == 0;
        kill_at_us = lease_us > 0 ? clock_boot_us() + lease_us : 0;
        done = done && guard_set(&guard, mode, kill_at_us, 42, NULL) == 0;
        if (done) {
            page_set_linger(guard.page, linger_us);
            FAKE_AWAIT(guard_armed(&guard));
        }
        if (!done || !guard_armed(&guard))
            kill_at_us = -1;
        (void)!write(told[1], &kill_at_us, sizeof kill_at_us);
        for (;;)
            (void)pause();
    }
    (void)close(told[1]);
    CU_ASSERT_EQUAL(read(told[0], &kill_at_us, sizeof kill_at_us), sizeof kill_at_us);
    CU_ASSERT(kill_at_us >= 0);
    (void)close(told[0]);
    if (ret_kill_at_us)
        *ret_kill_at_us = kill_at_us;
    return pid;
}

static void outlives_its_daemon(void)
{
    struct fake fake;
    struct guard guard = { 0 };
    struct guard_order order;

    fake_init(&fake, "guard-outlives");
    pid_t server = fake_server(&fake);
    int64_t kill_at_us = 0;
    fake_end(run_daemon(&fake, 500 * MS, GUARD_LINGER_US, &kill_at_us));
    CU_ASSERT_EQUAL(WTERMSIG(fake_await_end(server)), SIGQUIT);
    CU_ASSERT(clock_boot_us() >= kill_at_us);
    /* The next daemon finds it, and what was ordered. */
    attach_guard(&guard, &fake, true);
    CU_ASSERT_TRUE(guard_read(&guard, &order));
    CU_ASSERT_EQUAL(order.mode, GUARD_PRIMARY);
    CU_ASSERT_EQUAL(order.kill_at_us, kill_at_us);
    CU_ASSERT_EQUAL(order.token, 42);
    CU_ASSERT_TRUE(guard_alive(&guard));
    CU_ASSERT_FALSE(guard_armed(&guard)); /* it is stopping what appears */
    end_guard(&guard);
}

/* The first daemon is only frozen. After it thaws, its orders must no longer count. */
static void obeys_its_last_daemon_only(void)
{
    struct fake fake;
    struct guard old = { 0 };
    struct guard new = { 0 };
    struct guard_order order;

    fake_init(&fake, "guard-frozen");
    attach_guard(&old, &fake, false);
    (void)set_primary(&old, LATER_US);
    attach_guard(&new, &fake, true);
    CU_ASSERT_EQUAL(guard_set(&old, GUARD_PAUSED, 0, 41, NULL), -ERR_STALE);
    CU_ASSERT_TRUE(guard_read(&new, &order));
    CU_ASSERT_EQUAL(order.mode, GUARD_PRIMARY);
    CU_ASSERT_EQUAL(guard_set(&new, GUARD_PAUSED, 0, 43, NULL), 0);
    guard_forget(&old);
    CU_ASSERT_EQUAL(guard_pidfd(&old), -1);
    end_guard(&new);
}

static void ends_when_nothing_is_to_guard(void)
{
    struct fake fake;
    struct guard guard = { 0 };

    fake_init(&fake, "guard-lingers");
    pid_t daemon = run_daemon(&fake, 0, 50 * MS, NULL);
    pid_t server = fake_server(&fake);
    attach_guard(&guard, &fake, true); /* to see it; the guard follows this process from here on */
    fake_end(daemon);
    int pidfd = fcntl(guard_pidfd(&guard), F_DUPFD_CLOEXEC, 0);
    page_set_daemon(guard.page, daemon, 1);
    CU_ASSERT_EQUAL(guard_set(&guard, GUARD_PAUSED, 0, 0, NULL), 0);
    CU_ASSERT_EQUAL(guard_set(&guard, GUARD_STANDBY, 0, 0, NULL), 0);
    /* The guard takes its daemon for dead now. But a server runs, so the guard continues to watch. */
    uint64_t wakes = state_of(&guard).wakes;
    FAKE_AWAIT(state_of(&guard).wakes >= wakes + 3);
    CU_ASSERT_TRUE(guard_alive(&guard));
    fake_end(server);
    CU_ASSERT_TRUE(process_wait(pidfd, FAKE_PATIENCE_MS));
    (void)close(pidfd);
    guard_forget(&guard);
}

static void is_replaced_when_it_dies(void)
{
    struct fake fake;
    struct guard guard = { 0 };
    struct guard_order order;

    fake_init(&fake, "guard-dies");
    attach_guard(&guard, &fake, false);
    int64_t kill_at_us = set_primary(&guard, LATER_US);
    pid_t first = state_of(&guard).pid;
    CU_ASSERT_EQUAL(pidfd_send_signal(guard_pidfd(&guard), SIGTERM, NULL, 0), 0);
    CU_ASSERT_EQUAL(pidfd_send_signal(guard_pidfd(&guard), SIGHUP, NULL, 0), 0);
    FAKE_AWAIT(guard_armed(&guard));
    CU_ASSERT_EQUAL(pidfd_send_signal(guard_pidfd(&guard), SIGKILL, NULL, 0), 0);
    CU_ASSERT_TRUE(process_wait(guard_pidfd(&guard), FAKE_PATIENCE_MS));
    CU_ASSERT_FALSE(guard_alive(&guard));
    CU_ASSERT_FALSE(guard_armed(&guard));
    CU_ASSERT_EQUAL(guard_set(&guard, GUARD_STANDBY, 0, 0, NULL), -ERR_NOT_FOUND);
    attach_guard(&guard, &fake, false);
    CU_ASSERT_NOT_EQUAL(state_of(&guard).pid, first);
    CU_ASSERT_TRUE(guard_armed(&guard));
    /* The new guard applies the existing order from its first moment on. */
    CU_ASSERT_TRUE(guard_read(&guard, &order));
    CU_ASSERT_EQUAL(order.kill_at_us, kill_at_us);
    CU_ASSERT_EQUAL(state_of(&guard).deadline_us, kill_at_us);
    end_guard(&guard);
}

static void there_is_one_only(void)
{
    struct fake fake;
    struct fake moved;
    struct guard guard = { 0 };
    struct guard other = { 0 };
    struct err err = { 0 };

    fake_init(&fake, "guard-one");
    fake_init(&moved, "guard-one-moved");
    attach_guard(&guard, &fake, false);
    pid_t server = fake_server(&fake);
    CU_ASSERT_EQUAL(guard_attach(&other, guard_binary(), fake.runtime, moved.data, KILL_TIME_US, NULL, &err),
                    -ERR_REFUSED);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, fake.data));
    CU_ASSERT_PTR_NULL(other.page);
    CU_ASSERT_TRUE(guard_alive(&guard));
    /* A guard that has no server left gives way: an upgrade has moved the node to another directory. */
    fake_end(server);
    CU_ASSERT_EQUAL(guard_attach(&other, guard_binary(), fake.runtime, moved.data, KILL_TIME_US, NULL, &err), 0);
    CU_ASSERT_FALSE(guard_alive(&guard));
    end_guard(&other);
    CU_ASSERT_EQUAL(guard_set(&other, GUARD_STANDBY, 0, 0, &err), -ERR_NOT_FOUND);
    CU_ASSERT_TRUE(fake_end_guard(&guard));
    attach_guard(&guard, &fake, false);
    end_guard(&guard);
}

/*
 * The runtime directory is emptied while the guard runs. A second guard would leave the old deadline to the first one.
 */
static void is_found_without_its_lock(void)
{
    struct fake fake;
    struct guard guard = { 0 };
    struct guard next = { 0 };
    struct guard_order order;
    char path[FAKE_PATH_SIZE + 16];

    if (fake_guard_is_hidden())
        return;
    fake_init(&fake, "guard-no-lock");
    attach_guard(&guard, &fake, false);
    int64_t kill_at_us = set_primary(&guard, LATER_US);
    pid_t first = state_of(&guard).pid;
    (void)snprintf(path, sizeof path, "%s/guard.lock", fake.runtime);
    CU_ASSERT_EQUAL(unlink(path), 0);
    for (int i = 0; i < 2; i++) { /* the next daemon but one finds it as well */
        attach_guard(&next, &fake, true);
        CU_ASSERT_EQUAL(state_of(&next).pid, first);
        CU_ASSERT_TRUE(guard_read(&next, &order));
        CU_ASSERT_EQUAL(order.kill_at_us, kill_at_us);
        guard_forget(&next);
    }
    CU_ASSERT_EQUAL(guard_set(&guard, GUARD_STANDBY, 0, 0, NULL), -ERR_STALE);
    /* Killed, it leaves nothing that would keep another away. */
    CU_ASSERT_EQUAL(pidfd_send_signal(guard_pidfd(&guard), SIGKILL, NULL, 0), 0);
    CU_ASSERT_TRUE(process_wait(guard_pidfd(&guard), FAKE_PATIENCE_MS));
    attach_guard(&next, &fake, false);
    end_guard(&next);
    guard_forget(&guard);
}

/*
 * A second guard for the same data directory is refused, whatever started it and whatever lock it has. Other data
 * directories may have guards of their own.
 */
static void refuses_to_be_the_second(void)
{
    struct fake fake;
    struct fake elsewhere;
    struct guard guard = { 0 };
    struct guard neighbour = { 0 };
    struct guard_page *page = NULL;
    struct err err = { 0 };
    char path[FAKE_PATH_SIZE + 16];
    int page_fd = -1;

    if (fake_guard_is_hidden())
        return;
    fake_init(&fake, "guard-second");
    fake_init(&elsewhere, "guard-neighbour");
    attach_guard(&guard, &fake, false);
    attach_guard(&neighbour, &elsewhere, false);
    (void)snprintf(path, sizeof path, "%s/second.lock", fake.runtime);
    int lock_fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    CU_ASSERT_EQUAL_FATAL(page_create(fake.data, KILL_TIME_US, &page_fd, &page, NULL), 0);
    CU_ASSERT_EQUAL(launch_guard(guard_binary(), fake.data, page_fd, lock_fd, FAKE_PATIENCE_MS, &err), -ERR_REFUSED);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "already"));
    page_unmap(page);
    (void)close(page_fd);
    (void)close(lock_fd);
    end_guard(&neighbour);
    end_guard(&guard);
}

/* A daemon that gave up the start of a guard leaves it in this state: ordered to end, and asleep. */
static void does_not_sleep_on_its_end(void)
{
    const struct guard_order end = { .mode = GUARD_QUIT };
    struct fake fake;
    struct guard guard = { 0 };

    fake_init(&fake, "guard-asleep");
    attach_guard(&guard, &fake, false);
    pid_t first = state_of(&guard).pid;
    CU_ASSERT(page_write_order(guard.page, guard.sequence, &end) != 0);
    guard_forget(&guard);
    attach_guard(&guard, &fake, false);
    CU_ASSERT(state_of(&guard).pid != first);
    end_guard(&guard);
}

static void write_script(const char *path, const char *in)
{
    char text[4 * FAKE_PATH_SIZE];

    (void)snprintf(text, sizeof text,
                   "#!/bin/sh\ncd '%s'\n: >started\nwhile [ ! -e go ]; do sleep 0.01; done\nprintf ready >&4\n"
                   "exec 4>&-\n: >said\n",
                   in);
    CU_ASSERT_EQUAL_FATAL(file_replace(path, text, strlen(text), 0700, NULL), 0);
}

static bool is_there(const char *directory, const char *name)
{
    char path[FAKE_PATH_SIZE + 16];

    (void)snprintf(path, sizeof path, "%s/%s", directory, name);
    return file_exists(path);
}

/* Only the daemon is stopped, from before its guard is ready until the daemon's patience has ended. */
static void is_ready_though_its_daemon_stood_still(void)
{
    const int64_t patience_ms = 300;
    struct fake fake;
    char script[FAKE_PATH_SIZE + 16];

    fake_init(&fake, "guard-patience");
    (void)snprintf(script, sizeof script, "%s/guard", fake.runtime);
    write_script(script, fake.runtime);
    pid_t daemon = fork();
    CU_ASSERT_FATAL(daemon >= 0);
    if (daemon == 0) {
        int null = open("/dev/null", O_RDWR | O_CLOEXEC);
        _exit(launch_guard(script, fake.data, null, null, patience_ms, NULL) == 0 ? 0 : 1);
    }
    FAKE_AWAIT(is_there(fake.runtime, "started"));
    CU_ASSERT_EQUAL(kill(daemon, SIGSTOP), 0);
    int64_t over_us = clock_boot_us() + patience_ms * MS;
    FAKE_AWAIT(clock_boot_us() > over_us);
    int go = open(fake.runtime, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    (void)close(openat(go, "go", O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
    (void)close(go);
    FAKE_AWAIT(is_there(fake.runtime, "said"));
    CU_ASSERT_EQUAL(kill(daemon, SIGCONT), 0);
    CU_ASSERT_EQUAL(fake_await_end(daemon), 0);
}

static void says_why_it_did_not_start(void)
{
    struct fake fake;
    struct guard guard = { 0 };
    struct err err = { 0 };

    fake_init(&fake, "guard-missing");
    CU_ASSERT_EQUAL(guard_attach(&guard, "/nowhere/guard", fake.runtime, fake.data, 0, NULL, &err), -ERR_COMMAND);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "/nowhere/guard"));
    CU_ASSERT_EQUAL(guard_attach(&guard, "/bin/true", fake.runtime, fake.data, 0, NULL, &err), -ERR_COMMAND);
    CU_ASSERT_EQUAL(guard_attach(&guard, guard_binary(), "/nowhere", fake.data, 0, NULL, &err), -ERR_SYSTEM);
    CU_ASSERT_FALSE(guard_alive(&guard));
    CU_ASSERT_EQUAL(guard_pidfd(&guard), -1);
}

static const struct unit_test tests[] = {
    { "stops the instance at the deadline, and no bystander", stops_at_the_deadline },
    { "shuts PostgreSQL down before the deadline, where it may", shuts_down_before_the_deadline },
    { "a grace belongs to one order", a_grace_belongs_to_one_order },
    { "the next daemon ends the order for a fast shutdown", the_next_daemon_ends_the_fast_shutdown },
    { "kills a server that still runs after half of the kill time", kills_a_slow_server },
    { "spares a server whose lease was renewed, without a wake-up", lets_a_renewed_lease_live },
    { "stops servers that appear after the deadline, until a later one", stops_later_servers },
    { "standby ends the stopping only with standby.signal", standby_needs_its_signal },
    { "stops nothing in a pause", pause_stops_nothing },
    { "stops at the deadline though its daemon was killed; the next daemon finds it", outlives_its_daemon },
    { "obeys the last daemon only", obeys_its_last_daemon_only },
    { "ends when its daemon is gone and nothing runs, not before", ends_when_nothing_is_to_guard },
    { "ignores SIGTERM; killed, it is replaced under the same order", is_replaced_when_it_dies },
    { "there is one for a runtime directory, for one data directory", there_is_one_only },
    { "is found and taken over though its lock was removed", is_found_without_its_lock },
    { "refuses to be the second of a data directory", refuses_to_be_the_second },
    { "ends by its page alone, without a wake-up, and makes room for the next", does_not_sleep_on_its_end },
    { "is taken for ready where its daemon stood still meanwhile", is_ready_though_its_daemon_stood_still },
    { "says why it did not start", says_why_it_did_not_start },
};
const struct unit_suite suite_guard = UNIT_SUITE("guard", tests);
