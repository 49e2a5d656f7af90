/*
 * copies.h - refuses the daemon on a copy of a member's host, and reports the two hosts.
 *
 * A cloned virtual machine has the member's key, and its daemon looks like a restart of the member's. If it were
 * admitted, its connection would displace that of the original, which would then lose its lease.
 */
#ifndef RAFTMGR_DAEMON_MEMBERSHIP_COPIES_H
#define RAFTMGR_DAEMON_MEMBERSHIP_COPIES_H

#include "member/manager.h"
#include "net/net.h"

struct copies {
    uint64_t raft_id;          /* of the last caller that was refused; 0: none */
    int64_t since_us, last_us; /* the first and the last of these refusals */
};

/* Returns false, with the reason, if another host is working as this member. */
bool copies_admit(struct copies *copies, struct manager *manager, const struct net_hello *hello, int64_t now_us,
                  char *ret_reason, size_t size);
/* Ends the problem once the copy has stopped calling. */
void copies_turn(struct copies *copies, struct manager *manager, int64_t now_us);

#endif
