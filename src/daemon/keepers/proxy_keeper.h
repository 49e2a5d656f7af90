/*
 * proxy_keeper.h - tells each proxy that has called where the primary is, and collects their reports.
 *
 * A proxy proves only that it knows the cluster's id, as each reader of the status does. So it learns nothing that the
 * status lacks, and all that it can cause is a bounded wait before a planned stop (core/proxy/hold.h).
 */
#ifndef RAFTMGR_DAEMON_PROXY_KEEPER_H
#define RAFTMGR_DAEMON_PROXY_KEEPER_H

#include "control/control.h"
#include "net/net_link.h"
#include "view/proxy_view.h"

struct proxy_keeper {
    const struct control *control;
    struct net *net;
    const uint64_t *cluster_id; /* of this node's identity */
    uint32_t count;
    struct net_link links[PROXIES_MAX]; /* these three have one row for each link */
    struct proxy_guest guests[PROXIES_MAX];
    int64_t heard_at_us[PROXIES_MAX];
    struct proxy_news news;
    uint32_t told_sum;     /* the checksum of the news that all have got, */
    int64_t told_at_us;    /* and when; 0: one has got none */
    int64_t checked_at_us; /* `reads` of the claim, */
    uint64_t checked_for;  /* with this version of the cluster and this state of the server */
    int64_t offered_at_us;
    int64_t hold_since_us;
    uint64_t held; /* the stop for which no proxy is awaited any more */
};

/* All three are borrowed. */
void proxy_keeper_open(struct proxy_keeper *keeper, const struct control *control, struct net *net,
                       const uint64_t *cluster_id);
/*
 * Call after every turn of the manager. hold: a number of the planned stop for which new sessions must wait; 0: none.
 * hold_ms: the time for a PgBouncer's transactions. Returns when it needs the next turn.
 */
int64_t proxy_keeper_turn(struct proxy_keeper *keeper, uint64_t hold, uint32_t hold_ms, int64_t now_us);
bool proxy_keeper_has_pooler(const struct proxy_keeper *keeper);
/* The map that proxies are told. Returns false if it has no room for all certificate authorities. */
bool proxy_keeper_map(const struct proxy_keeper *keeper, struct proxy_map *ret_map);
void proxy_keeper_close(struct proxy_keeper *keeper);

#endif
