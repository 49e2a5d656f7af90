/* clone_source.c - the source's side of a clone: facts, replication connections. Blocking. See clone.h. */
#include <stdlib.h>

#include "core/wal/source.h"
#include "pg/clone/clone_connection.h"

#define TRIES_MAX 8

static uint32_t clone_source_get_number(const PGresult *rows, int column)
{
    return (uint32_t)strtoul(PQgetvalue(rows, 0, column), NULL, 10);
}

static int clone_source_read_server(PGconn *connection, const struct clone_options *options, struct clone_facts *facts,
                                    struct err *err)
{
    static const char sql[] =
        "SELECT pg_is_in_recovery(), (SELECT sum(pg_database_size(oid)) FROM pg_database WHERE datallowconn)"
        ", current_setting('wal_level'), current_setting('data_checksums'), current_setting('wal_log_hints')"
        ", current_setting('max_wal_senders'), (SELECT count(*) FROM pg_stat_replication"
        " WHERE pid <> pg_backend_pid())"
        ", current_setting('max_replication_slots'), (SELECT count(*) FROM pg_replication_slots)"
        ", current_database(), current_user, CASE WHEN $1::name !~ '^" SOURCE_SLOT_START "'"
        " THEN to_regclass('repmgr.nodes') IS NOT NULL END" /* the nodes of a foreign source do not matter */
        ", EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = $1::name)"
        ", (SELECT system_identifier FROM pg_control_system())";
    const char *values[] = { options->slot };
    AUTO_ROWS rows = clone_query(connection, sql, 1, values, err);

    if (!rows)
        return -ERR_DB_QUERY;
    facts->in_recovery = value_is_true(rows, 0, 0);
    facts->size_bytes = strtoull(PQgetvalue(rows, 0, 1), NULL, 10);
    (void)text_copy(facts->wal_level, sizeof facts->wal_level, PQgetvalue(rows, 0, 2));
    facts->data_checksums = strcmp(PQgetvalue(rows, 0, 3), "on") == 0;
    facts->wal_log_hints = strcmp(PQgetvalue(rows, 0, 4), "on") == 0;
    facts->max_wal_senders = clone_source_get_number(rows, 5);
    uint32_t senders = clone_source_get_number(rows, 6);
    facts->free_wal_senders = senders < facts->max_wal_senders ? facts->max_wal_senders - senders : 0;
    facts->max_replication_slots = clone_source_get_number(rows, 7);
    uint32_t slots = clone_source_get_number(rows, 8);
    facts->free_replication_slots = slots < facts->max_replication_slots ? facts->max_replication_slots - slots : 0;
    (void)text_copy(facts->database, sizeof facts->database, PQgetvalue(rows, 0, 9));
    (void)text_copy(facts->user, sizeof facts->user, PQgetvalue(rows, 0, 10));
    facts->has_nodes = value_is_true(rows, 0, 11);
    facts->has_slot = value_is_true(rows, 0, 12);
    facts->system_identifier = strtoull(PQgetvalue(rows, 0, 13), NULL, 10);
    facts->version_number = (uint32_t)PQserverVersion(connection);
    return 0;
}

static int clone_source_read_nodes(PGconn *connection, const char *slot, struct clone_facts *facts, struct err *err)
{
    AUTO_ROWS rows =
        clone_query(connection,
                    "SELECT node_id, node_name, conninfo, EXISTS (SELECT FROM repmgr.nodes WHERE"
                    " 'repmgr_slot_' || node_id = $1) FROM repmgr.nodes WHERE type = 'primary' AND active LIMIT 1",
                    1, &slot, err);

    if (!rows)
        return -(int)ERR_DB_QUERY;
    if (PQntuples(rows) == 0)
        return 0;
    facts->primary_id = (int32_t)clone_source_get_number(rows, 0);
    (void)text_copy(facts->primary_name, sizeof facts->primary_name, PQgetvalue(rows, 0, 1));
    (void)text_copy(facts->primary_conninfo, sizeof facts->primary_conninfo, PQgetvalue(rows, 0, 2));
    facts->has_node = value_is_true(rows, 0, 3);
    return 0;
}

static int clone_source_read_places(PGconn *connection, const char *mapping, struct clone_places *places,
                                    struct err *err)
{
    AUTO_ROWS rows = clone_query(connection, CLONE_SIZES_SQL, 0, NULL, err);
    int failed = rows ? 0 : -(int)ERR_DB_QUERY;

    for (int i = 0; !failed && i < PQntuples(rows); i++)
        failed = clone_places_add(places, PQgetvalue(rows, i, 0), mapping, err);
    return failed;
}

int clone_read_source(const struct clone_options *options, struct clone_facts *ret, struct clone_places *places,
                      struct err *err)
{
    struct clone_facts facts = { 0 };
    AUTO_CONNECTION connection = clone_connect(options, CLONE_LOGIN_USER, err);

    if (!connection)
        return -ERR_DB_CONN;
    int failed = clone_source_read_server(connection, options, &facts, err);
    if (!failed && facts.has_nodes)
        failed = clone_source_read_nodes(connection, options->slot, &facts, err);
    if (!failed)
        failed = clone_source_read_places(connection, options->how.tablespace_mapping, places, err);
    if (!failed)
        *ret = facts;
    return failed;
}

int clone_read_primary(const struct clone_options *options, struct clone_facts *facts, struct err *err)
{
    struct clone_facts primary = { 0 };
    AUTO_CONNECTION connection = clone_connect(options, CLONE_LOGIN_PRIMARY, err);

    if (!connection)
        return -ERR_DB_CONN;
    int failed = clone_source_read_server(connection, options, &primary, err);
    if (failed)
        return failed;
    if (primary.in_recovery || primary.system_identifier != facts->system_identifier)
        return err_set(err, ERR_REFUSED, "node \"%s\", the primary by the tables of the source, is not its primary now",
                       facts->primary_name);
    facts->max_replication_slots = primary.max_replication_slots;
    facts->free_replication_slots = primary.free_replication_slots;
    facts->has_slot = primary.has_slot;
    return 0;
}

void clone_each_setting(const struct clone_options *options, bool only_shared, named_setting_fn *visit, void *context)
{
    static const char sql[] = "SELECT sourcefile, lower(name), setting FROM pg_file_settings"
                              " WHERE name IS NOT NULL AND sourcefile ~ $1 ORDER BY seqno";
    const char *files = only_shared ? "[.](auto|shared-parameters)[.]conf$" : "";
    struct err ignored;
    AUTO_CONNECTION connection = clone_connect(options, CLONE_LOGIN_USER, &ignored);
    AUTO_ROWS rows = connection ? clone_query(connection, sql, 1, &files, &ignored) : NULL;

    for (int i = 0; rows && i < PQntuples(rows); i++)
        visit(context, PQgetvalue(rows, i, 0), PQgetvalue(rows, i, 1), PQgetvalue(rows, i, 2));
}

int clone_name_is_taken(const struct clone_options *options, const char *node_name, int32_t node_id, bool *ret,
                        struct err *err)
{
    char id[16];
    const char *values[] = { node_name, id };
    AUTO_CONNECTION connection = clone_connect(options, CLONE_LOGIN_USER, err);

    if (!connection)
        return -ERR_DB_CONN;
    AUTO_ROWS there = clone_query(connection, "SELECT to_regclass('repmgr.nodes') IS NOT NULL", 0, NULL, err);
    if (!there)
        return -(int)err->code;
    *ret = false;
    if (!value_is_true(there, 0, 0))
        return 0;
    (void)snprintf(id, sizeof id, "%" PRId32, node_id);
    AUTO_ROWS rows =
        clone_query(connection, "SELECT 1 FROM repmgr.nodes WHERE active AND node_name = $1 AND node_id <> $2::int", 2,
                    values, err);
    if (!rows)
        return -ERR_DB_QUERY;
    *ret = PQntuples(rows) > 0;
    return 0;
}

int clone_try_replication(const struct clone_options *options, unsigned wanted, unsigned *ret_made, struct err *err)
{
    PGconn *connections[TRIES_MAX] = { NULL };
    unsigned made = 0;

    assert(wanted <= TRIES_MAX);
    while (made < wanted && (connections[made] = clone_connect(options, CLONE_LOGIN_REPLICATION, err)) != NULL)
        made++;
    for (unsigned i = 0; i < made; i++)
        PQfinish(connections[i]);
    *ret_made = made;
    return made < wanted ? -ERR_DB_CONN : 0;
}
