/* alone.c - see alone.h. */
#include "core/leader/alone.h"

#define TURN_US INT64_C(1000000) /* the longest pause between two turns of a daemon */
#define STALL_US (TURN_US * 5 / 4)
#define LISTEN_US (TURN_US * 3 / 2)

/*
 * A power cut may have taken the last entries from this log, while the other node has them. They may be its DIRECTORY
 * and its REGISTER. It proposes these only after its HELLO is committed, so that one is here.
 */
static bool alone_is_other_data(const struct member *member, int32_t self_node_id)
{
    return member->node_id != self_node_id && member->kind == NODE_DATA &&
           (member->registered || member->start_no != 0);
}

const struct member *alone_find_missing(const struct cluster *cluster, int32_t self_node_id,
                                        const struct peer_report peers[MEMBERS_MAX])
{
    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (alone_is_other_data(&cluster->members[i], self_node_id) &&
            !assess_current(cluster, &cluster->members[i], &peers[i]))
            return &cluster->members[i];
    return NULL;
}

bool alone_must_wait(const struct alone *alone, const struct cluster *cluster, int32_t self_node_id, int64_t now_us)
{
    const struct member *self = cluster_member(cluster, self_node_id);
    bool others = false;

    for (uint32_t i = 0; i < cluster->member_count; i++)
        others = others || alone_is_other_data(&cluster->members[i], self_node_id);
    return now_us >= alone->sure_until_us && self && self->voter && cluster_voters(cluster) == 1 && others &&
           cluster->policy.start_alone == START_ALONE_ASK;
}

void alone_make_sure(struct alone *alone, const struct cluster *cluster, int64_t now_us)
{
    alone->sure_until_us = now_us + (int64_t)cluster->policy.lease_ttl_ms * 1000 + TURN_US;
    alone->was_sure = true;
    alone->hears_since_us = 0;
}

/*
 * Returns whether each other data node has reported since the absence. After a stall, the reports must keep coming for
 * a while, because those that have waited in the socket may be from before a promotion.
 */
static bool alone_hears_all(struct alone *alone, const struct cluster *cluster, int32_t self_node_id,
                            const struct peer_report peers[MEMBERS_MAX], int64_t now_us)
{
    if (alone_find_missing(cluster, self_node_id, peers)) {
        alone->hears_since_us = 0;
        return false;
    }
    if (alone->hears_since_us == 0 || now_us - alone->turned_at_us > STALL_US)
        alone->hears_since_us = now_us;
    for (uint32_t i = 0; alone->was_sure && i < cluster->member_count; i++)
        if (alone_is_other_data(&cluster->members[i], self_node_id) &&
            now_us - peers[i].age_us < alone->hears_since_us + LISTEN_US)
            return false;
    return true;
}

void alone_observe(struct alone *alone, const struct cluster *cluster, int32_t self_node_id, bool hello,
                   const struct peer_report peers[MEMBERS_MAX], int64_t guard_until_us, int64_t now_us)
{
    if (guard_until_us > alone->sure_until_us)
        alone->sure_until_us = guard_until_us;
    /* Before HELLO is applied, the state may be of a time when there was no other data node. */
    if (hello && (!alone_must_wait(alone, cluster, self_node_id, now_us) ||
                  alone_hears_all(alone, cluster, self_node_id, peers, now_us)))
        alone_make_sure(alone, cluster, now_us);
    alone->turned_at_us = now_us;
}
