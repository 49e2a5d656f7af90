/* collation_look.c - see collation_look.h. */
#include "pg/collation_look.h"

#include <stdlib.h>
#ifdef __GLIBC__
#include <gnu/libc-version.h>
#endif

#include "base/clock.h"
#include "base/text.h"
#include "pg/adapter.h"
#include "pg/connections/conninfo.h"
#include "pg/connections/postmaster.h"
#include "pg/status/client_errors.h"

#define AT_REST_US INT64_C(60000000)
#define IN_DOUBT_US INT64_C(5000000)
#define REST_FACTOR 50 /* a look into very many databases is repeated less often */
#define QUERY_US INT64_C(5000000)
#define LOOK_US INT64_C(120000000)
#define HOLDS_ELECTION_US INT64_C(10000000)
#define SQL_SIZE 4096
#define DATABASE_COLLATION_VERSION 150000 /* from this version on a database has a provider and a version */

/* In the order of enum catalog_version. */
#define CATALOG_SQL(recorded, actual)                                                                                  \
    "CASE WHEN " recorded " IS NULL THEN 0 WHEN " recorded " = " actual " THEN 1 ELSE 2 END"
#define DATABASES_SQL                                                                                                  \
    "WITH d AS (SELECT oid, datname, datallowconn, datlocprovider AS provider, datcollate::text, datctype::text, "     \
    "v, " CATALOG_SQL("datcollversion",                                                                                \
                      "v") " AS catalog FROM pg_database, pg_database_collation_actual_version(oid) AS v"              \
                           " WHERE datconnlimit <> -2 AND %s) "
#define OLD_DATABASES_SQL                                                                                              \
    "WITH d AS (SELECT oid, datname, datallowconn, 'c'::\"char\" AS provider, datcollate::text, datctype::text"        \
    ", NULL::text AS v, 0 AS catalog FROM pg_database WHERE datconnlimit <> -2 AND %s) "

/* Each locale of the C library has the same version. In ICU, only a tailored one shows the version of the CLDR data. */
#define FACTS_SQL                                                                                                      \
    "SELECT coalesce((SELECT max(v) FROM d WHERE provider = 'c'), (SELECT pg_collation_actual_version(oid)"            \
    " FROM pg_collation WHERE collprovider = 'c' AND collcollate !~* '^(c|posix)([.]|$)' LIMIT 1))"                    \
    ", (SELECT string_agg(pg_collation_actual_version(oid), ' ' ORDER BY collname) FROM pg_collation"                  \
    " WHERE collname IN ('und-x-icu', 'sv-x-icu') AND collnamespace = 'pg_catalog'::regnamespace)"                     \
    ", EXISTS (SELECT FROM d WHERE provider = 'c' AND catalog = 2)"                                                    \
    ", EXISTS (SELECT FROM d WHERE provider = 'i' AND catalog = 2)"                                                    \
    ", pg_snapshot_xmax(pg_current_snapshot())::xid"
enum { FACT_LIBC, FACT_ICU, FACT_LIBC_MISMATCH, FACT_ICU_MISMATCH, FACT_XID };

#define DEFAULTS_SQL "SELECT provider, datcollate, '', catalog, false, false, datname FROM d ORDER BY oid DESC"

/*
 * The collations of keys, and those that the functions of expressions and predicates get. Such a function, like an
 * operator class of an extension, may also depend on the case of characters. pg_get_indexdef() would wait for locks.
 */
#define USES_SQL                                                                                                       \
    ", i AS (SELECT indcollation::oid[] AS keys, indclass::oid[] AS classes, concat(indexprs, indpred) AS tree"        \
    ", true AS is_index, age(c.xmin) BETWEEN 0 AND age('%" PRIu32 "'::xid) AS rebuilt FROM pg_index"                   \
    " JOIN pg_class c ON c.oid = indexrelid WHERE indexrelid >= 16384 AND relkind = 'i' AND relpersistence = 'p'"      \
    " UNION ALL SELECT partcollation::oid[], partclass::oid[], concat(partexprs), false, false"                        \
    " FROM pg_partitioned_table WHERE partstrat = 'r')"                                                                \
    ", u AS (SELECT key, class >= 16384 AS folds, is_index, rebuilt FROM i, unnest(keys, classes) AS k(key, class)"    \
    " UNION SELECT m[2]::oid, true, is_index, rebuilt FROM i"                                                          \
    ", regexp_matches(tree, ':(?:op)?funcid ([0-9]+) [^{}]*:inputcollid ([0-9]+)', 'g') AS m, pg_proc p"               \
    " WHERE p.oid = m[1]::oid AND (p.oid >= 16384"                                                                     \
    " OR proname !~ '^((text|bpchar)(eq|ne|cat|len|like|nlike)|length|left|right|substr(ing)?|md5|jsonb?_.*)$'))"      \
    " SELECT provider, datcollate, CASE WHEN folds THEN datctype END, catalog, is_index, rebuilt FROM u, d"            \
    " WHERE key = 100 UNION ALL SELECT collprovider, collcollate::text, CASE WHEN folds THEN collctype::text "         \
    "END, " CATALOG_SQL(                                                                                               \
        "collversion",                                                                                                 \
        "pg_collation_actual_version(k.oid)") ", is_index, rebuilt FROM u"                                             \
                                              " JOIN pg_collation k ON k.oid = key WHERE collprovider <> 'd'"
enum { USE_PROVIDER, USE_COLLATE, USE_CTYPE, USE_CATALOG, USE_IS_INDEX, USE_IS_REBUILT, USE_DATABASE };

struct look_state {
    struct collation_result result;
    struct collation_result of_unused; /* the defaults of the two databases that initdb has made */
    bool in_doubt;
    char (*databases)[NAME_SIZE];
    int count, next;
    bool as_owner; /* the attempt to connect to the next database is the second one */
};

static struct collation_look *look_of(const struct action *action)
{
    return &((struct pg *)action->ctx)->collation_look;
}

/* which: a condition on pg_database. */
static int look_ask(struct action *action, const char *which, const char *question, answer_fn fn)
{
    char sql[SQL_SIZE];

    if (conn_version(action->conn) < DATABASE_COLLATION_VERSION)
        (void)text_print(sql, sizeof sql, OLD_DATABASES_SQL "%s", which, question);
    else
        (void)text_print(sql, sizeof sql, DATABASES_SQL "%s", which, question);
    return action_query_within(action, sql, QUERY_US, fn);
}

/* A server without any locale cannot name its C library. It is that of this host. */
static const char *look_name_libc(const char *by_server)
{
#ifdef __GLIBC__
    return by_server[0] ? by_server : gnu_get_libc_version();
#else
    return by_server;
#endif
}

static int look_have_facts(struct action *action, const struct conn_answer *answer, struct err *err)
{
    struct collation_look *look = look_of(action);
    struct look_state *state = action->state;
    const PGresult *rows = answer->rows;

    if (!rows)
        return err_set(err, ERR_DB_QUERY, "%s", answer->problem);
    const struct collation_facts facts = {
        .versions = { look_name_libc(PQgetvalue(rows, 0, FACT_LIBC)), PQgetvalue(rows, 0, FACT_ICU) },
        .mismatch = { PQgetvalue(rows, 0, FACT_LIBC_MISMATCH)[0] == 't',
                      PQgetvalue(rows, 0, FACT_ICU_MISMATCH)[0] == 't' },
        .next_xid = (uint32_t)strtoul(PQgetvalue(rows, 0, FACT_XID), NULL, 10),
        .is_primary = look->role == PG_PRIMARY,
        .is_same_start = look->has_facts,
        .follows = look->follows,
    };
    look->has_facts = true;
    state->in_doubt = collations_begin_look(look->collations, &facts);
    return 0;
}

static int look_ask_for_facts(struct action *action, struct err *err)
{
    (void)err;
    return look_ask(action, "datallowconn", FACTS_SQL, look_have_facts);
}

static struct label look_make_name(const char *database)
{
    struct label name = label_of("%s", database);

    database_name_make_plain(name.text);
    return name;
}

/* These are usually empty, and have the host's locale whatever the others use. So only their indexes count. */
static bool look_is_of_initdb(const char *database)
{
    return strcmp(database, "postgres") == 0 || strcmp(database, "template1") == 0;
}

static void look_judge_row(struct action *action, const PGresult *rows, int row, const char *database,
                           struct collation_result *result)
{
    const struct collation_use use = {
        .provider = PQgetvalue(rows, row, USE_PROVIDER)[0],
        .collate = PQgetvalue(rows, row, USE_COLLATE),
        .ctype = PQgetvalue(rows, row, USE_CTYPE),
        .catalog = (enum catalog_version)(PQgetvalue(rows, row, USE_CATALOG)[0] - '0'),
        .is_index = PQgetvalue(rows, row, USE_IS_INDEX)[0] == 't',
        .is_rebuilt = PQgetvalue(rows, row, USE_IS_REBUILT)[0] == 't',
    };

    collations_judge(look_of(action)->collations, &use, look_make_name(database).text, result);
}

static int look_have_defaults(struct action *action, const struct conn_answer *answer, struct err *err)
{
    struct look_state *state = action->state;

    if (!answer->rows)
        return err_set(err, ERR_DB_QUERY, "%s", answer->problem);
    state->count = PQntuples(answer->rows);
    state->databases = calloc((size_t)state->count + 1, sizeof *state->databases);
    assert(state->databases);
    for (int row = 0; row < state->count; row++) {
        (void)text_copy(state->databases[row], NAME_SIZE, PQgetvalue(answer->rows, row, USE_DATABASE));
        look_judge_row(action, answer->rows, row, state->databases[row],
                       look_is_of_initdb(state->databases[row]) ? &state->of_unused : &state->result);
    }
    return 0;
}

static int look_ask_for_defaults(struct action *action, struct err *err)
{
    (void)err;
    return look_ask(action, "datallowconn", DEFAULTS_SQL, look_have_defaults);
}

static int look_enter_database(struct action *action, struct err *err);

/* rows: NULL if the database could not be examined. */
static int look_leave_database(struct action *action, const PGresult *rows)
{
    struct look_state *state = action->state;
    const char *database = state->databases[state->next];

    if (!rows && !state->as_owner) {
        state->as_owner = true;
        return action_later(action, 0, look_enter_database);
    }
    if (!rows && look_is_of_initdb(database) && state->of_unused.standing > state->result.standing)
        state->result = state->of_unused;
    if (!rows)
        collations_miss(look_make_name(database).text, &state->result);
    for (int row = 0; rows && row < PQntuples(rows); row++)
        look_judge_row(action, rows, row, database, &state->result);
    state->next++;
    state->as_owner = false;
    action_note_progress(action);
    return action_later(action, 0, look_enter_database);
}

static int look_have_uses(struct action *action, const struct conn_answer *answer, struct err *err)
{
    (void)err;
    return look_leave_database(action, answer->rows);
}

static int look_ask_for_uses(struct action *action, const struct conn_answer *answer, struct err *err)
{
    char question[SQL_SIZE];

    (void)err;
    if (answer->problem[0])
        return look_leave_database(action, NULL);
    (void)text_print(question, sizeof question, USES_SQL, look_of(action)->collations->since_xid);
    return look_ask(action, "datname = current_database()", question, look_have_uses);
}

/* Returns false if there is no such way into the database. */
static bool look_make_target(const struct action *action, struct conn_target *ret_target)
{
    const struct look_state *state = action->state;
    struct postmaster_file file = { 0 };
    AUTO(buf) conninfo = { .max = CONNINFO_SIZE - 1 };

    if (state->as_owner && (!postmaster_read(action->config->data_directory, &file) || !file.socket_directory[0]))
        return false;
    const struct label port = label_of("%u", file.port);
    const struct conninfo_pair pairs[] = { { "dbname", state->databases[state->next] },
                                           { "host", file.socket_directory },
                                           { "port", port.text } };
    *ret_target = state->as_owner ? (struct conn_target){ 0 } : action->probe->address.target;
    ret_target->lasting = true;
    if (conninfo_change(ret_target->conninfo, pairs, state->as_owner ? ARRAY_LEN(pairs) : 1, &conninfo, NULL) < 0)
        return false;
    (void)snprintf(ret_target->conninfo, sizeof ret_target->conninfo, "%.*s", (int)conninfo.length, conninfo.bytes);
    return true;
}

static int look_enter_database(struct action *action, struct err *err)
{
    const struct look_state *state = action->state;
    struct conn_target target;

    (void)err;
    if (state->next == state->count || collations_are_decided(look_of(action)->collations, &state->result))
        return 0;
    return look_make_target(action, &target) ? action_connect_to(action, &target, look_ask_for_uses)
                                             : look_leave_database(action, NULL);
}

static bool look_is_in_doubt(const struct action *action)
{
    return ((const struct look_state *)action->state)->in_doubt;
}

static int look_conclude(struct action *action, struct err *err)
{
    const struct collation_look *look = look_of(action);
    const struct look_state *state = action->state;

    (void)err;
    /* A server that is shutting down refuses each database, which does not clear what an earlier look has found. */
    if (state->result.standing != COLLATION_UNCHECKED || look->collations->result.standing <= COLLATION_UNCHECKED ||
        (action->probe->status.answering && !action->probe->status.stopping))
        collations_end_look(look->collations, &state->result, look->role == PG_PRIMARY);
    return 0;
}

static void look_release(void *state)
{
    free(((struct look_state *)state)->databases);
}

static const struct step look_steps[] = {
    { "reading files", action_read_ahead, ALWAYS },
    { "connecting", action_connect_once, ALWAYS },
    { "asking for the versions of the libraries", look_ask_for_facts, ALWAYS },
    { "asking for the collations of the databases", look_ask_for_defaults, look_is_in_doubt },
    { "asking for the collations of the indexes", look_enter_database, look_is_in_doubt },
    { "concluding", look_conclude, ALWAYS },
};
static const struct procedure look_procedure = { look_steps, ARRAY_LEN(look_steps), sizeof(struct look_state),
                                                 look_release };

/* After a failure, the earlier result stays. But a node whose libraries are in doubt does not pass for sound. */
static void look_ended(void *ctx, const struct pg_result *result)
{
    struct pg *pg = ctx;
    struct collation_look *look = &pg->collation_look;
    const int64_t now_us = clock_boot_us();
    const int64_t rest_us = (now_us - pg->asides[ASIDE_COLLATIONS].begun_us) * REST_FACTOR;
    const bool in_doubt = collations_are_in_doubt(look->collations);

    if (result->code != 0 && in_doubt && look->collations->result.standing == COLLATION_SOUND &&
        pg->probe.status.answering && !pg->probe.status.stopping)
        collations_miss("all", &look->collations->result);
    look->collations->checked_start_us = look->started_us;
    look->next_at_us = now_us + (result->code != 0                   ? IN_DOUBT_US
                                 : !in_doubt || rest_us > AT_REST_US ? AT_REST_US
                                 : rest_us > IN_DOUBT_US             ? rest_us
                                                                     : IN_DOUBT_US);
    pg_refresh(pg);
}

void pg_look_at_collations(struct pg *pg, struct collations *collations, uint64_t round, bool follows, bool has_news)
{
    struct collation_look *look = &pg->collation_look;
    struct action *task = &pg->asides[ASIDE_COLLATIONS];
    const struct pg_status *status = &pg->probe.status;
    const int64_t now_us = clock_boot_us();

    if (has_news || look->role != status->state || look->started_us != status->postmaster_started_us) {
        action_drop(task);
        *look = (struct collation_look){ .role = status->state, .started_us = status->postmaster_started_us };
    }
    if (task->running && now_us - task->begun_us > HOLDS_ELECTION_US)
        collations->checked_start_us = look->started_us;
    if (task->running || !pg_status_takes_queries(status) || (now_us < look->next_at_us && look->round == round))
        return;
    look->collations = collations;
    look->round = round;
    look->follows = follows;
    (void)pg_begin_aside(pg, ASIDE_COLLATIONS, &look_procedure, LOOK_US, look_ended);
}
