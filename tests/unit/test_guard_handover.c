/*
 * test_guard_handover.c - a guard replaces the guard of another release, and its deadline holds throughout. A guard
 * that is left without daemon and server does not hold up the shutdown of its host.
 */
#include "guard/guard.h"

#include <inttypes.h>
#include <libgen.h>
#include <limits.h>
#include <poll.h>
#include <sys/file.h>

#include "fake_postgres.h"
#include "guard/fds.h"
#include "guard/other.h"

#define MS INT64_C(1000)
#define KILL_TIME_US (400 * MS)
#define LATER_US (60000 * MS)

/* A host on which a daemon has started the guard of an earlier installation. */
struct host {
    struct fake fake;
    struct guard guard;
    char installed[PATH_MAX + 32];
    char earlier[FAKE_PATH_SIZE + 16];
};

static void prepare_host(struct host *host, const char *name)
{
    char self[PATH_MAX] = "";

    memset(host, 0, sizeof *host);
    fake_init(&host->fake, name);
    CU_ASSERT_FATAL(readlink("/proc/self/exe", self, sizeof self - 1) > 0);
    (void)snprintf(host->installed, sizeof host->installed, "%s/raftmgr-guard", dirname(self));
    (void)snprintf(host->earlier, sizeof host->earlier, "%s/raftmgr-guard", host->fake.runtime);
    fake_copy(host->installed, host->earlier);
}

static int attach(struct host *host, const char *binary, struct err *err)
{
    return guard_attach(&host->guard, binary, host->fake.runtime, host->fake.data, KILL_TIME_US, NULL, err);
}

static struct guard_state state_of(const struct host *host)
{
    struct guard_state state = { 0 };

    CU_ASSERT_TRUE(guard_state(&host->guard, &state));
    return state;
}

/* A busy machine may not start the new guard within GUARD_RENEW_MS. It then comes late, as guard.h describes. */
static void renew(struct host *host)
{
    int failed = guard_renew(&host->guard, host->installed, host->fake.runtime, NULL);

    if (failed == -ERR_TIMEOUT && process_wait(guard_pidfd(&host->guard), FAKE_PATIENCE_MS))
        failed = attach(host, host->installed, NULL);
    CU_ASSERT_EQUAL_FATAL(failed, 0);
}

/* The process that a daemon of any release finds by guard.lock; 0 if nobody holds the lock. */
static pid_t lock_holder(const struct host *host)
{
    char path[FAKE_PATH_SIZE + 16];
    char text[64] = "";

    (void)snprintf(path, sizeof path, "%s/guard.lock", host->fake.runtime);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    bool held = flock(fd, LOCK_EX | LOCK_NB) < 0 && read(fd, text, sizeof text - 1) > 0;
    (void)close(fd);
    return held ? (pid_t)strtol(text, NULL, 10) : 0;
}

static void a_new_program_takes_page_lock_and_deadline(void)
{
    struct host host;

    prepare_host(&host, "handover");
    CU_ASSERT_EQUAL_FATAL(attach(&host, host.earlier, NULL), 0);
    pid_t server = fake_server(&host.fake);
    pid_t first = state_of(&host).pid;
    int64_t kill_at_us = clock_boot_us() + LATER_US;
    CU_ASSERT_EQUAL(guard_set(&host.guard, GUARD_PRIMARY, kill_at_us, 42, NULL), 0);
    CU_ASSERT(fake_guard_is_hidden() || !guard_is_outdated(&host.guard, host.earlier));
    CU_ASSERT_TRUE(guard_is_outdated(&host.guard, host.installed));
    renew(&host);
    CU_ASSERT(fake_guard_is_hidden() || !guard_is_outdated(&host.guard, host.installed));
    CU_ASSERT_NOT_EQUAL(state_of(&host).pid, first);
    CU_ASSERT_EQUAL(other_guard(host.fake.data, state_of(&host).pid), 0);
    CU_ASSERT_EQUAL(lock_holder(&host), state_of(&host).pid);
    CU_ASSERT_TRUE(guard_armed(&host.guard));
    CU_ASSERT_EQUAL(state_of(&host).deadline_us, kill_at_us);
    CU_ASSERT_TRUE(fake_lives(server));
    CU_ASSERT_EQUAL(guard_set(&host.guard, GUARD_PRIMARY, clock_boot_us(), 42, NULL), 0);
    CU_ASSERT_TRUE(WIFSIGNALED(fake_await_end(server)));
    CU_ASSERT_TRUE(fake_end_guard(&host.guard));
}

static void a_program_that_fails_leaves_the_old_guard(void)
{
    struct host host;

    prepare_host(&host, "handover-fails");
    CU_ASSERT_EQUAL_FATAL(attach(&host, host.earlier, NULL), 0);
    pid_t server = fake_server(&host.fake);
    pid_t first = state_of(&host).pid;
    CU_ASSERT_TRUE(guard_renew(&host.guard, "/bin/false", host.fake.runtime, NULL) < 0);
    CU_ASSERT_EQUAL(lock_holder(&host), first);
    CU_ASSERT_EQUAL(guard_set(&host.guard, GUARD_PRIMARY, clock_boot_us(), 42, NULL), 0);
    CU_ASSERT_TRUE(WIFSIGNALED(fake_await_end(server)));
    CU_ASSERT_TRUE(fake_end_guard(&host.guard));
}

/* G1.6: the order STANDBY ends no deadline while standby.signal is missing. Only the old guard knows that deadline. */
static void a_deadline_outside_the_order_is_inherited(void)
{
    struct host host;

    prepare_host(&host, "handover-standby");
    CU_ASSERT_EQUAL_FATAL(attach(&host, host.earlier, NULL), 0);
    CU_ASSERT_EQUAL(guard_set(&host.guard, GUARD_PRIMARY, clock_boot_us() - KILL_TIME_US, 42, NULL), 0);
    FAKE_AWAIT(state_of(&host).stopping);
    CU_ASSERT_EQUAL(guard_set(&host.guard, GUARD_STANDBY, 0, 42, NULL), 0);
    renew(&host);
    CU_ASSERT_EQUAL(WTERMSIG(fake_await_end(fake_server(&host.fake))), SIGKILL);
    CU_ASSERT_TRUE(fake_end_guard(&host.guard));
}

/* A process that holds page and lock as a guard does. */
static pid_t play_guard(const struct host *host, uint32_t version)
{
    struct guard_page *page = NULL;
    struct process process = { 0 };
    char path[FAKE_PATH_SIZE + 16];
    int page_fd = -1;

    (void)snprintf(path, sizeof path, "%s/guard.lock", host->fake.runtime);
    int lock_fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    CU_ASSERT_EQUAL_FATAL(flock(lock_fd, LOCK_EX), 0);
    CU_ASSERT_EQUAL_FATAL(page_create(host->fake.data, 0, &page_fd, &page, NULL), 0);
    if (!page)
        return -1;
    pid_t pid = fork();
    if (pid == 0) {
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        (void)!dup(lock_fd);
        (void)dup2(page_fd, GUARD_FD_PAGE);
        page->wakes = 1;
        for (;;)
            (void)pause();
    }
    FAKE_AWAIT(page->wakes == 1);
    CU_ASSERT_TRUE(process_look(pid, &process));
    (void)dprintf(lock_fd, "%d %" PRIu64 "\n", (int)pid, process.started);
    page->version = version;
    page_write_state(page, &(struct guard_state){ .pid = pid, .started = process.started });
    page_unmap(page);
    (void)close(page_fd);
    (void)close(lock_fd);
    return pid;
}

/* That guard goes on guarding until the operator has followed the step. */
static void an_older_page_is_refused(void)
{
    struct host host;
    struct err err = { 0 };

    prepare_host(&host, "handover-first");
    pid_t first = play_guard(&host, 1);
    CU_ASSERT_EQUAL(attach(&host, host.installed, &err), -ERR_STALE);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "stop PostgreSQL on this host, then end raftmgr-guard"));
    CU_ASSERT_TRUE(fake_lives(first));
    fake_end(first);
    CU_ASSERT_EQUAL_FATAL(attach(&host, host.installed, NULL), 0);
    CU_ASSERT_TRUE(fake_end_guard(&host.guard));
}

static void a_newer_page_is_refused(void)
{
    struct host host;
    struct err err = { 0 };

    prepare_host(&host, "handover-newer");
    pid_t newer = play_guard(&host, GUARD_PAGE_VERSION + 1);
    CU_ASSERT_EQUAL(attach(&host, host.installed, &err), -ERR_STALE);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "this program is older"));
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "install the newer raftmgr"));
    CU_ASSERT_TRUE(fake_lives(newer));
    fake_end(newer);
}

/* In each mode, since the daemon may have been stopped on a standby, on a primary, or in a pause. */
static void sigterm_ends_it_after_daemon_and_server(void)
{
    static const enum guard_mode modes[] = { GUARD_STANDBY, GUARD_PRIMARY, GUARD_PAUSED };

    for (size_t i = 0; i < ARRAY_LEN(modes); i++) {
        struct host host;
        char name[32];

        (void)snprintf(name, sizeof name, "handover-term-%zu", i);
        prepare_host(&host, name);
        CU_ASSERT_EQUAL_FATAL(attach(&host, host.installed, NULL), 0);
        pid_t server = fake_server(&host.fake);
        page_set_daemon(host.guard.page, getpid(), 1); /* no process has this start time */
        CU_ASSERT_EQUAL(guard_set(&host.guard, GUARD_PRIMARY, clock_boot_us() + LATER_US, 42, NULL), 0);
        CU_ASSERT_EQUAL(guard_set(&host.guard, modes[i], clock_boot_us() + LATER_US, 42, NULL), 0);
        FAKE_AWAIT(guard_armed(&host.guard));
        uint64_t wakes = state_of(&host).wakes;
        CU_ASSERT_EQUAL(pidfd_send_signal(guard_pidfd(&host.guard), SIGTERM, NULL, 0), 0);
        FAKE_AWAIT(state_of(&host).wakes >= wakes + 2);
        CU_ASSERT_TRUE(guard_alive(&host.guard) && fake_lives(server));
        fake_end(server);
        CU_ASSERT_TRUE(process_wait(guard_pidfd(&host.guard), FAKE_PATIENCE_MS));
        CU_ASSERT_TRUE(fake_end_guard(&host.guard));
    }
}

static void the_next_daemon_replaces_a_frozen_guard(void)
{
    struct host host;

    if (getenv("UNIT_EMULATED")) {
        unit_skip("an emulated guard needs longer than GUARD_RENEW_MS for its start");
        return;
    }
    prepare_host(&host, "handover-frozen");
    CU_ASSERT_EQUAL_FATAL(attach(&host, host.installed, NULL), 0);
    pid_t server = fake_server(&host.fake);
    pid_t first = state_of(&host).pid;
    CU_ASSERT_EQUAL(kill(first, SIGSTOP), 0);
    CU_ASSERT_EQUAL(guard_set(&host.guard, GUARD_PRIMARY, clock_boot_us(), 42, NULL), 0);
    guard_forget(&host.guard);
    struct err err = { 0 };
    int failed = attach(&host, host.installed, &err);
    CU_ASSERT_EQUAL(failed, 0);
    if (failed) {
        (void)printf("%s\n", err.text);
        (void)kill(first, SIGCONT);
    }
    CU_ASSERT_TRUE(WIFSIGNALED(fake_await_end(server)));
    CU_ASSERT(!failed && state_of(&host).pid != first && fake_end_guard(&host.guard));
}

/* A guard that ends closes its page before it gives up the lock, and before its process counts as ended. */
static void an_ending_guard_is_waited_for(void)
{
    struct host host;
    struct process ending = { 0 };
    char path[FAKE_PATH_SIZE + 16];

    prepare_host(&host, "guard-ending");
    (void)snprintf(path, sizeof path, "%s/guard.lock", host.fake.runtime);
    int lock_fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    CU_ASSERT_EQUAL_FATAL(flock(lock_fd, LOCK_EX), 0);
    pid_t pid = fork();
    CU_ASSERT_FATAL(pid >= 0);
    if (pid == 0) {
        (void)fcntl(lock_fd, F_DUPFD, GUARD_FD_END);
        (void)close(GUARD_FD_PAGE);
        (void)raise(SIGSTOP);
        _exit(poll(NULL, 0, GUARD_START_MS / 10));
    }
    FAKE_AWAIT(process_look(pid, &ending) && ending.state == 'T');
    CU_ASSERT(dprintf(lock_fd, "%d %" PRIu64 "\n", (int)pid, ending.started) > 0);
    (void)close(lock_fd);
    CU_ASSERT_EQUAL(kill(pid, SIGCONT), 0);
    CU_ASSERT_EQUAL_FATAL(attach(&host, host.installed, NULL), 0);
    CU_ASSERT_EQUAL(fake_await_end(pid), 0);
    CU_ASSERT_TRUE(fake_end_guard(&host.guard));
}

static const struct unit_test tests[] = {
    { "the next daemon waits for a guard that has closed its page and ends", an_ending_guard_is_waited_for },
    { "the next daemon replaces a guard that is frozen", the_next_daemon_replaces_a_frozen_guard },
    { "a new program takes page, lock and deadline over", a_new_program_takes_page_lock_and_deadline },
    { "a program that fails leaves the old guard armed", a_program_that_fails_leaves_the_old_guard },
    { "a deadline that the order does not name is inherited", a_deadline_outside_the_order_is_inherited },
    { "a page of version 1 is refused, and its guard stays", an_older_page_is_refused },
    { "a newer page is refused, and the message names the older side", a_newer_page_is_refused },
    { "SIGTERM ends it when daemon and server have ended, not before", sigterm_ends_it_after_daemon_and_server },
};
const struct unit_suite suite_guard_handover = UNIT_SUITE("guard_handover", tests);
