/* join_right.h - by what right does a node ask to join: its former key, an invitation, the secret or a certificate? */
#ifndef RAFTMGR_CORE_TRUST_JOIN_RIGHT_H
#define RAFTMGR_CORE_TRUST_JOIN_RIGHT_H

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
    RIGHT_WRONG_NAME,
    RIGHT_NOT_CHOSEN,
};

/*
 * If it grants the request, it fills in what JOIN records of the node's key, permit and trust. A witness is trusted
 * only if an operator has chosen that (witness_trust.h), or if it proves to be a member that was trusted so far.
 */
enum join_right join_right_find(const struct cluster *cluster, const struct join_papers *papers,
                                struct command_join *join);
/*
 * The log admits a new untrusted witness only by an invitation. For one that has shown the secret, this makes an
 * invitation that nobody holds, and lets the JOIN use it. key: a random one. False: this JOIN needs none.
 */
bool join_right_invite(const struct cluster *cluster, const struct key *key, int64_t wall_us, struct command_join *join,
                       struct command *ret_invitation);
/* Whether this permit admits anybody now. NULL is RIGHT_NONE. */
enum join_right join_right_of_permit(const struct permit *permit, int64_t wall_us);
/* Why the caller is refused; and that together with what helps. The reason for RIGHT_NONE is protocol. */
const char *join_right_reason(enum join_right right);
void join_right_explain(enum join_right right, char *ret_text, size_t size);

#endif
