/*
 * unopened.h - recognizes a standby that has read all its WAL, and still does not accept connections (G6.13).
 *
 * Hot standby begins only with a complete snapshot of the running transactions. While one of them has more than 64
 * subtransactions, the WAL has no such snapshot, and only a primary can write the next one. The server is consistent
 * meanwhile: it streams, confirms commits, and can be promoted. A server whose WAL is damaged looks the same from
 * outside. Both are treated like a standby that refuses logins, whose WAL is read from disk before it counts.
 */
#ifndef RAFTMGR_PG_STATUS_UNOPENED_H
#define RAFTMGR_PG_STATUS_UNOPENED_H

#include "pg/status/probe.h"

/* Looks at a postmaster that is not ready. Once this has returned true, it does so for as long as that lasts. */
bool unopened_observe(struct probe *probe, const struct control *control);

#endif
