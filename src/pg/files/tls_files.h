/* tls_files.h - the files without which a server with ssl = on does not start. */
#ifndef RAFTMGR_PG_FILES_TLS_FILES_H
#define RAFTMGR_PG_FILES_TLS_FILES_H

#include "base/err.h"
#include "pg/files/config.h"

/* Fails, and names the file, if this user cannot read one that the configuration names. */
int tls_files_check(const struct pg_config *config, struct err *err);

#endif
