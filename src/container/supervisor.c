/*
 * supervisor.c - the first process of a container. It runs the first start, keeps raftmgrd running, passes signals on,
 * and collects the processes that have lost their parent.
 */
#include <signal.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/memory.h"
#include "base/our_file.h"
#include "base/program.h"
#include "container/tasks.h"

#define POLL_MS 250 /* a signal ends this wait, unless it has come just before */

enum child { CHILD_DAEMON, CHILD_PREPARE, CHILD_REGISTER, CHILD_OUTPUT, CHILD_COUNT };

struct supervisor {
    const struct container_node *node;
    pid_t pids[CHILD_COUNT]; /* 0: it does not run */
    int statuses[CHILD_COUNT];
};

static volatile sig_atomic_t stops;
static volatile sig_atomic_t reloads;

static void supervisor_note_signal(int number)
{
    if (number == SIGHUP)
        reloads = true;
    else if (number != SIGCHLD)
        stops = true;
}

static void supervisor_leave(int number)
{
    (void)number;
    _exit(0);
}

/* The first process of a container ignores each signal that it has no handler for. */
static void supervisor_handle_signals(void (*on_stop)(int number))
{
    (void)signal(SIGTERM, on_stop);
    (void)signal(SIGINT, on_stop);
    (void)signal(SIGHUP, supervisor_note_signal);
    (void)signal(SIGCHLD, supervisor_note_signal);
}

static void supervisor_wait(struct supervisor *supervisor)
{
    int status = 0;

    container_sleep(POLL_MS);
    for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG)) > 0;)
        for (size_t i = 0; i < CHILD_COUNT; i++)
            if (supervisor->pids[i] == pid) {
                supervisor->pids[i] = 0;
                supervisor->statuses[i] = status;
            }
}

static void supervisor_signal(const struct supervisor *supervisor, enum child child, int number)
{
    if (supervisor->pids[child] > 0)
        (void)kill(supervisor->pids[child], number);
}

/* Only the tasks of the first start get the secrets, because they run steps of the entry point. */
static pid_t supervisor_start_task(const struct container_node *node, const char *task, struct err *err)
{
    size_t count = 0;

    while (node->command[count])
        count++;
    const char **argv = memory_new((count + 1) * sizeof *argv);
    memcpy(argv, node->command, count * sizeof *argv);
    argv[1] = task;
    const bool runs_steps = strcmp(task, "prepare") == 0 || strcmp(task, "register") == 0;
    pid_t pid = program_start(
        &(struct program){ .argv = argv, .env = runs_steps ? node->secrets : NULL, .in_place = true }, err);
    free(argv);
    return pid;
}

static int supervisor_start(struct supervisor *supervisor, enum child child, const char *task, struct err *err)
{
    const char *const daemon[] = { "raftmgrd", "-f", supervisor->node->config.text, NULL };

    pid_t pid = task ? supervisor_start_task(supervisor->node, task, err)
                     : program_start(&(struct program){ .argv = daemon, .in_place = true }, err);
    supervisor->pids[child] = pid > 0 ? pid : 0;
    return pid > 0 ? 0 : pid;
}

/* Names the signals with which a daemon usually ends. sigabbrev_np() needs a newer C library than Debian 11 has. */
static const char *supervisor_signal_name(int number)
{
    static const char *const names[NSIG] = { [SIGABRT] = "ABRT", [SIGBUS] = "BUS",   [SIGKILL] = "KILL",
                                             [SIGPWR] = "PWR",   [SIGSEGV] = "SEGV", [SIGTERM] = "TERM" };

    return names[number] ? names[number] : strsignal(number);
}

static void supervisor_tell_end(int status)
{
    const char *next = stops ? "" : ", and is started again";

    if (WIFSIGNALED(status))
        container_say("raftmgrd has ended by signal %d (%s)%s", WTERMSIG(status),
                      supervisor_signal_name(WTERMSIG(status)), next);
    else
        container_say("raftmgrd has ended with exit status %d%s", WEXITSTATUS(status), next);
}

/* With SIGPWR, raftmgrd makes another node the primary first, and then stops PostgreSQL. */
static void supervisor_await_daemon(struct supervisor *supervisor)
{
    for (bool told = false; supervisor->pids[CHILD_DAEMON]; supervisor_wait(supervisor)) {
        if (supervisor->statuses[CHILD_REGISTER] != 0)
            stops = true;
        if (stops && !told) {
            told = true;
            supervisor_signal(supervisor, CHILD_REGISTER, SIGTERM);
            way_back_note_stop(supervisor->node);
            supervisor_signal(supervisor, CHILD_DAEMON, SIGPWR);
        }
        if (reloads) {
            reloads = false;
            supervisor_signal(supervisor, CHILD_DAEMON, SIGHUP);
        }
    }
    supervisor_tell_end(supervisor->statuses[CHILD_DAEMON]);
}

/* PostgreSQL and the guard outlive a failed raftmgrd. It is started again before the lease ends. */
static int supervisor_keep_daemon(struct supervisor *supervisor, struct err *err)
{
    const struct container_node *node = supervisor->node;

    int failed = container_remove_mark(node, MARK_LEAVES, err);
    if (!failed && !container_has_mark(node, MARK_REGISTERED)) {
        /* A restarted container still has the socket of its last daemon. */
        (void)file_drop(our_file_path(OUR_FILE_CONTROL_SOCK, node->runtime.text).text, NULL);
        failed = supervisor_start(supervisor, CHILD_REGISTER, "register", err);
    }
    if (!failed && node->next_conf.text[0] && supervisor_start_task(node, "await-correction", err) < 0)
        failed = -(int)err->code;
    if (!failed && !node->witness && node->witness_secret.text[0] && supervisor_start_task(node, "invite", err) < 0)
        failed = -(int)err->code;
    if (!failed && node->barrier.text[0] && supervisor_start_task(node, "keep-barrier", err) < 0)
        failed = -(int)err->code;
    while (!failed && !stops) {
        reloads = false; /* the new daemon reads its files anyway */
        failed = supervisor_start(supervisor, CHILD_DAEMON, NULL, err);
        if (!failed)
            supervisor_await_daemon(supervisor);
        for (int64_t end_us = clock_boot_us() + CONTAINER_PAUSE_MS * INT64_C(1000); !stops && clock_boot_us() < end_us;)
            supervisor_wait(supervisor);
    }
    if (!failed && WIFEXITED(supervisor->statuses[CHILD_REGISTER]) && supervisor->statuses[CHILD_REGISTER] != 0)
        return err_set(err, ERR_COMMAND, "the node is not registered");
    return failed;
}

static int supervisor_prepare(struct supervisor *supervisor, struct err *err)
{
    if (container_has_mark(supervisor->node, MARK_REGISTERED))
        return 0;
    int failed = supervisor_start(supervisor, CHILD_PREPARE, "prepare", err);
    while (supervisor->pids[CHILD_PREPARE] && !stops)
        supervisor_wait(supervisor);
    supervisor_signal(supervisor, CHILD_PREPARE, SIGKILL);
    if (!failed && !stops && supervisor->statuses[CHILD_PREPARE] != 0)
        return err_set(err, ERR_COMMAND, "the first start has failed");
    return failed;
}

/* All that still runs is killed when this process ends. */
static void supervisor_finish(struct supervisor *supervisor)
{
    const char *const stop[] = { "pg_ctl", "-D", supervisor->node->data.text, "-s", "-m", "fast", "-w", "stop", NULL };

    if (first_start_server_runs(supervisor->node) && supervisor->statuses[CHILD_PREPARE] == 0)
        (void)program_run(&(struct program){ .argv = stop, .log = PROGRAM_SILENT }, NULL);
    supervisor_signal(supervisor, CHILD_OUTPUT, SIGTERM);
    for (int64_t end_us = clock_boot_us() + CONTAINER_PAUSE_MS * INT64_C(1000);
         supervisor->pids[CHILD_OUTPUT] && clock_boot_us() < end_us;)
        supervisor_wait(supervisor);
}

int supervisor_run(const struct container_node *node, struct err *err)
{
    struct supervisor supervisor = { .node = node };
    const char *comparison = NULL;

    (void)signal(SIGPIPE, SIG_IGN);
    supervisor_handle_signals(supervisor_leave);
    bool copies_log = !node->witness && node->server_log.text[0];
    int failed = !copies_log ? 0 : supervisor_start(&supervisor, CHILD_OUTPUT, "follow-log", err);
    if (!failed)
        failed = password_choose(node, &comparison, err);
    supervisor_handle_signals(supervisor_note_signal);
    if (!failed && comparison && supervisor_start_task(node, comparison, err) < 0)
        failed = -(int)err->code;
    if (!failed)
        failed = supervisor_prepare(&supervisor, err);
    if (!failed && !stops)
        failed = supervisor_keep_daemon(&supervisor, err);
    supervisor_finish(&supervisor);
    return failed;
}
