/*
 * interface.h - looks at the addresses of this host, and changes them, by rtnetlink.
 *
 * A virtual address is always a network of its own, /32 or /128. With a wider prefix, the kernel would tie the host's
 * own addresses and routes of that network to its life. The prefix of the setting only asks for a route, which the
 * address gets while the host is not in that network itself.
 */
#ifndef RAFTMGR_ADDRESS_INTERFACE_H
#define RAFTMGR_ADDRESS_INTERFACE_H

#include "base/ip.h"

/* An address that raftmgr gives ends by itself within this time. So it is told from the host's own addresses. */
#define INTERFACE_LIFE_MAX_S 5

struct interface {
    unsigned index;
    bool has_address;
    bool in_network; /* it has an own address in a network that contains the address with its prefix */
    uint8_t prefix;  /* with which it has the address */
    uint32_t
        network_life_s; /* for so long the host is in the network of the setting's prefix by itself; 0: it is not */
};

/*
 * Finds the interface for an address: the one that has it, that it names, or that is in its network. ERR_CONFIG if
 * there is none, or if the address is one of the host's own.
 */
int interface_find(const struct ip *ip, struct interface *ret, struct err *err);
/* Gives the address to the interface, or lets it keep it. The kernel removes it up to a second after life_s. */
int interface_give(const struct interface *interface, const struct ip *ip, uint32_t life_s, struct err *err);
int interface_take(const struct interface *interface, const struct ip *ip, struct err *err);

#endif
