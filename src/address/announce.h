/* announce.h - tells the network segment where an address is now: by gratuitous ARP, or a neighbour advertisement. */
#ifndef RAFTMGR_ADDRESS_ANNOUNCE_H
#define RAFTMGR_ADDRESS_ANNOUNCE_H

#include "address/interface.h"

/* Does nothing on an interface that is no Ethernet. */
int announce(const struct interface *interface, const struct ip *ip, struct err *err);

#endif
