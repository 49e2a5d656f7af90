/* command_members.h - the commands about members: rules_members.c, rules_removal.c, rules_member_set.c. See command.h.
 */
#ifndef RAFTMGR_CORE_LOG_COMMAND_MEMBERS_H
#define RAFTMGR_CORE_LOG_COMMAND_MEMBERS_H

#include "core/log/cluster.h"

/* The first entry: the founder and its server, and the cluster's settings. */
struct command_found {
    uint64_t cluster_id;
    uint64_t system_identifier;
    struct timeline timeline; /* of the founder's server */
    struct directory_id directory;
    struct policy policy;
    int32_t node_id;
    char name[NAME_SIZE];
    struct node_profile profile;
    struct borrowed shared;        /* format 3: the text of the shared parameters that it takes over */
    struct common_settings common; /* format 3: likewise */
    struct source_link link;       /* format 6: with a tag, the cluster begins as a standby cluster */
};

/* A daemon has started. Its start number is the one of this command from now on. */
struct command_hello {
    struct node_profile profile;
};

/* Admits a member. It gets its raft id when this is applied. */
struct command_join {
    int32_t node_id;
    enum node_kind kind;
    char name[NAME_SIZE];
    struct node_profile profile;
    uint64_t system_identifier; /* of its data; a witness has none */
    bool force;                 /* it takes the place of the member that has this node id */
    uint64_t config_version;    /* with `force`: of the voters at the time of the decision */
    /* Format 2. */
    struct key key;
    struct key permit; /* by which it joins; none: it needs none */
    bool named;
    bool untrusted; /* format 3 */
};

/* The member may be elected, or votes as a witness, from now on. */
struct command_register {
    int32_t node_id;
};

/* The member counts, or no longer counts, for leases and fences. */
struct command_voter {
    int32_t node_id;
    bool votes;
    uint64_t config_version; /* of the voters at the time of the decision */
};

/* The proposer's data directory has this identity now. */
struct command_directory {
    struct directory_id directory;
};

/* Begins to remove a member, or finishes it. */
struct command_remove {
    int32_t node_id;
    uint64_t raft_id; /* a node that was admitted anew meanwhile stays */
    bool finish;
};

/* An operator changes settings of a member. */
struct command_member_set {
    int32_t node_id;
    uint64_t raft_id;
    uint64_t set_version; /* the member's, at the time of the decision */
    uint32_t which;       /* enum member_setting, combined; the other values below do not count */
    int32_t priority;
    bool manual;
    struct replication replication;
    char location[NAME_SIZE];
    char address[ADDRESS_SIZE];
    char change[TEXT_SIZE]; /* for people */
};

/* Gives the member the values that `which` names. */
void member_take_set(struct member *member, const struct command_member_set *set);

/* A standby has lost its replication connection, or has it again. */
struct command_connection {
    int32_t node_id;
    bool disconnected;
    uint64_t record_count; /* of the state that the proposer knew */
};

/* An operator lets a standby be elected in this failover, despite failover = manual, priority 0 or a delay. */
struct command_nominate {
    int32_t node_id;
    struct token token; /* NOMINATE: of the FENCE. REPLACE: of the primary that it fences first */
};

/* An operator restarts the PostgreSQL of a member. Its daemon does it when it applies this command. */
struct command_restart_order {
    int32_t node_id;
    uint64_t raft_id;
    struct token token;
    uint64_t record_count; /* of the state that the proposer knew */
};

#endif
