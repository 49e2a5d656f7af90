/*
 * alone.h - a node that holds the only vote can always decide alone. After an absence it must not trust itself.
 *
 * While the node was away, an operator may have made a primary of another data node, in a new epoch. Members of
 * different epochs do not talk to each other (R18), so a report of the other node shows that this has not happened.
 * Until each other data node has reported, the node grants no lease and does not decide about the primary. An operator
 * can end this one wait. With the setting `start_alone = yes` it never waits.
 *
 * After a stall, a report is not enough, because it may have waited in the socket since before the promotion. So the
 * node also asks a question. That is a renewal of length 0 with the time in its round: every release refuses it, and
 * repeats the round in its answer.
 *
 * A node that is there without a break stays sure of itself, also when the other node is lost.
 */
#ifndef RAFTMGR_CORE_LEADER_ALONE_H
#define RAFTMGR_CORE_LEADER_ALONE_H

#include "core/assess/assess.h"
#include "core/lease/lease.h"

struct alone {
    int64_t sure_until_us; /* this node is sure of itself until then; 0: it has just started */
    bool was_sure;         /* so its connections may be older than an absence */
    bool asks;             /* it has all reports, and waits only for answers */
    int64_t asked_at_us;
};

/*
 * A turn begins. `hello`: the HELLO of this start is applied. `guard_until_us`: the deadline that this host's guard
 * keeps for a running primary; 0: none. A restarted daemon finds it, and was not away for long then.
 */
void alone_observe(struct alone *alone, const struct cluster *cluster, int32_t self_node_id, bool hello,
                   const struct peer_report peers[MEMBERS_MAX], int64_t guard_until_us, int64_t now_us);
/* No other node was promoted until now. */
void alone_make_sure(struct alone *alone, const struct cluster *cluster, int64_t now_us);
/* This node holds the only vote, and may not use it yet. */
bool alone_must_wait(const struct alone *alone, const struct cluster *cluster, int32_t self_node_id, int64_t now_us);
/* The data node that such a node waits for; NULL: none. */
const struct member *alone_find_missing(const struct alone *alone, const struct cluster *cluster, int32_t self_node_id,
                                        const struct peer_report peers[MEMBERS_MAX], int64_t now_us);
/* Returns whether an operator could have promoted this member in place of this node. */
bool alone_is_other_data(const struct member *member, int32_t self_node_id);
/* Makes the question for those members. Returns false if none is due. */
bool alone_ask(struct alone *alone, int32_t self_node_id, uint64_t start_no, int64_t now_us, struct lease_ask *ret_ask);
/* Returns when this start has asked the question that the reply answers, or 0 for any other reply. */
int64_t alone_read_answer(const struct alone *alone, uint64_t start_no, const struct lease_reply *reply);

#endif
