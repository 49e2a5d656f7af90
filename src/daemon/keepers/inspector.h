/*
 * inspector.h - the details of this host's PostgreSQL for `rmctl node status` and `rmctl node check`.
 *
 * The server is asked only when a request needs the details. Requests that come within a second share one answer, and
 * the size of the data is measured once a minute at most: any local user may make these requests.
 */
#ifndef RAFTMGR_DAEMON_INSPECTOR_H
#define RAFTMGR_DAEMON_INSPECTOR_H

#include "daemon/common/crank.h"
#include "pg/pg.h"

struct inspector {
    struct pg *pg; /* NULL on a witness */
    struct crank *crank;
    bool busy;
    bool measures;       /* the running query also asks for the size */
    int64_t answered_us; /* when `latest` came; 0: never */
    int64_t measured_us; /* when its size came */
    struct server_details latest;
};

/* The details that came within the last second, with the size if it is wanted. NULL: they are being asked for; try
 * again after the next turn. */
const struct server_details *inspector_details(struct inspector *inspector, bool with_size, int64_t now_us);

/* The result of the last pg_details(). The callback details_done calls this. */
void inspector_done(struct inspector *inspector, const struct server_details *details);

#endif
