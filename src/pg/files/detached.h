/* detached.h - makes a data directory independent of raftmgr: any program may start its server then. */
#ifndef RAFTMGR_PG_FILES_DETACHED_H
#define RAFTMGR_PG_FILES_DETACHED_H

#include "base/buf.h"
#include "base/err.h"
#include "core/settings/settings.h"

/* The copy was made to be a standby, as by pg_basebackup -R. It keeps its standby.signal. */
bool detached_is_replica(const char *data_directory);

/*
 * Replaces raftmgr's settings file, which postgresql.conf goes on including, and removes the directory's identity and
 * its pin. standby: the server stays a standby of the same upstream. Otherwise it also removes standby.signal. Can be
 * repeated. upstream: the settings for a standby that a failover has disconnected; may be empty.
 * state_directory: NULL for a copy. A node's server keeps the TLS that raftmgr has turned on.
 */
int detached_write(const char *data_directory, const char *state_directory, bool standby, const char *upstream,
                   struct err *err);

/* "pg_ctl restart" repeats the options of the last start. Removes those of raftmgrd, such as the fence module. */
int detached_forget_options(const struct settings *settings, struct err *err);
/* Makes such settings, for this node and the server of this conninfo. ERR_CONFIG. */
int detached_make_upstream(const struct settings *settings, const char *conninfo, const char *slot,
                           struct buf *ret_text, struct err *err);

#endif
