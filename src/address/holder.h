/*
 * holder.h - keeps the virtual addresses on this host until a given moment, and off it afterwards.
 *
 * They also go when the postmaster ends. If this process ends or freezes, the kernel removes them: each is given for
 * whole seconds, and again and again.
 */
#ifndef RAFTMGR_ADDRESS_HOLDER_H
#define RAFTMGR_ADDRESS_HOLDER_H

#include "base/ip.h"

struct holder {
    struct ip_list addresses;
    /* They are not from this host's file. Another host may have chosen them, so each must be inside a network of this
     * host, and no router's. */
    bool told;
    const char *data_directory;
    bool ordered;       /* before the first order, addresses that an earlier process has left stay */
    int64_t until_us;   /* the order in force */
    int postmaster;     /* a pidfd, while the addresses are wanted; otherwise -1 */
    bool held;          /* the host has all of them */
    int64_t look_at_us; /* the next look at the interfaces */
    int64_t announce_at_us, announce_pause_us;
    int refusals[IP_LIST_MAX]; /* a socket for each address that was just removed (refusal.h); otherwise 0 */
    int64_t refuse_until_us;
    struct err problem; /* of the last look; its text is empty if there is none */
};

/* Takes an order: a result of node_address_until_us(). */
void holder_order(struct holder *holder, int64_t until_us);
/* Gives up the addresses that are not in the new list. */
void holder_change(struct holder *holder, const struct ip_list *addresses);
/* Does what is due. Returns when to call again at the latest. A call is also due when `postmaster` or one of
 * `refusals` becomes readable. */
int64_t holder_turn(struct holder *holder, int64_t now_us);

#endif
