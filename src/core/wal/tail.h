/*
 * tail.h - the tail: WAL that a crashed primary has on its disk, behind the end of the elected node's WAL (G3.14).
 *
 * The elected node adds it to its own WAL before the promotion. Then the old primary needs no rewind, and with
 * durability = async no commit is lost. No promise rests on it: the promotion goes on with as much as has arrived.
 */
#ifndef RAFTMGR_CORE_WAL_TAIL_H
#define RAFTMGR_CORE_WAL_TAIL_H

#include "core/types.h"

#define TAIL_BYTES_MAX (32U << 20)
#define TAIL_OFFER_BYTES_MAX (64U << 10) /* more would hold up reports and leases on a slow link */

/*
 * Identifies a short tail that the old primary sends to each candidate before the election, over the connection for
 * reports. To ask for it afterwards takes a new connection, and so four round trips.
 */
struct tail_offer {
    struct token token; /* of the fence; 0: there is no offer */
    struct timeline timeline;
    struct lsn from; /* the end of the candidate's WAL */
};

static inline bool tail_offer_is(const struct tail_offer *left, const struct tail_offer *right)
{
    return token_is(left->token, right->token) && left->timeline.no == right->timeline.no &&
           left->from.at == right->from.at;
}

struct tail_wish {
    int32_t node_id; /* that has it; 0: no tail is asked for */
    struct timeline timeline;
    struct lsn from;     /* the end of this node's WAL */
    int64_t patience_us; /* what arrives later is not taken */
};

struct tail_result {
    int32_t node_id; /* that was asked; 0: none was */
    uint64_t bytes;  /* that were added */
    int64_t waited_us;
    char missed[TEXT_SIZE]; /* why that may not be all of it; "": it is */
};

#endif
