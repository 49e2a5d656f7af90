/* place.c - see place.h. */
#include "proxy/place.h"

#include <netinet/in.h>
#include <stdlib.h>

#define LOOK_EVERY_MS 500 /* while the resolver has no fresh result */

struct proxy_ip place_ip_of(const struct sockaddr_storage *socket)
{
    const struct in6_addr *v6 = &((const struct sockaddr_in6 *)socket)->sin6_addr;
    const struct in_addr *v4 = &((const struct sockaddr_in *)socket)->sin_addr;
    struct proxy_ip ip = { 0 };

    if (socket->ss_family == AF_INET) {
        ip.length = sizeof *v4;
        memcpy(ip.bytes, v4, ip.length);
    } else if (socket->ss_family == AF_INET6) {
        ip.length = IN6_IS_ADDR_V4MAPPED(v6) ? sizeof *v4 : sizeof *v6;
        memcpy(ip.bytes, v6->s6_addr + sizeof *v6 - ip.length, ip.length);
    }
    return ip;
}

struct endpoint place_endpoint(const struct place *place, const struct proxy_ip *ip)
{
    const uint16_t port = htons((uint16_t)strtoul(place->name.port, NULL, 10));
    struct sockaddr_in v4 = { .sin_family = AF_INET, .sin_port = port };
    struct sockaddr_in6 v6 = { .sin6_family = AF_INET6, .sin6_port = port };
    const bool is_v4 = ip->length == sizeof v4.sin_addr;
    struct endpoint endpoint = { .length = is_v4 ? sizeof v4 : sizeof v6 };

    memcpy(&v4.sin_addr, ip->bytes, sizeof v4.sin_addr);
    memcpy(&v6.sin6_addr, ip->bytes, sizeof v6.sin6_addr);
    memcpy(&endpoint.socket, is_v4 ? (void *)&v4 : (void *)&v6, endpoint.length);
    return endpoint;
}

/* While the name service fails, the last addresses stay in use. */
static void place_take(void *ctx, const struct resolved *resolved, const char *reason)
{
    struct place *place = ctx;

    (void)reason;
    place->lookup = NULL;
    place->looked = true;
    if (!resolved)
        return;
    place->ips.count = resolved->count < PROXY_IPS_MAX ? resolved->count : PROXY_IPS_MAX;
    for (uint32_t i = 0; i < place->ips.count; i++)
        place->ips.at[i] = place_ip_of(&resolved->entries[i].socket);
}

void place_set(struct place *place, const char *text)
{
    struct address name = { 0 };

    if (address_parse(&name, text, NULL) == 0 && strcmp(name.host, place->name.host) == 0 &&
        strcmp(name.port, place->name.port) == 0)
        return;
    lookup_forget(place->lookup);
    *place = (struct place){ .name = name };
}

void place_turn(struct place *place, struct resolver *resolver, uint64_t now_ms)
{
    struct resolved resolved;

    if (!place->name.host[0] || place->lookup || now_ms < place->next_ms)
        return;
    place->next_ms = now_ms + LOOK_EVERY_MS;
    if (resolver_known(resolver, &place->name, true, &resolved))
        place_take(place, &resolved, NULL);
    else
        place->lookup = lookup_start(resolver, &place->name, place_take, place);
}
