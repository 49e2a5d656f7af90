/*
 * probe.c - decides when to ask the server for its status, and over which connection. See probe.h.
 *
 * One connection stays open, and the status is one query over it. A new login is tried every RENEW_US. It replaces
 * the open session only if it could show something else, because its first queries cost far more than the login. A
 * connection that is refused or hangs is reported as a problem. Whether the
 * server itself hangs is decided in health.c.
 */
#include "pg/status/probe.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/background.h"
#include "base/clock.h"
#include "base/text.h"
#include "pg/connections/postmaster.h"
#include "pg/connections/rights.h"
#include "pg/connections/server_address.h"
#include "pg/files/fence_module.h"
#include "pg/files/read_ahead.h"
#include "pg/status/health.h"
#include "pg/status/lock_look.h"
#include "pg/status/login.h"
#include "pg/status/probe_postmaster.h"
#include "pg/status/slow_login.h"
#include "pg/status/status.h"
#include "pg/status/wal_end.h"

#define MS INT64_C(1000)
#define STARTING_MS 20 /* between connection attempts while the server starts */
/* After so many attempts they become rare, since each starts a process and writes a line into the server's log. A
 * server that still starts after a second waits for WAL or replays it, and needs the processor for that. A server that
 * is ready and refuses connections will probably do so for a while (a wrong password). */
#define STARTING_QUICK 50
#define REFUSED_QUICK 20
#define REFUSED_MS 250
#define SLOW_LOGIN_US (300 * INT64_C(1000))
#define ORPHANS_MS 5         /* between checks while processes without a postmaster are left, */
#define ORPHANS_REST 20      /* or so many times the check's own time: they need the processors in order to end */
#define SILENT_STANDBY_MS 50 /* between queries while a synchronous standby does not reply */
#define LOGIN_FILES_MS 50    /* between checks whether the files for a login have been read */
#define SESSION_FILES 4      /* descriptors that a new process needs before it can answer */
#define PATIENCE_MS_MIN 500
#define RENEW_US (5 * INT64_C(1000000))
#define SESSION_US (300 * INT64_C(1000000))
#define ARCHIVE_EVERY_US (2 * INT64_C(1000000))
#define ARCHIVE_HANGS_US (30 * INT64_C(1000000)) /* so long archive_command may take */
#define DEFER_MS 1 /* the delay of a requested query, so that several requests count as one */

static void probe_timer_fired(uv_timer_t *timer)
{
    probe_check_server(timer->data);
}

static void probe_wake_in(struct probe *probe, unsigned ms)
{
    (void)uv_timer_start(&probe->timer, probe_timer_fired, ms, 0);
}

static int64_t probe_attempt_ms(const struct probe *probe)
{
    return (int64_t)probe->patience_ms * 2 * crowd_factor(&probe->crowd);
}

/* --- without a server --- */

static void probe_without_server(struct probe *probe)
{
    probe->status_at_us = clock_boot_us();
    pg_status_without_server(probe);
    probe->query_again = false;
    probe->query_soon = false;
    int64_t orphans_ms = ORPHANS_MS + (clock_boot_us() - probe->status_at_us) * ORPHANS_REST / MS;
    bool sooner = probe->status.state == PG_ORPHANS && orphans_ms < probe->query_ms;
    probe_wake_in(probe, sooner ? (unsigned)orphans_ms : probe->query_ms);
    pg_status_report(probe);
}

/* --- over connections --- */

static void probe_note_problem(struct probe *probe, const char *problem)
{
    login_explain(problem, probe->config->passfile, probe->status.problem, sizeof probe->status.problem);
}

void probe_lose_session(struct probe *probe, const char *problem)
{
    probe_note_problem(probe, problem);
    conn_drop(probe->conn);
    probe->conn = NULL;
    probe->commit_since_us = 0;
    probe->tried_at_us = 0;
    probe_check_server(probe);
}

void probe_query_if_owed(struct probe *probe)
{
    if (!probe->query_again)
        return;
    probe->query_again = false;
    probe->query_soon = true;
    probe_wake_in(probe, DEFER_MS);
}

static void probe_query_status(struct probe *probe, struct conn *conn, bool full, conn_answer_fn answered)
{
    const struct daemon_name name = { .node_id = probe->config->node_id,
                                      .upstream = probe->status.conf.upstream > 0 ? probe->status.conf.upstream : 0,
                                      .paused = probe->paused };
    char sql[STATUS_QUERY_SIZE];
    bool named = !full && name.node_id == probe->named.node_id && name.upstream == probe->named.upstream &&
                 name.paused == probe->named.paused;
    enum status_form form = probe->named.node_id == 0 ? STATUS_PREPARE : STATUS_EXECUTE;

    status_query_write(named ? NULL : &name, full ? STATUS_FULL : form, sql);
    if (!full)
        probe->named = name;
    conn_query(conn, sql, probe_attempt_ms(probe), answered, probe);
}

static void probe_query_failed(struct probe *probe, const struct conn_answer *answer)
{
    if (answer->timed_out && probe->status.state == PG_PRIMARY)
        probe->stall = STALL_SESSION;
    probe_lose_session(probe, answer->problem[0] ? answer->problem : "an unexpected answer");
}

static void probe_guest_answered(void *ctx, const struct conn_answer *answer)
{
    struct probe *probe = ctx;

    if (answer->problem[0] && (answer->timed_out || !answer->sqlstate[0])) {
        probe_query_failed(probe, answer);
        return;
    }
    probe->guest_answered(probe, answer);
    if (probe->commit_owed)
        health_test_commit(probe);
    probe_query_if_owed(probe);
    pg_status_report(probe);
}

static void probe_watch_archive(struct probe *probe, int64_t now_us)
{
    bool archives = probe->status.state == PG_PRIMARY && probe->status.wal.archive.mode != ARCHIVE_OFF;

    if (now_us - probe->archive_checked_us < ARCHIVE_EVERY_US)
        return;
    probe->archive_checked_us = now_us;
    pid_t command = archives ? postmaster_find_archive_command(probe->postmaster.pid) : 0;
    if (command != probe->archive_command)
        probe->archive_since_us = now_us;
    probe->archive_command = command;
    probe->status.archive_hangs = now_us - probe->archive_since_us >= ARCHIVE_HANGS_US ? command : 0;
}

static void probe_lend_session(struct probe *probe)
{
    if (!conn_is_idle(probe->conn))
        return;
    const char *sql = probe->guest_asks(probe);
    if (!sql)
        sql = lock_look_ask(probe);
    if (sql)
        conn_query(probe->conn, sql, probe_attempt_ms(probe), probe_guest_answered, probe);
}

/*
 * Commits may wait for a silent standby. It leaves the synchronous set after failure_timeout, if the primary has
 * flushed more WAL meanwhile (core/node/observe/walsenders.c). Waiting clients write none, so a test commit does.
 * Frequent queries show the end of that time at once.
 */
static void probe_watch_standbys(struct probe *probe, const struct status_answer *row)
{
    bool silent = health_standby_is_silent(&probe->status, row);

    /* The leader lets commits go on without a lost standby only after a test commit has returned. */
    if (status_query_lacks_walsender(row, probe->status.walsenders, probe->status.walsender_count) && !row->in_recovery)
        probe->commit_owed = true;
    if (silent && !probe->standby_silent) {
        probe->commit_owed = true;
        if (!probe->query_soon)
            probe_wake_in(probe, SILENT_STANDBY_MS);
    }
    probe->standby_silent = silent;
}

static void probe_conn_answered(void *ctx, const struct conn_answer *answer)
{
    struct probe *probe = ctx;
    struct status_answer row;

    if (health_met_lock(answer)) {
        probe->named.node_id = 0; /* a SET is undone with the statement that has failed */
        probe_note_problem(probe, answer->problem);
        probe_query_if_owed(probe);
        return;
    }
    if (answer->problem[0] || !status_query_parse(answer->rows, &row)) {
        probe_query_failed(probe, answer);
        return;
    }
    /* A pooler may pass an open session on to another server. The next connection shows whose that is. */
    if (row.postmaster_started_us != probe->answer.postmaster_started_us) {
        probe_lose_session(probe, "another server has answered in the session that conninfo leads to");
        return;
    }
    probe->status_at_us = probe->asked_at_us;
    probe_watch_standbys(probe, &row);
    rest_observe(&probe->rest, &probe->answer, &row, probe->asked_at_us);
    status_query_list_decoders(answer->rows, &probe->decoders);
    pg_status_from_answer(probe, &row, false);
    wal_end_find(probe, &row);
    if (probe->commit_owed || row.module_output == MODULE_OUTPUT_NO_LEASE)
        health_test_commit(probe);
    probe_watch_archive(probe, clock_boot_us());
    probe_lend_session(probe);
    probe_query_if_owed(probe);
    pg_status_report(probe);
}

/* Returns whether a session is open. A new one is due at once when the server has closed it. */
static bool probe_has_session(struct probe *probe)
{
    if (conn_is_lost(probe->conn)) {
        conn_drop(probe->conn);
        probe->conn = NULL;
        probe->commit_since_us = 0;
        probe->tried_at_us = 0;
    }
    return probe->conn != NULL;
}

void probe_report_files(struct probe *probe)
{
    if (probe->closed || !probe->postmaster.pid || probe_server_is_ending(probe) || probe_has_session(probe))
        return;
    pg_status_from_files(probe);
    pg_status_report(probe);
}

/* Only the server's log has this error. The client gets no answer, or its process ends before it can send one. */
static bool probe_find_file_limit(struct probe *probe, int64_t needed)
{
    int64_t limit = 0;
    const int64_t spare = postmaster_count_spare_files(probe->postmaster.pid, &limit);

    if (spare < 0 || spare >= needed)
        return false;
    (void)text_print(probe->status.login_error, sizeof probe->status.login_error,
                     "Too many open files: the postmaster (PID %d) has a limit of %" PRId64 ". Raise it with prlimit",
                     (int)probe->postmaster.pid, limit);
    return true;
}

/* Only a primary's second refusal in a row counts: a server that ends, or is busy for a moment, makes one. */
static void probe_note_login(struct probe *probe, const struct conn_answer *answer)
{
    struct pg_status *status = &probe->status;
    const char *words = strstr(answer->problem, " failed: ");
    bool counts = status->state == PG_STANDBY || probe->refused > 0 || status->login != LOGIN_WORKS;

    if (status->state != PG_STARTING && answer->login == LOGIN_HANGS && probe_find_file_limit(probe, 1)) {
        status->login = LOGIN_NO_FILES;
        return;
    }
    if (answer->login != LOGIN_UNREACHED && (probe->new_is_walsender || !counts))
        return;
    status->login = status->state == PG_STARTING ? LOGIN_WORKS : answer->login;
    if (answer->login != LOGIN_BROKEN || answer->sqlstate[0] || !probe_find_file_limit(probe, SESSION_FILES))
        (void)text_copy(status->login_error, sizeof status->login_error,
                        words ? words + strlen(" failed: ") : answer->problem);
}

static void probe_new_failed(struct probe *probe, const struct conn_answer *answer)
{
    struct pg_status *status = &probe->status;

    conn_drop(probe->new_conn);
    probe->new_conn = NULL;
    probe->stall = probe->stall != STALL_NONE && answer->timed_out ? STALL_ALL : STALL_NONE;
    rest_end(&probe->rest);
    probe_note_problem(probe, answer->problem);
    if (!probe_has_session(probe) || answer->timed_out)
        status->answering = false;
    if (!probe->conn)
        pg_status_from_files(probe);
    /* A port that was closed during the start proves nothing, although the server may be ready by now. */
    if (!probe->new_is_early || answer->login != LOGIN_UNREACHED || answer->timed_out) {
        /* 57P03 and similar codes: the server is starting or stopping. */
        status->login_refused =
            !answer->timed_out && status->state != PG_STARTING && strncmp(answer->sqlstate, "57P", 3) != 0;
        probe_note_login(probe, answer);
    }
    probe->refused++;
    server_address_renew(&probe->address);
    probe->query_soon = probe->query_soon || probe->query_again;
    probe->query_again = false;
    probe_wake_in(probe, status->state == PG_STARTING || probe->query_soon ? STARTING_MS : probe->query_ms);
    pg_status_report(probe);
}

/* The new session replaces the old one. If a commit hangs in the old one, the new one goes on with the test. */
static void probe_new_succeeded(struct probe *probe)
{
    probe->sessions++;
    conn_drop(probe->conn);
    probe->conn = probe->new_conn;
    probe->new_conn = NULL;
    probe->refused = 0;
    probe->stall = STALL_NONE;
    probe->status.login_refused = false;
    if (!probe->new_is_walsender)
        probe->status.login = LOGIN_WORKS;
    probe->status.answering = true;
    probe->asked_at_us = probe->renewed_at_us = probe->opened_at_us = clock_boot_us();
    if (!probe->status.commit_refused)
        probe->status.problem[0] = '\0';
    probe->query_soon = probe->query_soon || probe->query_again;
    probe->query_again = false;
    probe_wake_in(probe, probe->query_soon ? DEFER_MS : probe->query_ms);
    health_test_commit(probe);
    pg_status_report(probe);
}

static void probe_new_answered(void *ctx, const struct conn_answer *answer)
{
    struct probe *probe = ctx;
    struct status_answer row;
    static const struct conn_answer odd = { .problem = "an unexpected answer", .sqlstate = "" };

    if (answer->problem[0] || !status_query_parse(answer->rows, &row)) {
        probe_new_failed(probe, answer->problem[0] ? answer : &odd);
        return;
    }
    if (!probe->postmaster.role_known)
        probe_watch_alive_pipe(probe);
    probe->postmaster.role_known = true;
    probe->named.node_id = 0;
    rest_observe(&probe->rest, &probe->answer, &row, probe->new_asked_at_us);
    probe->status.version_number = conn_version(probe->new_conn);
    probe->status_at_us = probe->new_asked_at_us;
    status_query_list_decoders(answer->rows, &probe->decoders);
    pg_status_from_answer(probe, &row, true);
    wal_end_find(probe, &row);
    if (row.in_recovery)
        probe->status.write_failed = probe->status.no_xids = probe->status.commit_refused = false;
    probe_new_succeeded(probe);
}

static void probe_new_ready(void *ctx, const struct conn_answer *answer)
{
    struct probe *probe = ctx;

    if (answer->problem[0]) {
        probe_new_failed(probe, answer);
    } else {
        probe->new_asked_at_us = clock_boot_us();
        probe_query_status(probe, probe->new_conn, true, probe_new_answered);
    }
}

/* Returns whether the open session is healthy, and has the postmaster's settings. */
static bool probe_session_suffices(const struct probe *probe)
{
    const struct pg_status *status = &probe->status;

    return health_is_calm(probe) && probe->renewed_at_us != 0 && !status->reload_unchecked &&
           status->conf_loaded == status->conf_present && !probe->answer.read_only;
}

/*
 * Ends a login that has shown all that a new session could. A setting for a role or a database reaches only new
 * sessions. From version 14 on, the server reports the one that matters with the login.
 */
static bool probe_end_at_login(struct probe *probe)
{
    const char *read_only = PQparameterStatus(conn_pq(probe->new_conn), "default_transaction_read_only");
    const int64_t now_us = clock_boot_us();

    if (!probe_session_suffices(probe) || now_us - probe->opened_at_us >= SESSION_US || !read_only ||
        strcmp(read_only, "off") != 0)
        return false;
    conn_drop(probe->new_conn);
    probe->new_conn = NULL;
    probe->renewed_at_us = now_us;
    probe_query_if_owed(probe);
    return true;
}

/* Several queries a second would flood the log of a server that logs all statements. Only a superuser may turn that
 * off. The statements of actions are logged as the operator wishes. */
void probe_new_opened(void *ctx, const struct conn_answer *answer)
{
    struct probe *probe = ctx;

    slow_login_note(probe, answer);
    if (!answer->problem[0] && probe_end_at_login(probe))
        return;
    if (!answer->problem[0] && rights_is_superuser(conn_pq(probe->new_conn)))
        conn_query(probe->new_conn, CONN_QUIET_SQL, probe_attempt_ms(probe), probe_new_ready, probe);
    else
        probe_new_ready(probe, answer);
}

static int64_t probe_retry_us(const struct probe *probe)
{
    unsigned quick = probe->status.state == PG_STARTING ? STARTING_QUICK : REFUSED_QUICK;

    return (probe->refused > quick ? REFUSED_MS : STARTING_MS) * MS;
}

/* A full connection is due: there is none, the last one failed, or the open one is old. */
static bool probe_new_is_due(const struct probe *probe, int64_t now_us)
{
    bool renew = !probe->conn || !probe->status.answering || probe->status.write_failed ||
                 probe->status.reload_unchecked || probe->status.login != LOGIN_WORKS ||
                 now_us - probe->renewed_at_us >= RENEW_US;
    bool hurry = !probe->conn && (!probe->postmaster.role_known || probe->query_soon);
    int64_t every_us = hurry ? probe_retry_us(probe) : (probe->knock_ms - DEFER_MS) * MS;

    return renew && now_us - probe->tried_at_us >= every_us;
}

/*
 * Every second attempt after a refused one uses a walsender (replication=database), which can run SQL too. Walsenders
 * have places of their own, which other clients cannot take.
 */
static void probe_open_new(struct probe *probe, int64_t now_us)
{
    struct conn_target target = probe->address.target;

    target.as_client = target.lasting = true;
    target.walsender = probe->new_is_walsender = !probe->conn && probe->refused % 2 == 1;
    probe->new_is_early =
        !probe->postmaster.ready && probe->status.state != PG_PRIMARY && probe->status.state != PG_STANDBY;
    probe->tried_at_us = probe->new_asked_at_us = now_us;
    probe->new_conn = conn_open(probe->pool, &target, probe_attempt_ms(probe), probe_new_opened, probe);
    probe->logs_in(probe->config, PQuser(conn_pq(probe->new_conn)));
}

/*
 * A daemon that has just started, or has started its server, has to renew the lease as a healthy primary soon. A login
 * may be slow meanwhile, or hang (a lock on pg_authid).
 */
static void probe_await_login(struct probe *probe, int64_t now_us)
{
    bool unknown = probe->status.state == PG_UNKNOWN;
    bool stale = !probe->postmaster.role_known || probe->pool->login_ms != 0;

    if (probe->conn || !probe->new_conn || now_us - probe->new_asked_at_us < SLOW_LOGIN_US ||
        (!unknown && (!stale || now_us - probe->status_at_us < SLOW_LOGIN_US)))
        return;
    pg_status_from_files(probe);
    pg_status_report(probe);
}

/* Makes the next attempt due as soon as postmaster.pid shows the end of the start, so rare attempts delay nothing. */
static void probe_watch_start(struct probe *probe)
{
    struct postmaster_file file;

    if (probe->postmaster.ready || !postmaster_read(probe->config->data_directory, &file) ||
        file.status != POSTMASTER_READY)
        return;
    probe->postmaster.ready = true;
    probe->tried_at_us = 0;
}

/* Makes the new connections that are due. While the fence module keeps the port closed, they would prove nothing. */
static void probe_try_port(struct probe *probe, int64_t now_us)
{
    if (fence_module_port_is_closed(probe->config)) {
        if (!probe->conn && !probe->new_conn)
            probe->logs_in(probe->config, NULL);
        return;
    }
    probe_watch_start(probe);
    if (!probe->new_conn && !server_address_is_awaited(&probe->address) && probe_new_is_due(probe, now_us) &&
        (!probe_session_suffices(probe) || read_ahead_is_done(&probe->login_files, probe->config, NULL)))
        probe_open_new(probe, now_us);
    health_greet(probe, now_us);
}

static void probe_with_server(struct probe *probe)
{
    int64_t now = clock_boot_us();
    bool hurry = probe->standby_silent && probe->conn && probe->query_ms > SILENT_STANDBY_MS;
    unsigned every_ms = hurry ? SILENT_STANDBY_MS : rest_pace_ms(&probe->rest, probe->query_ms, REST_QUERY_MS);

    (void)probe_has_session(probe);
    probe_await_login(probe, now);
    if (conn_is_idle(probe->conn) && (probe->query_soon || now - probe->asked_at_us >= (every_ms - DEFER_MS) * MS)) {
        probe->asked_at_us = now;
        probe_query_status(probe, probe->conn, false, probe_conn_answered);
    } else if (probe->query_soon && (probe->conn || probe->new_conn)) {
        probe->query_again = true;
    }
    probe_try_port(probe, now);
    unsigned wake_ms = health_watch(probe, now, every_ms);
    if (probe->login_files && probe_session_suffices(probe) && wake_ms > LOGIN_FILES_MS)
        wake_ms = LOGIN_FILES_MS;
    /* A query that could not even begin is still due. */
    bool owed = probe->query_soon && !probe->conn && !probe->new_conn;
    probe->query_soon = owed;
    probe_wake_in(probe, !owed && (probe->conn || probe->postmaster.role_known) ? wake_ms : STARTING_MS);
}

void probe_check_server(struct probe *probe)
{
    if (probe->closed || probe->away)
        return;
    if (probe_find_postmaster(probe) && !probe_server_is_ending(probe))
        probe_with_server(probe);
    else
        probe_without_server(probe);
}

void probe_refresh(struct probe *probe)
{
    if (probe->query_soon || probe->query_again)
        return;
    probe->query_soon = true;
    probe_wake_in(probe, DEFER_MS);
}

void probe_set_pace(struct probe *probe, unsigned query_ms, unsigned knock_ms, unsigned patience_ms)
{
    probe->query_ms = query_ms > DEFER_MS ? query_ms : DEFER_MS + 1;
    probe->knock_ms = knock_ms > probe->query_ms ? knock_ms : probe->query_ms;
    probe->patience_ms = patience_ms > PATIENCE_MS_MIN ? patience_ms : PATIENCE_MS_MIN;
    probe_wake_in(probe, DEFER_MS);
}

static void probe_timer_closed(uv_handle_t *handle)
{
    struct probe *probe = handle->data;
    pool_remove(probe->pool);
}

void probe_begin(struct probe *probe)
{
    probe->postmaster.pidfd = -1;
    (void)uv_timer_init(probe->pool->loop, &probe->timer);
    (void)uv_timer_init(probe->pool->loop, &probe->wake_timer);
    probe->timer.data = probe->wake_timer.data = probe;
    pool_add(probe->pool);
    pool_add(probe->pool);
    probe_wake_in(probe, 0);
}

void probe_end(struct probe *probe)
{
    probe->closed = true;
    buf_release(&probe->tail.pages);
    buf_release(&probe->decoders);
    probe->whole_history = (struct history_rows){ 0 };
    buf_release(&probe->whole_storage);
    background_drop(probe->older_wal);
    background_drop(probe->fence_library.search);
    background_drop(probe->log_search);
    background_drop(probe->crash_search);
    upstream_history_forget(&probe->upstream_history);
    background_drop(probe->wal_watch.temporary);
    background_drop(probe->login_files);
    probe_release_postmaster(probe);
    probe_drop_connections(probe);
    wal_end_forget(&probe->wal_end);
    wal_end_forget(&probe->stored_end);
    uv_close((uv_handle_t *)&probe->timer, probe_timer_closed);
    uv_close((uv_handle_t *)&probe->wake_timer, probe_timer_closed);
}
