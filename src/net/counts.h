/* counts.h - the kernel's counts of the packets of a TCP socket. */
#ifndef RAFTMGR_NET_COUNTS_H
#define RAFTMGR_NET_COUNTS_H

#include <stdint.h>

struct net_packets {
    uint32_t delivered; /* those that the other host has acknowledged */
    uint32_t resent;
};

/* Leaves *packets as it is on failure. A kernel before 4.18 counts nothing as delivered. */
void counts_read(int fd, struct net_packets *packets);

#endif
