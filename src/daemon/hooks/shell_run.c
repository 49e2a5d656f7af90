/* shell_run.c - one command of an operator, as a process of its own group. See shell_run.h. */
#include "daemon/hooks/shell_run.h"

#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/file.h"
#include "base/memory.h"
#include "base/path.h"
#include "base/rand.h"
#include "base/state_file.h"
#include "core/types.h"
#include "pg/connections/environment.h"
#include "pg/connections/stale_programs.h"

#define KILL_PATIENCE_MS 200 /* SIGKILL does not end a process that waits for a dead disk or mount */
#define NUMBER_BYTES_MAX 32
#define NUMBER_LIMIT                                                                                                   \
    UINT64_C(1000000000000000000) /* release 33cd4d1 reads the file only if it has less than 32 bytes */

struct shell_run {
    uv_process_t process;
    uv_timer_t limit;
    uv_loop_t *loop;
    shell_run_ended *ended;
    void *context;
    uint32_t handles; /* that are not closed yet */
    bool running;
    bool late;
    bool killed;
    pid_t left_pid;    /* of the last command that did not end when it was killed; 0: none */
    uint32_t limit_ms; /* of the command that runs */
    bool closing;
    char path[PATH_SIZE + 32];    /* of a file with the number of the command while it runs; "": none */
    char mark[PROGRAM_MARK_SIZE]; /* this number in the environment of the command's programs */
    char problem[128];            /* of the command that has ended; "": none */
};

static void shell_run_set_mark(struct shell_run *run, uint64_t number)
{
    (void)snprintf(run->mark, sizeof run->mark, "RAFTMGR_COMMAND=%" PRIu64, number);
}

/* Notes which command runs. Without room for the file, the next raftmgrd does not end the command. */
static void shell_run_note(struct shell_run *run)
{
    uint64_t number = rand_identity() % NUMBER_LIMIT;

    shell_run_set_mark(run, number);
    if (run->path[0])
        (void)state_file_write(run->path, text_of("%" PRIu64 "\n", number).text, NULL, NULL);
}

/* The command has ended. What it has left in the background was left on purpose. */
static void shell_run_forget(struct shell_run *run)
{
    if (run->path[0])
        (void)file_remove(run->path, NULL);
}

static void shell_run_end_former(struct shell_run *run)
{
    AUTO(buf) text = { 0 };

    if (!run->path[0] || state_file_read(run->path, &text, NULL) < 0)
        return;
    shell_run_set_mark(run, strtoull((const char *)text.bytes, NULL, 10));
    (void)stale_programs_end_all(run->mark, NULL);
    shell_run_forget(run);
}

static void shell_run_handle_closed(uv_handle_t *handle)
{
    struct shell_run *run = handle->data;

    if (--run->handles == 0)
        free(run);
}

static void shell_run_process_closed(uv_handle_t *handle)
{
    struct shell_run *run = handle->data;

    run->running = false;
    if (!run->closing)
        run->ended(run->context, run->problem[0] ? run->problem : NULL);
    shell_run_handle_closed(handle);
}

static void shell_run_exited(uv_process_t *process, int64_t status, int signal_no)
{
    struct shell_run *run = process->data;

    shell_run_forget(run);
    if (run->late)
        (void)snprintf(run->problem, sizeof run->problem, "was killed after %" PRIu32 " s", run->limit_ms / 1000);
    else if (signal_no)
        (void)snprintf(run->problem, sizeof run->problem, "ended by signal %d", signal_no);
    else if (status)
        (void)snprintf(run->problem, sizeof run->problem, "ended with status %" PRId64, status);
    if (!uv_is_closing((uv_handle_t *)&run->limit))
        (void)uv_timer_stop(&run->limit);
    if (!uv_is_closing((uv_handle_t *)process))
        uv_close((uv_handle_t *)process, shell_run_process_closed);
}

static void shell_run_reap_left(struct shell_run *run)
{
    if (run->left_pid != 0 && waitpid(run->left_pid, NULL, WNOHANG) != 0)
        run->left_pid = 0;
}

/* The command counts as ended: its SIGKILL is pending, so it runs no further instruction. */
static void shell_run_leave_behind(uv_timer_t *timer)
{
    struct shell_run *run = timer->data;

    shell_run_reap_left(run);
    run->left_pid = run->process.pid;
    shell_run_exited(&run->process, 0, SIGKILL);
}

/* libuv reaps the command only just before shell_run_exited(), so its process id is still valid here. */
void shell_run_kill(struct shell_run *run)
{
    if (!run->running || run->killed || run->process.pid <= 0 || uv_is_closing((uv_handle_t *)&run->process))
        return;
    run->killed = true;
    (void)kill(-run->process.pid, SIGKILL);
    (void)uv_timer_start(&run->limit, shell_run_leave_behind, KILL_PATIENCE_MS, 0);
}

static void shell_run_limit_reached(uv_timer_t *timer)
{
    struct shell_run *run = timer->data;

    run->late = true;
    shell_run_kill(run);
}

void shell_run_start(struct shell_run *run, const char *command, uint32_t limit_ms, const char *const *variables,
                     size_t count)
{
    AUTO(environment) environment = { 0 };

    assert(!run->running && count <= SHELL_VARIABLES_MAX);
    shell_run_note(run);
    environment_of_program(&environment, NULL);
    for (size_t i = 0; i < count; i++)
        environment_put(&environment, variables[i]);
    environment_put(&environment, run->mark);
    char *arguments[] = { "/bin/sh", "-c", (char *)(uintptr_t)command, NULL };
    uv_stdio_container_t streams[] = { { .flags = UV_IGNORE }, { .flags = UV_IGNORE }, { .flags = UV_IGNORE } };
    uv_process_options_t options = {
        .exit_cb = shell_run_exited,
        .file = arguments[0],
        .args = arguments,
        .env = environment.pairs,
        .flags = UV_PROCESS_DETACHED, /* in its own process group */
        .stdio_count = ARRAY_LEN(streams),
        .stdio = streams,
    };

    shell_run_reap_left(run);
    run->late = run->killed = false;
    run->limit_ms = limit_ms;
    run->problem[0] = '\0';
    run->running = true;
    run->handles++;
    int status = uv_spawn(run->loop, &run->process, &options);
    run->process.data = run;
    if (status < 0) {
        (void)snprintf(run->problem, sizeof run->problem, "could not run it: %s", uv_strerror(status));
        uv_close((uv_handle_t *)&run->process, shell_run_process_closed);
        return;
    }
    (void)uv_timer_start(&run->limit, shell_run_limit_reached, limit_ms, 0);
}

struct shell_run *shell_run_new(uv_loop_t *loop, const char *directory, const char *name, shell_run_ended *ended,
                                void *context)
{
    struct shell_run *run = memory_new(sizeof *run);

    run->loop = loop;
    if (directory)
        (void)snprintf(run->path, sizeof run->path, "%s/running-%s", directory, name);
    shell_run_end_former(run);
    run->ended = ended;
    run->context = context;
    run->handles = 1;
    (void)uv_timer_init(loop, &run->limit); /* cannot fail */
    run->limit.data = run;
    return run;
}

bool shell_run_is_busy(const struct shell_run *run)
{
    return run->running;
}

void shell_run_close(struct shell_run *run)
{
    if (!run)
        return;
    run->closing = true;
    uv_close((uv_handle_t *)&run->limit, shell_run_handle_closed);
    /* A running command continues, and the daemon does not wait for it. */
    if (run->running && !uv_is_closing((uv_handle_t *)&run->process))
        uv_close((uv_handle_t *)&run->process, shell_run_process_closed);
}
