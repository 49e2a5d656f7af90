/* tls_files.h - the files without which a server with ssl = on does not start. */
#ifndef RAFTMGR_PG_FILES_TLS_FILES_H
#define RAFTMGR_PG_FILES_TLS_FILES_H

#include "base/err.h"
#include "pg/files/hosts_file.h"

/* Visits the fields of pg_hosts.conf, and returns true, if they take the place of ssl_cert_file and its like. */
bool tls_files_visit_hosts(const struct pg_config *config, hosts_file_fn *visit, void *context);

/* Fails, and names the file, if this user cannot read one that the configuration names. */
int tls_files_check(const struct pg_config *config, struct err *err);

#endif
