/*
 * pgbouncer.c - commands for a PgBouncer. See pgbouncer.h.
 *
 * SET conffile with RELOAD lets a running PgBouncer take another configuration file, on this host or another one.
 * PgBouncer 1.18 reports no error if it cannot load that file. But then it also keeps LOGIN_RETRY, which a file would
 * have replaced.
 *
 * After a failed connection to the old primary, PgBouncer lets clients wait for server_login_retry, 15 s by default,
 * before it tries the new one. LOGIN_RETRY shortens this until the next RELOAD.
 */
#include "pg/pgbouncer.h"

#include <stdlib.h>

#include "base/text.h"
#include "pg/connections/conn.h"
#include "pg/connections/conninfo.h"
#include "pg/connections/server_address.h"

#define CONNECT_MS 2000
#define ANSWER_MS 2000
#define COMMANDS_MAX 6
#define LOGIN_RETRY "0.0625" /* seconds; no file has this value */
#define SET_LOGIN_RETRY "SET server_login_retry = '" LOGIN_RETRY "'"
#define COMMAND_SIZE (PATH_SIZE + 32)

struct pgbouncer {
    struct pool pool;
    struct server_address address;
    struct conn *conn;
    char name[2 * ADDRESS_SIZE];
    pgbouncer_ended *ended;
    void *context;
    char commands[COMMANDS_MAX][COMMAND_SIZE]; /* of the task that runs */
    uint32_t count, next;
    bool loads;              /* the task loads a configuration file */
    int64_t timeout_ms;      /* for each of them */
    char problem[TEXT_SIZE]; /* of the first one that has failed */
    char config[PATH_SIZE];  /* as SHOW CONFIG told it */
    bool opens;              /* a connection, as soon as the address of its host is known */
    bool closing;
};

static void pgbouncer_send(struct pgbouncer *bouncer);

static void pgbouncer_free(struct pool *pool)
{
    struct pgbouncer *bouncer = (struct pgbouncer *)((char *)pool - offsetof(struct pgbouncer, pool));

    if (bouncer->closing)
        free(bouncer);
}

static void pgbouncer_end(struct pgbouncer *bouncer)
{
    const struct pgbouncer_end end = {
        .problem = bouncer->problem,
        .connected = conn_is_idle(bouncer->conn),
        .config = bouncer->config,
    };

    if (!end.connected) {
        conn_drop(bouncer->conn);
        bouncer->conn = NULL;
        server_address_renew(&bouncer->address);
    }
    bouncer->ended(bouncer->context, &end);
}

/* PAUSE and RESUME fail if the PgBouncer is in that state already. */
static bool pgbouncer_was_needless(const char *command, const char *problem)
{
    return (strcmp(command, "PAUSE") == 0 && strstr(problem, "already suspended/paused")) ||
           (strcmp(command, "RESUME") == 0 && strstr(problem, "not paused"));
}

static void pgbouncer_read_config(struct pgbouncer *bouncer, const PGresult *rows)
{
    bool loaded = true;

    for (int row = 0; row < PQntuples(rows) && PQnfields(rows) >= 2; row++) {
        const char *value = PQgetvalue(rows, row, 1);
        if (strcmp(PQgetvalue(rows, row, 0), "conffile") == 0)
            (void)text_copy(bouncer->config, sizeof bouncer->config, value);
        if (strcmp(PQgetvalue(rows, row, 0), "server_login_retry") == 0)
            loaded = strcmp(value, LOGIN_RETRY) != 0;
    }
    if (bouncer->loads && !loaded && !bouncer->problem[0])
        (void)text_print(bouncer->problem, sizeof bouncer->problem, "could not load %s: its log says why",
                         bouncer->config);
}

/* Goes on after an error, so that a PgBouncer with a wrong file is resumed too. */
static void pgbouncer_answered(void *ctx, const struct conn_answer *answer)
{
    struct pgbouncer *bouncer = ctx;
    const char *command = bouncer->commands[bouncer->next++];

    if (answer->problem[0] && !bouncer->problem[0] && !pgbouncer_was_needless(command, answer->problem))
        (void)text_print(bouncer->problem, sizeof bouncer->problem, "%.*s: %s", (int)strcspn(command, " "), command,
                         answer->problem);
    if (answer->rows)
        pgbouncer_read_config(bouncer, answer->rows);
    if (bouncer->next < bouncer->count && conn_is_idle(bouncer->conn))
        pgbouncer_send(bouncer);
    else
        pgbouncer_end(bouncer);
}

static void pgbouncer_send(struct pgbouncer *bouncer)
{
    conn_query(bouncer->conn, bouncer->commands[bouncer->next], bouncer->timeout_ms, pgbouncer_answered, bouncer);
}

static void pgbouncer_begin(struct pgbouncer *bouncer, int64_t timeout_ms)
{
    bouncer->timeout_ms = timeout_ms;
    bouncer->count = bouncer->next = 0;
    bouncer->loads = false;
    bouncer->problem[0] = bouncer->config[0] = '\0';
}

static void pgbouncer_add(struct pgbouncer *bouncer, const char *command)
{
    (void)text_copy(bouncer->commands[bouncer->count++], COMMAND_SIZE, command);
}

void pgbouncer_check(struct pgbouncer *bouncer)
{
    pgbouncer_begin(bouncer, ANSWER_MS);
    pgbouncer_add(bouncer, "SHOW CONFIG");
    pgbouncer_send(bouncer);
}

void pgbouncer_pause(struct pgbouncer *bouncer, int64_t timeout_ms)
{
    pgbouncer_begin(bouncer, timeout_ms);
    pgbouncer_add(bouncer, "PAUSE");
    pgbouncer_send(bouncer);
}

void pgbouncer_lead(struct pgbouncer *bouncer, const char *config)
{
    char set[COMMAND_SIZE];

    pgbouncer_begin(bouncer, ANSWER_MS);
    bouncer->loads = config[0] != '\0';
    if (bouncer->loads) {
        (void)text_copy(set, sizeof set, "SET conffile = '");
        for (const char *at = config; *at; at++)
            (void)text_append(set, sizeof set, *at == '\'' ? "''" : (const char[]){ *at, '\0' });
        (void)text_append(set, sizeof set, "'");
        pgbouncer_add(bouncer, set);
        pgbouncer_add(bouncer, SET_LOGIN_RETRY);
        pgbouncer_add(bouncer, "RELOAD");
        pgbouncer_add(bouncer, "SHOW CONFIG");
    } else {
        pgbouncer_add(bouncer, "RECONNECT");
    }
    pgbouncer_add(bouncer, SET_LOGIN_RETRY);
    pgbouncer_add(bouncer, "RESUME");
    pgbouncer_send(bouncer);
}

static void pgbouncer_opened(void *ctx, const struct conn_answer *answer)
{
    struct pgbouncer *bouncer = ctx;

    (void)text_copy(bouncer->problem, sizeof bouncer->problem, answer->problem);
    pgbouncer_end(bouncer);
}

static void pgbouncer_open(struct pgbouncer *bouncer)
{
    bouncer->opens = false;
    bouncer->conn = conn_open(&bouncer->pool, &bouncer->address.target, CONNECT_MS, pgbouncer_opened, bouncer);
}

static void pgbouncer_resolved(void *ctx)
{
    struct pgbouncer *bouncer = ctx;

    if (bouncer->opens)
        pgbouncer_open(bouncer);
}

void pgbouncer_connect(struct pgbouncer *bouncer)
{
    pgbouncer_begin(bouncer, CONNECT_MS);
    conn_drop(bouncer->conn);
    bouncer->conn = NULL;
    bouncer->opens = true;
    if (!bouncer->address.target.unresolved || !bouncer->address.request)
        pgbouncer_open(bouncer);
}

bool pgbouncer_is_lost(const struct pgbouncer *bouncer)
{
    return conn_is_lost(bouncer->conn);
}

const char *pgbouncer_name(const struct pgbouncer *bouncer)
{
    return bouncer->name;
}

static int pgbouncer_read_address(struct pgbouncer *bouncer, const char *conninfo, const char *passfile,
                                  struct err *err)
{
    struct conninfo_facts facts;

    int failed = conninfo_read(conninfo, &facts, err);
    if (failed)
        return failed;
    if (facts.several)
        return err_set(err, ERR_CONFIG, "it names several hosts: set pgbouncer once for each of them");
    (void)snprintf(bouncer->name, sizeof bouncer->name, "%s:%s", facts.host[0] ? facts.host : facts.hostaddr,
                   facts.port);
    bouncer->address.pool = &bouncer->pool;
    bouncer->address.resolved = pgbouncer_resolved;
    bouncer->address.ctx = bouncer;
    return server_address_begin(&bouncer->address, conninfo, passfile, err);
}

int pgbouncer_new(struct pgbouncer **ret, uv_loop_t *loop, const char *conninfo, const char *passfile,
                  pgbouncer_ended *ended, void *context, struct err *err)
{
    struct pgbouncer *bouncer = calloc(1, sizeof *bouncer);

    assert(bouncer);
    bouncer->pool = (struct pool){ .loop = loop, .empty = pgbouncer_free };
    bouncer->ended = ended;
    bouncer->context = context;
    int failed = pgbouncer_read_address(bouncer, conninfo, passfile, err);
    if (failed) {
        free(bouncer);
        return failed;
    }
    bouncer->address.target.pgbouncer = true;
    *ret = bouncer;
    return 0;
}

void pgbouncer_close(struct pgbouncer *bouncer)
{
    if (!bouncer)
        return;
    server_address_end(&bouncer->address);
    bouncer->closing = true; /* from here on, the last thing to be closed frees it */
    if (bouncer->pool.alive == 0)
        free(bouncer);
    else
        conn_drop(bouncer->conn);
}
