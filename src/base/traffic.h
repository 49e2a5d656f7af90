/* traffic.h - how much this host sends and receives. */
#ifndef RAFTMGR_BASE_TRAFFIC_H
#define RAFTMGR_BASE_TRAFFIC_H

#include "base/base.h"

/* The bytes that have passed its network interfaces in both directions, without loopback. 0: they cannot be read. */
uint64_t traffic_count(void);

#endif
