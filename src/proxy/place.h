/* place.h - a host's name with a port, and the IP addresses that it had when it was last looked up. */
#ifndef RAFTMGR_PROXY_PLACE_H
#define RAFTMGR_PROXY_PLACE_H

#include "core/proxy/target.h"
#include "net/resolve.h"

struct place { /* it stays at its address while it is set */
    struct address name;
    struct proxy_ips ips;
    bool looked; /* a lookup has ended, with or without a result */
    struct lookup *lookup;
    uint64_t next_ms;
};

struct endpoint {
    struct sockaddr_storage socket;
    socklen_t length;
};

/* Does nothing if the place has this host:port already. "" frees it. */
void place_set(struct place *place, const char *text);
/* Looks the name up if that is due. */
void place_turn(struct place *place, struct resolver *resolver, uint64_t now_ms);
struct endpoint place_endpoint(const struct place *place, const struct proxy_ip *ip);
/* None for a Unix socket. */
struct proxy_ip place_ip_of(const struct sockaddr_storage *socket);

#endif
