/*
 * schema.h - the repmgr schema in the managed database, kept for all programs that read repmgr's tables.
 *
 * Tables and views are those of repmgr 5.3, column for column, made by plain SQL. Where the real extension is
 * installed, its own tables are used. repmgr.nodes gets exactly the given rows; each event is appended once. The
 * progress of standbys is appended in a transaction of its own, which can fail without harm to the other tables. So is
 * the deletion of old progress.
 */
#ifndef RAFTMGR_PG_SCHEMA_H
#define RAFTMGR_PG_SCHEMA_H

#include "core/types.h"

#define SCHEMA_EVENTS_MAX 16
#define SCHEMA_SAME_US 32

/* application_name in the conninfo of a witness' row; the process id of its daemon follows (schema_objects.c). */
#define SCHEMA_WITNESS_NAME "raftmgr_witness_"

struct pg_schema_node {
    int32_t node_id;
    int32_t upstream_node_id; /* 0: none (NULL) */
    bool active;
    char node_name[NAME_SIZE];
    char type[16]; /* primary, standby, witness */
    char location[NAME_SIZE];
    int32_t priority;
    char conninfo[CONNINFO_SIZE];
    char repluser[NAME_SIZE];
    char slot_name[NAME_SIZE]; /* empty: NULL */
    char config_file[PATH_SIZE];
};

struct pg_schema_event {
    int32_t node_id;
    char event[NAME_SIZE];
    bool successful;
    char details[TEXT_SIZE]; /* empty: NULL */
    int64_t at_us; /* wall clock. An event of the same name and node, at most SCHEMA_SAME_US away, is the same event */
};

/* One row of repmgr.monitoring_history: how far a standby is. The server adds the time. */
struct pg_schema_progress {
    int32_t node_id;
    struct lsn received;
    struct lsn replayed;
    int64_t lag_us; /* age of the last replayed commit; 0: all that was received is replayed */
};

struct pg_schema {
    uint32_t node_count;
    struct pg_schema_node nodes[MEMBERS_MAX];
    uint32_t event_count;
    struct pg_schema_event events[SCHEMA_EVENTS_MAX];
    int32_t voting_term; /* repmgr.voting_term; for display only */
    uint32_t progress_count;
    struct pg_schema_progress progress[MEMBERS_MAX];
    int32_t progress_days;   /* older rows of progress are deleted, a few in each run; 0: none */
    int32_t primary_node_id; /* of these rows, as the next one */
    struct lsn primary_end;
};

#endif
