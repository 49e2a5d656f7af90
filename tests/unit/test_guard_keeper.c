/*
 * test_guard_keeper.c - the daemon's care for its guard, with real guards: how the manager learns about a dead guard,
 * and how often a new one is tried.
 */
#include "daemon/daemon.h"

#include "base/log.h"
#include "fake_postgres.h"
#include "member/private.h"
#include "view/status.h"

#include <sys/file.h>

static struct daemon host;
static struct manager host_manager;

static void no_event(void *ctx, enum event event, const char *text)
{
    (void)ctx;
    (void)event;
    (void)text;
}

/* A data node's daemon with only a loop, a manager and, once started, a guard. */
static void open_host(const struct fake *fake)
{
    memset(&host, 0, sizeof host);
    host.manager = memset(&host_manager, 0, sizeof host_manager);
    settings_init(&host.settings);
    (void)text_copy(host.settings.data_directory, sizeof host.settings.data_directory, fake->data);
    (void)text_copy(host.settings.runtime_directory, sizeof host.settings.runtime_directory, fake->runtime);
    host.manager->ports = (struct ports){ .event = no_event };
    host.guard_keeper = (struct guard_keeper){
        .loop = &host.loop, .settings = &host.settings, .manager = host.manager, .crank = &host.crank
    };
    CU_ASSERT_EQUAL_FATAL(uv_loop_init(&host.loop), 0);
    (void)log_set_file("/dev/null");
}

static void close_host(void)
{
    (void)fake_end_guard(&host.guard_keeper.guard);
    guard_keeper_stop(&host.guard_keeper);
    (void)uv_run(&host.loop, UV_RUN_DEFAULT);
    CU_ASSERT_EQUAL(uv_loop_close(&host.loop), 0);
    (void)log_set_file(NULL);
}

static void kill_guard(void)
{
    struct guard_state state = { 0 };

    CU_ASSERT_TRUE_FATAL(guard_state(&host.guard_keeper.guard, &state));
    CU_ASSERT_EQUAL(kill(state.pid, SIGKILL), 0);
    CU_ASSERT_TRUE_FATAL(process_wait(guard_pidfd(&host.guard_keeper.guard), FAKE_PATIENCE_MS));
}

static void ignored(uv_handle_t *handle)
{
    (void)handle;
}

/* The manager's turn may come before the loop sees the event of the guard's descriptor. */
static void a_dead_guard_is_reported_at_once(void)
{
    struct fake fake;
    struct err err = { 0 };
    struct status_facts facts;
    uv_poll_t poll;

    fake_init(&fake, "guardian-dead");
    open_host(&fake);
    CU_ASSERT_EQUAL_FATAL(guard_keeper_start(&host.guard_keeper, &err), 0);
    CU_ASSERT_TRUE(host.manager->node.guard_alive);
    daemon_facts(&host, clock_boot_us(), &facts);
    CU_ASSERT(facts.guard_attached && facts.guard_pid != 0);
    pid_t server = fake_server(&fake);
    int watched = guard_pidfd(&host.guard_keeper.guard);
    host.manager->node.guard_mode = WISH_PRIMARY;
    host.manager->node.guard_kill_at_us = clock_boot_us();
    kill_guard();
    /*
     * Another guard cannot be started. So nothing else would stop the server, and the daemon may not ask for a lease.
     */
    (void)text_copy(host.settings.runtime_directory, sizeof host.settings.runtime_directory, "/nowhere");
    (void)guard_keeper_turn(&host.guard_keeper, clock_boot_us());
    CU_ASSERT_FALSE(host.manager->node.guard_alive);
    daemon_facts(&host, clock_boot_us(), &facts);
    CU_ASSERT_FALSE(facts.guard_attached);
    CU_ASSERT_EQUAL(WTERMSIG(fake_await_end(server)), SIGKILL);
    /* Its descriptor is closed, so the next process with this number can be watched. */
    int next = pidfd_open(getpid(), 0);
    CU_ASSERT_FATAL(next == watched || dup3(next, watched, O_CLOEXEC) == watched);
    int failed = uv_poll_init(&host.loop, &poll, watched);
    CU_ASSERT_EQUAL(failed, 0);
    if (!failed)
        uv_close((uv_handle_t *)&poll, ignored);
    close_host();
    (void)close(watched);
    if (next != watched)
        (void)close(next);
}

/* Each try may block the loop for seconds. */
static void tries_leave_the_loop_time(void)
{
    struct fake fake;
    char path[FAKE_PATH_SIZE + 16];

    fake_init(&fake, "guardian-tries");
    open_host(&fake);
    (void)snprintf(path, sizeof path, "%s/guard.lock", fake.runtime);
    int lock = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    CU_ASSERT_EQUAL_FATAL(flock(lock, LOCK_EX), 0); /* and no guard is there */
    int64_t began_us = clock_boot_us();
    int64_t again_us = guard_keeper_turn(&host.guard_keeper, began_us);
    int64_t ended_us = clock_boot_us();
    CU_ASSERT(ended_us - began_us >= GUARD_START_MS * 1000);
    CU_ASSERT(again_us - ended_us >= (ended_us - began_us) / 2);
    (void)close(lock);
    close_host();
}

static void a_guard_of_another_release_is_replaced(void)
{
    struct fake fake;
    struct guard earlier = { 0 };
    struct err err = { 0 };
    char installed[PATH_SIZE + 16] = "";
    char copy[FAKE_PATH_SIZE + 16];

    fake_init(&fake, "guardian-renews");
    open_host(&fake);
    CU_ASSERT_FATAL(readlink("/proc/self/exe", installed, PATH_SIZE) > 0);
    memcpy(strrchr(installed, '/'), "/raftmgr-guard", sizeof "/raftmgr-guard");
    (void)snprintf(copy, sizeof copy, "%s/raftmgr-guard", fake.runtime);
    fake_copy(installed, copy);
    CU_ASSERT_EQUAL_FATAL(guard_attach(&earlier, copy, fake.runtime, fake.data, 0, NULL, &err), 0);
    CU_ASSERT_EQUAL_FATAL(guard_keeper_start(&host.guard_keeper, &err), 0);
    CU_ASSERT_TRUE(guard_alive(&earlier));
    (void)guard_keeper_turn(&host.guard_keeper, host.guard_keeper.renew_at_us);
    CU_ASSERT_TRUE(process_wait(guard_pidfd(&earlier), FAKE_PATIENCE_MS));
    (void)guard_keeper_turn(&host.guard_keeper, clock_boot_us());
    CU_ASSERT_TRUE(guard_armed(&host.guard_keeper.guard));
    CU_ASSERT(fake_guard_is_hidden() || !guard_is_outdated(&host.guard_keeper.guard, installed));
    guard_forget(&earlier);
    close_host();
}

/* The deadline is the lease's end less the kill time of its renewal. A longer time would put SIGKILL after that end. */
static void a_raised_kill_time_waits_for_a_renewal(void)
{
    struct fake fake;
    struct guard_order order = { 0 };

    fake_init(&fake, "guardian-kill-time");
    open_host(&fake);
    CU_ASSERT_EQUAL_FATAL(guard_keeper_start(&host.guard_keeper, NULL), 0);
    host.manager->cluster.policy.guard_kill_time_ms = 2000;
    for (int64_t held_us = 200000; held_us <= 2000000; held_us *= 10) {
        host.manager->node.lease.held_kill_time_us = held_us;
        guard_keeper_order(&host.guard_keeper, WISH_PRIMARY, clock_boot_us() + 60000000, 0, 0, (struct token){ 0 });
        (void)guard_read(&host.guard_keeper.guard, &order);
        CU_ASSERT_EQUAL(order.kill_time_us, held_us);
    }
    close_host();
}

static const struct unit_test tests[] = {
    { "a raised guard_kill_time reaches the guard only with a renewal that has it",
      a_raised_kill_time_waits_for_a_renewal },
    { "a dead guard is reported at once, its server killed, its descriptor free", a_dead_guard_is_reported_at_once },
    { "a guard of another release is replaced", a_guard_of_another_release_is_replaced },
    { "a guard that cannot be started leaves the loop time between the tries", tries_leave_the_loop_time },
};
const struct unit_suite suite_guard_keeper = UNIT_SUITE("guard_keeper", tests);
