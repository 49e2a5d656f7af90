/*
 * last_start.h - the configuration with which the server last started, and the error of a start that had to fall back.
 *
 * A running server accepts values with which no server starts: ssl = on without a certificate, for example. So the last
 * accepted configuration (start_file.h) is the first resort, and a copy from a successful start is the last one.
 */
#ifndef RAFTMGR_PG_FILES_LAST_START_H
#define RAFTMGR_PG_FILES_LAST_START_H

#include "base/err.h"
#include "pg/files/config.h"

/* Keeps the accepted configuration as the last resort, if no file has changed since the server's start at this time
 * (microseconds since 1970). Any configuration is kept while there is none yet. */
void last_start_save(const struct pg_config *config, int64_t started_us);

/* Makes it the accepted configuration. False: there is none, or no other one. */
bool last_start_restore(const struct pg_config *config);

/* The settings for TLS in the accepted configuration are not those of the last start. */
bool last_start_has_other_tls(const struct pg_config *config);

/* Notes why the server did not start with the operator's files, until the host boots. "": it did, or they were mended.
 */
void last_start_note_error(const struct pg_config *config, const char *error);
/* Size TEXT_SIZE. False: none is noted. */
bool last_start_read_error(const struct pg_config *config, char *ret_error);

#endif
