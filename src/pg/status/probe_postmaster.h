/* probe_postmaster.h - what probe.c and probe_postmaster.c need of each other. */
#ifndef RAFTMGR_PG_STATUS_PROBE_POSTMASTER_H
#define RAFTMGR_PG_STATUS_PROBE_POSTMASTER_H

#include "pg/status/probe.h"

/* Looks at the server now, and sets the timer for the next look. */
void probe_check_server(struct probe *probe);

/* Stops watching the postmaster, and forgets it. */
void probe_release_postmaster(struct probe *probe);

/* Closes all connections to the server. */
void probe_drop_connections(struct probe *probe);

#endif
