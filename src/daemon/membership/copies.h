/*
 * copies.h - refuses the daemon on a copy of a member's host, and reports the two hosts.
 *
 * A cloned virtual machine has the member's key, and its daemon looks like a restart of the member's. If it were
 * admitted, its connection would displace that of the original, which would then lose its lease.
 */
#ifndef RAFTMGR_DAEMON_MEMBERSHIP_COPIES_H
#define RAFTMGR_DAEMON_MEMBERSHIP_COPIES_H

#include "core/joining/admit.h"
#include "member/manager.h"
#include "net/net.h"

/* One start of a daemon on one host. */
struct refused_copy {
    uint64_t raft_id;
    uint64_t start_no;
    char host[NET_HOST_MAX];
    char original[NET_HOST_MAX]; /* the member's host */
    struct admit_copy calls;
};

struct copies {
    struct refused_copy list[MEMBERS_MAX];
    int64_t told_at_us; /* when a copy that status names has last called; 0: none is named */
};

/* Returns false, with the reason, if another host is working as this member, or has been beside the caller. */
bool copies_admit(struct copies *copies, struct manager *manager, const struct net_hello *hello, int64_t now_us,
                  char *ret_reason, size_t size);
/* Ends the problem once the copy has stopped calling. */
void copies_turn(struct copies *copies, struct manager *manager, int64_t now_us);

#endif
