/* alone.c - see alone.h. */
#include "core/leader/alone.h"

#define TURN_US INT64_C(1000000) /* the longest pause between two turns of a daemon */
#define ASK_EVERY_US INT64_C(100000)
#define QUESTION_BIT (UINT64_C(1) << 62) /* no round of a renewal gets that high */

/*
 * A power cut may have taken the last entries from this log, while the other node has them. They may be its DIRECTORY
 * and its REGISTER. It proposes these only after its HELLO is committed, so that one is here.
 */
bool alone_is_other_data(const struct member *member, int32_t self_node_id)
{
    return member->node_id != self_node_id && member->kind == NODE_DATA &&
           (member->registered || member->start_no != 0);
}

/* Returns how long this node may be away before another one could be promoted. */
static int64_t alone_span_us(const struct cluster *cluster)
{
    return (int64_t)cluster->policy.lease_ttl_ms * 1000 + TURN_US;
}

static const struct member *alone_find_silent(const struct cluster *cluster, int32_t self_node_id,
                                              const struct peer_report peers[MEMBERS_MAX])
{
    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (alone_is_other_data(&cluster->members[i], self_node_id) &&
            !assess_current(cluster, &cluster->members[i], &peers[i]))
            return &cluster->members[i];
    return NULL;
}

/* The age of an answer counts from its question, because the answer may have waited in the socket, too. */
const struct member *alone_find_missing(const struct alone *alone, const struct cluster *cluster, int32_t self_node_id,
                                        const struct peer_report peers[MEMBERS_MAX], int64_t now_us)
{
    const struct member *missing = alone_find_silent(cluster, self_node_id, peers);

    for (uint32_t i = 0; !missing && alone->was_sure && i < cluster->member_count; i++)
        if (alone_is_other_data(&cluster->members[i], self_node_id) &&
            now_us - peers[i].answered_for_us >= alone_span_us(cluster))
            missing = &cluster->members[i];
    return missing;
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
    alone->sure_until_us = now_us + alone_span_us(cluster);
    alone->was_sure = true;
}

void alone_observe(struct alone *alone, const struct cluster *cluster, int32_t self_node_id, bool hello,
                   const struct peer_report peers[MEMBERS_MAX], int64_t guard_until_us, int64_t now_us)
{
    if (guard_until_us > alone->sure_until_us)
        alone->sure_until_us = guard_until_us;
    /* Before HELLO is applied, the state may be of a time when there was no other data node. */
    if (hello && (!alone_must_wait(alone, cluster, self_node_id, now_us) ||
                  !alone_find_missing(alone, cluster, self_node_id, peers, now_us)))
        alone_make_sure(alone, cluster, now_us);
    alone->asks = alone->was_sure && alone_must_wait(alone, cluster, self_node_id, now_us) &&
                  !alone_find_silent(cluster, self_node_id, peers);
}

bool alone_ask(struct alone *alone, int32_t self_node_id, uint64_t start_no, int64_t now_us, struct lease_ask *ret_ask)
{
    if (!alone->asks || now_us - alone->asked_at_us < ASK_EVERY_US)
        return false;
    alone->asked_at_us = now_us;
    *ret_ask =
        (struct lease_ask){ .node_id = self_node_id, .start_no = start_no, .round = QUESTION_BIT | (uint64_t)now_us };
    return true;
}

int64_t alone_read_answer(const struct alone *alone, uint64_t start_no, const struct lease_reply *reply)
{
    uint64_t asked_at_us = reply->round ^ QUESTION_BIT;

    return reply->start_no == start_no && asked_at_us <= (uint64_t)alone->asked_at_us ? (int64_t)asked_at_us : 0;
}
