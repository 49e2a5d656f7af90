/* monitoring.h - deletes old rows of repmgr.monitoring_history on the primary, for rmctl. Blocking. */
#ifndef RAFTMGR_PG_MONITORING_H
#define RAFTMGR_PG_MONITORING_H

#include "base/err.h"
#include "core/types.h"

/* The primary's server, and which of its rows to delete. */
struct monitoring_rows {
    char conninfo[CONNINFO_SIZE];
    char passfile[PATH_SIZE]; /* "": libpq's default */
    int32_t standby_id;       /* 0: the rows of all nodes */
    int32_t keep_days;        /* newer rows stay; 0: none does */
};

/* Counts these rows. ERR_DB_CONN, ERR_DB_QUERY. */
int monitoring_count(const struct monitoring_rows *rows, int64_t *ret_count, struct err *err);
/* Deletes them in parts, so that standbys keep up. ret_vacuumed: the room can be used again. ERR_DB_CONN, ERR_DB_QUERY:
 * some of the rows may be deleted. */
int monitoring_delete(const struct monitoring_rows *rows, bool *ret_vacuumed, struct err *err);

#endif
