/* pgbouncer_databases.c - see pgbouncer_databases.h. */
#include "pg/pgbouncer_databases.h"

#include <stdlib.h>

#include "base/text.h"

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
    enum database_state state;
};

/* Versions of PgBouncer differ in their columns. "": it has none of this name. */
static const char *value_of(const PGresult *rows, int row, const char *column)
{
    int number = PQfnumber(rows, column);

    return number < 0 ? "" : PQgetvalue(rows, row, number);
}

static bool is_set(const PGresult *rows, int row, const char *column)
{
    return strcmp(value_of(rows, row, column), "1") == 0;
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
    databases->at = calloc((size_t)PQntuples(rows) + 1, sizeof *databases->at);
    assert(databases->at);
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
            !(primary->hostaddr[0] && database_led_to(database, primary->hostaddr, primary->port)))
            database->state = DATABASE_MOVED;
    }
}

/* PgBouncer closes the others by itself before it would use them. */
bool pgbouncer_databases_find_stuck(struct pgbouncer_databases *databases, const PGresult *rows)
{
    bool found = false;

    for (int row = 0; row < PQntuples(rows); row++) {
        struct pgbouncer_database *database = database_named(databases, value_of(rows, row, "database"));
        const char *state = value_of(rows, row, "state");
        if (database && database->state == DATABASE_MOVED && is_set(rows, row, "close_needed") &&
            (strcmp(state, "active") == 0 || strcmp(state, "tested") == 0)) {
            database->state = DATABASE_STUCK;
            found = true;
        }
    }
    return found;
}

bool pgbouncer_databases_next(struct pgbouncer_databases *databases, bool may_kill, char *ret_command, size_t size)
{
    for (size_t i = 0; i < databases->count; i++) {
        struct pgbouncer_database *database = &databases->at[i];
        bool kills = may_kill && database->state == DATABASE_STUCK;
        if (!kills && database->state != DATABASE_KILLED)
            continue;
        database->state = kills ? DATABASE_KILLED : DATABASE_WELL;
        (void)text_copy(ret_command, size, kills ? "KILL \"" : "RESUME \"");
        for (const char *at = database->name; *at; at++)
            (void)text_append(ret_command, size, *at == '"' ? "\"\"" : (const char[]){ *at, '\0' });
        (void)text_append(ret_command, size, "\"");
        return true;
    }
    return false;
}

void pgbouncer_databases_release(struct pgbouncer_databases *databases)
{
    free(databases->at);
    *databases = (struct pgbouncer_databases){ 0 };
}
