/* source_look.c - has raftmgr-worker look at the source, because name lookups and archive commands would block the
 * loop. */
#include "pg/adapter.h"
#include "pg/files/settings_file.h"
#include "pg/files/source_order.h"

#define SERVER_US INT64_C(20000000)
#define ARCHIVE_US INT64_C(120000000)

/* A newer worker may say more. */
static void source_look_hear(void *ctx, const char *line)
{
    struct pg *pg = ((struct action *)ctx)->ctx;

    (void)source_look_read(&pg->source_look, line);
}

static int source_look_judge(struct action *action, const struct child_end *end, struct err *err)
{
    (void)action;
    return end->problem[0] ? err_set(err, ERR_COMMAND, "%s", end->problem) : 0;
}

static int source_look_run(struct action *action, struct err *err)
{
    const struct path program = child_worker_path();
    const struct path environment = settings_file_environment_path(action->config);
    const char *const argv[] = { program.text, SOURCE_OPTION, NULL };
    AUTO(buf) input = { .max = SOURCE_ORDER_BYTES_MAX };
    const struct child_spec spec = { .argv = argv,
                                     .env = { "LC_ALL=C", action->mark },
                                     .environment_file = environment.text,
                                     .input = &input,
                                     .line = source_look_hear,
                                     .group = true };

    (void)err;
    source_order_write(action->state, &input);
    assert(!input.failed);
    return action_run_child(action, &spec, source_look_judge);
}

static void source_look_ended(void *ctx, const struct pg_result *result)
{
    struct pg *pg = ctx;

    /* A look that was cut short does not show that the source is down. */
    if (result->code != 0) {
        pg->source_look = (struct source_look){ .answer = ANSWER_REFUSES };
        (void)text_copy(pg->source_look.error, sizeof pg->source_look.error, result->text);
    }
    pg->callbacks.looked_at_source(pg->callbacks.ctx, &pg->source_look);
}

void pg_look_at_source(struct pg *pg, const struct source_question *question)
{
    static const struct step steps[] = { { "asking the source", source_look_run, ALWAYS } };
    static const struct procedure procedure = { steps, ARRAY_LEN(steps), sizeof(struct source_order), NULL };

    action_drop(&pg->asides[ASIDE_SOURCE]);
    struct source_order *order = pg_begin_aside(pg, ASIDE_SOURCE, &procedure,
                                                question->link.archive[0] ? ARCHIVE_US : SERVER_US, source_look_ended);
    pg->source_look = (struct source_look){ 0 };
    *order = (struct source_order){ pg->config, *question };
}
