/* proxy.h - a proxy that hears each daemon at once, also one that is cut off or reads its log again. */
#ifndef RAFTMGR_SIM_PROXY_H
#define RAFTMGR_SIM_PROXY_H

#include "core/proxy/route.h"

struct host;

struct proxy_listener {
    struct proxy_sight sight;
    struct proxy_claim claims[MEMBERS_MAX]; /* by the index of the host */
    uint64_t told[MEMBERS_MAX];             /* the version of the map that it has told last */
};

/* After each turn of a daemon: while the cluster's newest primary serves, it alone has sessions, and gets new ones. */
void proxy_hear(struct host *host);

#endif
