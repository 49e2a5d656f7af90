/* router.h - tells the addresses of this host's routers. */
#ifndef RAFTMGR_ADDRESS_ROUTER_H
#define RAFTMGR_ADDRESS_ROUTER_H

#include "base/ip.h"

/* A route of the main table leads by way of this address. */
bool router_has(const struct ip *ip);

#endif
