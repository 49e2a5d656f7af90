/* address.h - for how long this host may have the virtual address: while its server is the primary with a lease. */
#ifndef RAFTMGR_CORE_NODE_FACTS_ADDRESS_H
#define RAFTMGR_CORE_NODE_FACTS_ADDRESS_H

#include "core/node/state/view.h"

#define ADDRESS_AS_BEFORE (-1) /* a daemon that has just started knows no better than the one before it */
#define ADDRESS_NOT 0
#define ADDRESS_WITHOUT_END INT64_MAX /* in a pause */

/* A moment, or one of the values above. */
int64_t node_address_until_us(const struct node_view *view, const struct cluster *cluster, int64_t now_us);

#endif
