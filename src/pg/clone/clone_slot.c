/*
 * clone_slot.c - the replication slot of a clone: it keeps the WAL that the new standby needs. Blocking. See clone.h.
 *
 * Every standby streams from the primary first, so the slot is there, also if the source is a standby. That standby may
 * have replayed less than the primary keeps. So a copy of it begins only when it has replayed all WAL from before the
 * slot. pg_basebackup gets the WAL of the time of the copy from the source itself, through a slot of its own.
 */
#include <poll.h>

#include "pg/clone/clone_connection.h"

#define DROP_SQL                                                                                                       \
    "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = $1::name AND NOT active"
#define DROP_TRIES 50
#define DROP_PAUSE_MS 100

static int clone_slot_query(const struct clone_options *options, const char *sql, bool *ret_made, struct err *err)
{
    const char *values[] = { options->slot };
    AUTO_CONNECTION connection = clone_connect(options, CLONE_LOGIN_PRIMARY, err);

    if (!connection)
        return -ERR_DB_CONN;
    AUTO_ROWS rows = clone_query(connection, sql, 1, values, err);
    if (!rows)
        return -ERR_DB_QUERY;
    *ret_made = PQntuples(rows) > 0;
    return 0;
}

int clone_slot_create(const struct clone_options *options, bool *ret_made, struct err *err)
{
    /* A slot that was given up keeps no WAL. From PostgreSQL 18 on, no standby can stream from a lost one. */
    int failed = clone_slot_query(options, DROP_SQL " AND (wal_status = 'lost' OR restart_lsn IS NULL)", ret_made, err);

    if (failed)
        return failed;
    return clone_slot_query(options,
                            "SELECT pg_create_physical_replication_slot($1::name, true)"
                            " WHERE $1::name NOT IN (SELECT slot_name FROM pg_replication_slots)",
                            ret_made, err);
}

/* The server may notice late that a client of the slot is gone, so this waits a few seconds. */
int clone_slot_drop(const struct clone_options *options, struct err *err)
{
    bool dropped = false;
    bool there = true;

    for (int i = 0; i < DROP_TRIES; i++) {
        int failed = clone_slot_query(options, DROP_SQL, &dropped, err);
        if (!failed && !dropped)
            failed =
                clone_slot_query(options, "SELECT 1 FROM pg_replication_slots WHERE slot_name = $1::name", &there, err);
        if (failed || dropped || !there)
            return failed;
        (void)poll(NULL, 0, DROP_PAUSE_MS);
    }
    return err_set(err, ERR_REFUSED, "another program still uses it");
}

int clone_slot_covers_source(const struct clone_options *options, bool *ret, struct err *err)
{
    const char *values[] = { options->slot };
    AUTO_CONNECTION primary = clone_connect(options, CLONE_LOGIN_PRIMARY, err);
    AUTO_CONNECTION source = primary ? clone_connect(options, CLONE_LOGIN_USER, err) : NULL;

    if (!source)
        return -ERR_DB_CONN;
    AUTO_ROWS slot = clone_query(
        primary,
        "SELECT coalesce(max(restart_lsn), pg_current_wal_lsn()) FROM pg_replication_slots WHERE slot_name = $1::name",
        1, values, err);
    if (!slot)
        return -ERR_DB_QUERY;
    values[0] = PQgetvalue(slot, 0, 0);
    AUTO_ROWS replayed =
        clone_query(source, "SELECT coalesce(pg_last_wal_replay_lsn() >= $1::pg_lsn, true)", 1, values, err);
    if (!replayed)
        return -ERR_DB_QUERY;
    *ret = PQgetvalue(replayed, 0, 0)[0] == 't';
    return 0;
}

const char *clone_slot_of_source(const struct clone_options *options)
{
    return options->primary_conninfo[0] ? "" : options->slot;
}
