/* work_keeper.c - see work_keeper.h. */
#include "daemon/keepers/work_keeper.h"

#include "base/clock.h"
#include "base/text.h"
#include "base/words.h"

#include <signal.h>

static bool keeper_has_other_data(const struct work_keeper *keeper)
{
    const struct generation_file *started = &keeper->started;
    struct generation_file now;

    return generation_file_read(keeper->settings->state_directory, &now, NULL) == 0 &&
           (now.no != started->no || now.made != started->made || now.switching != started->switching);
}

static void keeper_take_end(void *ctx, const struct child_end *end)
{
    struct work_keeper *keeper = ctx;
    struct work_result *result = &keeper->result;

    if (result->code == 0 && end->problem[0]) { /* the worker has named no error itself */
        result->code = -(int)ERR_COMMAND;
        if (end->signal || end->status > 0)
            (void)text_print(result->text, sizeof result->text, "raftmgr-worker %s %d",
                             end->signal ? "was ended by signal" : "has exited with status",
                             end->signal ? end->signal : end->status);
        else
            (void)text_print(result->text, sizeof result->text, "could not start %s/%s",
                             path_parent(child_worker_path().text).text, end->problem);
    }
    keeper->run = NULL;
    keeper->switched = keeper->task == WORK_SWITCH && result->code == 0 && keeper_has_other_data(keeper);
    if (!keeper->switched) {
        pg_look_away(keeper->pg, false);
        manager_worked(keeper->manager, result, clock_boot_us());
    }
    crank_wake(keeper->crank);
}

static void keeper_take_line(void *ctx, const char *line)
{
    struct work_keeper *keeper = ctx;

    if (strncmp(line, "progress=", strlen("progress=")) != 0) {
        (void)work_result_read(&keeper->result, line, NULL); /* a newer worker may say more */
        return;
    }
    manager_work_progress(keeper->manager, line + strlen("progress="));
    crank_wake(keeper->crank);
}

static void keeper_add_word(void *ctx, const char *word)
{
    int failed = words_add(ctx, word, NULL);

    assert(!failed);
}

void work_keeper_open(struct work_keeper *keeper)
{
    keeper->pool.loop = keeper->loop;
    (void)generation_file_read(keeper->settings->state_directory, &keeper->started, NULL);
}

void work_keeper_begin(struct work_keeper *keeper, const struct work_order *order, bool owns)
{
    struct words words = { .count = 0 };
    const struct child_spec spec = { .argv = words.items, .line = keeper_take_line, .group = true };

    assert(keeper->pool.loop && !keeper->run);
    keeper->task = order->task;
    keeper->result = (struct work_result){ 0 };
    keeper_add_word(&words, child_worker_path().text);
    keeper_add_word(&words, "-f");
    keeper_add_word(&words, keeper->config_path);
    keeper_add_word(&words, work_name(order->task));
    work_order_write(order, keeper_add_word, &words);
    pg_look_away(keeper->pg, owns);
    keeper->run = child_run(&keeper->pool, &spec, keeper_take_end, keeper);
}

void work_keeper_cancel(struct work_keeper *keeper)
{
    if (keeper->run)
        child_stop(keeper->run);
}

void work_keeper_close(struct work_keeper *keeper)
{
    if (keeper->run)
        child_abandon(keeper->run);
    keeper->run = NULL;
}
