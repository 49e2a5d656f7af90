/*
 * check_slots.c - the checker G12: the primary has the slot and all that its consumer has received (G12.1), or status
 * names the slot (G12.2). The report must last until the operator has acted. See consumers.h.
 */
#include "world.h"

struct host *check_slots_find_primary(struct world *world)
{
    const struct cluster *reference = &world->check.reference;
    struct host *primary = world_host(world, reference->primary.node_id);

    if (!primary || cluster_fenced(reference) || reference->primary.phase != PRIMARY_ACTIVE)
        return NULL;
    const struct server *server = &primary->server;
    return server->state == SERVER_PRIMARY && !server->by_hand && token_is(server->conf.token, reference->token)
               ? primary
               : NULL;
}

bool check_slots_is_named(const struct world *world, uint32_t index)
{
    const struct listed_slot *listed = slot_list_find(&world->check.reference.slots, logical_name(index).text);

    return listed && (listed->fate == FATE_LOST || listed->ahead);
}

/* Returns what the consumer has suffered, or would suffer when it connects. REACHED_SLOT_KEPT: nothing. */
static enum reached check_slots_find_harm(const struct host *primary, uint32_t index)
{
    const struct world *world = primary->world;
    const struct consumer *consumer = &world->consumers.of[index];
    const struct logical_slot *slot = &primary->server.logical.slots[index];

    if (slot->state != LOGICAL_PERSISTENT)
        return REACHED_SLOT_LOST;
    if (consumer->received.end == 0)
        return REACHED_SLOT_KEPT;
    if (wal_holds(world, primary->server.wal, consumer->received) && slot->confirmed > consumer->received.end)
        return REACHED_SLOT_AHEAD;
    return consumer->harmed || !check_carries(world, primary->server.wal, consumer->received) ? REACHED_SLOT_AHEAD
                                                                                              : REACHED_SLOT_KEPT;
}

static void check_slots_judge(const struct host *primary, uint32_t index)
{
    struct world *world = primary->world;
    struct consumer *consumer = &world->consumers.of[index];
    const enum reached harm = check_slots_find_harm(primary, index);

    world->check.reached[harm] += consumer->judged_under != world->check.reference.token.no;
    consumer->judged_under = world->check.reference.token.no;
    if (harm == REACHED_SLOT_KEPT || check_slots_is_named(world, index))
        return;
    if (harm == REACHED_SLOT_LOST && consumer->is_unlisted) {
        check_excuse(primary, GAP_SLOT_UNKNOWN);
        consumer->state = CONSUMER_NONE;
    } else if (harm == REACHED_SLOT_LOST) {
        check_fail(world, "G12", "n%u is primary and lacks the slot %s, which status does not name", primary->index + 1,
                   logical_name(index).text);
    } else {
        check_fail(world, "G12", "the consumer of %s has WAL that n%u lacks, or skips some, and status does not say so",
                   logical_name(index).text, primary->index + 1);
    }
}

/* A forced promotion continues the survivor's log, which may be older than the slot. A later list ends that. */
static void check_slots_follow_epoch(struct world *world, uint32_t index)
{
    const struct cluster *reference = &world->check.reference;
    struct consumer *consumer = &world->consumers.of[index];

    if (consumer->epoch == reference->epoch && !consumer->is_unlisted)
        return;
    const struct listed_slot *listed = slot_list_find(&reference->slots, logical_name(index).text);
    consumer->epoch = reference->epoch;
    consumer->is_unlisted = !listed || listed->fate == FATE_DROPPED;
}

void check_slots(struct world *world, bool at_end)
{
    const struct cluster *reference = &world->check.reference;
    const struct host *primary = world->consumers.count != 0 ? check_slots_find_primary(world) : NULL;

    for (uint32_t i = 0; i < world->consumers.count; i++)
        check_slots_follow_epoch(world, i);
    if (!primary || (!at_end && !token_is(reference->slots.token, reference->token)))
        return;
    for (uint32_t i = 0; i < world->consumers.count; i++)
        if (world->consumers.of[i].state == CONSUMER_PROMISED)
            check_slots_judge(primary, i);
}
