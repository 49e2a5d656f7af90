/*
 * schema.c - makes the repmgr schema equal to the committed state, over a connection of its own. See pg.h, schema.h.
 *
 * A run has up to five parts: the server's role, the objects (once for each connection), the rows, the progress of
 * the standbys, the deletion of old progress. The last three are transactions of their own. No commit waits for a
 * standby (conn.h), and no run waits long for a lock.
 */
#include "pg/repmgr/schema.h"

#include <stdlib.h>

#include "pg/adapter.h"
#include "pg/repmgr/schema_sql.h"
#include "pg/status/health.h"

#define CONNECT_MS 5000
#define QUERY_MS 15000

static void schema_close(struct schema_run *run)
{
    conn_drop(run->conn);
    run->conn = NULL;
    run->made = false;
}

static void schema_finish(struct pg *pg, int code, const char *text)
{
    struct schema_run *run = &pg->schema;

    free(run->schema);
    run->schema = NULL;
    run->running = false;
    test_commits_beside(&pg->probe.commits, false);
    if (!pg->closing && pg->probe.conn)
        health_test_commit(&pg->probe); /* the next one needs it, to see the commits of clients between them */
    if (!pg->closing && pg->callbacks.schema_done)
        pg->callbacks.schema_done(pg->callbacks.ctx, code, text);
}

static void schema_fail(struct pg *pg, enum err_code code, const char *text)
{
    schema_close(&pg->schema);
    schema_finish(pg, -(int)code, text);
}

/* A failure harms no other table. The next run tries again. */
static void schema_trimmed(void *ctx, const struct conn_answer *answer)
{
    struct pg *pg = ctx;

    if (answer->problem[0])
        schema_close(&pg->schema);
    schema_finish(pg, 0, answer->problem);
}

static void schema_progress_stored(void *ctx, const struct conn_answer *answer)
{
    struct pg *pg = ctx;
    AUTO(buf) sql = { .max = SCHEMA_SQL_MAX };

    if (answer->problem[0] || pg->schema.schema->progress_days == 0) {
        schema_trimmed(pg, answer);
        return;
    }
    schema_sql_trim(pg->schema.schema, &sql);
    conn_query(pg->schema.conn, (const char *)sql.bytes, QUERY_MS, schema_trimmed, pg);
}

static void schema_stored(void *ctx, const struct conn_answer *answer)
{
    struct pg *pg = ctx;
    AUTO(buf) sql = { .max = SCHEMA_SQL_MAX };

    if (answer->problem[0]) {
        schema_fail(pg, ERR_DB_QUERY, answer->problem);
    } else if (pg->schema.schema->progress_count == 0) {
        schema_finish(pg, 0, "");
    } else {
        schema_sql_progress(pg->schema.schema, &sql);
        conn_query(pg->schema.conn, (const char *)sql.bytes, QUERY_MS, schema_progress_stored, pg);
    }
}

static void schema_store(struct pg *pg)
{
    AUTO(buf) sql = { .max = SCHEMA_SQL_MAX };

    schema_sql(conn_pq(pg->schema.conn), pg->schema.schema, &sql);
    if (sql.failed)
        schema_fail(pg, ERR_TOO_BIG, "the committed state is too large for one query");
    else
        conn_query(pg->schema.conn, (const char *)sql.bytes, QUERY_MS, schema_stored, pg);
}

static void schema_made(void *ctx, const struct conn_answer *answer)
{
    struct pg *pg = ctx;

    if (answer->problem[0]) {
        schema_fail(pg, ERR_DB_QUERY, answer->problem);
        return;
    }
    pg->schema.made = true;
    schema_store(pg);
}

static void schema_make_missing(void *ctx, const struct conn_answer *answer)
{
    struct pg *pg = ctx;
    AUTO(buf) sql = { .max = SCHEMA_SQL_MAX };

    if (!answer->problem[0])
        schema_objects_sql(answer->rows, &sql);
    if (sql.length > 1)
        conn_query(pg->schema.conn, (const char *)sql.bytes, QUERY_MS, schema_made, pg);
    else
        schema_made(pg, answer);
}

static void schema_make(struct pg *pg)
{
    AUTO(buf) sql = { .max = SCHEMA_SQL_MAX };

    schema_objects_question(&sql);
    conn_query(pg->schema.conn, (const char *)sql.bytes, QUERY_MS, schema_make_missing, pg);
}

#define ROLE_SQL                                                                                                       \
    "SELECT pg_is_in_recovery(), CASE WHEN EXISTS (SELECT FROM pg_extension WHERE extname = 'repmgr') THEN "           \
    "'extension'"                                                                                                      \
    " WHEN to_regnamespace('repmgr') IS NULL THEN 'created' ELSE 'present' END"

static void schema_role_answered(void *ctx, const struct conn_answer *answer)
{
    struct pg *pg = ctx;
    struct schema_run *run = &pg->schema;

    if (answer->problem[0]) {
        schema_fail(pg, ERR_DB_QUERY, answer->problem);
    } else if (PQgetvalue(answer->rows, 0, 0)[0] == 't') {
        schema_fail(pg, ERR_REFUSED, "the server is a standby");
    } else if (!run->made) {
        if (!run->origin[0])
            (void)text_copy(run->origin, sizeof run->origin, PQgetvalue(answer->rows, 0, 1));
        schema_make(pg);
    } else {
        schema_store(pg);
    }
}

const char *pg_schema_origin(const struct pg *pg)
{
    return pg->schema.origin;
}

static void schema_opened(void *ctx, const struct conn_answer *answer)
{
    struct pg *pg = ctx;

    if (answer->problem[0])
        schema_fail(pg, ERR_DB_CONN, answer->problem);
    else
        conn_query(pg->schema.conn, ROLE_SQL, QUERY_MS, schema_role_answered, pg);
}

void pg_schema(struct pg *pg, const struct pg_schema *schema)
{
    static const struct conn_answer open = { .problem = "", .sqlstate = "" };
    struct schema_run *run = &pg->schema;

    assert(!run->running);
    run->schema = malloc(sizeof *run->schema);
    assert(run->schema);
    *run->schema = *schema;
    run->running = true;
    test_commits_beside(&pg->probe.commits, true);
    if (conn_is_idle(run->conn)) {
        schema_opened(pg, &open);
        return;
    }
    schema_close(run);
    server_address_guess(&pg->probe.address);
    struct conn_target target = pg->probe.address.target;
    target.lasting = true;
    run->conn = conn_open(&pg->pool, &target, CONNECT_MS, schema_opened, pg);
}

void pg_schema_rest(struct pg *pg)
{
    if (!pg->schema.running)
        schema_close(&pg->schema);
}

void schema_end(struct pg *pg)
{
    schema_close(&pg->schema);
    free(pg->schema.schema);
    pg->schema.schema = NULL;
}
