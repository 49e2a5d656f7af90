/* adapter.c - opens and closes the adapter, and hands each call to its part. See pg.h. */
#include "pg/adapter.h"
#include "pg/connections/postmaster.h"

#include <sys/stat.h>
#include <unistd.h>

#include "base/background.h"
#include "base/file.h"
#include "base/memory.h"
#include "pg/actions/in_worker.h"
#include "pg/actions/own_slots.h"
#include "pg/actions/procedures.h"
#include "pg/actions/server.h"
#include "pg/connections/programs.h"
#include "pg/files/read_ahead.h"
#include "pg/files/received.h"
#include "pg/files/settings_file.h"
#include "pg/files/signal_files.h"

static void pg_all_closed(struct pool *pool)
{
    struct pg *pg = (struct pg *)((char *)pool - offsetof(struct pg, pool));
    void (*done)(void *ctx) = pg->closed;
    void *ctx = pg->closed_ctx;

    if (!pg->closing)
        return;
    instance_release(&pg->probe.instance);
    free(pg);
    if (done)
        done(ctx);
}

static int pg_check_path(const char *name, const char *path, struct err *err)
{
    return path[0] == '/' ? 0 : err_set(err, ERR_CONFIG, "%s must be an absolute path", name);
}

static int pg_check_config(const struct pg_config *config, struct err *err)
{
    struct stat directory;

    int failed = pg_check_path("data_directory", config->data_directory, err);
    if (!failed && config->config_directory[0])
        failed = pg_check_path("config_directory", config->config_directory, err);
    if (!failed)
        failed = pg_check_path("the runtime directory", config->runtime_directory, err);
    if (!failed)
        failed = pg_check_path("the state directory", config->state_directory, err);
    if (failed)
        return failed;
    if (stat(config->data_directory, &directory) == 0 && directory.st_uid != geteuid())
        return err_set(err, ERR_CONFIG, "data directory '%s' belongs to another user: run as its owner",
                       config->data_directory);
    return 0;
}

/* Repairs files after a time without raftmgrd. A running server needs the latch, or its next reload fails. A data
 * directory under management needs standby.signal, which an interrupted start in place has removed. The order of an
 * interrupted promotion must be removed. WAL that was received for the server must be in pg_wal. */
static int pg_repair_files(struct pg *pg, struct err *err)
{
    if (!file_exists(settings_file_path(&pg->config).text))
        return 0;
    (void)received_give(pg->config.data_directory, NULL); /* tried again before anything depends on it */
    int failed = signal_files_remove_promote(pg->config.data_directory, err);
    if (!failed && instance_postmaster_pid(&pg->probe.instance) > 0)
        failed = settings_file_write_latch(&pg->config, err);
    return failed ? failed : signal_files_restore_standby(&pg->config, err);
}

static int pg_find_programs(struct pg *pg, const struct pg_config *config, struct err *err)
{
    unsigned *major = &pg->probe.status.programs_major;

    int failed = programs_find(config->bindir, pg->config.data_directory, pg->bindir, err);
    if (!failed)
        failed = programs_version(pg->bindir, major, err);
    return failed ? failed : programs_match(pg->config.data_directory, pg->bindir, *major, err);
}

/* --- reports of the parts --- */

static void pg_watch_signal(struct pg *pg)
{
    struct pg_status *status = &pg->probe.status;
    uint64_t written = status->conf_present && status->conf.upstream != 0 ? pg->probe.settings_written : 0;

    status->signal_replaced = written != 0 && written == pg->replaced_for && !status->unstarted_copy;
    if (written == 0 || written == pg->signed_for || status->signal_replaced || !status->receiver_streaming)
        return;
    pg->signed_for = written;
    (void)signal_files_sign(&pg->config, written, NULL); /* without it, only this one sign is missing */
}

static void pg_have_status(void *ctx, const struct pg_status *status)
{
    struct pg *pg = ctx;
    enum act_kind acting = pg->action.running ? pg->action.what.kind : ACT_NONE;

    upkeep_follow_status(&pg->probe);
    volume_keeper_follow(&pg->probe, acting == ACT_REWIND || acting == ACT_CLONE || acting == ACT_TAKE_BACK);
    pg_watch_signal(pg);
    assert(status == &pg->probe.status);
    in_worker_progress(&pg->action, &pg->probe.status.copy.progress);
    pg->probe.status.copy.source = status->copy.progress.step[0] ? pg->action.what.source_id : 0;
    if (pg->callbacks.status)
        pg->callbacks.status(pg->callbacks.ctx, status);
}

static void pg_address_resolved(void *ctx)
{
    pg_refresh(ctx);
}

static void pg_began_step(void *ctx, enum act_kind kind, const char *name)
{
    const struct pg *pg = ctx;

    if (pg->callbacks.step)
        pg->callbacks.step(pg->callbacks.ctx, kind, name);
}

static void pg_action_ended(void *ctx, const struct pg_result *result)
{
    struct pg *pg = ctx;

    if (pg->callbacks.done)
        pg->callbacks.done(pg->callbacks.ctx, result);
    if (result->code == -(int)ERR_TIMEOUT)
        probe_report_files(&pg->probe);
}

/* --- opening and closing --- */

static void pg_connect_parts(struct pg *pg)
{
    struct probe *probe = &pg->probe;

    probe->pool = &pg->pool;
    probe->config = &pg->config;
    probe->bindir = pg->bindir;
    probe->report = pg_have_status;
    probe->report_ctx = pg;
    probe->query_ms = PG_QUERY_MS;
    probe->knock_ms = PG_KNOCK_MS;
    probe->patience_ms = PG_PATIENCE_MS;
    probe->hba.config = &pg->config;
    probe->address.pool = &pg->pool;
    probe->address.data_directory = pg->config.data_directory;
    probe->address.resolved = pg_address_resolved;
    probe->address.ctx = pg;
    probe->address.target.own = &probe->address.own;
    probe->address.own.postmaster = &probe->postmaster.pid;
    upkeep_begin(&pg->upkeep, probe);
    pg->action.probe = probe;
    pg->action.began_step = pg_began_step;
    pg->action.ended = pg_action_ended;
    pg->action.ctx = pg;
}

int pg_open(struct pg **ret, uv_loop_t *loop, const struct pg_config *config, const struct pg_callbacks *callbacks,
            struct err *err)
{
    int failed = pg_check_config(config, err);
    if (failed)
        return failed;
    struct pg *pg = memory_new(sizeof *pg);
    pg->config = *config;
    data_directory_follow_links(pg->config.data_directory);
    pg->callbacks = *callbacks;
    pg->pool = (struct pool){ .loop = loop };
    pg_connect_parts(pg);
    failed = pg_find_programs(pg, config, err);
    if (!failed)
        failed = instance_open(&pg->probe.instance, pg->config.data_directory, err);
    if (!failed)
        failed = stale_programs_mark(pg->config.state_directory, pg->action.mark, err);
    if (!failed)
        failed = stale_programs_end_all(pg->action.mark, err);
    if (!failed)
        server_end_stale_launch(&pg->probe);
    if (!failed)
        failed = pg_repair_files(pg, err);
    if (!failed)
        failed = server_address_begin(&pg->probe.address, pg->config.conninfo, pg->config.passfile, err);
    if (failed) {
        instance_release(&pg->probe.instance);
        free(pg);
        return failed;
    }
    pg->replaced_for = signal_files_find_replaced(&pg->config);
    damage_keeper_open(&pg->survey.damage, &pg->config);
    pg->pool.empty = pg_all_closed;
    probe_begin(&pg->probe);
    action_open(&pg->action);
    for (struct action *aside = pg->asides; aside < pg->asides + ASIDE_COUNT; aside++) {
        *aside = (struct action){ .probe = &pg->probe, .ctx = pg };
        memcpy(aside->mark, pg->action.mark, sizeof aside->mark);
        action_open(aside);
    }
    *ret = pg;
    return 0;
}

/* Only during a pause may raftmgrd stay away for long. Otherwise it is back in a moment, and these slots must still
 * hold the WAL for nodes that are away, and for a rewind of this one. */
static void pg_drop_own_slots(struct probe *probe)
{
    char sql[OWN_SLOTS_SQL_SIZE];

    if (!probe->paused)
        return;
    own_slots_drop_sql(probe->config->state_directory, sql);
    conn_drop_after(probe->conn, sql);
    probe->conn = NULL;
}

void pg_close(struct pg *pg, void (*done)(void *ctx), void *ctx)
{
    assert(!pg->closing);
    pg_drop_own_slots(&pg->probe);
    pg->closing = true;
    pg->closed = done;
    pg->closed_ctx = ctx;
    server_address_end(&pg->probe.address);
    upkeep_end(&pg->probe);
    probe_end(&pg->probe);
    action_close(&pg->action);
    schema_end(pg);
    wal_ports_end(pg);
    wal_saver_end(pg);
    background_drop(pg->spare_copy);
    background_drop(pg->login_files);
    background_drop(pg->protection.job);
    background_drop(pg->survey.database_look);
    damage_keeper_close(&pg->survey.damage, &pg->config);
    for (size_t i = 0; i < ASIDE_COUNT; i++)
        action_close(&pg->asides[i]);
    server_forget(&pg->action);
}

/* --- calls to the parts --- */

void pg_refresh(struct pg *pg)
{
    probe_refresh(&pg->probe);
}

void pg_set_pace(struct pg *pg, unsigned query_ms, unsigned knock_ms, unsigned patience_ms)
{
    probe_set_pace(&pg->probe, query_ms, knock_ms, patience_ms);
}

void pg_set_module(struct pg *pg, const struct settings *settings)
{
    pg->config.fence_module = settings->fence_module;
}

void pg_look_away(struct pg *pg, bool away)
{
    bool returns = pg->probe.away && !away;

    pg->probe.away = away;
    if (away)
        wal_saver_cancel(pg);
    if (!returns)
        return;
    pg->probe.query_soon = false;
    probe_refresh(&pg->probe);
}

void pg_set_paused(struct pg *pg, bool paused)
{
    pg->probe.paused = paused;
}

bool pg_client_is_stuck(struct pg *pg, int64_t now_us)
{
    return progress_client_is_stuck(&pg->probe.progress, pg->probe.postmaster.pid, now_us);
}

void pg_use_passwords(struct pg *pg, const struct passwords *passwords)
{
    pg->pool.passwords = passwords;
}

void pg_act(struct pg *pg, const struct pg_action *action)
{
    if (action->kind == ACT_REWIND || action->kind == ACT_CLONE)
        wal_saver_cancel(pg);
    action_begin(&pg->action, action, procedure_of(action->kind));
}

void *pg_begin_aside(struct pg *pg, enum aside which, const struct procedure *procedure, int64_t timeout_us,
                     void (*ended)(void *pg, const struct pg_result *result))
{
    pg->asides[which].ended = ended;
    return action_begin_aside(&pg->asides[which], procedure, timeout_us);
}

bool pg_may_log_in(struct pg *pg)
{
    return read_ahead_is_done(&pg->login_files, &pg->config, NULL);
}

int32_t pg_find_stopped_process(const struct pg *pg)
{
    return pg->probe.postmaster.pid > 0 ? postmaster_find_stopped_replication(pg->probe.postmaster.pid) : 0;
}

bool pg_prepares_stop(const struct pg *pg)
{
    return pg->action.running && pg->action.what.kind == ACT_STOP && !stop_has_signaled(&pg->action);
}

void pg_act_cancel(struct pg *pg)
{
    action_cancel(&pg->action);
}
