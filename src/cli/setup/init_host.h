/* init_host.h - the directories of a cluster on this host, and what its units need beyond the package's. For root. */
#ifndef RAFTMGR_CLI_INIT_HOST_H
#define RAFTMGR_CLI_INIT_HOST_H

#include "cli/host/servers.h"
#include "pg/actions/prepare.h"

#define PASSFILE_START "*:*:*:" PREPARE_ROLE ":"

/* For configuration, state and sockets. Can be repeated. */
int init_host_make_directories(const char *cluster, const struct system_user *owner, struct err *err);
/* An empty data directory for the clone, unless there is data. */
int init_host_make_data_directory(const struct host_server *server, struct err *err);
/* Writes or removes the drop-ins: for another user than postgres, data below /usr, and the directory of the socket. */
int init_host_adapt_units(const char *cluster, const struct host_server *server, struct err *err);
/* Returns the role's password from this file, which gets a new one if it is missing. For the owner; PASSFILE_SIZE. */
int init_host_make_password(const char *passfile, char *ret, struct err *err);

#endif
