/* route.c - see route.h. */
#include "core/proxy/route.h"

#include "core/epoch.h"

#define DOUBT_MS 3000
#define LOGIN_MS 1000
#define UNEVEN_MAX 1 /* so many sessions more than the emptiest standby, and the awaited one is still preferred */

static const struct proxy_node *route_node(const struct proxy_sight *sight, int32_t node_id)
{
    const struct proxy_member *member = proxy_map_member(&sight->map, node_id);

    return member ? &sight->nodes[member - sight->map.members] : NULL;
}

static uint32_t route_count_missing(const struct proxy_sight *sight, int32_t node_id)
{
    uint32_t count = 0;

    for (const struct proxy_node *node = sight->nodes; node < sight->nodes + sight->map.member_count; node++)
        for (uint32_t i = 0; i < node->claim.lost_count; i++)
            count += node->claim.lost[i] == node_id;
    return count;
}

uint64_t proxy_route_lapsed_ms(uint64_t end_ms, uint64_t now_ms)
{
    return end_ms != 0 && now_ms + LOGIN_MS > end_ms ? now_ms + LOGIN_MS - end_ms : 0;
}

/*
 * A server refuses logins when its daemon has not renewed the lease. But perhaps only this proxy cannot reach that
 * daemon. So after a while the other members must miss it too, and without any of them the server is tried.
 */
static bool route_has_lapsed(const struct proxy_sight *sight, const struct proxy_node *primary)
{
    uint32_t others = 0;

    if (primary->claim.writes != PROXY_WRITES_UNKNOWN || primary->lapsed_ms == 0)
        return false;
    for (const struct proxy_node *node = sight->nodes; node < sight->nodes + sight->map.member_count; node++)
        others += node != primary && node->heard;
    return others > 0 && (primary->lapsed_ms < DOUBT_MS || route_count_missing(sight, sight->map.primary) >= others);
}

const struct proxy_claim *proxy_route_hold(const struct proxy_sight *sight)
{
    const struct proxy_node *primary = route_node(sight, sight->map.primary);

    return primary && primary->claim.hold != 0 ? &primary->claim : NULL;
}

int32_t proxy_route_serving(const struct proxy_sight *sight)
{
    const struct proxy_node *primary = route_node(sight, sight->map.primary);

    if (!primary || sight->map.phase != PROXY_ACTIVE || primary->claim.writes == PROXY_WRITES_CLOSED ||
        route_has_lapsed(sight, primary))
        return 0;
    return primary->claim.hold == 0 || sight->draining ? sight->map.primary : 0;
}

int32_t proxy_route_write(const struct proxy_sight *sight)
{
    const int32_t primary = proxy_route_serving(sight);

    return primary != 0 && route_node(sight, primary)->connectable ? primary : 0;
}

/* The emptiest standby in this state. Equal ones take turns. */
static int32_t route_find_standby(const struct proxy_sight *sight, enum proxy_reads reads, int32_t awaited,
                                  uint32_t turn)
{
    uint32_t emptiest[MEMBERS_MAX];
    uint32_t count = 0;
    uint32_t least = UINT32_MAX;

    for (uint32_t i = 0; i < sight->map.member_count; i++) {
        const struct proxy_node *node = &sight->nodes[i];
        if (node->claim.reads != reads || !node->connectable || node->readers > least)
            continue;
        count = node->readers < least ? 0 : count;
        least = node->readers;
        emptiest[count++] = i;
    }
    if (count == 0)
        return 0;
    const struct proxy_node *wanted = route_node(sight, awaited);
    if (wanted && wanted->claim.reads == reads && wanted->connectable && wanted->readers <= least + UNEVEN_MAX)
        return awaited;
    return sight->map.members[emptiest[turn % count]].node_id;
}

struct proxy_choice proxy_route_read(const struct proxy_sight *sight, int32_t awaited, uint32_t turn)
{
    int32_t standby = route_find_standby(sight, PROXY_READS_OFFERED, awaited, turn);

    /* A standby cluster cannot tell its lag while the source is down, and has no better server. */
    if (standby == 0 && sight->map.phase == PROXY_FOLLOWING)
        standby = route_find_standby(sight, PROXY_READS_BEHIND, awaited, turn);
    if (standby != 0)
        return (struct proxy_choice){ .node_id = standby };
    return (struct proxy_choice){ .node_id = proxy_route_write(sight), .as_primary = true };
}

bool proxy_route_stands(const struct proxy_sight *sight, struct proxy_choice choice)
{
    const struct proxy_node *node = route_node(sight, choice.node_id);

    if (choice.as_primary)
        return proxy_route_serving(sight) == choice.node_id;
    return node && !node->silent;
}

bool proxy_route_is_sound(const struct proxy_sight *sight)
{
    const int32_t primary = proxy_route_write(sight);

    if (primary == 0)
        return sight->map.phase == PROXY_FOLLOWING;
    return route_node(sight, primary)->claim.writes == PROXY_WRITES_OPEN || route_count_missing(sight, primary) == 0;
}

/* A fenced primary may be elected again, and its sessions then go on. So only a successor ends them. */
bool proxy_route_ends(const struct proxy_sight *sight, struct proxy_choice choice)
{
    const struct proxy_node *node = route_node(sight, choice.node_id);

    if (sight->map.phase == PROXY_INVITED)
        return false;
    if (choice.as_primary || choice.node_id == sight->map.primary)
        return choice.node_id != sight->map.primary;
    return !node || node->claim.reads == PROXY_READS_BARRED ||
           (node->silent && route_count_missing(sight, choice.node_id) > 0);
}

/* A lease needs a majority that knows no later token. But after a forced promotion, the old cluster may have one too.
 */
bool proxy_route_voids(const struct proxy_sight *sight, const struct proxy_news *news)
{
    const struct proxy_node *primary = route_node(sight, sight->map.primary);
    const bool same_epoch = news->map.token >> EPOCH_TOKEN_SHIFT == sight->map.token >> EPOCH_TOKEN_SHIFT;

    return news->map.cluster_id == sight->map.cluster_id && news->claim.writes == PROXY_WRITES_OPEN &&
           ((same_epoch && news->lease_ms != 0) || (primary && primary->heard));
}

static bool route_believes_certificate(const struct proxy_map *map, const struct key_proof *proof,
                                       const struct key_checks *checks)
{
    bool signed_for_us = false;

    for (uint32_t i = 0; i < map->authority_count; i++)
        signed_for_us = signed_for_us || key_is(&map->authorities[i], &proof->authority);
    for (uint32_t i = 0; i < map->member_count && signed_for_us; i++)
        if (!map->members[i].named || checks->has_name(proof->certificate, map->members[i].name))
            return true;
    return false;
}

bool proxy_believes(const struct proxy_map *map, const struct key_proof *proof, const struct key_checks *checks)
{
    struct keyring ring = { .cluster_id = map->cluster_id, .raft_id_last = map->raft_id_last };
    struct key_proof shown = *proof;

    if (proof->certificate)
        return route_believes_certificate(map, proof, checks);
    for (const struct proxy_member *member = map->members; member < map->members + map->member_count; member++)
        ring.rows[ring.count++] =
            (struct keyring_row){ .raft_id = member->raft_id, .node_id = member->node_id, .key = member->key };
    shown.secret = false; /* a proxy has none */
    return keyring_knows(&ring, &shown, checks);
}
