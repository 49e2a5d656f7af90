/*
 * test_restart.c - a daemon restarts itself if this can help, with growing pauses, and not for ever. It does not if an
 * operator waits for the answer.
 */
#include "daemon/restart.h"

#include "daemon/run.h"

#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "unit.h"

static void a_failed_first_start_ends_the_daemon(void)
{
    CU_ASSERT_FALSE(restart_after_start(0, ERR_NO_SPACE));
    CU_ASSERT_FALSE(restart_after_start(0, ERR_SYSTEM));
    CU_ASSERT_TRUE(restart_after_start(1, ERR_NO_SPACE));
    CU_ASSERT_TRUE(restart_after_start(1, ERR_SYSTEM));
    CU_ASSERT_FALSE(restart_after_start(1, ERR_CONFIG));
    CU_ASSERT_FALSE(restart_after_start(1, ERR_CORRUPT));
}

static void only_want_of_room_is_waited_for(void)
{
    CU_ASSERT_TRUE(restart_after_start(100 * RESTART_MOST, ERR_NO_SPACE));
    CU_ASSERT_FALSE(restart_after_start(RESTART_MOST, ERR_SYSTEM));
    CU_ASSERT_TRUE(restart_after_life(0, 0));
    CU_ASSERT_TRUE(restart_after_life(RESTART_MOST - 1, RESTART_SOUND_US - 1));
    CU_ASSERT_FALSE(restart_after_life(RESTART_MOST, RESTART_SOUND_US - 1));
    /* After a start that lasted long enough the count begins again. */
    CU_ASSERT_TRUE(restart_after_life(RESTART_MOST, RESTART_SOUND_US));
    CU_ASSERT_EQUAL(restart_counted(RESTART_MOST, RESTART_SOUND_US), 0);
    CU_ASSERT_EQUAL(restart_counted(3, RESTART_SOUND_US - 1), 3);
}

static void each_comes_later(void)
{
    for (unsigned count = 0; count < 20; count++) {
        CU_ASSERT(restart_pause_ms(count) <= restart_pause_ms(count + 1));
        CU_ASSERT(restart_pause_ms(count) >= RESTART_PAUSE_MS && restart_pause_ms(count) <= RESTART_PAUSE_MAX_MS);
    }
    CU_ASSERT_EQUAL(restart_pause_ms(0), RESTART_PAUSE_MS);
    CU_ASSERT_EQUAL(restart_pause_ms(UINT32_MAX), RESTART_PAUSE_MAX_MS);
}

/* The count is passed to the next start of the daemon, and not to its children. */
static void the_count_is_passed_once(void)
{
    pid_t child = fork();

    CU_ASSERT_FATAL(child >= 0);
    if (child == 0) {
        (void)setenv("RAFTMGRD_AGAIN", "7", 1);
        _exit(restart_count() == 7 && restart_count() == 0 && !getenv("RAFTMGRD_AGAIN") ? 0 : 1);
    }
    int status = -1;
    CU_ASSERT_EQUAL(waitpid(child, &status, 0), child);
    CU_ASSERT_EQUAL(status, 0);
}

/* The daemon was executed under another name, and is still found by its own. */
static void it_keeps_its_name(void)
{
    char name[16] = "";
    pid_t child = fork();

    CU_ASSERT_FATAL(child >= 0);
    if (child == 0) {
        (void)prctl(PR_SET_NAME, "exe");
        (void)setenv("RAFTMGRD_AGAIN", "1", 1);
        (void)restart_count();
        (void)prctl(PR_GET_NAME, name);
        _exit(strcmp(name, "raftmgrd") == 0 ? 0 : 1);
    }
    int status = -1;
    CU_ASSERT_EQUAL(waitpid(child, &status, 0), child);
    CU_ASSERT_EQUAL(status, 0);
}

static void open_nothing(struct daemon *daemon)
{
    uv_signal_t *signals[] = { &daemon->sigterm, &daemon->sigint, &daemon->sighup, &daemon->sigpwr };

    (void)uv_loop_init(&daemon->loop);
    (void)uv_prepare_init(&daemon->loop, &daemon->prepare);
    (void)uv_timer_init(&daemon->loop, &daemon->timer);
    for (size_t i = 0; i < ARRAY_LEN(signals); i++)
        (void)uv_signal_init(&daemon->loop, signals[i]);
    (void)uv_signal_start(&daemon->sighup, NULL, SIGHUP);
    daemon->manager = manager_new();
}

/* From the moment when the daemon closes its handles until the next start has its own. */
static void a_reload_meanwhile_ends_nothing(void)
{
    static struct daemon daemon;
    pid_t child = fork();

    CU_ASSERT_FATAL(child >= 0);
    if (child == 0) {
        open_nothing(&daemon);
        daemon_close(&daemon);
        (void)uv_run(&daemon.loop, UV_RUN_DEFAULT);
        (void)raise(SIGHUP);
        _exit(0);
    }
    int status = -1;
    CU_ASSERT_EQUAL(waitpid(child, &status, 0), child);
    CU_ASSERT_EQUAL(status, 0);
}

static void lookup_hangs(uv_work_t *work)
{
    (void)work;
    (void)sleep(30);
}

static void lookup_over(uv_work_t *work, int status)
{
    (void)work;
    (void)status;
}

/* A name server that is dead answers after seconds. The lease of the primary would end meanwhile. */
static void the_end_waits_for_no_lookup(void)
{
    static struct daemon daemon;
    static uv_work_t lookup;

    if (getenv("UNIT_EMULATED")) {
        unit_skip("qemu-user 7.2 aborts if the child of a process with threads starts a thread");
        return;
    }
    pid_t child = fork();
    CU_ASSERT_FATAL(child >= 0);
    if (child == 0) {
        (void)alarm(3);
        open_nothing(&daemon);
        (void)uv_queue_work(&daemon.loop, &lookup, lookup_hangs, lookup_over);
        daemon_close(&daemon);
        (void)uv_run(&daemon.loop, UV_RUN_DEFAULT);
        daemon_end_process(0);
    }
    int status = -1;
    CU_ASSERT_EQUAL(waitpid(child, &status, 0), child);
    CU_ASSERT_EQUAL(status, 0);
}

static const struct unit_test tests[] = {
    { "a failed first start ends the daemon", a_failed_first_start_ends_the_daemon },
    { "only want of room is waited for for ever", only_want_of_room_is_waited_for },
    { "each comes later than the one before", each_comes_later },
    { "the count is passed to the next start alone", the_count_is_passed_once },
    { "it keeps its name", it_keeps_its_name },
    { "a reload meanwhile ends nothing", a_reload_meanwhile_ends_nothing },
    { "the end waits for no lookup", the_end_waits_for_no_lookup },
};
const struct unit_suite suite_restart = UNIT_SUITE("restart", tests);
