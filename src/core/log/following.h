/*
 * following.h - the agreed state of a standby cluster, and its two commands (decision 27).
 *
 * A cluster that follows a source is fenced, with an operation that only TAKE_OVER or BEGIN_ANEW ends. So code that
 * does not know this mode sees a cluster that may not write. cluster.primary then names a member only for form's sake.
 */
#ifndef RAFTMGR_CORE_LOG_FOLLOWING_H
#define RAFTMGR_CORE_LOG_FOLLOWING_H

#include "core/log/requirement.h"
#include "core/wal/source.h"

/* A promotion is being prepared: each node detaches from the source, and reports the end of its WAL. */
struct hold {
    bool on;
    bool skips_archive;    /* the nodes do not replay the rest of the archive first */
    int32_t node_id, from; /* but first this node copies the WAL that it lacks from that one; 0: none does */
    struct wal_point until;
};

/* An operator lets these data directories be rewound onto this timeline. A rewind ends that by a new identity. */
struct consent {
    struct timeline timeline;
    uint32_t count;
    struct directory_id directories[MEMBERS_MAX];
};

struct following {
    struct source_link link;
    uint64_t link_at; /* cluster version of its last change */
    struct hold hold;
    struct consent consent;
    int32_t repairing;     /* the only node that may be rewound or cloned; 0: none */
    uint64_t repairing_at; /* cluster version of its last change */
    struct lsn demoted_at; /* the shutdown checkpoint of this cluster's last primary; 0: it has had none */
};

enum follow_step {
    STEP_SET = 0,  /* changes the source */
    STEP_STOP = 1, /* begins a demotion: the primary stops, as for a switchover */
    STEP_SEAL = 2, /* the leader has seen its clean stop, and following begins */
    STEP_HOLD = 3, /* begins, changes or ends a hold */
    STEP_CONSENT = 4,
    STEP_CLAIM = 5,   /* the proposer becomes `repairing`, */
    STEP_RELEASE = 6, /* until it or the leader ends that */
};

struct command_follow {
    enum follow_step step;
    struct token token;
    struct source_link link; /* SET, STOP */
    uint32_t timeout_ms;     /* STOP */
    uint64_t based_on;       /* STOP: link_at. SEAL: the stopped primary's start number. CLAIM, RELEASE: repairing_at */
    struct lsn checkpoint;   /* SEAL */
    struct hold hold;
    struct consent consent;
};

/* Ends a hold by electing this node. */
struct command_take_over {
    struct token token;
    int32_t node_id;
    struct directory_id directory;
    struct wal_point end; /* of its WAL */
    struct timeline seen; /* the highest timeline that any node has seen */
    bool forced;
    struct requirement requirement; /* k, count and directories */
};

struct cluster;
struct member;

/* This is a standby cluster. */
bool cluster_follows(const struct cluster *cluster);

/* Its primary is stopping, and the cluster will then follow a source. */
bool cluster_demotes(const struct cluster *cluster);

/* No failover, switchover or promotion is in progress, so members may be restarted, rebuilt and removed. */
bool cluster_is_at_rest(const struct cluster *cluster);

/* An operator has allowed this member's rewind onto that timeline. */
bool cluster_lets_rewind(const struct cluster *cluster, const struct member *member, struct timeline timeline);

#endif
