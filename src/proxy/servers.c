/* servers.c - see servers.h. */
#include "proxy/servers.h"

#define REST_MS 20
#define TRIAL_MS 250 /* a connection that takes longer does not keep the next one from being tried */

struct server *servers_row(struct servers *servers, int32_t node_id)
{
    for (struct server *server = servers->rows; server < servers->rows + MEMBERS_MAX; server++)
        if (server->node_id == node_id)
            return server;
    return NULL;
}

void servers_take(struct servers *servers, const struct proxy_map *map)
{
    const struct proxy_map *former = &servers->sight.map;

    for (struct server *server = servers->rows; server < servers->rows + MEMBERS_MAX; server++) {
        const struct proxy_member *now = proxy_map_member(map, server->node_id);
        const struct proxy_member *before = proxy_map_member(former, server->node_id);
        if (now && before && strcmp(now->address, before->address) != 0)
            server->target = (struct proxy_target){ 0 };
        if (now)
            continue;
        place_set(&server->place, "");
        *server = (struct server){ 0 };
    }
    servers->sight.map = *map;
    for (const struct proxy_member *member = map->members; member < map->members + map->member_count; member++) {
        struct server *known = servers_row(servers, member->node_id);
        struct server *server = known ? known : servers_row(servers, 0);
        struct address daemon = { 0 };
        server->node_id = member->node_id;
        place_set(&server->place, member->server);
        (void)address_parse(&daemon, member->address, NULL);
        server->target.same_host = strcmp(daemon.host, server->place.name.host) == 0;
    }
    servers_turn(servers);
}

void servers_note_lease(struct servers *servers, const struct proxy_news *news)
{
    struct server *server = news->teller > 0 ? servers_row(servers, news->teller) : NULL;

    if (server && news->claim.writes == PROXY_WRITES_OPEN)
        server->lease_end_ms = news->lease_ms == 0 ? 0 : uv_now(servers->loop) + news->lease_ms;
}

void servers_turn(struct servers *servers)
{
    for (struct server *server = servers->rows; server < servers->rows + MEMBERS_MAX; server++)
        place_turn(&server->place, servers->resolver, uv_now(servers->loop));
}

static struct proxy_ips servers_list(struct server *server)
{
    server->target.named = server->place.ips;
    if (!server->place.name.host[0] || (!server->place.looked && !server->target.same_host))
        return (struct proxy_ips){ 0 };
    return proxy_target_list(&server->target);
}

const struct proxy_sight *servers_look(struct servers *servers)
{
    struct proxy_sight *sight = &servers->sight;

    for (uint32_t i = 0; i < sight->map.member_count; i++) {
        struct server *server = servers_row(servers, sight->map.members[i].node_id);
        sight->nodes[i].lapsed_ms = proxy_route_lapsed_ms(server->lease_end_ms, uv_now(servers->loop));
        sight->nodes[i].readers = server->readers;
        sight->nodes[i].connectable = uv_now(servers->loop) >= server->resting_ms && servers_list(server).count > 0;
    }
    return sight;
}

struct proxy_ip servers_begin(struct servers *servers, struct server *server)
{
    const struct proxy_ips ips = servers_list(server);

    assert(ips.count > 0);
    if (server->resting_ms != 0)
        server->resting_ms = uv_now(servers->loop) + TRIAL_MS;
    return ips.at[server->failures % ips.count];
}

void servers_succeed(struct server *server)
{
    server->resting_ms = 0;
}

void servers_fail(struct servers *servers, struct server *server)
{
    server->failures++;
    server->resting_ms = uv_now(servers->loop) + REST_MS;
    resolver_doubt(servers->resolver, &server->place.name);
}
