/* pgbouncer_databases.c - see pgbouncer_databases.h. */
#include "pg/pgbouncer_databases.h"

#include "base/memory.h"
#include "base/text.h"

#define STUCK_S 2
#define CANCELS_SAFE_VERSION 11901
#define KILL_SAFE_VERSION 12602

enum database_state {
    DATABASE_WELL,
    DATABASE_MOVED,  /* the RELOAD has changed its server */
    DATABASE_STUCK,  /* and a connection to the former one is in use */
    DATABASE_KILLED, /* it needs a RESUME */
};

struct pgbouncer_database {
    char name[NAME_SIZE];
    char host[ADDRESS_SIZE]; /* before the RELOAD */
    char port[16];
    bool by_socket; /* after the RELOAD, one of its hosts is a Unix socket */
    enum database_state state;
};

/* Versions of PgBouncer differ in their columns. "": it has none of this name. */
static const char *value_of(const PGresult *rows, int row, const char *column)
{
    int number = PQfnumber(rows, column);

    return number < 0 ? "" : PQgetvalue(rows, row, number);
}

static bool has(const PGresult *rows, int row, const char *column, const char *value)
{
    return strcmp(value_of(rows, row, column), value) == 0;
}

static bool is_set(const PGresult *rows, int row, const char *column)
{
    return has(rows, row, column, "1");
}

bool pgbouncer_rows_have(const PGresult *rows, const char *column, const char *value, const char *other_column,
                         const char *other_value)
{
    for (int row = 0; row < PQntuples(rows); row++)
        if (has(rows, row, column, value) && has(rows, row, other_column, other_value))
            return true;
    return false;
}

const char *pgbouncer_find_setting(const PGresult *rows, const char *name)
{
    for (int row = 0; row < PQntuples(rows) && PQnfields(rows) >= 2; row++)
        if (strcmp(PQgetvalue(rows, row, 0), name) == 0)
            return PQgetvalue(rows, row, 1);
    return "";
}

/* One that waits for its auth_query is closed together with that server connection. */
bool pgbouncer_sockets_log_in(const PGresult *rows, const char *database)
{
    for (int row = 0; row < PQntuples(rows); row++)
        if (has(rows, row, "state", "cl_login") && has(rows, row, "database", database) && has(rows, row, "link", ""))
            return true;
    return false;
}

bool pgbouncer_servers_cancel(const PGresult *rows, const char *database)
{
    return pgbouncer_rows_have(rows, "database", database, "state", "active_cancel") ||
           pgbouncer_rows_have(rows, "database", database, "state", "being_canceled");
}

static long number_of(const PGresult *rows, int row, const char *column)
{
    return strtol(value_of(rows, row, column), NULL, 10);
}

/* A pool that is only busy has connections to its server. A paused one, or one that cannot log in, has none. */
const char *pgbouncer_rows_block(const char *command, const PGresult *rows)
{
    bool pools = strcmp(command, "SHOW POOLS") == 0;
    bool stuck = false;

    if (strcmp(command, "SHOW STATE") == 0)
        return pgbouncer_rows_have(rows, "key", "active", "value", "no") ? "it is paused: run RESUME in its console"
                                                                         : NULL;
    for (int row = 0; row < PQntuples(rows); row++) {
        if (has(rows, row, pools ? "database" : "name", "pgbouncer"))
            continue;
        if (pools ? number_of(rows, row, "sv_active") + number_of(rows, row, "sv_idle") > 0
                  : !is_set(rows, row, "paused") && !is_set(rows, row, "disabled"))
            return NULL;
        stuck = stuck || !pools || number_of(rows, row, "maxwait") >= STUCK_S;
    }
    if (!stuck)
        return NULL;
    return pools ? "its clients wait, and it has no connection to a server: run RESUME in its console, or see its log"
                 : "each database is paused or disabled: run RESUME or ENABLE for them in its console";
}

static struct pgbouncer_database *database_named(const struct pgbouncer_databases *databases, const char *name)
{
    for (size_t i = 0; i < databases->count; i++)
        if (strcmp(databases->at[i].name, name) == 0)
            return &databases->at[i];
    return NULL;
}

static bool database_led_to(const struct pgbouncer_database *database, const char *host, const char *port)
{
    return strcmp(database->host, host) == 0 && strcmp(database->port, port[0] ? port : "5432") == 0;
}

void pgbouncer_databases_read(struct pgbouncer_databases *databases, const PGresult *rows, bool resume)
{
    pgbouncer_databases_release(databases);
    databases->at = memory_new(((size_t)PQntuples(rows) + 1) * sizeof *databases->at);
    for (int row = 0; row < PQntuples(rows); row++) {
        struct pgbouncer_database *database = &databases->at[databases->count++];
        (void)text_copy(database->name, sizeof database->name, value_of(rows, row, "name"));
        (void)text_copy(database->host, sizeof database->host, value_of(rows, row, "host"));
        (void)text_copy(database->port, sizeof database->port, value_of(rows, row, "port"));
        database->state = resume && is_set(rows, row, "paused") ? DATABASE_KILLED : DATABASE_WELL;
    }
}

/* The RESUME after a KILL would end an operator's pause of that database. */
void pgbouncer_databases_compare(struct pgbouncer_databases *databases, const PGresult *rows,
                                 const struct conninfo_facts *primary)
{
    for (int row = 0; row < PQntuples(rows); row++) {
        struct pgbouncer_database *database = database_named(databases, value_of(rows, row, "name"));
        if (database && !is_set(rows, row, "paused") &&
            !database_led_to(database, value_of(rows, row, "host"), value_of(rows, row, "port")) &&
            !database_led_to(database, primary->host, primary->port) &&
            !(primary->hostaddr[0] && database_led_to(database, primary->hostaddr, primary->port))) {
            database->state = DATABASE_MOVED;
            database->by_socket = has(rows, row, "host", "") || strpbrk(value_of(rows, row, "host"), "/@");
        }
    }
}

/* Versions before 1.12 answer with a notice, and have no rows. */
void pgbouncer_databases_take_version(struct pgbouncer_databases *databases, const PGresult *rows)
{
    const char *text = PQntuples(rows) > 0 ? strchr(PQgetvalue(rows, 0, 0), ' ') : NULL;
    long version = 0;

    for (int part = 0; text && part < 3; part++) {
        char *end = NULL;
        version = version * 100 + (*text ? strtol(text + 1, &end, 10) % 100 : 0);
        text = end ? end : text;
    }
    databases->survives_cancels = version >= CANCELS_SAFE_VERSION;
    databases->kill_is_safe = version >= KILL_SAFE_VERSION;
}

/* PgBouncer closes the others by itself before it would use them. */
static bool server_is_stuck(const PGresult *rows, int row)
{
    return is_set(rows, row, "close_needed") &&
           (has(rows, row, "state", "active") || has(rows, row, "state", "tested"));
}

/* The kernel of a frozen host accepts a cancel request, and nobody ever answers it. */
static bool server_holds_cancel(const PGresult *rows, int stuck)
{
    for (int row = 0; row < PQntuples(rows); row++)
        if (has(rows, row, "state", "active_cancel") && has(rows, row, "database", value_of(rows, stuck, "database")) &&
            has(rows, row, "addr", value_of(rows, stuck, "addr")) &&
            has(rows, row, "port", value_of(rows, stuck, "port")))
            return true;
    return false;
}

bool pgbouncer_databases_find_stuck(struct pgbouncer_databases *databases, const PGresult *rows)
{
    bool found = false;
    bool spared_waits = false;

    for (int row = 0; row < PQntuples(rows); row++) {
        struct pgbouncer_database *database = database_named(databases, value_of(rows, row, "database"));
        if (!server_is_stuck(rows, row))
            continue;
        if (database && database->state == DATABASE_MOVED) {
            /* A connection to a socket is ready at once, so a pause keeps no cancel request from it. */
            bool spares = !databases->survives_cancels && (database->by_socket || server_holds_cancel(rows, row));
            database->state = spares ? DATABASE_WELL : DATABASE_STUCK;
            found = found || !spares;
            if (spares)
                (void)text_copy(databases->spared, sizeof databases->spared, database->name);
        }
        spared_waits = spared_waits || has(rows, row, "database", databases->spared);
    }
    if (!spared_waits)
        databases->spared[0] = '\0';
    return found;
}

void pgbouncer_database_command(const char *verb, const char *database, char *ret_command, size_t size)
{
    (void)text_print(ret_command, size, "%s \"", verb);
    for (const char *at = database; *at; at++)
        (void)text_append(ret_command, size, *at == '"' ? "\"\"" : (const char[]){ *at, '\0' });
    (void)text_append(ret_command, size, "\"");
}

const char *pgbouncer_databases_next(struct pgbouncer_databases *databases, bool may_kill, char *ret_command,
                                     size_t size)
{
    for (size_t i = 0; i < databases->count; i++) {
        struct pgbouncer_database *database = &databases->at[i];
        bool kills = may_kill && database->state == DATABASE_STUCK;
        if (!kills && database->state != DATABASE_KILLED)
            continue;
        database->state = kills ? DATABASE_KILLED : DATABASE_WELL;
        pgbouncer_database_command(kills ? "KILL" : "RESUME", database->name, ret_command, size);
        return database->name;
    }
    return NULL;
}

void pgbouncer_databases_release(struct pgbouncer_databases *databases)
{
    free(databases->at);
    databases->at = NULL;
    databases->count = 0;
    databases->kill_is_safe = databases->survives_cancels = false;
}
