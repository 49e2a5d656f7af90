/* target.c - see target.h. */
#include "core/proxy/target.h"

#define LOOPBACK_NETWORK 127

struct proxy_ips proxy_target_list(const struct proxy_target *target)
{
    const struct proxy_ips *named = &target->named;
    bool together = target->same_host || named->count == 0;

    if (target->proven.length == 0)
        return target->called && !target->foreign ? *named : (struct proxy_ips){ 0 };
    for (uint32_t i = 0; i < named->count; i++)
        together = together || proxy_ip_is(&named->at[i], &target->proven);
    if (!together)
        return *named;
    /* The server may listen only for the other version of IP. */
    struct proxy_ips list = { 1, { target->proven } };
    for (uint32_t i = 0; i < named->count && list.count < PROXY_IPS_MAX && !target->foreign; i++)
        if (named->at[i].length != target->proven.length)
            list.at[list.count++] = named->at[i];
    return list;
}

/* Linux also takes the address of all zeroes for loopback. */
static bool target_is_loopback(const struct proxy_ip *ip)
{
    static const uint8_t zeroes[sizeof ip->bytes];

    if (ip->length == sizeof ip->bytes)
        return memcmp(ip->bytes, zeroes, sizeof zeroes - 1) == 0 && ip->bytes[sizeof zeroes - 1] <= 1;
    return ip->length == 0 || ip->bytes[0] == LOOPBACK_NETWORK || ip->bytes[0] == 0;
}

struct proxy_ip proxy_target_for(const struct proxy_ip *server, const struct proxy_ip *client,
                                 const struct proxy_ip *called)
{
    if (!target_is_loopback(server) || target_is_loopback(client))
        return *server;
    return target_is_loopback(called) ? (struct proxy_ip){ 0 } : *called;
}
