/* detached_server.h - what rmctl detach asks of a running server, and the slots that it drops there. Blocking. */
#ifndef RAFTMGR_PG_DETACHED_SERVER_H
#define RAFTMGR_PG_DETACHED_SERVER_H

#include "base/err.h"
#include "core/settings/settings.h"

/* Whether the server of this node is a standby. ERR_DB_CONN, ERR_DB_QUERY. */
int detached_server_look(const struct settings *settings, bool *ret_standby, struct err *err);

/*
 * Drops raftmgr's own slots. A standby also loses those that no other server uses: raftmgr had kept them for the case
 * of its promotion. On the primary such a slot may belong to a standby that is down, so it stays. ret_left: the SQL
 * that drops these, or "". ERR_DB_CONN, ERR_DB_QUERY.
 */
int detached_server_drop_slots(const struct settings *settings, char *ret_left, size_t size, struct err *err);

#endif
