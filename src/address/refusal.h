/*
 * refusal.h - refuses new connections to an address that this host has just given up.
 *
 * Until the next holder announces the address, clients send their first packet to this host. Its kernel would drop the
 * packet, and TCP repeats that one only after a second. A reset lets the client try again at once. Open connections are
 * left alone, since the address may come back.
 */
#ifndef RAFTMGR_ADDRESS_REFUSAL_H
#define RAFTMGR_ADDRESS_REFUSAL_H

#include "address/interface.h"

/* A socket that receives the first packets of connections to the address, or -1. To close it takes some milliseconds.
 */
int refusal_open(const struct interface *interface, const struct ip *ip);
/* Answers the packets that wait there, up to a limit. */
void refusal_answer(int fd, const struct ip *ip);

#endif
