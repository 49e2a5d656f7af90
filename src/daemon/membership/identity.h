/*
 * identity.h - what this node must not forget: its cluster, its raft id, how often its daemon has started, and which
 * data directory is its own.
 */
#ifndef RAFTMGR_DAEMON_IDENTITY_H
#define RAFTMGR_DAEMON_IDENTITY_H

#include <sys/types.h>

#include "core/log/cluster.h"
#include "core/server/pg_status.h"
#include "core/settings/settings.h"

struct identity {
    /* Set before identity_open(). */
    const struct settings *settings;
    const char *config_path;

    /* As in the state directory. */
    uint64_t cluster_id; /* 0: neither founded nor admitted yet */
    uint64_t raft_id;
    uint32_t epoch;
    uint64_t system_identifier;
    uint64_t start_no;  /* number of this start */
    bool founder;       /* founds the cluster: FOUND is not committed yet */
    bool begun;         /* the Raft log has held the cluster's state; if it is lost, this raft id is used up (R19) */
    bool alone;         /* a new epoch has begun, and the Raft log is not this member's own yet (new_epoch.h) */
    bool removed;       /* the cluster has removed this node, and its daemon takes no part in Raft any more */
    bool spared;        /* it has answered at the forced promotion that has removed it, so its standby goes on */
    bool http_is_new;   /* since it joined, its HTTP port has not been as protected as the others (http_parity.h) */
    struct stays stays; /* the others that have answered when this node began its epoch */
    unsigned raft_election_timeout_ms; /* as last agreed; 0: not known yet, the file's timings are used */
    unsigned raft_heartbeat_ms;

    int lock_fd;          /* of the state directory */
    int64_t failed_at_us; /* of the last identity_try_save() that failed; 0: it succeeded */
};

/* Makes a directory durably; an existing one stays as it is. what: its name in error messages. */
int identity_make_directory(const char *path, mode_t mode, const char *what, struct err *err);

/* Locks the state directory, reads the identity, and counts this start. Durable before it returns. */
int identity_open(struct identity *identity, struct err *err);

/* Writes `next` without the start number, and takes it over. Durable before it returns. On failure the old one stays in
 * force. */
int identity_save(struct identity *identity, const struct identity *next, struct err *err);

/* The same for a caller that comes again in each turn. After a failure it logs the error, and waits before it tries
 * again. */
bool identity_try_save(struct identity *identity, const struct identity *next, int64_t now_us);

/* Removes the Raft log of a node that the cluster has removed. Durable before it returns. */
int identity_forget_log(const struct identity *identity, struct err *err);

/* The Raft log holds the cluster's state now. Call it in every turn: it saves this once, and each change of the agreed
 * Raft timings. */
void identity_save_agreed(struct identity *identity, const struct policy *policy, int64_t now_us);

/* The data directory's identity (raftmgr.id in it): its cluster (0: none) and directory id (0: none, or no file). */
int identity_read_directory(const struct identity *identity, uint64_t *ret_cluster_id,
                            struct directory_id *ret_directory, struct err *err);
/* Reads it again for the status of a stopped server, because an operator may have replaced the data directory. */
void identity_add_to_status(const struct identity *identity, struct pg_status *status);
/* Directory 0 removes the file. */
int identity_save_directory(const struct identity *identity, struct directory_id directory, struct err *err);

/* This node's own row as its file has it. */
void identity_describe(const struct identity *identity, struct member *ret_member);

#endif
