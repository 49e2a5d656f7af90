/* tails.c - sends and receives the offers of a tail (core/wal/tail.h). If one is lost, the elected node asks for the
 * tail.
 */
#include "core/node/facts/tail.h"
#include "member/parts.h"

void manager_offer_tails(struct manager *manager)
{
    const struct cluster *cluster = &manager->cluster;
    const struct wal_ports *wal = &manager->ports.wal;

    for (uint32_t i = 0; wal->ctx && wal->read_tail && i < cluster->member_count; i++) {
        const struct tail_offer offer = node_offer_tail(cluster, &manager->node, manager->node.reports[i]);
        if (offer.token.no == 0 || cluster->members[i].kind != NODE_DATA || tail_offer_is(&offer, &manager->offered[i]))
            continue;
        manager->offered[i] = offer;
        struct message message = { .kind = MESSAGE_TAIL, .tail.offer = offer };
        if (wal->read_tail(wal->ctx, &offer, &message.tail.pages))
            manager_send(manager, cluster->members[i].raft_id, &message);
    }
}

void manager_take_tail(struct manager *manager, uint64_t from_raft_id, const struct message *message)
{
    const struct cluster *cluster = &manager->cluster;
    const struct member *sender = cluster_member_by_raft(cluster, from_raft_id);
    const struct wal_ports *wal = &manager->ports.wal;

    if (wal->ctx && wal->keep_tail && sender && cluster->operation.kind == OPERATION_FAILOVER &&
        cluster->operation.from == sender->node_id && token_is(message->tail.offer.token, cluster->token))
        wal->keep_tail(wal->ctx, &message->tail.offer, message->tail.pages);
}
