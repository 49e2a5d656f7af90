/*
 * repmgr_rows.h - makes the rows of the repmgr schema from the agreed state and the members' reports.
 *
 * Pure: the daemon on the primary writes them into the database (daemon/keepers/publisher.c).
 */
#ifndef RAFTMGR_VIEW_REPMGR_ROWS_H
#define RAFTMGR_VIEW_REPMGR_ROWS_H

#include "member/manager.h"
#include "pg/repmgr/schema.h"

/*
 * Makes the rows of repmgr.nodes for the registered members, and the next events that are not in `before` yet, oldest
 * first. `before` is the last publication; all zero: there was none. If there are no new events, those of `before` are
 * repeated. Padding is zero, so that two results may be compared as bytes.
 */
void repmgr_rows_make(const struct manager *manager, const struct pg_schema *before, int64_t now_us,
                      struct pg_schema *ret_schema);

/* The same rows, the same events, the same term. */
bool repmgr_rows_equal(const struct pg_schema *left, const struct pg_schema *right);

/* Adds the rows of repmgr.monitoring_history: one for each standby that streams. Not compared by repmgr_rows_equal().
 */
void repmgr_rows_add_progress(const struct manager *manager, int64_t now_us, struct pg_schema *schema);

/* repmgr's `active`: false for a witness that is down, and for a standby that is down or does not follow the primary.
 */
bool repmgr_rows_active(const struct manager *manager, const struct member *member, int64_t now_us);

/*
 * The conninfo of a witness, which has no server. Clients of repmgr connect to it to see whether the witness is up. So
 * while it reports, it gets those of the data members, joined into one with several hosts, and application_name has the
 * process id of its daemon. Otherwise (pid 0), its conninfo leads to its daemon's address, where no PostgreSQL answers.
 * "": there is none. Size CONNINFO_SIZE.
 */
void repmgr_rows_witness_conninfo(const struct cluster *cluster, const struct member *witness, int32_t pid,
                                  char *ret_text);

#endif
