/*
 * module.h - the fake fence module, and its checker STALE. Servers with and without it share a cluster, and a server
 * may gain or lose it at each start.
 */
#ifndef RAFTMGR_SIM_MODULE_H
#define RAFTMGR_SIM_MODULE_H

#include "core/node/decide.h"

struct host;
struct world;

/* The guard's page as the module reads it. It stays when the guard dies, until there is a new one. */
struct module_page {
    enum guard_wish mode;
    int64_t closes_us; /* host's clock */
    int64_t grace_us;  /* for the guard */
};

void module_draw(struct world *world);
/* raftmgrd has just started the server. */
void module_load(struct host *host);
void module_order(struct host *host, enum guard_wish mode, int64_t closes_us, int64_t grace_us);
/* The server neither answers a client nor begins a commit. */
bool module_is_closed(const struct host *host);
/* What a status query has learned. */
void module_look(const struct host *host, struct pg_status *seen);
/* A writable server answers a client. With the module, no thaw and no dead guard excuses a stale answer. */
void module_check_answer(struct host *host);

#endif
