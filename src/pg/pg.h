/*
 * pg.h - the adapter to the one PostgreSQL of this host: reports its status, and carries out decisions.
 *
 * Everything runs on the caller's libuv loop and never blocks it: libpq is used asynchronously, programs run as
 * children, only small files are written at once. The status and the actions are defined in core/server/instance.h. The
 * adapter decides nothing: it starts, stops or promotes the server only when an action says so. It has to run as the
 * owner of the data directory. uv_spawn runs the children, so other code in the process must not wait for any child.
 */
#ifndef RAFTMGR_PG_H
#define RAFTMGR_PG_H

#include <uv.h>

#include "base/err.h"
#include "core/problems/logins.h"
#include "core/problems/traits.h"
#include "core/server/instance.h"
#include "core/server/server_details.h"
#include "core/settings/in_force.h"
#include "core/settings/inheritance.h"
#include "core/settings/shared_parameters.h"
#include "core/wal/source.h"
#include "core/wal/wal_ports.h"
#include "core/wal/wal_record.h"
#include "pg/files/config.h"
#include "pg/repmgr/schema.h"

/* Defaults of pg_set_pace(). */
#define PG_QUERY_MS 1000
#define PG_KNOCK_MS 2000
#define PG_PATIENCE_MS 2000

struct passwords;
struct pg;

struct pg_callbacks {
    void *ctx;
    /* After every query, and at once when the postmaster ends. The value is borrowed until return. */
    void (*status)(void *ctx, const struct pg_status *status);
    /* The running action begins this step (actions/action.h). For the log; may be NULL. */
    void (*step)(void *ctx, enum act_kind kind, const char *name);
    /* Exactly once for every pg_act(), never from within it. */
    void (*done)(void *ctx, const struct pg_result *result);
    /* Exactly once for every pg_try_upstream(), never from within it. The reason is borrowed until return; "": the
     * connection was accepted, or there was no way to try it. */
    void (*tried_upstream)(void *ctx, const char *reason);
    /* Likewise for the newest pg_look_at_source(). */
    void (*looked_at_source)(void *ctx, const struct source_look *look);
    /* Exactly once for every pg_schema(), never from within it; code 0 or negative, text says why. With 0 and a text,
     * only the progress of the standbys was not stored. */
    void (*schema_done)(void *ctx, int code, const char *text);
    /* Exactly once for every pg_try_parameter() that returned 0, never from within it. The reason is borrowed until
     * return; "": PostgreSQL accepts the value. */
    void (*tried_parameter)(void *ctx, const char *reason);
    /* Exactly once for every pg_details(), never from within it. The value is borrowed until return. */
    void (*details_done)(void *ctx, const struct server_details *details);
};

/* Observes the server from now on; the first status() comes soon after. Writes the latch where a server runs, and puts
 * standby.signal back where the directory is raftmgr's and lacks it. Ends programs that an earlier raftmgrd has left
 * (connections/stale_programs.h), and takes back its order to promote. The data directory need not exist, the state
 * directory must. ERR_CONFIG: paths that are not absolute, a bad conninfo, a data directory of another user, no
 * PostgreSQL programs. */
int pg_open(struct pg **ret, uv_loop_t *loop, const struct pg_config *config, const struct pg_callbacks *callbacks,
            struct err *err);

/* Stops observing and acting; PostgreSQL itself goes on. No callback of pg_callbacks comes any more. Frees pg, then
 * calls done(ctx) (may be NULL) from the loop. A running action's child is killed. */
void pg_close(struct pg *pg, void (*done)(void *ctx), void *ctx);

/* Asks for the status now, or right after the query that is under way; calls in between count as one. */
void pg_refresh(struct pg *pg);

/* How often to ask for the status; how often to test whether the server takes new connections; and how long that test
 * may take, at least 500 ms. A connection that has to be opened, or a statement, has twice that. */
void pg_set_pace(struct pg *pg, unsigned query_ms, unsigned knock_ms, unsigned patience_ms);

/* While another program owns the data directory, no status is queried, and no file is kept in order. */
void pg_look_away(struct pg *pg, bool away);

/* Whether failover is paused. The server's users see it soon (status_query.h). */
void pg_set_paused(struct pg *pg, bool paused);

/* A connection whose password is refused tries these. They are borrowed. */
void pg_use_passwords(struct pg *pg, const struct passwords *passwords);

/* Takes the settings of the fence module after a reload. */
void pg_set_module(struct pg *pg, const struct settings *settings);

/* Begins an action; the value is copied. One at a time: must not be called before the last one's done(). */
void pg_act(struct pg *pg, const struct pg_action *action);

/* Cancels the running action: its child is killed, and done() comes soon with -ERR_CANCELED, or with the action's
 * result if it ended just before. Changes already begun in the server are not undone; standby.signal is in place again.
 * Does nothing when no action runs. */
void pg_act_cancel(struct pg *pg);
/* The files that a login needs have just answered. Housekeeping calls it until it is true (files/read_ahead.h). */
bool pg_may_log_in(struct pg *pg);
/* An ACT_STOP runs, and has not told the server to shut down yet. */
bool pg_prepares_stop(const struct pg *pg);
/* The WAL receiver or the startup process, if a signal or a debugger has stopped it; else 0. */
int32_t pg_find_stopped_process(const struct pg *pg);

/* Connects to another server as a WAL receiver of this host would: with its user and password file, for replication.
 * One at a time: must not be called before the last one's tried_upstream(). */
void pg_try_upstream(struct pg *pg, const char *conninfo);

/* Asks the source of a standby cluster. A look that is still running is dropped. The value is copied. */
void pg_look_at_source(struct pg *pg, const struct source_question *question);

/* Makes the repmgr schema equal to this committed state, over a connection of its own and beside any action. What is
 * equal already is not written. The value is copied. One at a time: must not be called before the last one's
 * schema_done(). On a standby: ERR_REFUSED. */
void pg_schema(struct pg *pg, const struct pg_schema *schema);
/* What the first pg_schema() found: "created" (there was no schema), "extension" (that of repmgr) or "present". "": the
 * server has not answered yet. */
const char *pg_schema_origin(const struct pg *pg);
/* Closes that connection, which otherwise stays open for the next call. Does nothing while one is under way. */
void pg_schema_rest(struct pg *pg);

/* Asks the server for these details, over a connection of its own and beside any action. One at a time: must not be
 * called before the last one's details_done(). Takes some seconds at most. */
void pg_details(struct pg *pg, bool with_size);

/* pg_wal and the archive, for the plan of core/node/state/wal_care.h. They are valid until pg_close(). pg may be NULL.
 */
struct wal_ports pg_wal_ports(struct pg *pg);
/* The ports find_record(), explain_missing(), save_wal() and saving_result() of member/ports.h. */
struct wal_lookup pg_find_record(const struct pg *pg, struct wal_point end);
void pg_explain_missing(const struct pg *pg, int64_t server_us, bool with_slots, struct wal_lookup *found);
void pg_save_wal(struct pg *pg, enum saving task, struct directory_id directory, struct wal_point end);
const struct err *pg_saving_result(const struct pg *pg);

/* Writes the parameters that all nodes share into this server's configuration, and has it load them. Costs little if
 * nothing has changed. *ret_changed: something had. Must not be called during an action. */
int pg_share_parameters(struct pg *pg, const struct shared_parameters *shared, bool *ret_changed, struct err *err);
/* Whether the server runs with them. Valid until pg_close(). */
const struct in_force *pg_in_force(const struct pg *pg);
/* Has PostgreSQL read this value without using it. One at a time: must not be called before the last one's
 * tried_parameter(). ERR_REFUSED: the nodes cannot share this parameter. The row may be a rule of pg_hba.conf
 * (core/settings/shared_rules.h), which an empty value removes. */
int pg_try_parameter(struct pg *pg, const struct shared_parameters *agreed, const struct shared_parameter *row,
                     struct err *err);
/* The same in one check: for several parameters, or for a pg_hba.conf with exactly the rules among these rows. */
int pg_try_rows(struct pg *pg, const struct shared_parameters *rows, bool rules, struct err *err);
/* The name of the row that the last trial was refused for; "": not known. */
const char *pg_suspect_row(const struct pg *pg);

/* Has pg_hba.conf keep the rules among these parameters from now on. inherited: see cluster.inherited_rules. */
void pg_share_rules(struct pg *pg, uint64_t cluster_id, const struct shared_parameters *shared, bool inherited);
/* Keeps a copy of the cluster's settings in the data directory. */
int pg_copy_settings(struct pg *pg, const struct inheritance *left, struct err *err);
/* Reads what other clusters than this one have left; all but `policy`. */
int pg_read_inheritance(struct pg *pg, uint64_t cluster_id, struct inheritance *ret, struct err *err);
/* Before a founding: the data directory gets exactly these shared parameters, so no later reload has others. */
int pg_keep_inheritance(struct pg *pg, const struct inheritance *found, struct err *err);
/* Returns whether a job that has read the configuration at this moment should do so again (upkeep/config_watch.h). */
bool pg_config_has_news(struct pg *pg, int64_t read_at_us);
/* Reads this server's rules again. They are valid until pg_close(). Call it every second while there are news. */
const struct login_rules *pg_read_rules(struct pg *pg);
/* Why clients that verify the server's certificate cannot connect; "": they can. */
const char *pg_check_certificate(struct pg *pg);
/* Reads this server's traits now and then, soon if its settings have changed, and at once for a new round of trials.
 * They are valid until pg_close(). Call it in every turn. */
const struct traits *pg_survey(struct pg *pg, uint64_t round, bool changed);
/* Keeps `collations` up to date, which must stay valid until pg_close(). has_news: collations_learn() asks for a look.
 * Call it in every turn. */
struct collations;
void pg_look_at_collations(struct pg *pg, struct collations *collations, uint64_t round, bool follows, bool has_news);
/* Returns whether a client waits for a disk that does not answer (status/progress.h). */
bool pg_client_is_stuck(struct pg *pg, int64_t now_us);
/* While an automatic restart is due, the running jobs among the traits are kept up to date. */
void pg_watch_backups(struct pg *pg, bool watches);
/* While nobody looks at the status, the survey is rarer. */
void pg_set_watched(struct pg *pg, bool watched);

#endif
