/*
 * proof.h - what stands before the hello and before its answer, on a connection with keys.
 *
 * It is the chain of the sender's key, and a signature with a key of the secret over the channel binding of this TLS
 * session (RFC 9266). The signature is worth nothing on another connection.
 */
#ifndef RAFTMGR_NET_PROOF_H
#define RAFTMGR_NET_PROOF_H

#include "base/key.h"

#define PROOF_BYTES_MAX (3 * KEY_BYTES + KEY_CHAIN_BYTES_MAX)

struct conn;

/* Appends this side's proof. Without `tell_chain` it has no chain. Does nothing on a connection without keys. */
void proof_append(const struct conn *conn, bool tell_chain, struct buf *to);
/* Reads the other side's proof into conn->proof, and leaves `from` behind it. False: it is damaged. */
bool proof_take(struct conn *conn, struct cursor *from);
/* Asks the owner whether the other side is that member; 0: any member. Otherwise ret_reason says why not. */
bool proof_holds(const struct conn *conn, uint64_t raft_id, char *ret_reason, size_t size);

#endif
