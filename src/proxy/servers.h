/* servers.h - the proxy's sight of the cluster, and where each member's PostgreSQL is reached. */
#ifndef RAFTMGR_PROXY_SERVERS_H
#define RAFTMGR_PROXY_SERVERS_H

#include "core/proxy/route.h"
#include "proxy/place.h"

struct server {
    int32_t node_id; /* 0: this row is free */
    struct place place;
    struct proxy_target target;
    uint32_t failures;   /* of connections: each one moves on to the next address */
    uint64_t resting_ms; /* after a failure, no connection is tried before this time, and then only one */
    uint32_t readers;
    uint64_t lease_end_ms; /* as it has last said while it served; 0: that has no end, or is not known */
};

struct servers {
    uv_loop_t *loop;
    struct resolver *resolver;
    struct proxy_sight sight;
    struct server rows[MEMBERS_MAX];
};

/* Takes a map. What is known of the members that stay is kept. */
void servers_take(struct servers *servers, const struct proxy_map *map);
/* NULL: the map has no such member. */
struct server *servers_row(struct servers *servers, int32_t node_id);
void servers_note_lease(struct servers *servers, const struct proxy_news *news);
/* Looks the names up that are due. */
void servers_turn(struct servers *servers);
/* The sight, with `connectable`, `lapsed_ms` and `readers` as they are now. */
const struct proxy_sight *servers_look(struct servers *servers);

/* The address for the next connection to this connectable server. The caller then reports one of the next two. */
struct proxy_ip servers_begin(struct servers *servers, struct server *server);
void servers_succeed(struct server *server);
void servers_fail(struct servers *servers, struct server *server);

#endif
