/*
 * server.c - starts the postmaster as a process of its own session that outlives this one.
 *
 * raftmgrd starts it directly and not through pg_ctl. So raftmgrd knows its process number at once, and notices its end
 * at once. The server gets the OOM score of an ordinary process, whatever the score of raftmgrd is.
 *
 * Only a server that has written postmaster.pid outlives the action that has launched it. Until then it may be
 * invisible to instance_count(), and would come up in a data directory that the next action changes (R54).
 */
#include "pg/actions/server.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/file.h"
#include "base/our_file.h"
#include "base/state_file.h"
#include "base/text.h"
#include "fence/protocol.h"
#include "guard/process.h"
#include "pg/actions/stale_locks.h"
#include "pg/connections/environment.h"
#include "pg/connections/programs.h"
#include "pg/files/fence_module.h"
#include "pg/files/settings_file.h"
#include "pg/files/start_file.h"
#include "pg/status/server_log.h"

#define ARGS_MAX 24

struct server {
    uv_process_t process;
    struct pool *pool;
    struct probe *probe; /* NULL after server_forget() */
    bool released;       /* the action that launched it has ended */
    bool exited;
    int status;
};

static void server_closed(uv_handle_t *handle)
{
    struct server *server = handle->data;
    struct pool *pool = server->pool;

    free(server);
    pool_remove(pool);
}

static void server_exited(uv_process_t *process, int64_t status, int signal)
{
    struct server *server = process->data;

    server->exited = true;
    server->status = signal ? -signal : (int)status;
    if (server->probe) {
        server->probe->launching = false;
        probe_refresh(server->probe);
    }
}

void server_forget(struct action *action)
{
    if (!action->server)
        return;
    action->server->probe = NULL;
    uv_close((uv_handle_t *)&action->server->process, server_closed);
    action->server = NULL;
    action->probe->child = 0;
    action->probe->launching = false;
}

bool server_ended(const struct action *action)
{
    return !action->server || action->server->exited;
}

pid_t server_pid(const struct action *action)
{
    return action->server->process.pid;
}

int server_status(const struct action *action)
{
    return action->server->status;
}

static struct path server_launch_path(const struct pg_config *config)
{
    return our_file_numbered(OUR_FILE_LAUNCH, config->runtime_directory, config->node_id);
}

/* Names the process for the next daemon. The file is not synced, because no process outlives a boot. */
static void server_note_launch(const struct probe *probe)
{
    struct process process;

    if (!process_look(probe->child, &process))
        return;
    const struct path text =
        text_of("pid %x\nstarted %" PRIx64 "\n" STATE_FILE_VERSION_LINE, (unsigned)process.pid, process.started);
    (void)file_write(server_launch_path(probe->config).text, text.text, strlen(text.text), 0600, NULL);
}

/* Kills the whole process group, because a wrapper may run the server as its child. Nothing waits for the end: a
 * process that has got SIGKILL runs no more code of its own. */
static void server_kill_if_unseen(struct probe *probe, pid_t pid)
{
    if (pid <= 1 || instance_postmaster_pid(&probe->instance) > 0)
        return;
    (void)kill(-pid, SIGKILL);
    probe->launching = false;
}

void server_end_launch(struct action *action)
{
    if (!action->server || action->server->released)
        return;
    action->server->released = true;
    if (action->probe->launching)
        server_kill_if_unseen(action->probe, server_pid(action));
    (void)file_drop(server_launch_path(action->config).text, NULL);
}

void server_end_stale_launch(struct probe *probe)
{
    const struct path path = server_launch_path(probe->config);
    AUTO(buf) text = { 0 };
    struct process process;
    uint64_t pid;
    uint64_t started;

    if (state_file_read(path.text, &text, NULL) < 0)
        return;
    if (state_file_number(&text, "pid", &pid) && state_file_number(&text, "started", &started) &&
        process_look((pid_t)pid, &process) && process.started == started)
        server_kill_if_unseen(probe, process.pid);
    (void)file_drop(path.text, NULL);
}

static struct server *server_spawn(struct action *action, char **args, int log, int *ret_failed)
{
    char variable[sizeof FENCE_DIRECTORY_VARIABLE + PATH_SIZE];
    char library[PATH_SIZE];
    AUTO(environment) environment = { 0 };
    struct server *server = calloc(1, sizeof *server);
    uv_stdio_container_t stdio[3] = {
        { .flags = UV_IGNORE },
        { .flags = UV_INHERIT_FD, .data.fd = log },
        { .flags = UV_INHERIT_FD, .data.fd = log },
    };
    uv_process_options_t options = {
        .exit_cb = server_exited,
        .file = args[0],
        .args = args,
        .cwd = action->config->data_directory, /* so the guard and rmctl find it before it has read its configuration */
        .flags = UV_PROCESS_DETACHED,
        .stdio_count = 3,
        .stdio = stdio,
    };

    assert(server);
    const struct path file = settings_file_environment_path(action->config);
    environment_of_server(&environment, file.text, action->config->data_directory);
    (void)snprintf(variable, sizeof variable, FENCE_DIRECTORY_VARIABLE "=%s", action->config->runtime_directory);
    if (action->config->fence_module)
        environment_put(&environment, variable);
    if (action->config->fence_module &&
        fence_module_find(programs_major(action->config->data_directory), library, NULL) < 0)
        environment_put(&environment, FENCE_MODULE_ABSENT);
    options.env = environment.pairs;
    server->pool = action->probe->pool;
    server->probe = action->probe;
    server->process.data = server;
    pool_add(server->pool);
    *ret_failed = uv_spawn(server->pool->loop, &server->process, &options);
    server->exited = *ret_failed != 0;
    return server;
}

int server_start(struct action *action, const char *const *extra, struct err *err)
{
    char program[PROGRAM_PATH_SIZE];
    char data_directory[PATH_SIZE];
    char config_file[FILE_PATH_SIZE + 16];
    char *args[ARGS_MAX];
    union {
        const char *const *borrowed;
        char *const *given;
    } more = { .borrowed = extra }; /* uv_spawn only reads them */
    struct control control;
    int used = 0;
    int failed;

    failed = control_read(action->config->data_directory, &control, err);
    if (!failed)
        failed = history_clean(action->config->data_directory, control.timeline, err);
    if (!failed)
        failed = stale_locks_remove_pid_file(action, err);
    if (!failed)
        failed = start_file_ensure(action->config, err);
    if (failed)
        return failed;
    (void)action_program(action, "postgres", program);
    (void)text_copy(data_directory, sizeof data_directory, action->config->data_directory);
    const struct path start_file = start_file_path(action->config);
    (void)text_print(config_file, sizeof config_file, "config_file=%s", start_file.text);
    static char dash_d[] = "-D";
    static char dash_c[] = "-c";
    args[used++] = program;
    args[used++] = dash_d;
    args[used++] = data_directory;
    args[used++] = dash_c;
    args[used++] = config_file;
    for (; more.given && *more.given; more.given++) {
        assert(used + 1 < ARGS_MAX); /* the callers have fixed lists */
        args[used++] = *more.given;
    }
    args[used] = NULL;
    const struct path log = server_log_path(action->probe);
    int fd = file_open(log.text, data_directory_file_mode(data_directory) | FILE_APPEND, NULL);
    if (fd < 0)
        return err_set_errno(err, errno, "could not open the server's log file '%s'", log.text);
    action->probe->log_from = lseek(fd, 0, SEEK_END);
    server_forget(action);
    action->server = server_spawn(action, args, fd, &failed);
    (void)close(fd);
    if (failed)
        return err_set(err, ERR_COMMAND, "could not run '%s': %s", program, uv_strerror(failed));
    uv_unref((uv_handle_t *)&action->server->process);
    action->probe->child = action->server->process.pid;
    action->probe->launching = true;
    server_note_launch(action->probe);
    /* If this fails, the server keeps the score of raftmgrd. It can run with that. */
    (void)file_write(path_of("/proc/%d/oom_score_adj", action->server->process.pid).text, "0", 1, 0, NULL);
    return 0;
}
