/*
 * pooler.h - what a node does next with a PgBouncer in front of the cluster.
 *
 * Before a switchover or an ordered restart stops the primary, its node pauses each PgBouncer, so that clients wait
 * instead of failing. The node that accepts writes leads each PgBouncer to itself and resumes it: once for each token,
 * again after each new connection, and after each pause of its own. If another node becomes primary, it has a new
 * token. So each pause ends, whatever happens to the node that has begun it.
 *
 * A PAUSE may arrive after that. So a node leaves a mark in the PgBouncer first, and sends PAUSE only when the mark is
 * confirmed. The mark stays until a RESUME has ended a pause, and the primary resumes at each check that finds it.
 * While the mark says that no pause of raftmgr is open, a pause is an operator's, and is left alone.
 *
 * With so_reuseport, several processes share the port, and each connection reaches any one of them. The primary then
 * connects many times after a change, and anew for each check, and leads each process that it finds astray.
 *
 * Leases, fences and elections never wait for a PgBouncer.
 */
#ifndef RAFTMGR_CORE_HOST_POOLER_H
#define RAFTMGR_CORE_HOST_POOLER_H

#include "core/log/cluster.h"

enum pooler_task {
    POOLER_REST,
    POOLER_CONNECT,
    POOLER_CHECK, /* does it answer, and with which configuration file */
    POOLER_PAUSE,
    POOLER_LEAD, /* to the primary, and resume it */
    POOLER_RESUME,
    POOLER_RESTORE, /* it gets the operator's server_login_retry back */
};

/* What a PgBouncer shows about the pauses of raftmgr. */
enum pooler_mark {
    POOLER_MARK_NONE,    /* it has read its file since a node has left a mark */
    POOLER_MARK_PAUSING, /* a node has paused it, or its PAUSE is under way */
    POOLER_MARK_SETTLED, /* each pause of raftmgr has ended */
};

/* What the state of the cluster asks of this node. */
struct pooler_role {
    uint64_t pause_for;      /* a number of the stop for which clients have to wait; 0: none */
    struct token lead_under; /* the token of the primary that accepts writes; 0: none does */
    int32_t primary;         /* that primary's node id */
    bool own;                /* it is this node */
    char config[PATH_SIZE];  /* the file with which a PgBouncer leads to it; "": the file need not change */
};

/* What a node remembers of one PgBouncer. */
struct pooler {
    enum pooler_task task; /* that runs */
    bool connected;
    bool failed;          /* the last task */
    int64_t ended_at_us;  /* of the last task; 0: none has ended, or the next one should begin at once */
    uint64_t paused_for;  /* the stop for which this node has paused it; 0: it has not */
    int64_t paused_at_us; /* when that began */
    int64_t led_at_us;    /* 0: this node has not led it */
    int64_t marked_at_us; /* since when the primary finds POOLER_MARK_PAUSING; 0: it does not */
    bool resume_due;      /* the last check has found that mark */
    bool hurried;         /* it has raftmgr's server_login_retry, and the operator's is known */
    bool shared;          /* other processes may listen on its port */
    bool sampled;         /* this connection was opened to reach another one of them, and is not checked yet */
    uint32_t sweeps;      /* so many such connections follow without a rest */
    struct token swept_under;
    struct token led_under;
    struct token leading_under; /* of the task that runs */
};

/* pause_for: as in the role. serves: clients of this node can write. pattern: the setting pgbouncer_config. */
void pooler_find_role(const struct cluster *cluster, int32_t node_id, uint64_t pause_for, bool serves,
                      const char *pattern, struct pooler_role *ret_role);

enum pooler_task pooler_decide(const struct pooler *pooler, const struct pooler_role *role, int64_t now_us);

/* The task begins, or has ended. connected: the connection can be used for the next task. */
void pooler_observe_begin(struct pooler *pooler, const struct pooler_role *role, enum pooler_task task, int64_t now_us);
void pooler_observe_end(struct pooler *pooler, bool connected, bool done, int64_t now_us);
/* The connection was lost while no task was running. */
void pooler_observe_loss(struct pooler *pooler);
/* The PgBouncer uses this configuration file, and has this mark. */
void pooler_observe_config(struct pooler *pooler, const struct pooler_role *role, const char *config,
                           enum pooler_mark mark, int64_t now_us);

/* A check or a lead has shown these: see struct pooler. */
void pooler_observe_settings(struct pooler *pooler, bool shared, bool hurried);
/* The primary takes no logins. PgBouncer may fail to connect meanwhile, so it is led again afterwards. */
void pooler_observe_outage(struct pooler *pooler);

/* The mark is so old that its PAUSE will not arrive any more. */
bool pooler_mark_is_stale(const struct pooler *pooler, int64_t now_us);

/* The stop need not wait for this PgBouncer: its clients are paused, or it does not answer. */
bool pooler_is_ready(const struct pooler *pooler, const struct pooler_role *role);

#endif
