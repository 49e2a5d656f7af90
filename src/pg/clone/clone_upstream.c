/* clone_upstream.c - finds nodes that can feed a new standby, in the source's repmgr.nodes. See clone.h. */
#include <stdlib.h>

#include "base/text_list.h"
#include "pg/clone/clone_connection.h"

#define PORT_DEFAULT "5432"

static bool clone_upstream_is_at(const struct conninfo_facts *wanted, const char *conninfo)
{
    struct conninfo_facts node;
    const char *port = wanted->port[0] ? wanted->port : PORT_DEFAULT;

    if (conninfo_read(conninfo, &node, NULL) < 0 || strcmp(node.port[0] ? node.port : PORT_DEFAULT, port) != 0)
        return false;
    return (wanted->host[0] && (!strcmp(wanted->host, node.host) || !strcmp(wanted->host, node.hostaddr))) ||
           (wanted->hostaddr[0] && (!strcmp(wanted->hostaddr, node.host) || !strcmp(wanted->hostaddr, node.hostaddr)));
}

int clone_find_upstream(const struct clone_options *options, int32_t wanted_id, const char *conninfo, int32_t *ret_id,
                        struct err *err)
{
    struct conninfo_facts wanted = { 0 };
    int found = -1;
    AUTO_CONNECTION connection = clone_connect(options, CLONE_LOGIN_USER, err);

    if (!connection)
        return -ERR_DB_CONN;
    if (wanted_id == 0 && conninfo_read(conninfo, &wanted, err) < 0)
        return -ERR_CONFIG;
    AUTO_ROWS rows = clone_query(connection,
                                 "SELECT n.node_id, n.conninfo, n.type <> 'witness'"
                                 ", coalesce(u.type = 'standby', false) FROM repmgr.nodes AS n"
                                 " LEFT JOIN repmgr.nodes AS u ON u.node_id = n.upstream_node_id WHERE n.active",
                                 0, NULL, err);
    if (!rows)
        return -ERR_DB_QUERY;
    for (int i = 0; i < PQntuples(rows) && found < 0; i++)
        if (wanted_id ? atoi(PQgetvalue(rows, i, 0)) == wanted_id
                      : clone_upstream_is_at(&wanted, PQgetvalue(rows, i, 1)))
            found = i;
    if (found < 0 && wanted_id)
        return err_set(err, ERR_NOT_FOUND, "upstream node %d is not registered and active", (int)wanted_id);
    if (found < 0)
        return err_set(err, ERR_NOT_FOUND, "no registered node has the address of --upstream-conninfo");
    *ret_id = atoi(PQgetvalue(rows, found, 0));
    if (PQgetvalue(rows, found, 2)[0] != 't')
        return err_set(err, ERR_REFUSED, "node %d is a witness, which has no data", (int)*ret_id);
    if (PQgetvalue(rows, found, 3)[0] == 't')
        return err_set(err, ERR_REFUSED,
                       "node %d streams from a standby itself: choose one that streams from the primary", (int)*ret_id);
    return 0;
}

bool clone_name_near_standbys(const struct clone_options *options, const char *location, int32_t own_id,
                              char ret_names[TEXT_SIZE])
{
    char id[16];
    const char *values[] = { location, id };
    struct err ignored;
    AUTO_CONNECTION connection = clone_connect(options, CLONE_LOGIN_USER, &ignored);

    if (!connection)
        return false;
    (void)snprintf(id, sizeof id, "%" PRId32, own_id);
    AUTO_ROWS rows = clone_query(connection,
                                 "SELECT string_agg(node_name, ', ' ORDER BY node_id) FROM repmgr.nodes"
                                 " WHERE active AND location = $1 AND node_id <> $2::int AND type <> 'witness'"
                                 " HAVING bool_and(type = 'standby')",
                                 2, values, &ignored);
    ret_names[0] = '\0';
    if (rows && PQntuples(rows) > 0)
        text_list_take(ret_names, TEXT_SIZE, ", ", PQgetvalue(rows, 0, 0));
    return ret_names[0] != '\0';
}
