/*
 * admit.h - who belongs to the cluster: which daemon may connect, which is told that it was removed, which of two
 * epochs gives way (R18), and which node may join (R19).
 */
#ifndef RAFTMGR_CORE_JOINING_ADMIT_H
#define RAFTMGR_CORE_JOINING_ADMIT_H

#include "core/leader/decide.h"

/* -- connections -------------------------------------------------------------------------------------------------- */

/* What a daemon says of itself. */
struct admit_party {
    uint64_t cluster_id; /* 0: it is no member of a cluster */
    uint32_t epoch;
    uint64_t raft_id;
};

struct admit_call {
    struct admit_party self, caller;
    bool stream; /* for Raft, and not for messages */
};

enum admit_verdict {
    ADMIT_WELCOME,
    ADMIT_NO_CLUSTER, /* this node is no member yet */
    ADMIT_OTHER_CLUSTER,
    ADMIT_EPOCH_BEHIND, /* the cluster has begun anew without the caller */
    ADMIT_EPOCH_AHEAD,  /* this node would have to give way. It calls back, to hear whether that epoch has begun */
    ADMIT_NOT_KNOWN_YET,
    ADMIT_REMOVED,
};

struct admit_answer {
    enum admit_verdict verdict;
    bool expelled; /* the caller is no member for good, and no majority needs it: its daemon gives up (R42) */
    bool stays;    /* but it has answered at the forced promotion, so its standby goes on */
};

/* `cluster` is the applied state. hears_leader: a member with a recent report says that it is the Raft leader. */
struct admit_answer admit_peer(const struct cluster *cluster, const struct raft_status *raft, bool hears_leader,
                               const struct admit_call *call);

/* -- new members -------------------------------------------------------------------------------------------------- */

#define APPLICANTS_MAX 8

/* What the Raft leader knows when a node asks to join. */
struct admit_desk {
    const struct cluster *cluster;
    const struct assessment *members;
    struct admit_hold { /* the nodes that have asked before */
        int32_t node_id;
        uint64_t asker;   /* identifies the daemon: two hosts may have the same node id by mistake */
        bool waits;       /* for its answer */
        int64_t until_us; /* after the answer, no other daemon gets this node id before */
    } holds[APPLICANTS_MAX];
    uint32_t server_count;
    struct admit_server { /* the Raft group, which knows a member by the address of its admission */
        uint64_t raft_id;
        const char *address;
    } servers[MEMBERS_MAX];
};

/* The daemon that asks. */
struct admit_asker {
    uint64_t id;
    uint32_t format_max;
};

enum joining_verdict {
    JOINING_GRANTED,   /* if the log accepts the JOIN */
    JOINING_TOO_OLD,   /* its program cannot read the format of the log */
    JOINING_UNDER_WAY, /* this node id is joining already */
    JOINING_TWIN,      /* another daemon has just joined with it */
    JOINING_CROWDED,
    JOINING_UNSETTLED, /* it would replace a member while the last change of the voters is not finished (R11) */
    JOINING_ADDRESS_TAKEN,
};

struct admit_entry {
    enum joining_verdict verdict;
    uint32_t hold; /* JOINING_GRANTED: the index at which to remember the node */
    int32_t other; /* JOINING_ADDRESS_TAKEN: by this node */
};

struct admit_entry admit_join(const struct admit_desk *desk, const struct command_join *wanted,
                              struct admit_asker asker, int64_t now_us);

/* The member's agreed daemon is still reporting, so a caller on another host, with this start and this
 * advertised address, is not its successor. */
bool admit_is_second_daemon(const struct cluster *cluster, const struct member *member, const struct peer_report *heard,
                            uint64_t start_no, const char *address);

#define ADMIT_COPY_GONE_US INT64_C(5000000) /* a daemon that is refused calls again each second */

/* What a member remembers of one daemon that it has refused as a second one. */
struct admit_copy {
    int64_t since_us, last_us; /* the first and the last refusal */
    bool is_proved;            /* the member has reported long after the first, so it has not just moved */
};

/*
 * That daemon calls again, and the member's last report has arrived at heard_at_us. Returns whether it is refused. One
 * that has run beside the member stays a copy while the member is away, for as long as it keeps calling.
 */
bool admit_observe_copy(struct admit_copy *copy, bool is_second, int64_t heard_at_us, int64_t now_us);

#endif
