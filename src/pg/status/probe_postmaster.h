/* probe_postmaster.h - what probe.c and probe_postmaster.c need of each other. */
#ifndef RAFTMGR_PG_STATUS_PROBE_POSTMASTER_H
#define RAFTMGR_PG_STATUS_PROBE_POSTMASTER_H

#include "pg/status/probe.h"

/* Looks at the server now, and sets the timer for the next look. */
void probe_check_server(struct probe *probe);

/*
 * Watches the pipe by which the postmaster's children learn of its death. Hundreds of them then end at once, and can
 * keep the postmaster from the processor for a quarter of a second before its own end becomes visible.
 */
void probe_watch_alive_pipe(struct probe *probe);

/* Stops watching the postmaster, and forgets it. */
void probe_release_postmaster(struct probe *probe);

/* Closes all connections to the server. */
void probe_drop_connections(struct probe *probe);

#endif
