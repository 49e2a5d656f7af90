/*
 * clone.h - the parts of a clone: what is asked of the source, the program that copies, and the checks of a copy.
 *
 * These calls block. They are for rmctl and for the worker, which both make the copy by clone_job_run().
 */
#ifndef RAFTMGR_PG_ACTIONS_CLONE_H
#define RAFTMGR_PG_ACTIONS_CLONE_H

#include "base/words.h"
#include "core/server/instance.h"
#include "pg/clone/clone_places.h"
#include "pg/connections/conninfo.h"
#include "pg/connections/stale_programs.h"
#include "pg/files/named_paths.h"
#include "pg/files/settings_text.h"

struct clone_options {
    char source_conninfo[CONNINFO_SIZE];  /* the server to copy; user and dbname as for ordinary connections */
    char primary_conninfo[CONNINFO_SIZE]; /* the primary, where the slot is made; empty: the source is the primary */
    char replication_user[NAME_SIZE];     /* for pg_basebackup; empty: the user of source_conninfo */
    char superuser[NAME_SIZE];            /* reads the source's configuration files; likewise */
    char passfile[PATH_SIZE];             /* empty: libpq's default */
    char bindir[PATH_SIZE];               /* as pg_config.bindir */
    char data_directory[PATH_SIZE];       /* the target */
    char environment_file[PATH_SIZE];     /* more variables for the program that copies; empty: none */
    char own_host[CONNINFO_SIZE];         /* of this node, for Barman */
    char node_name[NAME_SIZE];            /* by which the source knows the copy */
    char slot[NAME_SIZE];                 /* empty: no slot */
    bool fast_checkpoint;
    bool meets_servers;           /* an unknown server must prove itself first: login_meet_server() */
    char mark[PROGRAM_MARK_SIZE]; /* lets the next raftmgrd end a pg_basebackup that is left over; empty: no mark */
    struct clone_config how;
};

/* Takes what this node's configuration says. */
void clone_options_take(struct clone_options *options, const struct pg_config *config);

/* The line of pg_basebackup until the source has written its checkpoint. */
#define CLONE_WAITS_LINE "waiting for checkpoint"
/* Reads a line of progress of pg_basebackup or pg_rewind. False: it is another line. */
bool clone_read_progress(const char *line, uint64_t *ret_done_kb, uint64_t *ret_total_kb);

struct clone_facts {
    char database[NAME_SIZE]; /* the database of this connection */
    char user[NAME_SIZE];
    uint32_t version_number; /* server_version_num */
    uint64_t system_identifier;
    bool in_recovery;
    uint64_t size_bytes; /* sum of pg_database_size */
    char wal_level[16];
    bool data_checksums;
    bool wal_log_hints;
    uint32_t max_wal_senders;
    uint32_t free_wal_senders;
    uint32_t max_replication_slots;
    uint32_t free_replication_slots;
    bool has_slot;      /* options->slot exists already */
    bool has_nodes;     /* there is a repmgr.nodes table or view; if not, the fields below are empty */
    int32_t primary_id; /* the active primary in repmgr.nodes, 0 = none */
    bool has_node;      /* repmgr.nodes has a node with options->slot: this one is or was a member */
    char primary_name[NAME_SIZE];
    char primary_conninfo[CONNINFO_SIZE];
};

/* Connects to the source, reads the facts, and adds its tablespaces to the places. ERR_DB_CONN, ERR_DB_QUERY. */
int clone_read_source(const struct clone_options *options, struct clone_facts *ret, struct clone_places *places,
                      struct err *err);

/* Asks the primary for its replication slots, which take the place of the source's in *facts. ERR_REFUSED: it is a
 * standby now. */
int clone_read_primary(const struct clone_options *options, struct clone_facts *facts, struct err *err);

/* Visits the lines of the source's configuration, if this user may read them. only_shared: only the shared parameters
 * and those of ALTER SYSTEM, which also reach a clone that keeps its own files. */
void clone_each_setting(const struct clone_options *options, bool only_shared, named_setting_fn *visit, void *context);

/* The node from which the new standby is to stream, by the source's repmgr.nodes: the one with this number, or if that
 * is 0, with the address in this conninfo. ERR_NOT_FOUND; ERR_REFUSED: it has no data, or streams from a standby. */
int clone_find_upstream(const struct clone_options *options, int32_t wanted_id, const char *conninfo, int32_t *ret_id,
                        struct err *err);

/* Names the active standbys at this location, for people. False if there are none, or if the primary is there. */
bool clone_name_near_standbys(const struct clone_options *options, const char *location, int32_t own_id,
                              char ret_names[TEXT_SIZE]);

/* *ret: the source has an active node of this name other than node_id. False also without a repmgr.nodes table. */
int clone_name_is_taken(const struct clone_options *options, const char *node_name, int32_t node_id, bool *ret,
                        struct err *err);

/* Opens this many replication connections at once, and closes them. *ret_made is the number that succeeded. ERR_DB_CONN
 * with the first failure. */
int clone_try_replication(const struct clone_options *options, unsigned wanted, unsigned *ret_made, struct err *err);

/* Makes the physical slot options->slot at the primary. If it exists already, *ret_made is false. */
int clone_slot_create(const struct clone_options *options, bool *ret_made, struct err *err);
/* Drops the slot again. ERR_REFUSED when a program still streams through it after five seconds. */
int clone_slot_drop(const struct clone_options *options, struct err *err);

/* True when the source has replayed all WAL from before the slot. Then the primary keeps what a copy of the source will
 * need next. */
int clone_slot_covers_source(const struct clone_options *options, bool *ret, struct err *err);
/* The slot through which pg_basebackup gets WAL; empty: one that it makes and drops itself. */
const char *clone_slot_of_source(const struct clone_options *options);

/* Runs Barman with these arguments, on its host. They are NULL-terminated. */
int clone_command_for_barman(struct words *ret, const struct clone_config *how, const char *const *arguments,
                             struct err *err);
/* The first arguments by which Barman copies a backup to this node. */
int clone_command_begin_recover(struct words *ret, const struct clone_options *options, struct err *err);

/* What makes the copy, for people: "pg_basebackup", "clone_command", "barman". */
const char *clone_method(const struct clone_config *how);
/* True for a copy that does not come from the source itself. */
bool clone_is_restore(const struct clone_config *how);
/* From now on the copy does. */
void clone_forget_restore(struct clone_config *how);
/* ERR_CONFIG: the program would not put the WAL or the tablespaces where the settings say. */
int clone_check_method(const struct clone_config *how, struct err *err);

/* Compares a complete copy with its manifest (pg_verifybackup). ERR_BACKUP. */
int clone_verify(const struct clone_options *options, struct err *err);

/* ERR_BACKUP if this is no data directory of the system with that identifier. 0: of any system. */
int clone_check_copy(const char *data_directory, uint64_t system_identifier, struct err *err);

/* What the source descends from. */
struct clone_lineage {
    uint64_t system_identifier;
    struct timeline timeline;
    struct buf history; /* the text of that timeline's file, with a zero behind it; timeline 1 has none */
};

void clone_lineage_release(struct clone_lineage *lineage);
int clone_read_lineage(const struct clone_options *options, struct clone_lineage *ret, struct err *err);
/* ERR_STALE: this copy from a backup cannot follow the source. Otherwise it gets the history file that it lacks. */
int clone_fit(const char *copy, const struct clone_lineage *source, struct err *err);
/* Without a source, the data directory gets that file by restore_command. ERR_BACKUP. */
int clone_fetch_history(const struct pg_config *config, struct err *err);

/* The program that makes the copy, with its arguments. */
struct clone_command {
    struct words words;
    char environment[SETTINGS_CONNINFO_MAX + 32]; /* "PGPASSWORD=...", "RAFTMGR_SOURCE=...", or empty */
};

/* ERR_CONFIG: a bad conninfo, or more options than fit. */
int clone_command_make(struct clone_command *ret, const struct clone_options *options, struct err *err);

#endif
