/* host.h - what warming asks of this host and its server, so that it stays out of their way. */
#ifndef RAFTMGR_WORKER_WARM_HOST_H
#define RAFTMGR_WORKER_WARM_HOST_H

#include "core/host/warmth.h"
#include "pg/connections/client.h"
#include "pg/files/config.h"

/* Gives this process a low priority, and makes it the first that is killed for lack of memory. */
void warm_host_stand_back(void);
/* The processor time of this process so far. */
uint64_t warm_host_used_us(void);

/* The least of what the host and each control group above this process have. `root` is "" outside of tests. */
struct warm_memory warm_host_memory(const char *root);

/* A session with this node's server. On a full one it is a WAL sender's. NULL: there is none. */
PGconn *warm_host_connect(const struct pg_config *config);
/* A client other than raftmgr and monitoring has run a statement so lately. `unknown`: that cannot be seen. */
bool warm_host_has_clients(PGconn *session, int within_s, bool unknown);

#endif
