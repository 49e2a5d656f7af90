/*
 * route.h - where a proxy sends a new session, which sessions it closes, and whom it believes.
 *
 * No promise about data rests on this: a server that may not write refuses or falls silent by itself. So whatever is
 * not known leaves sessions alone, and lets new ones try the last primary.
 */
#ifndef RAFTMGR_CORE_PROXY_ROUTE_H
#define RAFTMGR_CORE_PROXY_ROUTE_H

#include "core/proxy/news.h"
#include "core/trust/keyring.h"

#define PROXY_VOID_MS 5000 /* longer than news stay in use without a heartbeat */

/* What a proxy knows of one member besides the map. */
struct proxy_node {
    struct proxy_claim claim; /* all zero while its daemon is not heard */
    uint64_t lapsed_ms;       /* by proxy_route_lapsed_ms(), for the last lease that it has told */
    bool heard;
    bool silent;      /* its host neither accepts nor refuses a link */
    bool connectable; /* the address of its server is known, and a connection may be tried now */
    uint32_t readers; /* sessions of the address for reads */
};

struct proxy_sight {
    struct proxy_map map;
    struct proxy_node nodes[MEMBERS_MAX]; /* in the order of the map */
    bool draining; /* PgBouncer's transactions are ending for a planned stop, and may still need a session */
};

/* For how long a lease has been too short for a new login. 0: it is long enough, or `end_ms` is 0: none is needed. */
uint64_t proxy_route_lapsed_ms(uint64_t end_ms, uint64_t now_ms);

/* The primary, if it takes new sessions now; otherwise 0. This does not ask whether it is connectable. */
int32_t proxy_route_serving(const struct proxy_sight *sight);
/* The claim with which the primary announces a planned stop; NULL: it announces none. */
const struct proxy_claim *proxy_route_hold(const struct proxy_sight *sight);

/* The node for a new session of the address for writes; 0: it waits. */
int32_t proxy_route_write(const struct proxy_sight *sight);

struct proxy_choice {
    int32_t node_id; /* 0: the session waits */
    bool as_primary; /* it is chosen because it is the primary */
};

/*
 * The same for reads. `turn` counts the calls. `awaited` is the node for whose answer a session has waited longest, or
 * 0. It is preferred while the standbys stay about even, because the new connection may be an encrypted cancel request.
 */
struct proxy_choice proxy_route_read(const struct proxy_sight *sight, int32_t awaited, uint32_t turn);

/* As far as the daemons that are heard know, the cluster serves its clients. */
bool proxy_route_is_sound(const struct proxy_sight *sight);

/* A session that its server has not answered yet may stay where it is. Otherwise it is sent anew. */
bool proxy_route_stands(const struct proxy_sight *sight, struct proxy_choice choice);
/* A session with this server must be closed. */
bool proxy_route_ends(const struct proxy_sight *sight, struct proxy_choice choice);

/*
 * These news contradict the map, although they are older: all nodes have gone back to snapshots. A proxy takes them if
 * that has been so for PROXY_VOID_MS, and no member has told its map meanwhile.
 */
bool proxy_route_voids(const struct proxy_sight *sight, const struct proxy_news *news);

/* The other side of a link is a trusted member of the map's cluster. */
bool proxy_believes(const struct proxy_map *map, const struct key_proof *proof, const struct key_checks *checks);

#endif
