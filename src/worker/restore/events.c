/*
 * events.c - takes repmgr.events over a restore. The log remembers only its newest events, and the table would go back
 * with the data. The rows wait in a file of the candidate, so that each node has them.
 */
#include "base/file.h"
#include "pg/files/data_directory.h"
#include "worker/restore/parts.h"

#define EVENTS_FILE "repmgr-events.json"
#define EVENTS_BYTES_MAX ((size_t)1 << 28)

#define READ_SQL "SELECT json_agg(e) FROM (SELECT * FROM repmgr.events ORDER BY event_timestamp DESC LIMIT 100000) AS e"
/* raftmgrd adds the newest ones too, unless it finds them. */
#define LOCK_SQL "BEGIN; LOCK TABLE repmgr.events IN EXCLUSIVE MODE"
#define ADD_SQL                                                                                                        \
    "INSERT INTO repmgr.events SELECT * FROM json_populate_recordset(NULL::repmgr.events, $1::json)"                   \
    " EXCEPT SELECT * FROM repmgr.events"

int events_keep(const struct restore *restore, struct err *err)
{
    const struct work *work = restore->work;
    const struct path path = path_of("%s/" EVENTS_FILE, restore->places.data.text);
    AUTO_CONNECTION primary = work->order.primary[0] ? session_of_role(work, work->order.primary, NULL) : NULL;
    AUTO_ROWS rows = primary ? PQexec(primary, READ_SQL) : NULL;

    /* A cluster without its data is restored all the same. */
    if (PQntuples(rows) != 1 || PQgetisnull(rows, 0, 0))
        return file_remove(path.text, err);
    return data_directory_write(restore->places.data.text, path.text, PQgetvalue(rows, 0, 0),
                                (size_t)PQgetlength(rows, 0, 0), err);
}

static int events_add(PGconn *primary, const char *rows, struct err *err)
{
    static const char what[] = "could not bring the events back";
    AUTO_ROWS locked = PQexec(primary, LOCK_SQL);

    if (PQresultStatus(locked) != PGRES_COMMAND_OK)
        return client_set_error(err, ERR_DB_QUERY, what, PQerrorMessage(primary));
    AUTO_ROWS added = client_query(primary, ADD_SQL, 1, &rows, what, err);
    AUTO_ROWS ended = added ? client_query(primary, "COMMIT", 0, NULL, what, err) : NULL;
    return ended ? 0 : -ERR_DB_QUERY;
}

int events_bring_back(const struct work *work, struct err *err)
{
    const struct path path = path_of("%s/" EVENTS_FILE, work->config.data_directory);
    AUTO(buf) rows = { 0 };

    int failed = file_read_text(path.text, EVENTS_BYTES_MAX, &rows, err);
    if (failed < 0)
        return failed == -ERR_NOT_FOUND ? 0 : failed;
    AUTO_CONNECTION primary = session_of_role(work, work->config.conninfo, err);
    failed = primary ? events_add(primary, (const char *)rows.bytes, err) : -ERR_DB_CONN;
    return failed ? err_wrap(err, "remove '%s' to do without the events in it", path.text) : 0;
}

int events_forget(const struct work *work, struct err *err)
{
    return file_remove(path_of("%s/" EVENTS_FILE, work->config.data_directory).text, err);
}
