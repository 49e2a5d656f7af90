/*
 * events.c - takes repmgr.events over a restore. The log remembers only its newest events, and the table would go back
 * with the data. The rows wait in a file of the candidate, so that each node has them.
 */
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "pg/files/control.h"
#include "pg/files/data_directory.h"
#include "worker/restore/parts.h"

#define EVENTS_FILE "repmgr-events.json"
#define EVENTS_BYTES_MAX ((size_t)1 << 28)
#define SERVER_STARTS_US (15 * SECOND_US)
#define ASK_EVERY_US 200000
#define UNDEFINED_TABLE "42P01"

#define READ_SQL "SELECT json_agg(e) FROM (SELECT * FROM repmgr.events ORDER BY event_timestamp DESC LIMIT 100000) AS e"
/* raftmgrd adds the newest ones too, unless it finds them. */
#define LOCK_SQL "BEGIN; LOCK TABLE repmgr.events IN EXCLUSIVE MODE"
#define ADD_SQL                                                                                                        \
    "INSERT INTO repmgr.events SELECT * FROM json_populate_recordset(NULL::repmgr.events, $1::json)"                   \
    " EXCEPT SELECT * FROM repmgr.events"

/* NULL: the server does not answer, or does not give the rows. A database without the table has none. */
static PGresult *events_read(const struct work *work, const char *conninfo)
{
    AUTO_CONNECTION server = conninfo[0] ? session_of_role(work, conninfo, NULL) : NULL;
    PGresult *rows = server ? PQexec(server, READ_SQL) : NULL;
    const char *state = PQresultErrorField(rows, PG_DIAG_SQLSTATE);

    if (PQresultStatus(rows) == PGRES_TUPLES_OK || (state && strcmp(state, UNDEFINED_TABLE) == 0))
        return rows;
    PQclear(rows);
    return NULL;
}

/* During a failover this node's own server has them too, once it runs. A cluster without data is restored all the same.
 */
int events_keep(const struct restore *restore, struct err *err)
{
    struct work *work = restore->work;
    const struct path path = path_of("%s/" EVENTS_FILE, restore->places.data.text);
    bool has_data = file_exists(control_path(work->config.data_directory).text);
    int64_t until_us = clock_boot_us() + (has_data ? SERVER_STARTS_US : 0);
    AUTO_ROWS rows = events_read(work, work->order.primary);

    while (!rows && !(rows = events_read(work, work->config.conninfo)) && clock_boot_us() < until_us)
        (void)usleep(ASK_EVERY_US);
    if (!rows)
        work_note(work, "No server has given today's repmgr.events. That table goes back with the data, and gets only "
                        "the newest events again.");
    if (PQntuples(rows) != 1 || PQgetisnull(rows, 0, 0))
        return 0;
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
