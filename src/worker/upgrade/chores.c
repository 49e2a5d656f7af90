/*
 * chores.c - the task CHORES: what pg_upgrade leaves to the operator. Extensions, indexes, statistics.
 *
 * One object that fails keeps no other from its turn. The task names the first such object, and is repeated. A note
 * says what is done, so that a repetition does only the rest.
 */
#include "worker/upgrade/parts.h"

#include <stdlib.h>

#include "base/file.h"
#include "base/state_file.h"
#include "pg/files/generation_file.h"

#define INDEX_COPIES 3 /* the new index, its sort, and its WAL */
#define NOTE_BYTES_MAX (1U << 20)

/* What an interrupted REINDEX CONCURRENTLY leaves is invalid, and has the definition of another index. */
static const char remains_sql[] =
    "SELECT i.indexrelid::regclass, format('DROP INDEX CONCURRENTLY %s', i.indexrelid::regclass) FROM pg_index i"
    " JOIN pg_class c ON c.oid = i.indexrelid WHERE NOT i.indisvalid AND relname ~ '_cc(new|old)[0-9]*$'"
    " AND i.indrelid = (SELECT indrelid FROM pg_index WHERE indexrelid = $1::regclass)"
    " AND NOT EXISTS (SELECT FROM pg_stat_progress_create_index WHERE relid = i.indrelid)";
/* Older extensions come first: others may need them. */
static const char updates_sql[] =
    "SELECT extname, format('ALTER EXTENSION %I UPDATE', extname) FROM pg_extension e"
    " JOIN pg_available_extensions ON name = extname WHERE extversion <> default_version ORDER BY e.oid";
/* Includes partitioned tables, which autovacuum never analyzes. */
#define TABLES_SQL                                                                                                     \
    "SELECT oid::regclass, format('ANALYZE %s', oid::regclass) FROM pg_class c"                                        \
    " WHERE relkind IN ('r', 'm', 'p') AND relpersistence <> 't' AND oid <> 'pg_statistic'::regclass"
#define NEVER_ANALYZED                                                                                                 \
    " AND coalesce(pg_stat_get_last_analyze_time(oid), pg_stat_get_last_autoanalyze_time(oid)) IS NULL"

struct chores {
    struct work *work;
    unsigned old_major;
    struct err first; /* the first object that has failed */
    struct buf note;  /* lines: the change, "analyzed 1" once each table has had its turn, and the rebuilt indexes */
    /* The present pass through the databases: */
    const char *settings, *list, *doing;
    bool unique; /* it rebuilds the unique indexes, and not the others */
};

static void chores_release(struct chores *chores)
{
    buf_release(&chores->note);
}

static struct path chores_note_path(const struct work *work)
{
    return path_of("%s/upgrade-chores", work->home.text);
}

static bool chores_has_noted(const struct chores *chores, const char *line)
{
    return chores->note.length > 0 && strstr((const char *)chores->note.bytes, text_of("%s\n", line).text);
}

static int chores_note(struct chores *chores, const char *line, struct err *err)
{
    chores->note.length -= chores->note.length > 0;
    buf_add(&chores->note, line);
    buf_put(&chores->note, "\n", sizeof "\n");
    if (chores->note.failed)
        return err_set(err, ERR_TOO_BIG, "there are too many indexes to rebuild");
    return state_file_write(chores_note_path(chores->work).text, (const char *)chores->note.bytes, "analyzed", err);
}

static int chores_read_note(struct chores *chores, struct err *err)
{
    const struct path change = text_of("change %" PRIx64, chores->work->order.change);
    AUTO(buf) text = { 0 };

    int failed = state_file_read(chores_note_path(chores->work).text, &text, err);
    if (failed || !strstr((const char *)text.bytes, text_of("%s\n", change.text).text))
        return failed && failed != -ERR_NOT_FOUND ? failed : chores_note(chores, change.text, err);
    buf_put(&chores->note, text.bytes, strcspn((const char *)text.bytes, "#"));
    buf_put_u8(&chores->note, 0);
    return 0;
}

/* False: it has failed. What has been dropped meanwhile is done. */
static bool chores_run(struct chores *chores, PGconn *database, const char *name, const char *statement)
{
    const struct path what = text_of("could not %s %s in database %s", chores->doing, name, PQdb(database));
    AUTO_ROWS done = PQexec(database, statement);
    const char *state = PQresultErrorField(done, PG_DIAG_SQLSTATE);

    if (PQresultStatus(done) == PGRES_COMMAND_OK ||
        (state && strcmp(state, "42P01") == 0 && !PQresultErrorField(done, PG_DIAG_CONTEXT)))
        return true;
    if (!chores->first.code)
        (void)client_set_error(&chores->first, ERR_DB_QUERY, what.text, PQerrorMessage(database));
    return false;
}

/* Each row of the list has a name and a statement. */
static int chores_visit(void *ctx, PGconn *database, struct err *err)
{
    struct chores *chores = ctx;
    AUTO_ROWS rows = client_query(database, chores->list, 0, NULL, "could not list what is left to do", err);

    PQclear(PQexec(database, chores->settings));
    if (PQntuples(rows) > 0)
        work_progress("has to %s %s and %d more in database %s", chores->doing, first_value(rows, 0),
                      PQntuples(rows) - 1, PQdb(database));
    for (int i = 0; i < PQntuples(rows) && PQstatus(database) == CONNECTION_OK; i++)
        (void)chores_run(chores, database, PQgetvalue(rows, i, 0), PQgetvalue(rows, i, 1));
    return rows && PQstatus(database) == CONNECTION_OK ? 0
           : rows                                      ? err_set(err, ERR_DB_CONN, "the primary has ended the session")
                                                       : -ERR_DB_QUERY;
}

static int chores_pass(struct chores *chores, const struct local_login *login, const char *doing, const char *settings,
                       const char *list, struct err *err)
{
    chores->doing = doing;
    chores->settings = settings;
    chores->list = list;
    return login_visit_databases(login, chores_visit, chores, err);
}

static void chores_drop_remains(struct chores *chores, PGconn *database, const char *index)
{
    AUTO_ROWS rows = client_query(database, remains_sql, 1, &index, "", NULL);

    for (int i = 0; i < PQntuples(rows); i++)
        (void)chores_run(chores, database, index, PQgetvalue(rows, i, 1));
}

/* An index that is rebuilt concurrently gets a new OID, which the note has then. */
static int chores_rebuild(struct chores *chores, PGconn *database, const PGresult *rows, int row, struct err *err)
{
    const char *name = PQgetvalue(rows, row, STALE_NAME);

    if (file_room(chores->work->config.data_directory, UINT64_MAX) / INDEX_COPIES <
        strtoull(PQgetvalue(rows, row, STALE_BYTES), NULL, 10)) {
        (void)err_set(
            &chores->first, ERR_NO_SPACE,
            "the index %s in database %s cannot be used until it is rebuilt, and there is no disk space for that", name,
            PQdb(database));
        return 0;
    }
    work_progress("rebuilding the index %s in database %s", name, PQdb(database));
    chores_drop_remains(chores, database, name);
    if (!chores_run(chores, database, name,
                    text_of("REINDEX INDEX %s %s", value_is_true(rows, row, STALE_EXCLUDES) ? "" : "CONCURRENTLY", name)
                        .text)) {
        chores_drop_remains(chores, database, name);
        return 0;
    }
    AUTO_ROWS now = client_query(
        database,
        "SELECT oid || '-' || coalesce(to_regclass($1)::oid, 0) FROM pg_database WHERE datname = current_database()", 1,
        &name, "could not find the new index", err);
    return now ? chores_note(chores, text_of("0 %s", first_value(now, 0)).text, err) : -ERR_DB_QUERY;
}

static int chores_reindex(void *ctx, PGconn *database, struct err *err)
{
    struct chores *chores = ctx;
    AUTO_ROWS rows = stale_list_indexes(database, chores->old_major, chores->work->order.wish.major, err);
    int failed = rows ? 0 : -ERR_DB_QUERY;

    chores->doing = "rebuild the index";
    PQclear(PQexec(database, "SET lock_timeout = 0")); /* it waits for older transactions */
    for (int i = 0; !failed && i < PQntuples(rows); i++)
        if (value_is_true(rows, i, STALE_IS_UNIQUE) == chores->unique &&
            !chores_has_noted(chores, text_of("0 %s", PQgetvalue(rows, i, STALE_KEY)).text))
            failed = chores_rebuild(chores, database, rows, i, err);
    return failed;
}

static int chores_pass_indexes(struct chores *chores, const struct local_login *login, bool unique, struct err *err)
{
    chores->unique = unique;
    return login_visit_databases(login, chores_reindex, chores, err);
}

/* Upserts wait for the unique indexes. Rough statistics are quick, and go only to tables without any. */
int upgrade_chores(struct work *work, struct err *err)
{
    static const char rough[] =
        "SET synchronous_commit = off; SET vacuum_cost_delay = 0; SET default_statistics_target = 10";
    static struct generation_file generation;
    AUTO(chores) chores = { .work = work, .note.max = NOTE_BYTES_MAX };
    struct local_login login;

    int failed = login_find(work, &login, err);
    if (!failed)
        failed = generation_file_read(work->config.state_directory, &generation, err);
    if (!failed)
        failed = chores_read_note(&chores, err);
    chores.old_major = (unsigned)generation.major_before;
    bool analyzed = chores_has_noted(&chores, "analyzed 1");
    if (!failed)
        failed = chores_pass_indexes(&chores, &login, true, err);
    if (!failed && work->order.wish.update_extensions)
        failed = chores_pass(&chores, &login, "update the extension", "", updates_sql, err);
    if (!failed && !analyzed)
        failed = chores_pass(&chores, &login, "analyze", rough,
                             TABLES_SQL NEVER_ANALYZED
                             " AND relkind <> 'p' AND NOT EXISTS (SELECT FROM pg_statistic WHERE starelid = c.oid)",
                             err);
    if (!failed)
        failed = chores_pass_indexes(&chores, &login, false, err);
    if (!failed)
        failed = chores_pass(&chores, &login, "analyze", "SET synchronous_commit = off",
                             analyzed ? TABLES_SQL NEVER_ANALYZED : TABLES_SQL, err);
    if (!failed && !analyzed)
        failed = chores_note(&chores, "analyzed 1", err);
    return failed || !chores.first.code ? failed : err_set(err, chores.first.code, "%s", chores.first.text);
}
