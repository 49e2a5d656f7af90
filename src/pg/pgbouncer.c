/*
 * pgbouncer.c - commands for a PgBouncer. See pgbouncer.h.
 *
 * SET conffile with RELOAD lets a running PgBouncer take another configuration file, on this host or another one.
 * PgBouncer 1.18 reports no error if it cannot load that file. But then it also keeps the mark, which a file would
 * have replaced.
 *
 * After a failed connection to the old primary, PgBouncer lets clients wait for server_login_retry, 15 s by default,
 * before it tries the new one. The mark of core/host/pooler.h is a short value of this setting. When clients are
 * served again, the operator's value comes back, and the settled mark moves to dns_nxdomain_ttl, as one millisecond
 * more. PgBouncer 1.18 does not show whether it is paused: only the answers to PAUSE and RESUME tell.
 *
 * A KILL pauses its database, so it has a mark too: a third value. It counts as the mark of a pause, and whoever finds
 * it also resumes each database that is paused.
 */
#include "pg/pgbouncer.h"

#include <sys/socket.h>

#include "base/memory.h"
#include "base/text.h"
#include "pg/connections/clear_password.h"
#include "pg/connections/conn.h"
#include "pg/connections/conninfo.h"
#include "pg/connections/server_address.h"
#include "pg/pgbouncer_databases.h"
#include "pg/pgbouncer_kill.h"

#define CONNECT_MS 2000
#define ANSWER_MS 2000
#define SHOW_STATE_VERSION 11900
#define COMMANDS_MAX 16
#define SETTLED "0.0625" /* seconds; no file has these values */
#define PAUSING "0.03125"
#define KILLING PGBOUNCER_KILLING
#define SET_KILLING "SET server_login_retry = '" KILLING "'"
#define SET_SETTLED "SET server_login_retry = '" SETTLED "'"
#define SET_PAUSING "SET server_login_retry = '" PAUSING "'"
#define MARK_MS 1                         /* the last digit of dns_nxdomain_ttl */
#define COMMAND_SIZE (2 * PATH_SIZE + 32) /* each character of a path may be a quote */

struct pgbouncer {
    struct pool pool;
    struct server_address address;
    struct conn *conn;
    char name[2 * ADDRESS_SIZE];
    pgbouncer_ended *ended;
    void *context;
    char commands[COMMANDS_MAX][COMMAND_SIZE]; /* of the task that runs */
    uint32_t count, next;
    char sent[COMMAND_SIZE];              /* one of them, or one for a database, which goes before them */
    struct pgbouncer_databases databases; /* as the task has found them */
    struct conninfo_facts primary;        /* to which the task leads */
    struct pgbouncer_kill kill;
    enum pooler_task task;
    char wanted[PATH_SIZE]; /* the configuration file that the task loads; "": none */
    bool awaits_pause;      /* the PAUSE of an earlier mark may still arrive */
    bool awaits_kill;       /* that mark is a KILL's: a database may be paused, now or later */
    bool killing;           /* server_login_retry is KILLING */
    const char *blocked;    /* see struct pgbouncer_end */
    bool resumed;
    bool shared;             /* so_reuseport, over TCP */
    bool hurried;            /* server_login_retry is SETTLED */
    char own_retry[24];      /* the operator's server_login_retry; "": it was never seen */
    int64_t marked_ms;       /* dns_nxdomain_ttl */
    bool shut;               /* max_client_conn is PGBOUNCER_SHUT */
    enum pooler_mark mark;   /* as it was last shown or set */
    int64_t pause_ms;        /* the time limit of PAUSE; no other command gets more */
    char problem[TEXT_SIZE]; /* of the first one that has failed */
    char config[PATH_SIZE];  /* as SHOW CONFIG told it */
    bool opens;              /* a connection, as soon as the address of its host is known */
    bool closing;
};

static bool pgbouncer_send(struct pgbouncer *bouncer);

static void pgbouncer_free(struct pool *pool)
{
    struct pgbouncer *bouncer = (struct pgbouncer *)((char *)pool - offsetof(struct pgbouncer, pool));

    if (bouncer->closing)
        free(bouncer);
}

static void pgbouncer_end(struct pgbouncer *bouncer)
{
    char warning[TEXT_SIZE] = "";
    const struct pgbouncer_end end = {
        .problem = bouncer->problem,
        .warning = warning,
        .connected = conn_is_idle(bouncer->conn),
        .config = bouncer->config,
        .mark = bouncer->mark,
        .shared = bouncer->shared,
        .hurried = bouncer->hurried && bouncer->own_retry[0],
        .resumed = bouncer->resumed,
        .shut = bouncer->task == POOLER_CHECK && bouncer->shut,
        .blocked = bouncer->blocked,
    };

    if (bouncer->databases.spared[0])
        (void)text_print(warning, sizeof warning,
                         "clients of the database %s wait for a former primary, and KILL could crash this version: "
                         "restart PgBouncer to free them, and upgrade it to 1.26.2 or later",
                         bouncer->databases.spared);
    pgbouncer_databases_release(&bouncer->databases);
    if (!end.connected) {
        conn_drop(bouncer->conn);
        bouncer->conn = NULL;
        server_address_renew(&bouncer->address);
    }
    bouncer->ended(bouncer->context, &end);
}

static bool pgbouncer_is_verb(const char *command, const char *verb)
{
    return strncmp(command, verb, strlen(verb)) == 0;
}

/* PAUSE and RESUME fail if the PgBouncer is in that state already. KILL fails during an operator's pause. */
static bool pgbouncer_was_needless(const char *command, const char *problem)
{
    if (pgbouncer_is_verb(command, "PAUSE") || pgbouncer_is_verb(command, "KILL"))
        return strstr(problem, "already suspended/paused") || strstr(problem, "already paused"); /* from 1.26 on */
    return pgbouncer_is_verb(command, "RESUME") && strstr(problem, "not paused");
}

static void pgbouncer_read_config(struct pgbouncer *bouncer, const PGresult *rows)
{
    const char *retry = pgbouncer_find_setting(rows, "server_login_retry");
    const char *marked = pgbouncer_find_setting(rows, "dns_nxdomain_ttl");

    (void)text_copy(bouncer->config, sizeof bouncer->config, pgbouncer_find_setting(rows, "conffile"));
    bouncer->shared =
        bouncer->address.target.hostaddr[0] && strcmp(pgbouncer_find_setting(rows, "so_reuseport"), "1") == 0;
    bouncer->marked_ms = (int64_t)(strtod(marked, NULL) * 1000 + 0.5);
    bouncer->shut = strcmp(pgbouncer_find_setting(rows, "max_client_conn"), PGBOUNCER_SHUT) == 0;
    bouncer->hurried = strcmp(retry, SETTLED) == 0;
    bouncer->killing = strcmp(retry, KILLING) == 0;
    bouncer->mark = strcmp(retry, PAUSING) == 0 || bouncer->killing          ? POOLER_MARK_PAUSING
                    : bouncer->hurried || bouncer->marked_ms % 10 == MARK_MS ? POOLER_MARK_SETTLED
                                                                             : POOLER_MARK_NONE;
    if (!bouncer->hurried && bouncer->mark != POOLER_MARK_PAUSING && !retry[strspn(retry, "0123456789.")])
        (void)text_copy(bouncer->own_retry, sizeof bouncer->own_retry, retry);
}

static void pgbouncer_add(struct pgbouncer *bouncer, const char *command)
{
    assert(bouncer->count < COMMANDS_MAX);
    (void)text_copy(bouncer->commands[bouncer->count++], COMMAND_SIZE, command);
}

static const char *pgbouncer_pausing_mark(const struct pgbouncer *bouncer)
{
    return bouncer->awaits_kill ? SET_KILLING : SET_PAUSING;
}

/* The commands that lead it to the primary. They depend on the mark that it has. */
static void pgbouncer_plan_lead(struct pgbouncer *bouncer)
{
    bool resumes = bouncer->mark != POOLER_MARK_SETTLED; /* otherwise a pause is an operator's */
    const char *set_mark = resumes ? pgbouncer_pausing_mark(bouncer) : SET_SETTLED;
    bool may_kill = bouncer->wanted[0] && strcmp(bouncer->wanted, bouncer->config) != 0;
    char set[COMMAND_SIZE];

    if (may_kill || bouncer->awaits_kill)
        pgbouncer_add(bouncer, "SHOW DATABASES");
    if (bouncer->wanted[0]) {
        (void)text_copy(set, sizeof set, "SET conffile = '");
        for (const char *at = bouncer->wanted; *at; at++)
            (void)text_append(set, sizeof set, *at == '\'' ? "''" : (const char[]){ *at, '\0' });
        (void)text_append(set, sizeof set, "'");
        pgbouncer_add(bouncer, set);
        pgbouncer_add(bouncer, set_mark);
        pgbouncer_add(bouncer, "RELOAD");
        pgbouncer_add(bouncer, "SHOW CONFIG");
    } else {
        pgbouncer_add(bouncer, "RECONNECT");
    }
    pgbouncer_add(bouncer, set_mark);
    if (resumes)
        pgbouncer_add(bouncer, "RESUME");
    if (may_kill) {
        pgbouncer_add(bouncer, "SHOW DATABASES");
        pgbouncer_add(bouncer, "SHOW VERSION");
        pgbouncer_add(bouncer, "SHOW SERVERS");
    }
}

static void pgbouncer_plan_restore(struct pgbouncer *bouncer)
{
    int64_t marked_ms = bouncer->marked_ms / 10 * 10 + MARK_MS;
    char set[COMMAND_SIZE];

    (void)text_print(set, sizeof set, "SET dns_nxdomain_ttl = '%" PRId64 ".%03" PRId64 "'", marked_ms / 1000,
                     marked_ms % 1000);
    pgbouncer_add(bouncer, set);
    (void)text_print(set, sizeof set, "SET server_login_retry = '%s'", bouncer->own_retry);
    pgbouncer_add(bouncer, set);
}

/* The first command of a task has shown the mark. */
static void pgbouncer_plan(struct pgbouncer *bouncer)
{
    bouncer->awaits_pause = bouncer->mark == POOLER_MARK_PAUSING;
    bouncer->awaits_kill = bouncer->killing;
    if (bouncer->task == POOLER_LEAD) {
        pgbouncer_plan_lead(bouncer);
    } else if (bouncer->task == POOLER_PAUSE) {
        pgbouncer_add(bouncer, pgbouncer_pausing_mark(bouncer));
        pgbouncer_add(bouncer, "PAUSE");
    } else if (bouncer->task == POOLER_RESTORE && bouncer->hurried) {
        pgbouncer_plan_restore(bouncer);
    } else if (bouncer->task == POOLER_CHECK) {
        if (bouncer->databases.spared[0])
            pgbouncer_add(bouncer, "SHOW SERVERS");
        pgbouncer_add(bouncer, "SHOW DATABASES");
        pgbouncer_add(bouncer, "SHOW POOLS");
        if (conn_version(bouncer->conn) >= SHOW_STATE_VERSION)
            pgbouncer_add(bouncer, "SHOW STATE");
    }
}

/* Returns false for a command that is not about the databases. */
static bool pgbouncer_take_databases(struct pgbouncer *bouncer, const char *command, const PGresult *rows,
                                     bool needless)
{
    if (strcmp(command, "SHOW DATABASES") == 0 && !bouncer->databases.at) {
        pgbouncer_databases_read(&bouncer->databases, rows, bouncer->awaits_kill);
    } else if (strcmp(command, "SHOW DATABASES") == 0) {
        pgbouncer_databases_compare(&bouncer->databases, rows, &bouncer->primary);
    } else if (strcmp(command, "SHOW VERSION") == 0) {
        pgbouncer_databases_take_version(&bouncer->databases, rows);
    } else if (strcmp(command, "SHOW SERVERS") == 0) {
        /* If the task has not settled the mark by now, a pause may still arrive. */
        bool settles = bouncer->mark == POOLER_MARK_SETTLED || bouncer->next < bouncer->count;
        if (pgbouncer_databases_find_stuck(&bouncer->databases, rows)) {
            pgbouncer_add(bouncer, SET_KILLING);
            pgbouncer_add(bouncer, settles ? SET_SETTLED : pgbouncer_pausing_mark(bouncer));
        }
    } else if (pgbouncer_is_verb(command, "RESUME \"")) {
        if (bouncer->awaits_kill && !needless)
            bouncer->awaits_kill = bouncer->awaits_pause = false;
    } else {
        return pgbouncer_is_verb(command, "KILL");
    }
    return true;
}

static void pgbouncer_tell_unloaded(struct pgbouncer *bouncer)
{
    (void)text_print(bouncer->problem, sizeof bouncer->problem, "could not load %s: its log says why", bouncer->wanted);
}

/* Takes note of a command that was carried out, or was needless. */
static void pgbouncer_take(struct pgbouncer *bouncer, const char *command, const PGresult *rows, bool needless)
{
    bool resume = strcmp(command, "RESUME") == 0;

    if (bouncer->task == POOLER_CHECK && strcmp(command, "SHOW CONFIG") != 0 && strcmp(command, "SHOW SERVERS") != 0) {
        bouncer->blocked = bouncer->blocked ? bouncer->blocked : pgbouncer_rows_block(command, rows);
        return;
    }
    if (pgbouncer_take_databases(bouncer, command, rows, needless))
        return;
    if (strcmp(command, "SHOW CONFIG") == 0) {
        pgbouncer_read_config(bouncer, rows);
        if (bouncer->next == 1)
            pgbouncer_plan(bouncer);
        else if ((bouncer->hurried || bouncer->mark == POOLER_MARK_PAUSING) && !bouncer->problem[0])
            pgbouncer_tell_unloaded(bouncer);
    } else if (strcmp(command, SET_PAUSING) == 0 || strcmp(command, SET_SETTLED) == 0 ||
               strcmp(command, SET_KILLING) == 0) {
        bouncer->mark = strcmp(command, SET_SETTLED) == 0 ? POOLER_MARK_SETTLED : POOLER_MARK_PAUSING;
        bouncer->killing = strcmp(command, SET_KILLING) == 0;
    } else if (resume && !needless) {
        bouncer->resumed = true;
        pgbouncer_add(bouncer, SET_SETTLED);
    } else if (needless && !bouncer->awaits_pause) {
        /* There was no pause to end, or an operator had paused it. */
        pgbouncer_add(bouncer, SET_SETTLED);
    }
}

/* Goes on after an error, so that a PgBouncer with a wrong file is resumed too. */
static void pgbouncer_answered(void *ctx, const struct conn_answer *answer)
{
    struct pgbouncer *bouncer = ctx;
    const char *command = bouncer->sent;
    bool needless = pgbouncer_was_needless(command, answer->problem);

    if (!answer->problem[0] || needless)
        pgbouncer_take(bouncer, command, answer->rows, needless);
    else if (!bouncer->problem[0] && strstr(answer->problem, "RELOAD failed")) /* from 1.25 on */
        pgbouncer_tell_unloaded(bouncer);
    else if (!bouncer->problem[0])
        (void)text_print(bouncer->problem, sizeof bouncer->problem, "%.*s: %s", (int)strcspn(command, " "), command,
                         answer->problem);
    if (!conn_is_idle(bouncer->conn) || !pgbouncer_send(bouncer))
        pgbouncer_end(bouncer);
}

static void pgbouncer_kill_prepared(void *context, enum pgbouncer_kill_end end)
{
    struct pgbouncer *bouncer = context;

    if (end == PGBOUNCER_KILL_SAFE) {
        conn_query(bouncer->conn, bouncer->sent, ANSWER_MS, pgbouncer_answered, bouncer);
        return;
    }
    (void)text_copy(bouncer->databases.spared, sizeof bouncer->databases.spared, bouncer->kill.database);
    if (end == PGBOUNCER_KILL_PAUSE_LATE) { /* the mark stays, and no other database is paused */
        bouncer->awaits_kill = bouncer->awaits_pause = true;
        bouncer->killing = false;
        bouncer->count = bouncer->next;
    }
    if (!conn_is_idle(bouncer->conn))
        (void)text_copy(bouncer->problem, sizeof bouncer->problem, "it did not answer before a KILL");
    if (!conn_is_idle(bouncer->conn) || !pgbouncer_send(bouncer))
        pgbouncer_end(bouncer);
}

/* Returns false if the task has no command left. */
static bool pgbouncer_send(struct pgbouncer *bouncer)
{
    char *command = bouncer->sent;

    if (bouncer->kill.shut) {
        bouncer->kill.shut = false;
        (void)text_print(command, COMMAND_SIZE, "SET max_client_conn = '%ld'",
                         strtol(bouncer->kill.own_limit, NULL, 10));
        conn_query(bouncer->conn, command, ANSWER_MS, pgbouncer_answered, bouncer);
        return true;
    }
    const char *database = pgbouncer_databases_next(&bouncer->databases, bouncer->killing, command, COMMAND_SIZE);
    if (database && pgbouncer_is_verb(command, "KILL") && !bouncer->databases.kill_is_safe) {
        bouncer->kill = (struct pgbouncer_kill){ .pool = &bouncer->pool,
                                                 .target = &bouncer->address.target,
                                                 .console = bouncer->conn,
                                                 .database = database,
                                                 .minds_cancels = !bouncer->databases.survives_cancels,
                                                 .ended = pgbouncer_kill_prepared,
                                                 .context = bouncer };
        pgbouncer_kill_prepare(&bouncer->kill);
        return true;
    }
    if (!database) {
        if (bouncer->next == bouncer->count)
            return false;
        (void)text_copy(command, COMMAND_SIZE, bouncer->commands[bouncer->next++]);
    }
    bool as_pause = bouncer->task == POOLER_PAUSE && (strcmp(command, "PAUSE") == 0 || bouncer->pause_ms < ANSWER_MS);

    conn_query(bouncer->conn, command, as_pause ? bouncer->pause_ms : ANSWER_MS, pgbouncer_answered, bouncer);
    return true;
}

static void pgbouncer_begin(struct pgbouncer *bouncer, enum pooler_task task)
{
    bouncer->task = task;
    bouncer->count = bouncer->next = 0;
    bouncer->resumed = bouncer->shut = bouncer->kill.shut = false;
    bouncer->blocked = NULL;
    bouncer->problem[0] = bouncer->config[0] = '\0';
}

static void pgbouncer_run(struct pgbouncer *bouncer, enum pooler_task task, const char *command)
{
    pgbouncer_begin(bouncer, task);
    if (task == POOLER_RESUME && bouncer->awaits_kill)
        pgbouncer_add(bouncer, "SHOW DATABASES");
    pgbouncer_add(bouncer, command);
    (void)pgbouncer_send(bouncer);
}

void pgbouncer_check(struct pgbouncer *bouncer)
{
    pgbouncer_run(bouncer, POOLER_CHECK, "SHOW CONFIG");
}

void pgbouncer_restore(struct pgbouncer *bouncer)
{
    pgbouncer_run(bouncer, POOLER_RESTORE, "SHOW CONFIG");
}

void pgbouncer_pause(struct pgbouncer *bouncer, int64_t timeout_ms)
{
    bouncer->pause_ms = timeout_ms;
    pgbouncer_run(bouncer, POOLER_PAUSE, "SHOW CONFIG");
}

void pgbouncer_lead(struct pgbouncer *bouncer, const char *config, const char *primary)
{
    if (conninfo_read(primary, &bouncer->primary, NULL) < 0)
        bouncer->primary = (struct conninfo_facts){ 0 };
    (void)text_copy(bouncer->wanted, sizeof bouncer->wanted, config);
    pgbouncer_run(bouncer, POOLER_LEAD, "SHOW CONFIG");
}

void pgbouncer_resume(struct pgbouncer *bouncer, bool settle)
{
    bouncer->awaits_pause = !settle;
    pgbouncer_run(bouncer, POOLER_RESUME, "RESUME");
}

static void pgbouncer_opened(void *ctx, const struct conn_answer *answer)
{
    struct pgbouncer *bouncer = ctx;
    /* A reset instead of a close: otherwise the kernel would go on sending a command that was given up. */
    const struct linger reset = { .l_onoff = 1, .l_linger = 0 };

    if (conn_is_idle(bouncer->conn))
        (void)setsockopt(PQsocket(conn_pq(bouncer->conn)), SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
    (void)text_copy(bouncer->problem, sizeof bouncer->problem, answer->problem);
    if (answer->login == LOGIN_HANGS || strstr(answer->problem, "Connection refused"))
        bouncer->blocked = "it accepts no connections: start or restart it";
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
    pgbouncer_begin(bouncer, POOLER_CONNECT);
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
    (void)text_print(bouncer->name, sizeof bouncer->name, "%s:%s", facts.host[0] ? facts.host : facts.hostaddr,
                     facts.port);
    bouncer->address.pool = &bouncer->pool;
    bouncer->address.resolved = pgbouncer_resolved;
    bouncer->address.ctx = bouncer;
    return server_address_begin(&bouncer->address, conninfo, passfile, err);
}

int pgbouncer_new(struct pgbouncer **ret, uv_loop_t *loop, const char *conninfo, const char *passfile,
                  pgbouncer_ended *ended, void *context, struct err *err)
{
    struct pgbouncer *bouncer = memory_new(sizeof *bouncer);

    bouncer->pool = (struct pool){ .loop = loop, .empty = pgbouncer_free };
    bouncer->ended = ended;
    bouncer->context = context;
    int failed = pgbouncer_read_address(bouncer, conninfo, passfile, err);
    if (failed) {
        free(bouncer);
        return failed;
    }
    bouncer->address.target.pgbouncer = true;
    bouncer->address.target.bars_clear_password = clear_password_is_barred(conninfo);
    *ret = bouncer;
    return 0;
}

void pgbouncer_close(struct pgbouncer *bouncer)
{
    if (!bouncer)
        return;
    server_address_end(&bouncer->address);
    pgbouncer_kill_drop(&bouncer->kill);
    pgbouncer_databases_release(&bouncer->databases);
    bouncer->closing = true; /* from here on, the last thing to be closed frees it */
    if (bouncer->pool.alive == 0)
        free(bouncer);
    else
        conn_drop(bouncer->conn);
}
