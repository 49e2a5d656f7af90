/*
 * config_check.h - looks for errors in PostgreSQL's configuration files while the server runs.
 *
 * The server itself reads the files for pg_file_settings, without loading them. If they are in order, the configuration
 * is copied (start_file.h). If they have an error, the copy takes their place until the error is corrected. That works
 * for a server that raftmgrd has started. A server that was started otherwise keeps the configuration that it has.
 */
#ifndef RAFTMGR_PG_STATUS_CONFIG_CHECK_H
#define RAFTMGR_PG_STATUS_CONFIG_CHECK_H

#include "pg/connections/conn.h"

struct probe;
struct child;
struct library_search;

struct config_check {
    int64_t loaded_us;       /* the server's last reload that was noticed */
    int64_t checked_at_us;   /* when the last check began */
    bool complete;           /* it has found no error, and has saved the copy */
    bool refused;            /* raftmgrd's user may not see the configuration */
    struct child *program;   /* tests whether the operator's files are in order again */
    int64_t tested_at_us;    /* when it was started last */
    int64_t switched_at_us;  /* when the start file was last changed: the answer to an older check is of other files */
    char pending[TEXT_SIZE]; /* settings that waited for a restart at the last check */
    int64_t saved_for_us;    /* the start of the server for which last_start_save() has been called */

    struct library_search *search; /* the background job of libraries_search() */
};

/* True when the next check is due: the query config_check_sql(), between these two calls. */
bool config_check_is_due(const struct probe *probe);
const char *config_check_sql(void);
void config_check_begin(struct probe *probe);
/* After a missing privilege no check is due until the server has started again. */
void config_check_answered(struct probe *probe, const struct conn_answer *answer);

/* A start falls back to an earlier configuration, after this error. "": it does not. */
void config_check_note_start(struct probe *probe, const char *error);

/* What `postgres` has written about an error in a configuration file: "... LOG:  unrecognized configuration parameter
 * ...". The first line names the error, and the last one only the file. */
const char *config_check_find_reason(const char *errors);
/* That line without the words that may be secret. */
void config_check_reason(const char *errors, char *ret, size_t size);

#endif
