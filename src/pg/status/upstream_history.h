/*
 * upstream_history.h - asks a standby's upstream for a history file that the standby lacks.
 *
 * A WAL receiver fetches the history of each timeline from its own to the upstream's, and ends if one is missing. A
 * cloned upstream lacks those of earlier timelines. No report shows that, so raftmgrd repeats the receiver's request.
 */
#ifndef RAFTMGR_PG_STATUS_UPSTREAM_HISTORY_H
#define RAFTMGR_PG_STATUS_UPSTREAM_HISTORY_H

#include "pg/connections/server_address.h"

struct upstream_history {
    struct server_address address;
    char conninfo[CONNINFO_SIZE]; /* for which the address was begun */
    struct conn *conn;
    struct timeline wanted;
    uint64_t system_identifier;
    bool gone; /* the upstream has answered that it has no such file. Any other outcome leaves this false */
};

/* Begins to ask, unless a question is under way. wanted: the first timeline whose file the standby lacks. */
void upstream_history_ask(struct upstream_history *history, struct pool *pool, const char *conninfo,
                          const char *passfile, uint64_t system_identifier, struct timeline wanted);
/* Drops the question and its answer. */
void upstream_history_forget(struct upstream_history *history);

#endif
