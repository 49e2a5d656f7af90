/* repmgr_cluster.c - asks the servers of a repmgr cluster. Blocking. See repmgr_cluster.h. */
#include "pg/repmgr/repmgr_cluster.h"

#include <stdlib.h>

#include "core/settings/settings.h"
#include "pg/actions/own_slots.h"
#include "pg/connections/client.h"
#include "pg/connections/conninfo.h"

/* Connects as this node's repmgr does, but to the host and port of the node. Without a host: to the local server. */
static PGconn *repmgr_connect(const struct repmgr_cluster *cluster, const struct repmgr_node *node, struct err *err)
{
    AUTO(buf) conninfo = { .max = 4 * CONNINFO_SIZE };
    const struct conninfo_pair pairs[] = {
        { "host", node->host },
        { "hostaddr", NULL },
        { "port", node->port },
        { "connect_timeout", "5" },
        { "options", "-c search_path= -c statement_timeout=10s " CONNINFO_READ_COMMITTED },
        { "passfile", cluster->passfile },
    };
    size_t first = node->host[0] ? 0 : 3; /* for the local server, conninfo's host and port stay */
    size_t count = ARRAY_LEN(pairs) - first - !cluster->passfile[0]; /* and likewise its passfile */

    if (conninfo_change(cluster->conninfo, pairs + first, count, &conninfo, err) < 0)
        return NULL;
    buf_put_u8(&conninfo, 0);
    const char *const keys[] = { "dbname", NULL };
    const char *const values[] = { (const char *)conninfo.bytes, NULL };
    return client_connect(keys, values, "PostgreSQL", err);
}

static PGresult *repmgr_query(PGconn *connection, const char *sql, struct err *err)
{
    return client_query(connection, sql, 0, NULL, "PostgreSQL refused a query", err);
}

/* Takes a record only if raftmgr's files and messages may contain its texts. */
static int repmgr_take_record(const PGresult *rows, int row, struct repmgr_node *node, struct err *err)
{
    const char *type = PQgetvalue(rows, row, 2);
    struct conninfo_facts facts;
    char address[ADDRESS_SIZE];

    *node = (struct repmgr_node){ .node_id = (int32_t)strtol(PQgetvalue(rows, row, 0), NULL, 10),
                                  .active = PQgetvalue(rows, row, 3)[0] == 't' };
    if (!text_copy(node->name, sizeof node->name, PQgetvalue(rows, row, 1)) || !name_is_plain(node->name))
        return err_set(err, ERR_CONFIG, "the name of node %d in repmgr.nodes cannot be used: it " NAME_RULE,
                       node->node_id);
    node->role = strcmp(type, "primary") == 0   ? REPMGR_ROLE_PRIMARY
                 : strcmp(type, "witness") == 0 ? REPMGR_ROLE_WITNESS
                                                : REPMGR_ROLE_STANDBY;
    int failed = conninfo_read(PQgetvalue(rows, row, 4), &facts, err);
    if (failed)
        return err_wrap(err, "node '%s' in repmgr.nodes", node->name);
    if (facts.several && node->role == REPMGR_ROLE_WITNESS)
        return 0; /* a witness of raftmgr: it has no server, and its record leads to those of other nodes */
    const char *host = facts.hostaddr[0] ? facts.hostaddr : facts.host;
    if (facts.several || !host[0] || host[0] == '/' ||
        !settings_address(strchr(host, ':') ? "[::1]" : host, PEER_PORT_DEFAULT, address, sizeof address) ||
        !name_is_plain(host))
        return err_set(err, ERR_CONFIG, "the conninfo of node '%s' in repmgr.nodes must name one host", node->name);
    (void)text_copy(node->host, sizeof node->host, host);
    (void)text_copy(node->port, sizeof node->port, facts.port[0] ? facts.port : "5432");
    if (node->port[strspn(node->port, "0123456789")])
        return err_set(err, ERR_CONFIG, "the conninfo of node '%s' in repmgr.nodes has a wrong port", node->name);
    return 0;
}

int repmgr_cluster_read(struct repmgr_cluster *cluster, struct err *err)
{
    static const struct repmgr_node local = { 0 };
    AUTO_CONNECTION connection = repmgr_connect(cluster, &local, err);

    if (!connection)
        return -ERR_DB_CONN;
    AUTO_ROWS schema = repmgr_query(connection, "SELECT FROM pg_namespace WHERE nspname = 'repmgr'", err);
    if (schema && PQntuples(schema) == 0)
        return err_set(err, ERR_NOT_FOUND, "database \"%s\" has no schema \"repmgr\"", PQdb(connection));
    AUTO_ROWS rows = repmgr_query(
        connection, "SELECT node_id, node_name, type, active, conninfo FROM repmgr.nodes ORDER BY node_id", err);
    if (!rows)
        return -ERR_DB_QUERY;
    if (PQntuples(rows) > MEMBERS_MAX)
        return err_set(err, ERR_TOO_BIG, "repmgr.nodes has more than %d nodes", MEMBERS_MAX);
    cluster->count = 0;
    for (int row = 0; row < PQntuples(rows); row++) {
        struct repmgr_node *node = &cluster->nodes[cluster->count];
        int failed = repmgr_take_record(rows, row, node, err);
        if (failed)
            return failed;
        cluster->count += node->host[0] != '\0';
    }
    return 0;
}

#define REGISTERED_SQL                                                                                                 \
    "SELECT node_id, event = 'witness_register', recorded FROM (SELECT DISTINCT ON (e.node_id) e.node_id, e.event,"    \
    " n.node_id IS NOT NULL AS recorded FROM repmgr.events AS e LEFT JOIN repmgr.nodes AS n USING (node_id)"           \
    " WHERE e.successful AND e.event ~ '^(standby|witness)_(un)?register$'"                                            \
    " AND EXISTS (SELECT FROM pg_extension WHERE extname = 'repmgr')"                                                  \
    " ORDER BY e.node_id, e.event_timestamp DESC) AS last WHERE event !~ '_unregister$' ORDER BY node_id"

int repmgr_registered_read(const struct repmgr_cluster *cluster, struct repmgr_registered *ret, struct err *err)
{
    static const struct repmgr_node local = { 0 };
    AUTO_CONNECTION connection = repmgr_connect(cluster, &local, err);

    ret->count = 0;
    if (!connection)
        return -ERR_DB_CONN;
    AUTO_ROWS rows = repmgr_query(connection, REGISTERED_SQL, err);
    if (!rows)
        return -ERR_DB_QUERY;
    for (int row = 0; row < PQntuples(rows) && ret->count < MEMBERS_MAX; row++)
        ret->nodes[ret->count++] =
            (struct repmgr_registration){ .node_id = (int32_t)strtol(PQgetvalue(rows, row, 0), NULL, 10),
                                          .witness = PQgetvalue(rows, row, 1)[0] == 't',
                                          .recorded = PQgetvalue(rows, row, 2)[0] == 't' };
    return 0;
}

/* The columns of pg_stat_wal_receiver are read by way of JSON, since servers that are too old to move have fewer. */
#define NODE_SQL                                                                                                       \
    "SELECT pg_is_in_recovery(), (SELECT system_identifier FROM pg_control_system()),"                                 \
    " CASE WHEN repmgr.repmgrd_is_running() THEN repmgr.get_repmgrd_pid() END, repmgr.repmgrd_is_paused(),"            \
    " (SELECT setting FROM pg_settings WHERE name = 'config_file'),"                                                   \
    " (SELECT setting FROM pg_settings WHERE name = 'recovery_min_apply_delay'),"                                      \
    " (SELECT to_json(r)->>'sender_host' FROM pg_stat_wal_receiver AS r),"                                             \
    " (SELECT to_json(r)->>'sender_port' FROM pg_stat_wal_receiver AS r),"                                             \
    " greatest(0, current_setting('max_replication_slots')::int"                                                       \
    " - (SELECT count(*) FROM pg_replication_slots WHERE NOT " OWN_SLOTS_OF_A_NODE "))"

void repmgr_node_look(const struct repmgr_cluster *cluster, struct repmgr_node *node)
{
    struct err err = { 0 };
    AUTO_CONNECTION connection = repmgr_connect(cluster, node, &err);
    PGresult *answer = NULL;

    node->problem[0] = '\0';
    if (connection)
        answer = repmgr_query(connection, NODE_SQL, &err);
    AUTO_ROWS rows = answer;
    if (!rows) {
        (void)text_copy(node->problem, sizeof node->problem, err.text);
        return;
    }
    node->version = PQserverVersion(connection);
    node->in_recovery = PQgetvalue(rows, 0, 0)[0] == 't';
    node->system_identifier = strtoull(PQgetvalue(rows, 0, 1), NULL, 10);
    int32_t pid = (int32_t)strtol(PQgetvalue(rows, 0, 2), NULL, 10);
    node->repmgrd_pid = pid > 0 ? pid : 0;
    node->paused = PQgetvalue(rows, 0, 3)[0] == 't';
    (void)text_copy(node->config_file, sizeof node->config_file, PQgetvalue(rows, 0, 4));
    node->apply_delay_ms = (uint32_t)strtoul(PQgetvalue(rows, 0, 5), NULL, 10);
    (void)text_copy(node->upstream_host, sizeof node->upstream_host, PQgetvalue(rows, 0, 6));
    (void)text_copy(node->upstream_port, sizeof node->upstream_port, PQgetvalue(rows, 0, 7));
    node->slots_max = (uint32_t)strtoul(PQgetvalue(rows, 0, 8), NULL, 10);
}

int repmgr_node_pause(const struct repmgr_cluster *cluster, const struct repmgr_node *node, struct err *err)
{
    AUTO_CONNECTION connection = repmgr_connect(cluster, node, err);

    if (!connection)
        return -ERR_DB_CONN;
    AUTO_ROWS rows = repmgr_query(connection, "SELECT repmgr.repmgrd_pause(true)", err);
    return rows ? 0 : -ERR_DB_QUERY;
}
