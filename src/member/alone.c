/* alone.c - sends the question that the only voter asks after a stall, and passes on an operator's word. */
#include "member/parts.h"

void manager_ask_if_alone(struct manager *manager, int64_t now_us)
{
    const struct cluster *cluster = &manager->cluster;
    const struct node_view *node = &manager->node;
    struct message message; /* not cleared: the question is a small part of it */

    if (!alone_ask(&manager->lead.alone, node->node_id, node->start_no, now_us, &message.ask))
        return;
    message.kind = MESSAGE_LEASE_ASK;
    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (alone_is_other_data(&cluster->members[i], node->node_id))
            manager_send(manager, cluster->members[i].raft_id, &message);
}

bool manager_take_alone_answer(struct manager *manager, uint64_t from_raft_id, const struct lease_reply *reply)
{
    int64_t asked_at_us = alone_read_answer(&manager->lead.alone, manager->node.start_no, reply);

    for (struct received_report *peer = manager->peers; peer < manager->peers + MEMBERS_MAX; peer++)
        if (peer->raft_id == from_raft_id && asked_at_us > peer->answered_for_us)
            peer->answered_for_us = asked_at_us;
    return asked_at_us != 0;
}

const struct member *manager_find_awaited(const struct manager *manager, int64_t now_us)
{
    int32_t self = manager->node.node_id;

    if (!manager->node.hello || !alone_must_wait(&manager->lead.alone, &manager->cluster, self, now_us))
        return NULL;
    return alone_find_missing(&manager->lead.alone, &manager->cluster, self, manager->lead.peers, now_us);
}

void manager_start_alone(struct manager *manager, int64_t now_us)
{
    alone_make_sure(&manager->lead.alone, &manager->cluster, now_us);
}
