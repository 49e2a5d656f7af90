/*
 * adapter.h - the struct that pg_open() returns. Only the files of this folder use it.
 *
 * These parts run beside each other on the loop: the probe, at most one action, one of each side task, at most one
 * schema run, and one query about the archive. Each has connections of its own. pool counts everything that is open on
 * the loop; the memory is freed when all of it is closed.
 */
#ifndef RAFTMGR_PG_ADAPTER_H
#define RAFTMGR_PG_ADAPTER_H

#include "pg/actions/action.h"
#include "pg/archive_check.h"
#include "pg/archive_proof.h"
#include "pg/collation_look.h"
#include "pg/pg.h"
#include "pg/protection_look.h"
#include "pg/running_look.h"
#include "pg/status/probe.h"
#include "pg/survey.h"
#include "pg/upkeep/upkeep.h"

struct schema_run {
    bool running;
    bool made;                /* the objects of the schema were made over this connection, or were there */
    char origin[16];          /* pg_schema_origin() */
    struct conn *conn;        /* stays open between the runs */
    struct pg_schema *schema; /* ours while it runs */
};

enum aside {
    ASIDE_DETAILS,
    ASIDE_PROOF,
    ASIDE_SURVEY,
    ASIDE_UNLOGGED,
    ASIDE_UPSTREAM,
    ASIDE_PARAMETER,
    ASIDE_ARCHIVE,
    ASIDE_SOURCE,
    ASIDE_COLLATIONS,
    ASIDE_RUNNING,
    ASIDE_COUNT
};

/* A question for pg_stat_archiver. */
struct archiver_run {
    struct conn *conn; /* open while files wait */
    bool asked;
    enum archiver_answer answer;
    struct archiver_counts counts;
};

/* The newest task for a standby's saved WAL. */
struct wal_saver {
    enum saving task;
    struct child *child; /* NULL: it has ended */
    struct err result;
};

struct served_certificate {
    int64_t end_s; /* of the one that the server has loaded; 0: it has none */
    bool self_signed;
    bool is_of_hosts; /* pg_hosts.conf names it */
    int64_t read_at_us;
};

struct pg {
    struct pool pool;
    struct pg_config config;
    struct pg_callbacks callbacks;
    char bindir[PATH_SIZE];
    struct probe probe;
    struct upkeep upkeep;
    struct action action;
    struct action asides[ASIDE_COUNT]; /* their ctx is this struct */
    uint64_t signed_for, replaced_for; /* numbers of the settings file: see signal_files_sign() */
    struct schema_run schema;
    struct server_details details;
    struct archiver_run archiver;
    struct spare_copy *spare_copy; /* a background job of wal_ports.c; NULL: none was begun */
    bool has_no_spares;
    struct read_ahead *login_files; /* the background job of pg_may_log_in() */
    struct proof_run proof;
    struct wal_saver saver;
    struct survey survey;
    struct running_look running_look;
    struct collation_look collation_look;
    struct archive_check archive_check;
    struct source_look source_look;
    struct served_certificate certificate;
    struct protection_look protection;
    bool closing;
    void (*closed)(void *ctx);
    void *closed_ctx;
};

/* adapter.c: begins this side task, and returns its state. */
void *pg_begin_aside(struct pg *pg, enum aside which, const struct procedure *procedure, int64_t timeout_us,
                     void (*ended)(void *pg, const struct pg_result *result));

/* try_upstream.c */
/* "psql: error: connection to server at ... failed: FATAL:  ...": the part that says why. */
void try_upstream_reason(const char *errors, char *ret, size_t size);

/* schema.c */
void schema_end(struct pg *pg);

/* wal_ports.c */
void wal_ports_end(struct pg *pg);

/* wal_saver.c */
/* Ends the task, because the data is about to be replaced. */
void wal_saver_cancel(struct pg *pg);
/* The daemon ends. A copy that is being written is still completed, because it may exist only in the worker's memory.
 */
void wal_saver_end(struct pg *pg);

/* details.c */
/* Lines such as "repmgr_slot_2 t". */
void details_parse_slots(const char *text, struct server_details *details);

#endif
