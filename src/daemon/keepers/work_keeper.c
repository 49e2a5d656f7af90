/* work_keeper.c - see work_keeper.h. */
#include "daemon/keepers/work_keeper.h"

#include "base/clock.h"
#include "base/path.h"
#include "base/text.h"

#include <signal.h>
#include <stdlib.h>

#define WORDS_MAX 64
#define LINE_SIZE 4096

struct work_run {
    struct work_keeper *keeper; /* NULL: nobody waits for the result */
    enum work_task task;
    uv_process_t process;
    uv_pipe_t output;
    unsigned open_handles;
    bool exited;
    char *words[WORDS_MAX];
    size_t word_count;
    char line[LINE_SIZE];
    size_t used;
    struct work_result result;
    struct err ending; /* what is wrong with the end of the process, if the worker has named no error itself */
};

static void run_add_word(void *ctx, const char *word)
{
    struct work_run *run = ctx;

    assert(run->word_count + 1 < WORDS_MAX);
    run->words[run->word_count] = strdup(word);
    assert(run->words[run->word_count]);
    run->word_count++;
}

static bool keeper_has_other_data(const struct work_keeper *keeper)
{
    const struct generation_file *started = &keeper->started;
    struct generation_file now;

    return generation_file_read(keeper->settings->state_directory, &now, NULL) == 0 &&
           (now.no != started->no || now.made != started->made || now.switching != started->switching);
}

/* The output has ended, and so has the process. */
static void run_handle_closed(uv_handle_t *handle)
{
    struct work_run *run = handle->data;
    struct work_keeper *keeper = run->keeper;

    if (--run->open_handles > 0)
        return;
    if (run->result.code == 0 && run->ending.text[0]) {
        run->result.code = -(int)run->ending.code;
        (void)text_copy(run->result.text, sizeof run->result.text, run->ending.text);
    }
    if (keeper) {
        keeper->run = NULL;
        keeper->switched = run->task == WORK_SWITCH && run->result.code == 0 && keeper_has_other_data(keeper);
        if (!keeper->switched) {
            pg_look_away(keeper->pg, false);
            manager_worked(keeper->manager, &run->result, clock_boot_us());
        }
        crank_wake(keeper->crank);
    }
    for (size_t i = 0; i < run->word_count; i++)
        free(run->words[i]);
    free(run);
}

static void run_close(uv_handle_t *handle)
{
    if (!uv_is_closing(handle))
        uv_close(handle, run_handle_closed);
}

static void run_take_line(struct work_run *run, const char *line)
{
    if (strncmp(line, "progress=", strlen("progress=")) != 0) {
        (void)work_result_read(&run->result, line, NULL); /* a newer worker may say more */
    } else if (run->keeper) {
        manager_work_progress(run->keeper->manager, line + strlen("progress="));
        crank_wake(run->keeper->crank);
    }
}

static void run_give_room(uv_handle_t *handle, size_t suggested, uv_buf_t *room)
{
    struct work_run *run = handle->data;

    (void)suggested;
    if (run->used == sizeof run->line)
        run->used = 0;
    *room = uv_buf_init(run->line + run->used, (unsigned)(sizeof run->line - run->used));
}

static void run_have_output(uv_stream_t *stream, ssize_t length, const uv_buf_t *room)
{
    struct work_run *run = stream->data;

    (void)room;
    if (length < 0) {
        run_close((uv_handle_t *)stream);
        return;
    }
    run->used += (size_t)length;
    for (char *end; (end = memchr(run->line, '\n', run->used));) {
        *end = '\0';
        run_take_line(run, run->line);
        run->used -= (size_t)(end + 1 - run->line);
        memmove(run->line, end + 1, run->used);
    }
}

static void run_exited(uv_process_t *process, int64_t status, int signal)
{
    struct work_run *run = process->data;

    run->exited = true;
    if (signal != 0)
        (void)kill(-process->pid, SIGKILL); /* the programs that it has left */
    if (signal != 0 || status != 0)
        (void)err_set(&run->ending, ERR_COMMAND, "raftmgr-worker %s %d",
                      signal ? "was ended by signal" : "has exited with status", signal ? signal : (int)status);
    run_close((uv_handle_t *)process);
}

static void run_spawn(struct work_run *run, uv_loop_t *loop)
{
    uv_stdio_container_t streams[] = { { .flags = UV_IGNORE },
                                       { .flags = UV_CREATE_PIPE | UV_WRITABLE_PIPE,
                                         .data.stream = (uv_stream_t *)&run->output },
                                       { .flags = UV_IGNORE } };
    const uv_process_options_t options = { .exit_cb = run_exited,
                                           .file = run->words[0],
                                           .args = run->words,
                                           .flags = UV_PROCESS_DETACHED, /* a process group of its own */
                                           .stdio_count = ARRAY_LEN(streams),
                                           .stdio = streams };

    (void)uv_pipe_init(loop, &run->output, 0);
    int failed = uv_spawn(loop, &run->process, &options);
    run->process.data = run->output.data = run;
    run->open_handles = 2;
    if (failed == 0 && uv_read_start((uv_stream_t *)&run->output, run_give_room, run_have_output) == 0)
        return;
    (void)err_set(&run->ending, ERR_COMMAND, "could not start %s: %s", run->words[0], uv_strerror(failed));
    run->exited = failed != 0;
    run_close((uv_handle_t *)&run->output);
    if (run->exited)
        run_close((uv_handle_t *)&run->process);
}

void work_keeper_open(struct work_keeper *keeper)
{
    (void)generation_file_read(keeper->settings->state_directory, &keeper->started, NULL);
}

void work_keeper_begin(struct work_keeper *keeper, const struct work_order *order, bool owns)
{
    struct work_run *run = calloc(1, sizeof *run);
    char daemon[PATH_SIZE] = "";
    size_t size = sizeof daemon;

    assert(run && !keeper->run);
    run->keeper = keeper;
    run->task = order->task;
    keeper->run = run;
    (void)uv_exepath(daemon, &size); /* if it fails, so does the start */
    run_add_word(run, path_of("%s/raftmgr-worker", path_parent(daemon).text).text);
    run_add_word(run, "-f");
    run_add_word(run, keeper->config_path);
    run_add_word(run, work_name(order->task));
    work_order_write(order, run_add_word, run);
    pg_look_away(keeper->pg, owns);
    run_spawn(run, keeper->loop);
}

void work_keeper_cancel(struct work_keeper *keeper)
{
    if (keeper->run && !keeper->run->exited)
        (void)kill(-keeper->run->process.pid, SIGKILL);
}

void work_keeper_close(struct work_keeper *keeper)
{
    struct work_run *run = keeper->run;

    if (!run)
        return;
    work_keeper_cancel(keeper);
    run->keeper = NULL;
    keeper->run = NULL;
    run_close((uv_handle_t *)&run->output);
    run_close((uv_handle_t *)&run->process);
}
