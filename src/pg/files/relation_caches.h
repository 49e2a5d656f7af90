/*
 * relation_caches.h - tells by the files pg_internal.init whether a server was last started as a postmaster.
 *
 * Each start of PostgreSQL removes that file from all databases, and the first session in a database writes it again.
 * Single-user mode has only one session. So two such files show that it has not run since the last postmaster did.
 */
#ifndef RAFTMGR_PG_FILES_RELATION_CACHES_H
#define RAFTMGR_PG_FILES_RELATION_CACHES_H

#include "base/base.h"

/* Returns whether two databases have had a session since the last start. False proves nothing.
 * *ret_failed: something could not be read, so another search may find more. */
bool relation_caches_show_postmaster(const char *data_directory, bool *ret_failed);

#endif
