/* host_address.h - the address by which other hosts reach this one. */
#ifndef RAFTMGR_CLI_HOST_ADDRESS_H
#define RAFTMGR_CLI_HOST_ADDRESS_H

#include "base/err.h"

/* The host's name, if it leads to an address that other hosts could use. Otherwise the first IPv4 address of a network
 * interface: Debian, for example, gives a host's own name the address 127.0.1.1. False: there is neither. */
bool host_address_find(const char *host_name, char *ret, size_t size);

/* Reads the value of --address: a name or an address, that of IPv6 with or without brackets. ERR_USAGE. */
int host_address_read(const char *given, char *ret, size_t size, struct err *err);

/* "host:7654", for peer_advertise and join; an IPv6 address in brackets. port 0: this usual one. */
void host_address_for_peers(const char *host, int port, char *ret, size_t size);

#endif
