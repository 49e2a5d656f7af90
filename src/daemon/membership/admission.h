/*
 * admission.h - admits nodes to the cluster, on the Raft leader. JOIN gives out a raft id that was never used (R19).
 */
#ifndef RAFTMGR_DAEMON_ADMISSION_H
#define RAFTMGR_DAEMON_ADMISSION_H

#include "consensus/consensus.h"
#include "daemon/common/refusals.h"
#include "daemon/membership/keys.h"

/* A node that asked this member for admission. */
struct applicant {
    int32_t node_id;         /* 0: the entry is free */
    uint64_t asker;          /* identifies the daemon: two hosts may have the same node id by mistake */
    struct net_reply *reply; /* still to be sent; NULL: the node has received its raft id */
    int64_t wall_us;         /* time stamp of its JOIN, by which admission_applied() recognizes the command */
    int64_t until_us;        /* deadline of the reply; after the reply, no other daemon gets this node id before */
};

struct admission {
    /* Set before admission_request(). */
    const struct identity *identity;
    struct manager *manager;
    const struct keys *keys;
    struct refusals *refusals;
    struct consensus *const *consensus; /* *consensus is NULL while this node is not a member */

    bool ending; /* this daemon ends, and admits nobody */
    struct applicant applicants[APPLICANTS_MAX];
};

/* A request of another host's daemon. The reply is sent now, when the JOIN is applied, or in 5 s. */
void admission_request(struct admission *admission, struct net_reply *reply, const uint8_t *bytes, size_t length);
/* A command has been applied; admitted: it gave out a new raft id. Answers the node that it was proposed for. */
void admission_applied(struct admission *admission, const uint8_t *bytes, size_t length, bool admitted);
/* Call it in every turn: answers the requests whose time is over. */
void admission_turn(struct admission *admission, int64_t now_us);
/* The daemon ends: answers all requests. */
void admission_end(struct admission *admission);

#endif
