/*
 * seek.h - looks for a peer that does not answer at its known address.
 *
 * A member that restarts at a new address tells the others by its hello. That fails if they have moved too. So a peer
 * that stays unreachable is also called at the addresses that the owner guesses (net_callbacks.guess_address). Another
 * member that answers there refuses the call, and says where it reaches the peer. That address is called next.
 *
 * Such a call only delivers the hello, and then hangs up. The peer calls back, and its own hello carries its address.
 * So no guess, and nothing that a third member says, ever becomes the address of a member.
 */
#ifndef RAFTMGR_NET_SEEK_H
#define RAFTMGR_NET_SEEK_H

#include "net/conn.h"

struct seek {
    struct conn *conn; /* the call in progress; NULL: none */
    uint64_t since;    /* uv_now() of the first failure; 0: the peer is connected */
    unsigned next;     /* the index of the next guess */
    bool followed_hint;
    char hint[NET_ADDRESS_MAX]; /* "": none */
};

/* A call at the peer's known address has failed. Starts at most one other call. */
void seek_continue(struct seek *seek, const struct conn *failed, const char *known_address);
/* The peer was reached, or is not wanted any more. */
void seek_end(struct seek *seek);

#endif
