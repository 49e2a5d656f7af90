/* host_address.h - the address by which other hosts reach this one. */
#ifndef RAFTMGR_CLI_HOST_ADDRESS_H
#define RAFTMGR_CLI_HOST_ADDRESS_H

#include "base/base.h"

/* The host's name, if it leads to an address that other hosts could use. Otherwise the first IPv4 address of a network
 * interface: Debian, for example, gives a host's own name the address 127.0.1.1. False: there is neither. */
bool host_address_find(const char *host_name, char *ret, size_t size);

/* "host:7654", for peer_advertise and join; an IPv6 address in brackets. */
void host_address_for_peers(const char *host, char *ret, size_t size);

#endif
