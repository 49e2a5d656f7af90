/*
 * inspect.c - what cannot be used in the copy, although its recovery has gone well: databases, tables without their
 * files, unlogged tables, and prepared transactions.
 *
 * A standby does not list prepared transactions. So they are noted as their records go by, and it is asked for each.
 */
#include <fcntl.h>
#include <stdlib.h>

#include "base/file.h"
#include "base/text_list.h"
#include "pg/files/formats.h"
#include "worker/restore/recovery.h"

#define PREPARED_LIST_SIZE (2 * TEXT_SIZE - NAME_SIZE) /* holds the longest name, with its quotes doubled */
#define PREPARED_MAX 262143                            /* as in PostgreSQL */
#define INVALID_LIMIT "-2"                             /* datconnlimit, once DROP DATABASE has begun */

#define DATABASES_SQL "SELECT datname, datconnlimit FROM pg_database WHERE datallowconn ORDER BY 1"
#define TABLES_SQL                                                                                                     \
    "SELECT oid::regclass::text, relpersistence = 'u' FROM pg_class WHERE CASE relpersistence WHEN 'u' THEN relkind "  \
    "= 'r'"                                                                                                            \
    " WHEN 'p' THEN CASE WHEN relkind IN ('r', 'i', 't', 'm', 'S')"                                                    \
    " THEN (pg_stat_file(pg_relation_filepath(oid), true)).size IS NULL END END ORDER BY 1"
#define OLDEST_SQL "SELECT txid_snapshot_xmin(txid_current_snapshot())"

struct prepared {
    struct lsn at; /* 0: it is from before the backup */
    uint32_t xid;
    char name[PREPARED_BYTES - PREPARED_NAME(15)]; /* "": it is not known */
};

struct prepared_list {
    PGconn *session;
    uint64_t oldest;
    struct buf xids; /* that it has */
    char text[PREPARED_LIST_SIZE];
};

static struct prepared inspect_read_prepared(const struct restore *restore, struct lsn at, const uint8_t *state)
{
    struct prepared prepared = { .at = at, .xid = u32_at(state, PREPARED_XID) };

    memcpy(prepared.name, state + PREPARED_NAME(restore->places.major), sizeof prepared.name);
    if (!memchr(prepared.name, '\0', sizeof prepared.name)) /* it ends in the next segment */
        prepared.name[0] = '\0';
    return prepared;
}

void inspect_note_prepared(const struct restore *restore, struct lsn at, uint32_t xid, const uint8_t *state)
{
    struct prepared prepared = inspect_read_prepared(restore, at, state);

    prepared.xid = xid; /* the state may lie in the next segment */
    (void)file_write(copy_scratch(restore, "prepared").text, &prepared, sizeof prepared, 0600 | FILE_APPEND, NULL);
}

static void inspect_add_prepared(struct prepared_list *list, const struct prepared *prepared)
{
    const int32_t ahead = (int32_t)(prepared->xid - (uint32_t)list->oldest);
    const struct label sql = label_of("SELECT txid_status(%" PRIu64 ")", list->oldest + (uint64_t)ahead);
    char answer[TEXT_SIZE];

    for (size_t at = 0; at < list->xids.length; at += sizeof prepared->xid)
        if (u32_at(list->xids.bytes, at) == prepared->xid)
            return;
    if (ahead < 0 || strcmp(session_ask(list->session, sql.text, answer), "in progress") != 0)
        return;
    buf_put(&list->xids, &prepared->xid, sizeof prepared->xid);
    char *literal = prepared->name[0] ? PQescapeLiteral(list->session, prepared->name, strlen(prepared->name)) : NULL;
    if (literal)
        text_list_add(list->text, sizeof list->text, "%s", literal + (literal[0] == ' '));
    else
        text_list_add(list->text, sizeof list->text, "transaction %" PRIu32, prepared->xid);
    PQfreemem(literal);
}

void inspect_prepared(struct restore *restore, PGconn *session)
{
    FILE *file = fopen(copy_scratch(restore, "prepared").text, "re");
    char answer[TEXT_SIZE];
    struct prepared_list list = { .session = session,
                                  .oldest = strtoull(session_ask(session, OLDEST_SQL, answer), NULL, 10),
                                  .xids.max = PREPARED_MAX * sizeof(uint32_t) };
    struct prepared prepared;

    /* These come first, because their names are whole. */
    for (AUTO(folder) states = folder_of(path_of("%s/pg_twophase", restore->places.data.text).text);
         folder_next(&states);) {
        char state[PREPARED_BYTES + 1] = "";
        (void)file_read_start(AT_FDCWD, states.path.text, state, sizeof state);
        prepared = inspect_read_prepared(restore, (struct lsn){ 0 }, (const uint8_t *)state);
        inspect_add_prepared(&list, &prepared);
    }
    while (file && fread(&prepared, sizeof prepared, 1, file) == 1)
        if (prepared.at.at < restore->copy.base.lsn.at)
            inspect_add_prepared(&list, &prepared);
    if (file)
        (void)fclose(file);
    buf_release(&list.xids);
    if (list.text[0])
        work_note(restore->work,
                  CHANGE_WARNING "these transactions are prepared at the target, and hold their locks: %s. After "
                                 "--commit, end each in pg_prepared_xacts by COMMIT PREPARED or ROLLBACK PREPARED.",
                  list.text);
}

/* Adds its unlogged tables to the list. */
static int inspect_database(const struct work *work, const char *conninfo, const char *name, char *unlogged,
                            struct err *err)
{
    AUTO_CONNECTION session = session_of_copy(work, conninfo, name, err);
    AUTO_ROWS rows = session ? client_query(session, TABLES_SQL, 0, NULL, "its catalog cannot be read", err) : NULL;

    if (!rows)
        return err_wrap(err, "database %s cannot be used", name);
    char missing[2 * NAME_SIZE + TEXT_LIST_END_SIZE] = "";
    for (int i = 0; i < PQntuples(rows); i++) {
        if (PQgetvalue(rows, i, 1)[0] == 't')
            text_list_add(unlogged, TEXT_SIZE, "%s in %s", PQgetvalue(rows, i, 0), name);
        else
            text_list_add(missing, sizeof missing, "%s", PQgetvalue(rows, i, 0));
    }
    return missing[0] ? err_set(err, ERR_CORRUPT, "database %s lacks the files of %s", name, missing) : 0;
}

int inspect_databases(struct restore *restore, struct err *err)
{
    char conninfo[CONNINFO_SIZE];

    work_progress("checking the databases of the copy");
    if (candidate_conninfo(restore->work, &restore->places, conninfo, err) < 0)
        return -ERR_DB_QUERY;
    AUTO_CONNECTION session = session_of_copy(restore->work, conninfo, NULL, err);
    AUTO_ROWS rows = session ? client_query(session, DATABASES_SQL, 0, NULL, "the copy lists no databases", err) : NULL;
    char unlogged[TEXT_SIZE] = "";
    int failed = rows ? 0 : -ERR_DB_QUERY;

    for (int i = 0; i < PQntuples(rows); i++) {
        struct err later = { 0 };
        const char *name = PQgetvalue(rows, i, 0);
        if (strcmp(PQgetvalue(rows, i, 1), INVALID_LIMIT) == 0)
            work_note(restore->work,
                      CHANGE_WARNING "database %s is being dropped at the target, and cannot be used. To keep it, name "
                                     "an earlier target.",
                      name);
        else if (!failed)
            failed = inspect_database(restore->work, conninfo, name, unlogged, err);
        else if (inspect_database(restore->work, conninfo, name, unlogged, &later) < 0)
            work_note(restore->work, CHANGE_WARNING "%s", later.text);
    }
    if (unlogged[0])
        work_note(restore->work, CHANGE_WARNING "these tables are unlogged, so a restore leaves them empty: %s.",
                  unlogged);
    return failed;
}
