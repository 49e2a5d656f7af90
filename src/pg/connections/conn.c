/*
 * conn.c - libpq's asynchronous calls under uv_poll. See conn.h.
 *
 * While connecting, libpq may close its socket and open another one, even with the same number. So the handle is
 * stopped before each PQconnectPoll (which takes the descriptor out of epoll) and started anew after it, on a new
 * handle when the number has changed.
 */
#include "pg/connections/conn.h"

#include <poll.h>
#include <stdlib.h>

#include "base/clock.h"
#include "core/server/instance.h"
#include "core/trust/password.h"
#include "pg/connections/clear_password.h"
#include "pg/connections/conninfo.h"
#include "pg/connections/known_servers.h"
#include "pg/connections/own_server.h"
#include "pg/connections/refusal.h"

#define PROBLEM_SIZE 512
#define LAST_MS 100
#define MORE_MS 0 /* a timer of this length defers a callback to the loop */

#define SESSION_OPTIONS                                                                                                \
    "-c synchronous_commit=local -c search_path= -c statement_timeout=60s -c "                                         \
    "lock_timeout=10s -c jit=off " CONNINFO_READ_COMMITTED

enum conn_state { CONN_CONNECTING, CONN_IDLE, CONN_ASKING, CONN_LOST };

struct conn {
    struct pool *pool;
    struct conn_target target;
    PGconn *pq;
    uv_poll_t *poll; /* its own memory: closed and replaced while connecting */
    uv_timer_t timer;
    enum conn_state state;
    bool dropped;
    bool reached; /* the server has accepted the socket */
    enum login login;
    bool tested; /* OWN_SERVER_SQL is under way, and the caller still waits for the connection */
    struct own_trial trial;
    int64_t attempt_ms;
    bool sending; /* output is not flushed yet */
    conn_answer_fn answer;
    void *ctx;
    PGresult *rows;
    char problem[PROBLEM_SIZE];
    char sqlstate[6];
    char password[PASSWORD_SIZE]; /* "": that of the password file */
    char refused[PASSWORD_SIZE];  /* which that one was, after it was refused */
    size_t passwords_tried;
    size_t message_count;
    struct conn_message messages[CONN_MESSAGES_MAX];
};

static void conn_continue_connecting(struct conn *conn);
static void conn_continue_query(struct conn *conn, int events);
static bool conn_start(struct conn *conn, const struct conn_target *target);
static void conn_polled(uv_poll_t *handle, int status, int events);

static void conn_poll_freed(uv_handle_t *handle)
{
    free(handle);
}

static void conn_poll_drop(struct conn *conn)
{
    if (!conn->poll)
        return;
    (void)uv_poll_stop(conn->poll);
    conn->poll->data = NULL;
    uv_close((uv_handle_t *)conn->poll, conn_poll_freed);
    conn->poll = NULL;
}

/* libpq's messages have several lines and end with one: make it one line. */
static void conn_keep_problem(struct conn *conn, const char *text)
{
    char line[2 * PROBLEM_SIZE];
    size_t used = 0;

    for (const char *at = text; *at && used + 1 < sizeof line; at++) {
        char c = *at == '\n' || *at == '\t' ? ' ' : *at;
        if (c == ' ' && (used == 0 || line[used - 1] == ' '))
            continue;
        line[used++] = c;
    }
    while (used > 0 && line[used - 1] == ' ')
        used--;
    line[used] = '\0';
    (void)text_copy(conn->problem, sizeof conn->problem, used > 0 ? line : "connection lost");
}

/* Hands the answer over. The callback may drop the connection or ask again. */
static void conn_hand_over(struct conn *conn, enum conn_state next, bool timed_out)
{
    conn_answer_fn fn = conn->answer;
    PGresult *rows = conn->rows;
    struct conn_answer said = {
        .rows = conn->problem[0] ? NULL : rows,
        .problem = conn->problem,
        .sqlstate = conn->sqlstate,
        .timed_out = timed_out,
        .login = !timed_out      ? conn->login
                 : conn->reached ? LOGIN_HANGS
                                 : LOGIN_UNREACHED,
    };

    (void)uv_timer_stop(&conn->timer);
    conn->state = next;
    conn->answer = NULL;
    conn->rows = NULL;
    if (next == CONN_LOST)
        conn_poll_drop(conn);
    if (fn)
        fn(conn->ctx, &said);
    PQclear(rows);
}

static void conn_lost(struct conn *conn)
{
    if (!conn->problem[0])
        conn_keep_problem(conn, conn->pq ? PQerrorMessage(conn->pq) : "out of memory");
    conn_hand_over(conn, CONN_LOST, false);
}

/* Waits for these events on libpq's present socket. False when the socket is closed or cannot be watched. */
static bool conn_poll_for(struct conn *conn, int events)
{
    int socket = PQsocket(conn->pq);
    uv_os_fd_t old = -1;

    if (socket < 0)
        return false;
    if (conn->poll && (uv_fileno((uv_handle_t *)conn->poll, &old) != 0 || old != socket))
        conn_poll_drop(conn);
    if (!conn->poll) {
        uv_poll_t *poll = calloc(1, sizeof *poll);
        if (!poll || uv_poll_init(conn->pool->loop, poll, socket) != 0) {
            free(poll);
            return false;
        }
        poll->data = conn;
        conn->poll = poll;
    }
    return uv_poll_start(conn->poll, events, conn_polled) == 0;
}

/* libuv stops watching a socket that has an error (a reset). Data that came before the error is read first. The error
 * itself shows only when the socket is watched and read again. */
static void conn_watch(struct conn *conn)
{
    bool open = conn->state == CONN_IDLE || conn->state == CONN_ASKING;
    int events = conn->state == CONN_ASKING && conn->sending ? UV_READABLE | UV_WRITABLE : UV_READABLE;

    if (conn->dropped || !open || conn_poll_for(conn, events))
        return;
    if (conn->state == CONN_ASKING)
        conn_lost(conn);
    else
        conn->state = CONN_LOST;
}

static void conn_polled(uv_poll_t *handle, int status, int events)
{
    struct conn *conn = handle->data;

    if (!conn || conn->dropped)
        return;
    if (status < 0)
        events = UV_READABLE | UV_WRITABLE; /* libpq finds the error by itself */
    if (conn->state == CONN_CONNECTING) {
        conn_continue_connecting(conn);
    } else if (conn->state == CONN_ASKING) {
        conn_continue_query(conn, events);
    } else if (conn->state == CONN_IDLE && !PQconsumeInput(conn->pq)) {
        conn->state = CONN_LOST;
        conn_poll_drop(conn);
    }
    if (status < 0)
        conn_watch(conn);
}

static bool conn_may_use_walsender(const struct conn *conn)
{
    return !conn->target.walsender && !conn->target.lasting && refusal_is_of_full_server(PQerrorMessage(conn->pq));
}

/* During a change of the password, a server may have replayed it a moment ago. True: there is another one to try. */
static bool conn_take_next_password(struct conn *conn)
{
    const struct passwords *passwords = conn->pool->passwords;
    const char *user = PQuser(conn->pq);

    if (!passwords || !user ||
        (!refusal_is_of_password(PQerrorMessage(conn->pq)) && !PQconnectionNeedsPassword(conn->pq)) ||
        (strcmp(user, passwords->users[PASSWORD_ROLE]) != 0 &&
         strcmp(user, passwords->users[PASSWORD_REPLICATION]) != 0))
        return false;
    if (conn->passwords_tried == 0)
        (void)text_copy(conn->refused, sizeof conn->refused, PQpass(conn->pq));
    while (conn->passwords_tried < PASSWORDS_MAX) {
        const char *next = passwords->list[conn->passwords_tried++];
        if (next[0] && strcmp(next, conn->refused) != 0 && strcmp(next, conn->password) != 0)
            return text_copy(conn->password, sizeof conn->password, next);
    }
    return false;
}

/* The deadline stays. */
static void conn_start_again(struct conn *conn)
{
    conn_poll_drop(conn);
    PQfinish(conn->pq);
    if (!conn_start(conn, &conn->target))
        conn_lost(conn);
}

/* Hands a new connection over, refuses it, or asks the server who it is. */
static void conn_follow_verdict(struct conn *conn, enum own_verdict verdict)
{
    const conn_answer_fn opened = conn->answer;

    PQclear(conn->rows);
    conn->rows = NULL;
    conn->problem[0] = conn->sqlstate[0] = '\0';
    conn->tested = verdict == OWN_SERVER_ASK;
    if (verdict == OWN_SERVER_ASK) {
        conn->state = CONN_IDLE;
        conn->answer = NULL;
        conn_query(conn, OWN_SERVER_SQL, conn->attempt_ms, opened, conn->ctx);
    } else if (verdict == OWN_SERVER_NO) {
        conn_keep_problem(conn, MISLED_TEXT);
        conn->login = LOGIN_OWN;
        conn_hand_over(conn, CONN_LOST, false);
    } else {
        conn_hand_over(conn, CONN_IDLE, false);
    }
}

/* The whole answer to a query has arrived. */
static void conn_end_query(struct conn *conn)
{
    if (conn->tested)
        conn_follow_verdict(conn, own_server_judge_answer(conn->target.own, &conn->trial, conn->rows));
    else
        conn_hand_over(conn, CONN_IDLE, false);
}

static void conn_continue_connecting(struct conn *conn)
{
    const enum clear_password clear =
        conn->target.bars_clear_password ? clear_password_look(conn->pq) : CLEAR_PASSWORD_NO;

    if (clear == CLEAR_PASSWORD_ASKED) {
        conn_keep_problem(conn, CLEAR_PASSWORD_TEXT);
        conn->login = LOGIN_OWN;
        conn_lost(conn);
    }
    if (clear != CLEAR_PASSWORD_NO)
        return;
    if (conn->poll)
        (void)uv_poll_stop(conn->poll);
    PostgresPollingStatusType status = PQconnectPoll(conn->pq);
    conn->reached = conn->reached || status == PGRES_POLLING_READING;
    if (status == PGRES_POLLING_OK) {
        (void)PQsetErrorVerbosity(conn->pq, PQERRORS_DEFAULT);
        if (PQsetnonblocking(conn->pq, 1) == 0 && conn_poll_for(conn, UV_READABLE))
            conn_follow_verdict(
                conn, conn->target.own ? own_server_judge_login(conn->target.own, &conn->trial, PQbackendPID(conn->pq))
                                       : OWN_SERVER_UNKNOWN);
        else
            conn_lost(conn);
    } else if (status == PGRES_POLLING_FAILED && conn_may_use_walsender(conn)) {
        conn->target.walsender = true;
        conn_start_again(conn);
    } else if (status == PGRES_POLLING_FAILED && conn_take_next_password(conn)) {
        conn_start_again(conn);
    } else if (status == PGRES_POLLING_FAILED ||
               !conn_poll_for(conn, status == PGRES_POLLING_READING ? UV_READABLE : UV_WRITABLE)) {
        char text[PROBLEM_SIZE];
        refusal_text(PQerrorMessage(conn->pq), PQuser(conn->pq), PQdb(conn->pq), text, sizeof text);
        conn_keep_problem(conn, text);
        conn->login = conn->reached ? refusal_judge(PQerrorMessage(conn->pq)) : LOGIN_UNREACHED;
        conn_lost(conn);
    }
}

/* Sends the messages and ends a stream, then passes over what the server has sent. False: the rest comes later. */
static bool conn_take_stream(struct conn *conn, ExecStatusType status)
{
    char *data = NULL;
    int length;

    if (status != PGRES_COPY_OUT) {
        for (size_t i = 0; i < conn->message_count; i++)
            (void)PQputCopyData(conn->pq, (const char *)conn->messages[i].bytes, (int)conn->messages[i].length);
        conn->message_count = 0;
        return PQputCopyEnd(conn->pq, NULL) == 1;
    }
    while ((length = PQgetCopyData(conn->pq, &data, 1)) > 0)
        PQfreemem(data);
    return length == -1;
}

/* Takes the results that are complete; true when the whole query is answered. */
static bool conn_take_results(struct conn *conn)
{
    while (!PQisBusy(conn->pq)) {
        PGresult *result = PQgetResult(conn->pq);
        if (!result)
            return true;
        ExecStatusType status = PQresultStatus(result);
        if (status == PGRES_COPY_BOTH || status == PGRES_COPY_IN || status == PGRES_COPY_OUT) {
            PQclear(result);
            if (!conn_take_stream(conn, status))
                return false;
            continue;
        }
        if (status == PGRES_TUPLES_OK || status == PGRES_COMMAND_OK) {
            PQclear(conn->rows);
            conn->rows = result;
            continue;
        }
        if (!conn->problem[0]) {
            const char *state = PQresultErrorField(result, PG_DIAG_SQLSTATE);
            const char *text = PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY);
            (void)text_copy(conn->sqlstate, sizeof conn->sqlstate, state ? state : "");
            conn_keep_problem(conn, text ? text : PQresultErrorMessage(result));
        }
        PQclear(result);
    }
    return false;
}

static void conn_continue_query(struct conn *conn, int events)
{
    if (conn->sending) {
        int left = PQflush(conn->pq);
        if (left < 0) {
            conn_lost(conn);
            return;
        }
        conn->sending = left > 0;
        (void)conn_poll_for(conn, conn->sending ? UV_READABLE | UV_WRITABLE : UV_READABLE);
    }
    if (!(events & UV_READABLE))
        return;
    bool alive = PQconsumeInput(conn->pq) == 1;
    bool complete = conn_take_results(conn);
    if (!alive || PQstatus(conn->pq) == CONNECTION_BAD) {
        if (!conn->problem[0])
            conn_keep_problem(conn, PQerrorMessage(conn->pq));
        conn_hand_over(conn, CONN_LOST, false);
    } else if (complete) {
        conn_end_query(conn);
    }
}

static void conn_timer_fired(uv_timer_t *timer)
{
    struct conn *conn = timer->data;

    if (conn->dropped || !conn->answer)
        return;
    if (conn->state == CONN_LOST || PQstatus(conn->pq) == CONNECTION_BAD) {
        conn_lost(conn); /* failed at once; reported from the loop */
        return;
    }
    /* The loop itself may have been held up, and runs its timers before it reads. */
    if (conn->state == CONN_ASKING && PQconsumeInput(conn->pq) && conn_take_results(conn)) {
        conn_end_query(conn);
        return;
    }
    (void)snprintf(conn->problem, sizeof conn->problem, "no answer %s in time",
                   conn->state == CONN_CONNECTING ? "to a connection attempt" : "to a query");
    conn_hand_over(conn, CONN_LOST, true);
}

static void conn_ignore_notice(void *ctx, const PGresult *notice)
{
    (void)ctx; /* no action needed for "already exists, skipping" and the like */
    (void)notice;
}

static bool conn_start(struct conn *conn, const struct conn_target *target)
{
    const char *session_options =
        target->as_client ? SESSION_OPTIONS : "-c default_transaction_read_only=off " SESSION_OPTIONS;
    /* The admin console of a PgBouncer has no options. Its database is named last, which overrides the conninfo's. */
    const char *keys[12] = {
        "dbname",          "application_name",     "gssencmode",
        "client_encoding", "target_session_attrs", target->pgbouncer ? "dbname" : "options",
    };
    const char *values[12] = { target->conninfo, "raftmgr", "disable",
                               "UTF8",           "any",     target->pgbouncer ? "pgbouncer" : session_options };
    size_t used = 6;

    if (target->unresolved) { /* libpq would look the name up, and wait for it */
        conn_keep_problem(conn, "the address of its host is not known yet");
        return false;
    }
    if (target->hostaddr[0]) {
        keys[used] = "hostaddr";
        values[used++] = target->hostaddr;
    }
    if (target->host[0]) {
        keys[used] = "host";
        values[used++] = target->host;
    }
    if (target->passfile[0]) {
        keys[used] = "passfile";
        values[used++] = target->passfile;
    }
    if (target->walsender || target->physical) {
        keys[used] = "replication";
        values[used++] = target->physical ? "true" : "database";
    }
    if (conn->password[0]) {
        keys[used] = "password";
        values[used++] = conn->password;
    }
    conn->pq = known_server_open(PQconnectStartParams, keys, values);
    if (!conn->pq || PQstatus(conn->pq) == CONNECTION_BAD)
        return false;
    (void)PQsetErrorVerbosity(conn->pq, PQERRORS_VERBOSE); /* for refusal_text() */
    (void)PQsetNoticeReceiver(conn->pq, conn_ignore_notice, NULL);
    return conn_poll_for(conn, UV_WRITABLE);
}

struct conn *conn_open(struct pool *pool, const struct conn_target *target, int64_t timeout_ms, conn_answer_fn opened,
                       void *ctx)
{
    struct conn *conn = calloc(1, sizeof *conn);

    assert(conn && opened); /* out of memory: a crashed daemon is as safe as a slow one */
    conn->pool = pool;
    conn->target = *target;
    conn->answer = opened;
    conn->ctx = ctx;
    pool_add(pool);
    (void)uv_timer_init(pool->loop, &conn->timer);
    conn->timer.data = conn;
    if (timeout_ms < pool->login_ms)
        timeout_ms = pool->login_ms;
    conn->attempt_ms = timeout_ms;
    conn->trial.opened_us = clock_boot_us();
    if (!conn_start(conn, target)) {
        conn->state = CONN_LOST;
        timeout_ms = MORE_MS;
    }
    (void)uv_timer_start(&conn->timer, conn_timer_fired, (uint64_t)timeout_ms, 0);
    return conn;
}

void conn_query(struct conn *conn, const char *sql, int64_t timeout_ms, conn_answer_fn answered, void *ctx)
{
    assert(!conn->dropped && !conn->answer && answered);
    conn->answer = answered;
    conn->ctx = ctx;
    conn->problem[0] = '\0';
    conn->sqlstate[0] = '\0';
    if (conn->state == CONN_IDLE && PQsendQuery(conn->pq, sql)) {
        conn->state = CONN_ASKING;
        conn->sending = PQflush(conn->pq) != 0; /* an error comes again when the loop tries it */
        if (!conn_poll_for(conn, conn->sending ? UV_READABLE | UV_WRITABLE : UV_READABLE))
            timeout_ms = MORE_MS;
    } else {
        conn->state = CONN_LOST;
        timeout_ms = MORE_MS;
    }
    (void)uv_timer_start(&conn->timer, conn_timer_fired, (uint64_t)timeout_ms, 0);
}

void conn_set_messages(struct conn *conn, const struct conn_message *messages, size_t count)
{
    assert(count <= CONN_MESSAGES_MAX);
    memcpy(conn->messages, messages, count * sizeof *messages);
    conn->message_count = count;
}

bool conn_is_idle(const struct conn *conn)
{
    return conn && conn->state == CONN_IDLE && !conn->answer;
}

bool conn_is_lost(const struct conn *conn)
{
    return conn && conn->state == CONN_LOST && !conn->answer;
}

uint32_t conn_version(const struct conn *conn)
{
    return (uint32_t)PQserverVersion(conn->pq);
}

PGconn *conn_pq(struct conn *conn)
{
    return conn->pq;
}

static void conn_timer_closed(uv_handle_t *handle)
{
    struct conn *conn = handle->data;
    struct pool *pool = conn->pool;

    free(conn);
    pool_remove(pool);
}

void conn_drop(struct conn *conn)
{
    if (!conn || conn->dropped)
        return;
    conn->dropped = true;
    conn->answer = NULL;
    conn_poll_drop(conn);
    PQclear(conn->rows);
    conn->rows = NULL;
    PQfinish(conn->pq); /* sends a goodbye on a non-blocking socket at most */
    conn->pq = NULL;
    uv_close((uv_handle_t *)&conn->timer, conn_timer_closed);
}

/* True when the query that is under way has ended. */
static bool conn_await_end(struct conn *conn)
{
    struct pollfd readable = { .fd = PQsocket(conn->pq), .events = POLLIN };

    for (PGresult *result = NULL;; PQclear(result)) {
        while (PQisBusy(conn->pq))
            if (poll(&readable, 1, LAST_MS) <= 0 || !PQconsumeInput(conn->pq))
                return false;
        result = PQgetResult(conn->pq);
        if (!result)
            return true;
    }
}

void conn_drop_after(struct conn *conn, const char *sql)
{
    bool open = conn && !conn->dropped && (conn->state == CONN_IDLE || conn->state == CONN_ASKING);

    if (open && conn_await_end(conn) && PQsendQuery(conn->pq, sql))
        (void)PQflush(conn->pq);
    conn_drop(conn);
}
