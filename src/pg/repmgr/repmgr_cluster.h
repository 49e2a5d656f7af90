/*
 * repmgr_cluster.h - what a running repmgr cluster says of itself: its node records, servers and repmgrd processes.
 *
 * These calls block; they are for the command line. Node records are data that any user of the table may have written.
 * Only the host and port of their connection strings are used, and only after a check.
 */
#ifndef RAFTMGR_PG_REPMGR_CLUSTER_H
#define RAFTMGR_PG_REPMGR_CLUSTER_H

#include "base/err.h"
#include "core/types.h"

enum repmgr_role { REPMGR_ROLE_PRIMARY, REPMGR_ROLE_STANDBY, REPMGR_ROLE_WITNESS };

struct repmgr_node {
    /* The record. */
    int32_t node_id;
    enum repmgr_role role;
    bool active;
    char name[NAME_SIZE];
    char host[ADDRESS_SIZE];
    char port[16];
    /* What its server says; problem: why it says nothing, or "". */
    char problem[TEXT_SIZE];
    bool in_recovery;
    uint64_t system_identifier;
    char config_file[PATH_SIZE];      /* postgresql.conf; "": this user may not see it */
    uint32_t apply_delay_ms;          /* recovery_min_apply_delay */
    char upstream_host[ADDRESS_SIZE]; /* from which a standby streams; "": it does not, or this user may not see it */
    char upstream_port[16];
    uint32_t slots_max;  /* so many replication slots for nodes fit */
    int version;         /* as PQserverVersion() */
    int32_t repmgrd_pid; /* 0: repmgrd does not run there */
    bool paused;
};

struct repmgr_cluster {
    char conninfo[CONNINFO_SIZE]; /* of the local server; the other servers are asked as the same user */
    char passfile[PATH_SIZE];
    uint32_t count;
    struct repmgr_node nodes[MEMBERS_MAX];
};

/* A node that repmgr or raftmgr has registered, as the events say. They stay when raftmgr replaces the records. */
struct repmgr_registration {
    int32_t node_id;
    bool witness;
    bool recorded; /* repmgr.nodes has the node */
};

struct repmgr_registered {
    uint32_t count;
    struct repmgr_registration nodes[MEMBERS_MAX];
};

/* Reads the records from the local server, whose conninfo and passfile are set. ERR_DB_CONN, ERR_DB_QUERY; ERR_CONFIG:
 * a record cannot be used. ERR_NOT_FOUND: repmgr has never used this database. */
int repmgr_cluster_read(struct repmgr_cluster *cluster, struct err *err);

/* Finds the standbys and witnesses that were registered and not unregistered, in the events of the local server. None
 * where the extension of repmgr is not installed. ERR_DB_CONN, ERR_DB_QUERY. */
int repmgr_registered_read(const struct repmgr_cluster *cluster, struct repmgr_registered *ret, struct err *err);

/* Asks the server of a node. node: a record, or zeroed storage for the local server. */
void repmgr_node_look(const struct repmgr_cluster *cluster, struct repmgr_node *node);

/* repmgrd of this node may not act on a failure any more, also after a restart. ERR_DB_CONN, ERR_DB_QUERY. */
int repmgr_node_pause(const struct repmgr_cluster *cluster, const struct repmgr_node *node, struct err *err);

#endif
