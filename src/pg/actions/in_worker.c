/*
 * in_worker.c - starts raftmgr-worker, and listens to it. See in_worker.h.
 *
 * The worker may be killed at any moment. So it says what the daemon must know before it does it, and all that it has
 * said is heard before the action ends (child.h).
 */
#include "pg/actions/in_worker.h"

#include <stdlib.h>

#include "base/clock.h"
#include "base/file.h"
#include "pg/actions/procedures.h"
#include "pg/files/rejoin_order.h"
#include "pg/files/rewound.h"
#include "pg/files/source_order.h"

#define SILENT_US INT64_C(5000000) /* pg_basebackup and pg_rewind print a line each second while data arrives */

static void in_worker_take_progress(struct copy_progress *progress, const char *text)
{
    char *rest;
    unsigned long wait = strtoul(text, &rest, 10);

    progress->wait = wait <= COPY_WAITS_SOURCE ? (enum copy_wait)wait : COPY_GOES_ON;
    progress->done_bytes = strtoull(rest, &rest, 10);
    progress->total_bytes = strtoull(rest, NULL, 10);
}

static void in_worker_take_end(struct action *action, const char *text)
{
    char *rest;
    unsigned long code = strtoul(text, &rest, 10);

    action->worker.has_ended = true;
    if (code != ERR_OK)
        (void)err_set(&action->worker.end, code < ERR_COUNT ? (enum err_code)code : ERR_COMMAND, "%s",
                      rest + strspn(rest, " "));
}

static void in_worker_take_loss(struct data_loss *loss, const char *text)
{
    char *rest;
    unsigned long state = strtoul(text, &rest, 10);

    loss->state = state <= LOSS_UNKNOWN ? (enum data_loss_state)state : LOSS_UNKNOWN;
    loss->code = (uint32_t)strtoul(rest, &rest, 10);
    (void)text_copy(loss->text, sizeof loss->text, rest + strspn(rest, " "));
}

static bool line_is(const char *line, const char *name)
{
    return strncmp(line, name, strcspn(line, "=") + 1) == 0;
}

/* A newer worker may say more. */
static void in_worker_hear(void *ctx, const char *line)
{
    struct action *action = ctx;
    const char *value = strchr(line, '=') ? strchr(line, '=') + 1 : "";

    action->worker.has_spoken = true;
    action_note_progress(action);
    if (line_is(line, REJOIN_STEP) && strcmp(value, action->step_name) != 0)
        action_name_step(action, value);
    else if (line_is(line, REJOIN_PROGRESS))
        in_worker_take_progress(&action->progress, value);
    else if (line_is(line, REJOIN_CHANGES))
        action->changed = true;
    else if (line_is(line, REJOIN_UNLOCKS) || line_is(line, REJOIN_LOCKED))
        action->standby_signal_owed = line_is(line, REJOIN_UNLOCKS);
    else if (line_is(line, REJOIN_CUT))
        action->probe->wal_end.end.at = 0; /* it was read before */
    else if (line_is(line, REJOIN_WRITTEN))
        probe_settings_written(action->probe, strtoull(value, NULL, 10));
    else if (line_is(line, REJOIN_CRASHED))
        action->crashed = true;
    else if (line_is(line, REJOIN_BACKUP))
        action->result.from_backup = value[0] == '1';
    else if (line_is(line, REJOIN_DAMAGED))
        action->result.source_damaged = true;
    else if (line_is(line, REJOIN_LOSS))
        in_worker_take_loss(&action->result.loss, value);
    else if (line_is(line, REJOIN_END))
        in_worker_take_end(action, value);
}

static int in_worker_ended(struct action *action, const struct child_end *end, struct err *err)
{
    const struct worker_news *news = &action->worker;

    if (news->has_ended)
        return news->end.code ? err_set(err, news->end.code, "%s", news->end.text) : 0;
    if (news->has_spoken || end->signal)
        return err_set(err, ERR_COMMAND, "%s", end->problem[0] ? end->problem : "raftmgr-worker has named no result");
    return err_set(
        err, ERR_COMMAND,
        "raftmgr-worker is missing beside raftmgrd, or is an earlier version: install that of " RAFTMGR_VERSION " (%s)",
        end->problem[0] ? end->problem : "it has said nothing");
}

static int in_worker_begin(struct action *action, program_fn fn)
{
    const struct path program = child_worker_path();
    const char *const argv[] = { program.text, REJOIN_OPTION, act_name(action->what.kind), NULL };
    struct rejoin_order order = { *action->config, action->what, action->probe->status.history, action->crashed };
    AUTO(buf) input = { .max = REJOIN_ORDER_BYTES_MAX };
    const struct child_spec spec = {
        .argv = argv, .env = { "LC_ALL=C", action->mark }, .input = &input, .line = in_worker_hear, .group = true
    };

    (void)text_copy(order.config.bindir, sizeof order.config.bindir, action->probe->bindir);
    if (action->what.conf.upstream == UPSTREAM_SOURCE)
        (void)text_copy(order.config.replication_user, sizeof order.config.replication_user,
                        source_replication_user(action->config, action->what.conf.upstream_conninfo));
    rejoin_order_write(&order, &input);
    assert(!input.failed);
    action->worker = (struct worker_news){ 0 };
    return action_run_child(action, &spec, fn);
}

int in_worker_run(struct action *action, struct err *err)
{
    (void)err;
    return in_worker_begin(action, in_worker_ended);
}

bool in_worker_has_saved(const struct action *action)
{
    return file_exists(rewound_saved_path(action->config, "").text);
}

static int in_worker_removed_saved(struct action *action, const struct child_end *end, struct err *err)
{
    (void)action;
    (void)end; /* what is left takes room, but does not count */
    (void)err;
    return 0;
}

int in_worker_remove_saved(struct action *action, struct err *err)
{
    (void)err;
    rewound_forget(action->config);
    return in_worker_begin(action, in_worker_removed_saved);
}

void in_worker_progress(const struct action *action, struct copy_progress *ret)
{
    *ret = (struct copy_progress){ 0 };
    if (!action->running || action->step == 0 || (action->what.kind != ACT_CLONE && action->what.kind != ACT_REWIND))
        return;
    *ret = action->progress;
    bool copied = ret->total_bytes > 0 && ret->done_bytes == ret->total_bytes;
    (void)text_copy(ret->step, sizeof ret->step, copied ? "writing the copy to disk" : action->step_name);
    ret->since_us = clock_boot_us() - action->begun_us;
    if (ret->total_bytes > 0 && !copied && clock_boot_us() - action->counts_from_us > SILENT_US)
        ret->wait = COPY_WAITS_SOURCE;
}

static const struct step clone_steps[] = { { "preparing the copy", in_worker_run, ALWAYS } };
static const struct step remove_old_steps[] = { { "removing old data", in_worker_run, ALWAYS } };
static const struct step take_back_steps[] = { { "taking the old data back", in_worker_run, ALWAYS } };

const struct procedure clone_procedure = { clone_steps, ARRAY_LEN(clone_steps), 0, NULL };
const struct procedure remove_old_procedure = { remove_old_steps, ARRAY_LEN(remove_old_steps), 0, NULL };
const struct procedure take_back_procedure = { take_back_steps, ARRAY_LEN(take_back_steps), 0, NULL };
