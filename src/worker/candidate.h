/* candidate.h - runs the candidate as a standby that no application reaches. */
#ifndef RAFTMGR_WORKER_CANDIDATE_H
#define RAFTMGR_WORKER_CANDIDATE_H

#include "base/our_file.h"
#include "base/words.h"
#include "pg/connections/client.h"
#include "pg/files/parameters.h"
#include "worker/places.h"

#define CANDIDATE_RULES "local all all trust\nlocal replication all trust\n"

/*
 * Starts it, unless it runs, and waits until it accepts connections, with progress. `lines`: more lines of settings,
 * such as a recovery target; may be NULL. If the server ends, the error has the reason from its log. Each start raises
 * the limits to what pg_control asks for: a replay that has paused for a higher one goes on after a stop and a start.
 * Without lines, the wait also ends when the server has read all its WAL and stays unopened (pg/status/unopened.h).
 */
int candidate_start(struct work *work, const struct places *places, const char *lines, struct err *err);
/* The same with the lines of the last call, for `rmctl --look`. */
int candidate_resume(struct work *work, const struct places *places, struct err *err);
/* Starts the stopped candidate as a primary, with these further words (NULL-terminated). SWITCH must never take it. */
int candidate_open(struct work *work, const struct places *places, const char *const *settings, struct err *err);
/* A fast shutdown, if it runs. No process is left. */
int candidate_stop(struct work *work, const struct places *places, struct err *err);
bool candidate_runs(const struct places *places);
/* Ends all PostgreSQL processes in a directory at once. */
int candidate_end_servers(const char *directory, struct err *err);
/* "the candidate WHAT", with the first fatal error of its log that is no refused login, or else the last line. */
int candidate_explain(const struct places *places, const char *what, struct err *err);
/* The log of its last start. */
struct path candidate_log(const struct places *places);

/* For a login as a superuser to the running candidate, without a password. Size CONNINFO_SIZE. */
int candidate_conninfo(const struct work *work, const struct places *places, char *ret_conninfo, struct err *err);

/*
 * Starts it without any source of WAL, and gives where its WAL ends. Makes the physical slots of order.slots and those
 * that the present directory has, and stops it, so that its next start is short. A server that stays unopened gets no
 * slots, and its rules are not checked.
 */
int candidate_prove(struct work *work, const struct places *places, struct wal_point *ret_end, struct err *err);

/* ERR_CONFIG names a rule of this node's pg_hba.conf that the running candidate refuses. A part of the above. */
int candidate_check_rules(const struct work *work, const struct places *places, PGconn *connection, struct err *err);
/* Makes those of the above slots that are missing. */
int candidate_make_slots(const struct work *work, PGconn *connection, struct err *err);

/* Between the files of the candidate. */
struct path candidate_socket_directory(const struct work *work);
/* Writes a file in places->config. Each start writes them again, so none is synced but the lines. */
int candidate_put_file(const struct places *places, const char *name, const void *bytes, size_t length,
                       struct err *err);
/* Writes these files, and adds the settings for the server's command line. */
int candidate_write_config(const struct work *work, const struct places *places, const struct parameters *required,
                           struct words *ret_arguments, struct err *err);

#endif
