/*
 * left.h - the nodes that BEGIN_ANEW has left behind, until they are registered again (R18). Format 4.
 *
 * None of them may use its Raft log again, so each one joins with a new raft id. Its row here keeps what operators have
 * set, and says whether it may join without a question. core/joining/returning.h has the way back.
 */
#ifndef RAFTMGR_CORE_LOG_LEFT_H
#define RAFTMGR_CORE_LOG_LEFT_H

#include "core/log/member.h"

enum left_state {
    LEFT_AWAY = 0,
    LEFT_STAYS = 1,    /* it has answered at the promotion, and joins unless it has WAL of its own */
    LEFT_RETURNED = 2, /* it waits for an operator (RETURN) */
    LEFT_TAKEN = 3,    /* it joins as long as its WAL is what the operator has seen (TAKE_BACK) */
};

/* The members that have answered at a forced promotion. */
struct stays {
    uint32_t count;
    uint64_t raft_ids[MEMBERS_MAX];
};

/* What a host that has returned would give up. All zero for a witness. */
struct left_wal {
    struct timeline timeline;
    struct lsn end;
    uint64_t own_bytes; /* before `end`, which the primary lacks */
    bool unsure;        /* `end` is only a lower bound */
};

struct left_node {
    int32_t node_id;
    char name[NAME_SIZE];
    enum left_state state;
    uint64_t taken_at; /* LEFT_TAKEN: the version of the list that the operator has seen */
    struct left_wal wal;
    struct member_values values;
};

struct left_nodes {
    uint64_t version; /* of the last RETURN or TAKE_BACK */
    uint32_t count;
    struct left_node nodes[MEMBERS_MAX];
};

struct command_return {
    int32_t node_id;
    char name[NAME_SIZE];
    struct left_wal wal;
};

/* NULL: this node was not left behind, or is back. */
const struct left_node *left_find(const struct left_nodes *left, int32_t node_id);
/* The node with this former raft id has answered at the promotion. */
bool left_stays(const struct left_nodes *left, uint64_t raft_id);
bool left_wal_is(const struct left_wal *one, const struct left_wal *other);

#endif
