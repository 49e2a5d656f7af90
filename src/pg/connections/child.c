/* child.c - uv_spawn with pipes for the output and a deadline. See child.h. */
#include "pg/connections/child.h"

#include "base/text.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/program.h"
#include "pg/connections/environment.h"

#define REST_READS_MAX 1024
#define DRAIN_MS 100 /* how long to wait for the end of the output of a program that has exited */

struct output {
    uv_pipe_t pipe;
    char text[CHILD_OUTPUT_MAX + 1];
    size_t used;
    bool keep_last;
    bool ended;
    char chunk[4096];
};

struct child {
    struct pool *pool;
    uv_process_t process;
    uv_timer_t timer;
    struct output output;
    struct output errors;
    char name[64];
    child_done_fn done;
    void (*line)(void *ctx, const char *text);
    void *ctx;
    bool spawned;
    bool group;
    bool exited;
    bool timed_out;
    bool closing;
    int spawn_error;
    int status;
    int signal;
    int handles;
};

static void child_handle_closed(uv_handle_t *handle)
{
    struct child *child = handle->data;
    struct pool *pool = child->pool;

    if (--child->handles > 0)
        return;
    free(child);
    pool_remove(pool);
}

static void child_close_handles(struct child *child)
{
    if (child->closing)
        return;
    child->closing = true;
    if (child->process.loop)
        uv_close((uv_handle_t *)&child->process, child_handle_closed);
    uv_close((uv_handle_t *)&child->timer, child_handle_closed);
    uv_close((uv_handle_t *)&child->output.pipe, child_handle_closed);
    uv_close((uv_handle_t *)&child->errors.pipe, child_handle_closed);
}

/* The line that tells the reason: the first line that names an error, or else the last line with text. Lines that begin
 * with a tab continue the line before, and do not count. Lines after the first error only report its consequences. */
static const char *child_find_telling_line(const char *text, char *line, size_t size)
{
    bool named = false;

    line[0] = '\0';
    while (*text) {
        size_t length = strcspn(text, "\r\n");
        if (length > 0 && text[0] != '\t' && text[0] != ' ' && !named)
            (void)text_print(line, size, "%.*s", (int)length, text);
        named = named || program_names_error(text, length);
        text += length;
        text += strspn(text, "\r\n");
    }
    return line;
}

static void child_describe_end(const struct child *child, struct child_end *end)
{
    char line[384];
    int used = 0;
    size_t size = sizeof end->problem;

    if (child->spawn_error)
        used = snprintf(end->problem, size, "%s: %s", child->name, uv_strerror(child->spawn_error));
    else if (child->timed_out)
        used = snprintf(end->problem, size, "%s: did not end in time", child->name);
    else if (child->signal)
        used = snprintf(end->problem, size, "%s: killed by signal %d", child->name, child->signal);
    else if (child->status)
        used = snprintf(end->problem, size, "%s: exited with status %d", child->name, child->status);
    if (used <= 0 || used >= (int)size)
        return;
    if (child_find_telling_line(child->errors.text, line, sizeof line)[0])
        (void)text_print(end->problem + used, size - (size_t)used, ": %s", line);
}

static void child_keep_output(struct output *output, const char *bytes, size_t length)
{
    size_t room = CHILD_OUTPUT_MAX - output->used;

    if (length > room && output->keep_last) {
        size_t drop = length - room < output->used ? length - room : output->used;
        memmove(output->text, output->text + drop, output->used - drop);
        output->used -= drop;
        room += drop;
    }
    size_t take = length < room ? length : room;
    memcpy(output->text + output->used, bytes + (output->keep_last ? length - take : 0), take);
    output->used += take;
    output->text[output->used] = '\0';
}

static void child_tell_lines(struct child *child)
{
    struct output *output = &child->output;

    if (!child->line)
        return;
    for (char *end; (end = memchr(output->text, '\n', output->used)) != NULL;) {
        *end = '\0';
        child->line(child->ctx, output->text);
        output->used -= (size_t)(end + 1 - output->text);
        memmove(output->text, end + 1, output->used + 1);
    }
    if (output->used + sizeof output->chunk > CHILD_OUTPUT_MAX)
        output->used = 0;
}

/* The loop may learn of a program's end before it has looked at the pipe, and then stand still for long. A program that
 * this one has left may write for ever, so no more is read than a pipe holds. */
static void child_read_rest(struct child *child, struct output *output)
{
    uv_os_fd_t fd;
    ssize_t count;

    if (!child->spawned || uv_fileno((uv_handle_t *)&output->pipe, &fd) < 0)
        return;
    for (int i = 0; i < REST_READS_MAX && (count = read(fd, output->chunk, sizeof output->chunk)) > 0; i++) {
        child_keep_output(output, output->chunk, (size_t)count);
        child_tell_lines(child);
    }
}

static void child_finish(struct child *child)
{
    struct child_end end = {
        .status = child->spawn_error || child->signal ? -1 : child->status,
        .signal = child->signal,
        .timed_out = child->timed_out,
        .output = child->output.text,
        .errors = child->errors.text,
    };
    child_done_fn done = child->done;

    if (child->closing)
        return;
    child_read_rest(child, &child->output);
    child_read_rest(child, &child->errors);
    child_describe_end(child, &end);
    child->done = NULL;
    child_close_handles(child);
    if (done)
        done(child->ctx, &end);
}

void child_stop(struct child *child)
{
    if (!child->spawned || child->exited)
        return;
    if (child->group)
        (void)kill(-child->process.pid, SIGKILL); /* it is the leader of its session, see child_run */
    (void)uv_process_kill(&child->process, SIGKILL);
}

static void child_timer_fired(uv_timer_t *timer)
{
    struct child *child = timer->data;

    if (child->spawn_error || child->exited) {
        child_finish(child);
        return;
    }
    child->timed_out = true;
    child_stop(child);
}

static void child_exited(uv_process_t *process, int64_t status, int signal)
{
    struct child *child = process->data;

    child->exited = true;
    child->status = (int)status;
    child->signal = signal;
    if (signal != 0 && child->group)
        (void)kill(-process->pid, SIGKILL); /* the programs that it has left */
    if (child->output.ended && child->errors.ended)
        child_finish(child);
    else if (!child->closing)
        (void)uv_timer_start(&child->timer, child_timer_fired, DRAIN_MS, 0);
}

static struct output *child_find_output(struct child *child, const void *handle)
{
    return handle == &child->output.pipe ? &child->output : &child->errors;
}

static void child_give_room(uv_handle_t *handle, size_t suggested, uv_buf_t *room)
{
    struct output *output = child_find_output(handle->data, handle);

    (void)suggested;
    *room = uv_buf_init(output->chunk, sizeof output->chunk);
}

static void child_have_read(uv_stream_t *stream, ssize_t count, const uv_buf_t *bytes)
{
    struct child *child = stream->data;
    struct output *output = child_find_output(child, stream);

    if (count > 0)
        child_keep_output(output, bytes->base, (size_t)count);
    child_tell_lines(child);
    if (count >= 0)
        return;
    output->ended = true;
    (void)uv_read_stop(stream);
    if (child->exited && child->output.ended && child->errors.ended)
        child_finish(child);
}

static void child_init(struct child *child, struct pool *pool, const struct child_spec *spec)
{
    child->pool = pool;
    child->group = spec->group;
    child->line = spec->line;
    child->errors.keep_last = true;
    (void)text_copy(child->name, sizeof child->name, path_name(spec->argv[0]));
    (void)uv_timer_init(pool->loop, &child->timer);
    (void)uv_pipe_init(pool->loop, &child->output.pipe, 0);
    (void)uv_pipe_init(pool->loop, &child->errors.pipe, 0);
    child->timer.data = child->output.pipe.data = child->errors.pipe.data = child->process.data = child;
    child->handles = 4;
    pool_add(pool);
}

/* A file in memory: a pipe might not take all of it at once. Returns libuv's error code. */
static int child_give_input(const struct buf *input, uv_stdio_container_t *ret)
{
    int fd = memfd_create("input", MFD_CLOEXEC);

    if (fd < 0)
        return -errno;
    *ret = (uv_stdio_container_t){ .flags = UV_INHERIT_FD, .data.fd = fd };
    return write(fd, input->bytes, input->length) == (ssize_t)input->length && lseek(fd, 0, SEEK_SET) == 0 ? 0
                                                                                                           : UV_ENOMEM;
}

struct child *child_run(struct pool *pool, const struct child_spec *spec, child_done_fn done, void *ctx)
{
    struct child *child = calloc(1, sizeof *child);
    AUTO(environment) environment = { 0 };
    union {
        const char *const *borrowed;
        char **given;
    } argv = { .borrowed = spec->argv };
    uv_stdio_container_t stdio[3] = { { .flags = UV_IGNORE } };

    assert(child && done);
    child_init(child, pool, spec);
    child->done = done;
    child->ctx = ctx;
    environment_of_program(&environment, spec->environment_file);
    for (size_t i = 0; i < CHILD_ENV_MAX && spec->env[i]; i++)
        environment_put(&environment, spec->env[i]);
    for (int i = 1; i < 3; i++) {
        stdio[i].flags = UV_CREATE_PIPE | UV_WRITABLE_PIPE;
        stdio[i].data.stream = (uv_stream_t *)(i == 1 ? &child->output.pipe : &child->errors.pipe);
    }
    uv_process_options_t options = {
        .exit_cb = child_exited,
        .file = spec->argv[0],
        .args = argv.given,
        .env = environment.pairs,
        .flags = UV_PROCESS_DETACHED,
        .stdio_count = 3,
        .stdio = stdio,
    };
    child->spawn_error = spec->input ? child_give_input(spec->input, &stdio[0]) : 0;
    if (child->spawn_error)
        child->handles--; /* only uv_spawn() makes a handle of the process */
    else
        child->spawn_error = uv_spawn(pool->loop, &child->process, &options);
    if (stdio[0].flags == UV_INHERIT_FD)
        (void)close(stdio[0].data.fd);
    child->spawned = child->spawn_error == 0;
    if (child->spawned) {
        (void)uv_read_start((uv_stream_t *)&child->output.pipe, child_give_room, child_have_read);
        (void)uv_read_start((uv_stream_t *)&child->errors.pipe, child_give_room, child_have_read);
    }
    if (!child->spawned || spec->timeout_ms > 0)
        (void)uv_timer_start(&child->timer, child_timer_fired, child->spawned ? (uint64_t)spec->timeout_ms : 0, 0);
    return child;
}

pid_t child_pid(const struct child *child)
{
    return child->spawned ? child->process.pid : 0;
}

struct path child_worker_path(void)
{
    char own[PATH_TEXT_SIZE] = "";
    size_t size = sizeof own;

    (void)uv_exepath(own, &size); /* if it fails, so does the start */
    return path_of("%s/raftmgr-worker", path_parent(own).text);
}

/* A program that has got SIGKILL does nothing after its present call of the kernel. So it acts on no later line. */
void child_kill(struct child *child)
{
    if (!child || child->closing)
        return;
    child_stop(child); /* exited() follows, and with it finish() */
    child_read_rest(child, &child->output);
    child->done = NULL;
    child->line = NULL;
    if (!child->spawned || child->exited)
        child_close_handles(child);
}

void child_abandon(struct child *child)
{
    child->line = NULL;
    child_kill(child);
    child_close_handles(child);
}

void child_let_go(struct child *child)
{
    child->done = NULL;
    child->line = NULL;
    child_close_handles(child);
}
