/* pooler.c - see pooler.h. */
#include "proxy/pooler.h"

#include <errno.h>
#include <libpq-fe.h>
#include <poll.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "net/address.h"

#define FILE_CONFIG "pgbouncer.ini"
#define FILE_PAUSED "paused" /* exists from before a PAUSE until after its RESUME */
#define CONFIG_BYTES_MAX 8192
#define RESUME_MS 2000
#define AGAIN_MS 500

/* -- the configuration -------------------------------------------------------------------------------------------- */

/* PgBouncer uses no TLS over a Unix socket, and its bytes go on over the network. */
static int pooler_find_proxy(const struct proxy_config *config, struct address *ret, struct err *err)
{
    for (uint32_t i = 0; i < config->write_listen.count; i++) {
        if (config->write_listen.at[i][0] == '/' || address_parse(ret, config->write_listen.at[i], NULL) < 0)
            continue;
        if (strcmp(ret->host, "*") == 0 || strcmp(ret->host, "0.0.0.0") == 0 || strcmp(ret->host, "::") == 0)
            (void)text_copy(ret->host, sizeof ret->host, "127.0.0.1");
        return 0;
    }
    return err_set(err, ERR_CONFIG, "PgBouncer needs a TCP address in write_listen");
}

int pooler_execute(const struct proxy_config *config, struct err *err)
{
    const struct path path = path_in(config->state_directory, FILE_CONFIG);
    AUTO(buf) text = { .max = CONFIG_BYTES_MAX };
    struct address own, proxy;

    if (config->pgbouncer_listen.count == 0)
        return err_set(err, ERR_CONFIG, "pgbouncer_listen is not set");
    if (address_parse(&own, config->pgbouncer_listen.at[0], err) < 0 || pooler_find_proxy(config, &proxy, err) < 0)
        return -(int)err->code;
    /* A login that the proxy holds must not time out: PgBouncer would then refuse its clients. */
    buf_print(&text,
              "; raftmgr-proxy writes this file at each start. Put your own settings into pgbouncer_include.\n"
              "[databases]\n* = host=%s port=%s\n"
              "[pgbouncer]\nlisten_addr = %s\nlisten_port = %s\nlisten_backlog = 4096\n"
              "unix_socket_dir = %s\nunix_socket_mode = 0700\n"
              "auth_type = md5\nauth_file = %s\nserver_tls_sslmode = prefer\n"
              "pool_mode = transaction\nmax_client_conn = 10000\nignore_startup_parameters = extra_float_digits\n"
              "server_connect_timeout = %" PRIu64 "\nserver_login_retry = 0.1\n"
              "log_connections = 0\nlog_disconnections = 0\nlog_stats = 0\n",
              proxy.host, proxy.port, own.host, own.port, config->state_directory, config->pgbouncer_users,
              config->wait_limit_ms / 1000 + 15);
    if (config->pgbouncer_include[0])
        buf_print(&text, "%%include %s\n", config->pgbouncer_include);
    const int failed = file_replace(path.text, text.bytes, text.length, 0600, err);
    if (failed)
        return failed;
    (void)execlp("pgbouncer", "pgbouncer", path.text, (char *)NULL);
    return err_set_errno(err, errno, "could not run pgbouncer");
}

/* -- the console, in a thread ------------------------------------------------------------------------------------- */

enum console_end { CONSOLE_UNREACHED, CONSOLE_LATE, CONSOLE_DONE, CONSOLE_REFUSED };

static enum console_end console_await(PGconn *conn, int64_t end_us, char ret_failure[TEXT_SIZE])
{
    struct pollfd socket = { .fd = PQsocket(conn), .events = POLLIN };

    while (PQisBusy(conn)) {
        const int64_t left_ms = (end_us - clock_boot_us()) / 1000;
        if (left_ms <= 0 || (poll(&socket, 1, (int)left_ms) > 0 && !PQconsumeInput(conn))) {
            (void)text_copy(ret_failure, TEXT_SIZE, "its transactions have not ended in time, or it does not answer");
            return CONSOLE_LATE;
        }
    }
    PGresult *result = PQgetResult(conn);
    const bool done = PQresultStatus(result) == PGRES_COMMAND_OK;
    PQclear(result);
    return done ? CONSOLE_DONE : CONSOLE_REFUSED;
}

static enum console_end console_run(const struct proxy_config *config, const char *command, uint32_t limit_ms,
                                    char ret_failure[TEXT_SIZE])
{
    const int64_t end_us = clock_boot_us() + limit_ms * INT64_C(1000);
    struct address own = { 0 };

    (void)address_parse(&own, config->pgbouncer_listen.at[0], NULL);
    const char *const keys[] = { "host", "port", "user", "dbname", "connect_timeout", NULL };
    const char *const values[] = { config->state_directory, own.port, "pgbouncer", "pgbouncer", "2", NULL };
    PGconn *conn = PQconnectdbParams(keys, values, 0);
    const bool sent = PQstatus(conn) == CONNECTION_OK && PQsendQuery(conn, command);
    if (!sent)
        (void)text_copy(ret_failure, TEXT_SIZE, PQerrorMessage(conn));
    const enum console_end end = sent ? console_await(conn, end_us, ret_failure) : CONSOLE_UNREACHED;
    PQfinish(conn);
    return end;
}

/* PgBouncer refuses a PAUSE during an operator's pause, which is then left alone, and a RESUME without a pause. */
static void pooler_work(uv_work_t *work)
{
    struct local_pooler *pooler = work->data;
    const struct path mark = path_in(pooler->config->state_directory, FILE_PAUSED);
    const bool before = pooler->still_paused;

    pooler->failure[0] = '\0';
    if (pooler->pausing != 0)
        (void)file_write(mark.text, "", 0, 0600, NULL);
    const enum console_end end =
        console_run(pooler->config, pooler->pausing != 0 ? "PAUSE" : "RESUME", pooler->limit_ms, pooler->failure);
    if (pooler->pausing != 0)
        pooler->still_paused = before || end == CONSOLE_DONE || end == CONSOLE_LATE;
    else
        pooler->still_paused = end == CONSOLE_UNREACHED || end == CONSOLE_LATE;
    if (!pooler->still_paused)
        (void)file_drop(mark.text, NULL);
}

/* -- the loop's side ---------------------------------------------------------------------------------------------- */

static void pooler_done(uv_work_t *work, int status)
{
    struct local_pooler *pooler = work->data;

    (void)status;
    pooler->busy = false;
    pooler->paused = pooler->still_paused;
    pooler->drained = pooler->pausing;
    pooler->next_ms = pooler->pausing == 0 && pooler->paused ? uv_now(pooler->loop) + AGAIN_MS : 0;
    if (pooler->failure[0] && strcmp(pooler->failure, pooler->problem) != 0)
        log_line(LOG_WARN, "proxy.pgbouncer_failed", "error=%s", log_quoted(pooler->failure).text);
    (void)text_copy(pooler->problem, sizeof pooler->problem, pooler->failure);
    pooler->changed(pooler->ctx);
}

void pooler_open(struct local_pooler *pooler)
{
    pooler->paused = file_exists(path_in(pooler->config->state_directory, FILE_PAUSED).text);
}

bool pooler_turn(struct local_pooler *pooler, const struct proxy_claim *hold)
{
    if (pooler->config->pgbouncer_listen.count == 0)
        return false;
    const bool drains = hold && pooler->drained != hold->hold;
    if (pooler->busy || !(drains || (!hold && pooler->paused && uv_now(pooler->loop) >= pooler->next_ms)))
        return drains;
    pooler->pausing = drains ? hold->hold : 0;
    pooler->limit_ms = drains ? hold->hold_ms : RESUME_MS;
    pooler->still_paused = pooler->paused;
    pooler->work.data = pooler;
    pooler->busy = uv_queue_work(pooler->loop, &pooler->work, pooler_work, pooler_done) == 0;
    return drains;
}
