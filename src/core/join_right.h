/* join_right.h - by what right does a node ask to join: its former key, an invitation, the secret or a certificate? */
#ifndef RAFTMGR_CORE_JOIN_RIGHT_H
#define RAFTMGR_CORE_JOIN_RIGHT_H

#include "core/log/command.h"

/* What the Raft leader knows of the caller. */
struct join_papers {
    const struct key_proof *proof;
    const struct key *former; /* keyring_find_node() */
    bool named;               /* its certificate has the name that it asks for */
    bool shares_certificate;  /* it has the leader's own certificate: one that was copied to all hosts */
    bool place_taken;         /* the member with this node id is connected and reports */
    int64_t wall_us;
};

enum join_right {
    RIGHT_GRANTED,
    RIGHT_NONE,
    RIGHT_USED,
    RIGHT_EXPIRED,
    RIGHT_WITHDRAWN,
    RIGHT_ONLY_WITNESS,
    RIGHT_OTHER_NODE,
    RIGHT_ONLY_NEW,
    RIGHT_PLACE_TAKEN,
    RIGHT_NO_KEY,
    RIGHT_WRONG_NAME,
};

/* If it grants the request, it fills in what JOIN records of the node's key and permit. */
enum join_right join_right_find(const struct cluster *cluster, const struct join_papers *papers,
                                struct command_join *join);
/* Whether this permit admits anybody now. NULL is RIGHT_NONE. */
enum join_right join_right_of_permit(const struct permit *permit, int64_t wall_us);
/* Why the caller is refused; and that together with what helps. The reason for RIGHT_NONE is protocol. */
const char *join_right_reason(enum join_right right);
void join_right_explain(enum join_right right, char *ret_text, size_t size);

#endif
