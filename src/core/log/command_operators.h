/* command_operators.h - the commands by which an operator overrides a rule, or changes what all nodes share. */
#ifndef RAFTMGR_CORE_LOG_COMMAND_OPERATORS_H
#define RAFTMGR_CORE_LOG_COMMAND_OPERATORS_H

#include "core/log/cluster.h"

/* An operator's override about data, in a failover: see override.h. */
struct command_override {
    int32_t node_id;
    struct directory_id directory;
    struct token token;           /* of the fence under which it was given */
    uint64_t requirement_version; /* of the requirements that the operator was shown */
    struct timeline timeline;     /* of the last record that is kept, */
    struct lsn position;          /* and where it ends */
    char loss[TEXT_SIZE];         /* for people */
};

/* An operator confirms that the host of the replaced primary is off. */
struct command_host_off {
    int32_t node_id;
    struct token token;
    uint64_t start_no; /* the last one of its daemon */
};

/* The majority was lost for good. An operator lets the proposer go on alone, in a new epoch: see epoch.h. */
struct command_begin_anew {
    uint32_t epoch;
    struct directory_id directory; /* the proposer's data directory */
    struct stays stays;            /* format 4 */
};

/* An operator has deleted rows of repmgr.monitoring_history, as `rmctl cluster cleanup` does. */
struct command_cleanup {
    int32_t standby_id; /* the rows of this node; 0: of all */
    int32_t keep_days;
    uint64_t record_count; /* of the state that the proposer knew */
};

/* An operator sets a parameter of PostgreSQL on all nodes. */
struct command_parameter {
    struct shared_parameter row;
    bool remove;      /* each node uses its own value again */
    uint64_t version; /* of the parameters that it changes */
};

/* Gives a member an order, or says how far it has come. order.at names the member's newest order so far. */
struct command_reinit {
    int32_t node_id;
    uint64_t raft_id;
    struct reinit order;
};

/* An operator replaces all settings of the cluster and its members, the parameters and the rules at once. */
struct command_settings {
    uint64_t based_on; /* the cluster version that the proposer knew: none of them may have changed since */
    struct policy policy;
    struct common_settings common;
    struct borrowed shared; /* the text of the parameters and rules */
    uint32_t member_count;
    struct member_values members[MEMBERS_MAX]; /* each member, in the order of the state */
    char change[TEXT_SIZE];                    /* for people */
};

#endif
