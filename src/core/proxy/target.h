/* target.h - at which IP address a proxy connects to a member's server. */
#ifndef RAFTMGR_CORE_PROXY_TARGET_H
#define RAFTMGR_CORE_PROXY_TARGET_H

#include "base/base.h"

#define PROXY_IPS_MAX 8

struct proxy_ip {
    uint8_t length; /* 4 or 16; 0: none */
    uint8_t bytes[16];
};

struct proxy_ips {
    uint32_t count;
    struct proxy_ip at[PROXY_IPS_MAX];
};

struct proxy_target {
    struct proxy_ips named; /* by the host of its conninfo */
    struct proxy_ip proven; /* where its daemon has last proved its key */
    bool same_host;         /* its conninfo and its daemon's address have the same host */
    bool called;            /* its daemon has been called, with or without success */
    bool foreign;           /* a member of another cluster has answered in its place */
};

static inline bool proxy_ip_is(const struct proxy_ip *left, const struct proxy_ip *right)
{
    return left->length == right->length && memcmp(left->bytes, right->bytes, left->length) == 0;
}

/*
 * The addresses to try. A name may lead to another cluster's host, as on a network that two projects share, or to none.
 * So the address at which the member has proved itself comes first, unless its server has a network of its own.
 */
struct proxy_ips proxy_target_list(const struct proxy_target *target);

/*
 * A server on the proxy's own host would see a remote client come from loopback, which pg_hba.conf often trusts.
 * Returns the address for that client instead: `called`, at which it has reached this host. None: it must be refused.
 */
struct proxy_ip proxy_target_for(const struct proxy_ip *server, const struct proxy_ip *client,
                                 const struct proxy_ip *called);

#endif
