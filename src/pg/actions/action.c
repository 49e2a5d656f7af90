/*
 * action.c - the engine: runs an action's steps, and gives them timers, connections and programs. See action.h.
 *
 * The deadline, action_cancel() and a failed step all lead to action_finish(). After that, no timer, connection or
 * program of the action is left.
 */
#include "pg/actions/action.h"

#include <signal.h>
#include <stdarg.h>

#include "base/background.h"
#include "base/clock.h"
#include "base/memory.h"
#include "pg/actions/server.h"
#include "pg/connections/conninfo.h"
#include "pg/connections/postmaster.h"
#include "pg/connections/programs.h"
#include "pg/files/read_ahead.h"
#include "pg/files/settings_file.h"
#include "pg/files/signal_files.h"
#include "pg/files/start_file.h"

#define READ_AHEAD_MS 20
#define UNHURRIED_US INT64_C(5000000) /* a shorter limit is a failover's, which goes on without a login */
#define CONNECT_MS 3000               /* for one attempt; other attempts follow until the action's deadline */
#define QUERY_MS 60000
#define ENDING_EVERY_MS 10
#define SENDERS_US INT64_C(1000000) /* so long the walsenders of a server that ends may hold up the next action */
#define SENDERS_KILL_US INT64_C(3000000)

/* Stops everything that the action has started. Nothing of it calls back afterwards. */
static void action_release(struct action *action)
{
    (void)uv_timer_stop(&action->deadline);
    (void)uv_timer_stop(&action->timer);
    conn_drop(action->conn);
    child_kill(action->child);
    server_end_launch(action);
    action->conn = NULL;
    action->child = NULL;
    action->on_timer = NULL;
    if (action->state && action->procedure->release)
        action->procedure->release(action->state);
    free(action->state);
    action->state = NULL;
}

static void action_finish(struct action *action, int code, const struct err *err)
{
    struct err signal_err = { 0 };

    assert(action->running && code <= 0);
    action_release(action);
    if (action->standby_signal_owed && signal_files_make_standby(action->config->data_directory, &signal_err) < 0 &&
        code == 0) {
        code = -(int)signal_err.code;
        err = &signal_err;
    }
    action->running = false;
    if (action->what.kind == ACT_RECEIVE)
        action->probe->wal_grew_us = clock_boot_us();
    action->result.unchanged = !action->changed;
    action->result.code = code;
    if (code != 0)
        (void)text_copy(action->result.text, sizeof action->result.text, err->text);
    if (action->what.kind != ACT_NONE)
        probe_refresh(action->probe);
    struct pg_result result = action->result; /* ended() may begin the next action */
    action->ended(action->ctx, &result);
}

/* --- running the steps --- */

void action_name_step(struct action *action, const char *name)
{
    (void)text_copy(action->step_name, sizeof action->step_name, name);
    action->progress = (struct copy_progress){ 0 };
    action->step_begun_us = clock_boot_us();
    if (action->began_step)
        action->began_step(action->ctx, action->what.kind, name);
}

/* Begins the next step that applies. NULL: no step is left. */
static const struct step *action_next_step(struct action *action)
{
    while (action->step < action->procedure->step_count) {
        const struct step *step = &action->procedure->steps[action->step++];
        if (step->applies && !step->applies(action))
            continue;
        action->on_timer = NULL; /* a step may end while its timer runs */
        action->tries = 0;
        action->loads = 0;
        action->waits[0] = '\0';
        action_name_step(action, step->name);
        return step;
    }
    return NULL;
}

/* Continues the action after a step, or a callback of the step, has returned. */
static void action_go_on(struct action *action, int returned, struct err *err)
{
    const struct step *step;

    while (returned == 0 && (step = action_next_step(action)) != NULL)
        returned = step->run(action, err);
    if (returned != STEP_WAITS)
        action_finish(action, returned, err);
}

static void action_timer_fired(uv_timer_t *timer)
{
    struct action *action = timer->data;
    step_fn fn = action->on_timer;
    struct err err = { 0 };

    action->on_timer = NULL;
    if (action->running && fn)
        action_go_on(action, fn(action, &err), &err);
}

int action_read_ahead(struct action *action, struct err *err)
{
    (void)err;
    if (read_ahead_is_done(&action->files, action->config, action->probe->bindir))
        return 0;
    return action_later(action, READ_AHEAD_MS, action_read_ahead);
}

int action_later(struct action *action, unsigned ms, step_fn fn)
{
    action->on_timer = fn;
    (void)uv_timer_start(&action->timer, action_timer_fired, ms, 0);
    return STEP_WAITS;
}

void action_note_progress(struct action *action)
{
    action->counts_from_us = clock_boot_us();
    action->ends_us = action->counts_from_us + action->what.timeout_us;
}

void action_watch_replay(struct action *action)
{
    struct lsn replayed = action->probe->status.replayed;

    if (lsn_cmp(replayed, action->replayed) <= 0)
        return;
    action->replayed = replayed;
    action_note_progress(action);
}

static void action_out_of_time(uv_timer_t *timer)
{
    struct action *action = timer->data;
    const char *name = action->step > 0 ? action->step_name : action->procedure->steps[0].name;
    struct err err = { 0 };
    int64_t now_us = clock_boot_us();

    if (now_us < action->ends_us) {
        (void)uv_timer_start(timer, action_out_of_time, (uint64_t)((action->ends_us - now_us) / 1000 + 1), 0);
        return;
    }
    (void)err_set(&err, ERR_TIMEOUT, "time is up while %s%s%s", name, action->waits[0] ? ": waiting for " : "",
                  action->waits);
    action_finish(action, -ERR_TIMEOUT, &err);
}

/* A client that has connected to a server that ends, and says nothing, would keep it alive. So would a standby that
 * hangs. */
static int action_start(struct action *action, struct err *err)
{
    pid_t postmaster = action->probe->postmaster.pid;
    int64_t waited_us = clock_boot_us() - action->begun_us;

    (void)err;
    if (action->what.kind == ACT_KILL || action->what.kind == ACT_NONE || !probe_server_is_ending(action->probe))
        return 0;
    if (postmaster)
        postmaster_end_silent_logins(postmaster);
    if (postmaster && waited_us >= SENDERS_US)
        postmaster_signal_senders(postmaster, waited_us < SENDERS_KILL_US ? SIGTERM : SIGKILL);
    return action_later(action, ENDING_EVERY_MS, action_start);
}

void action_begin(struct action *action, const struct pg_action *what, const struct procedure *procedure)
{
    assert(!action->running && procedure->step_count > 0);
    action->running = true;
    action->what = *what;
    action->calm_us = what->timeout_us;
    if (what->kind == ACT_DETACH || what->kind == ACT_CONFIGURE)
        action->what.timeout_us *= crowd_factor(&action->probe->crowd);
    if (what->timeout_us >= UNHURRIED_US)
        action->what.timeout_us += action->probe->pool->login_ms * 1000;
    if (what->confirm_us >= UNHURRIED_US)
        action->what.confirm_us += action->probe->pool->login_ms * 1000;
    if (what->kind == ACT_RECEIVE)
        action->probe->wal_grew_us = INT64_MAX;
    if (what->kind != ACT_SLOTS && what->kind != ACT_NONE)
        rest_end(&action->probe->rest);
    conninfo_take_own_files(action->what.source_conninfo, action->config->conninfo);
    conninfo_take_own_files(action->what.primary_conninfo, action->config->conninfo);
    if (action->what.conf.upstream >= 0)
        conninfo_take_own_files(action->what.conf.upstream_conninfo, action->config->conninfo);
    action->result = (struct pg_result){ .id = what->id, .kind = what->kind };
    action->procedure = procedure;
    action->step = 0;
    action->begun_us = clock_boot_us();
    action_note_progress(action);
    action->replayed = action->probe->status.replayed;
    action->waits[0] = '\0';
    action->run_limit_us = 0;
    action->standby_signal_owed = false;
    action->changed = false;
    action->crashed = false;
    action->settings_written = 0;
    if (procedure->state_size > 0) {
        action->state = memory_new(procedure->state_size);
    }
    (void)uv_timer_start(&action->deadline, action_out_of_time, (uint64_t)(action->what.timeout_us / 1000), 0);
    (void)action_later(action, 0, action_start);
}

void *action_begin_aside(struct action *action, const struct procedure *procedure, int64_t timeout_us)
{
    action_begin(action, &(struct pg_action){ .timeout_us = timeout_us }, procedure);
    return action->state;
}

void action_drop(struct action *action)
{
    action_release(action);
    action->running = false;
}

static int action_canceled(struct action *action, struct err *err)
{
    (void)action;
    return err_set(err, ERR_CANCELED, "canceled");
}

void action_cancel(struct action *action)
{
    if (!action->running)
        return;
    action_release(action);
    (void)action_later(action, 0, action_canceled);
}

/* --- connections --- */

static void action_answered(void *ctx, const struct conn_answer *answer)
{
    struct action *action = ctx;
    struct err err = { 0 };

    action_go_on(action, action->on_answer(action, answer, &err), &err);
}

int action_connect_to(struct action *action, const struct conn_target *target, answer_fn fn)
{
    conn_drop(action->conn);
    action->on_answer = fn;
    action->conn = conn_open(action->probe->pool, target, CONNECT_MS, action_answered, action);
    return STEP_WAITS;
}

static int action_connect_as(struct action *action, bool walsender, answer_fn fn)
{
    struct probe *probe = action->probe;

    server_address_guess(&probe->address);
    struct conn_target target = probe->address.target;
    target.walsender = walsender;
    return action_connect_to(action, &target, fn);
}

int action_connect(struct action *action, answer_fn fn)
{
    return action_connect_as(action, false, fn);
}

int action_needs_connection(struct action *action, const struct conn_answer *answer, struct err *err)
{
    (void)action;
    return answer->problem[0] ? err_set(err, ERR_DB_CONN, "%s", answer->problem) : 0;
}

int action_connect_once(struct action *action, struct err *err)
{
    (void)err;
    return action_connect(action, action_needs_connection);
}

int action_connect_walsender(struct action *action, answer_fn fn)
{
    return action_connect_as(action, true, fn);
}

int action_query_within(struct action *action, const char *sql, int64_t limit_us, answer_fn fn)
{
    action->on_answer = fn;
    conn_query(action->conn, sql, limit_us / 1000, action_answered, action);
    return STEP_WAITS;
}

int action_query(struct action *action, const char *sql, answer_fn fn)
{
    return action_query_within(action, sql, QUERY_MS * INT64_C(1000), fn);
}

int action_query_patiently(struct action *action, const char *sql, answer_fn fn)
{
    int64_t left_ms = (action->ends_us - clock_boot_us()) / 1000;

    action->on_answer = fn;
    conn_query(action->conn, sql, left_ms > 0 ? left_ms + 1000 : 1000, action_answered,
               action); /* after the deadline */
    return STEP_WAITS;
}

/* --- programs --- */

const char *action_program(const struct action *action, const char *name, char *path)
{
    return programs_path(action->probe->bindir, name, path);
}

static void action_program_ended(void *ctx, const struct child_end *end)
{
    struct action *action = ctx;
    struct err err = { 0 };

    action->child = NULL;
    action_go_on(action, action->on_end(action, end, &err), &err);
}

int action_run_child(struct action *action, const struct child_spec *spec, program_fn fn)
{
    action->on_end = fn;
    action->child = child_run(action->probe->pool, spec, action_program_ended, action);
    return STEP_WAITS;
}

int action_run(struct action *action, const char *const *argv, const char *env, program_fn fn)
{
    const struct path file = settings_file_environment_path(action->config);
    struct child_spec spec = {
        .argv = argv,
        .environment_file = file.text,
        .env = { "LC_ALL=C", action->mark, env },
        /* Without a limit, the action's deadline comes first. */
        .timeout_ms =
            action->run_limit_us > 0 ? action->run_limit_us / 1000 + 1 : action->what.timeout_us / 1000 + 1000,
        .group = true,
    };

    action->run_limit_us = 0;
    return action_run_child(action, &spec, fn);
}

int action_receive_wal(struct action *action, const char *name, const char *folder, const char *const *options,
                       program_fn fn, struct err *err)
{
    const struct pg_config *config = action->config;
    char program[PROGRAM_PATH_SIZE];
    char password[CONNINFO_ENV_SIZE] = "";
    AUTO(buf) upstream = { .max = SETTINGS_CONNINFO_MAX };
    AUTO(buf) target = { .max = SETTINGS_CONNINFO_MAX };

    int failed = conninfo_for_upstream(action->what.conf.upstream_conninfo, name, config->replication_user,
                                       config->passfile, 0, &upstream, err);
    buf_put_u8(&upstream, 0);
    if (!failed)
        failed = conninfo_for_program((const char *)upstream.bytes, config->replication_user, config->passfile, &target,
                                      password, err);
    if (failed)
        return failed;
    const char *argv[] = { action_program(action, "pg_receivewal", program),
                           "--directory",
                           folder,
                           "--dbname",
                           (const char *)target.bytes,
                           "--no-loop",
                           "--no-password",
                           options[0],
                           options[1],
                           options[2],
                           options[3],
                           NULL };
    return action_run(action, argv, password[0] ? password : NULL, fn);
}

/* PostgreSQL reads the setting itself, so included files and ALTER SYSTEM count too. */
int action_read_setting(struct action *action, const char *name, program_fn fn)
{
    return action_read_setting_of(action, start_file_or_main(action->config).text, name, fn);
}

int action_read_setting_of(struct action *action, const char *path, const char *name, program_fn fn)
{
    char program[PROGRAM_PATH_SIZE];
    char config[FILE_PATH_SIZE + 16];

    (void)snprintf(config, sizeof config, "config_file=%s", path);
    const char *argv[] = { action_program(action, "postgres", program),
                           "-D",
                           action->config->data_directory,
                           "-c",
                           config,
                           "-C",
                           name,
                           NULL };
    return action_run(action, argv, NULL, fn);
}

void action_setting(const struct child_end *end, char *value, size_t size)
{
    (void)text_copy(value, size, end->problem[0] ? "" : end->output);
    value[strcspn(value, "\r\n")] = '\0';
}

/* --- helpers --- */

void action_waits_for(struct action *action, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    (void)vsnprintf(action->waits, sizeof action->waits, format, args);
    va_end(args);
}

int64_t action_step_us(const struct action *action)
{
    return clock_boot_us() - action->step_begun_us;
}

void action_limit_step(struct action *action, int64_t limit_us)
{
    int64_t end_us = action->step_begun_us + limit_us;
    int64_t last_us = action->counts_from_us + action->what.timeout_us;

    action->ends_us = end_us < last_us ? end_us : last_us;
    int64_t left_us = action->ends_us - clock_boot_us();
    (void)uv_timer_start(&action->deadline, action_out_of_time, left_us > 0 ? (uint64_t)(left_us / 1000 + 1) : 0, 0);
}

/* --- opening and closing --- */

static void action_timer_closed(uv_handle_t *handle)
{
    struct action *action = handle->data;
    pool_remove(action->probe->pool);
}

void action_open(struct action *action)
{
    struct pool *pool = action->probe->pool;

    action->config = action->probe->config;
    (void)uv_timer_init(pool->loop, &action->deadline);
    (void)uv_timer_init(pool->loop, &action->timer);
    action->deadline.data = action->timer.data = action;
    pool_add(pool);
    pool_add(pool);
}

void action_close(struct action *action)
{
    action_release(action);
    if (action->running && action->standby_signal_owed)
        (void)signal_files_make_standby(action->config->data_directory, NULL); /* pg_open() tries again */
    action->running = false;
    background_drop(action->files);
    action->files = NULL;
    uv_close((uv_handle_t *)&action->deadline, action_timer_closed);
    uv_close((uv_handle_t *)&action->timer, action_timer_closed);
}
