/* neighbours.h - what the other clusters of this host have. `own` names the cluster that asks; "": the default one. */
#ifndef RAFTMGR_CLI_NEIGHBOURS_H
#define RAFTMGR_CLI_NEIGHBOURS_H

#include "base/buf.h"
#include "cli/command.h"
#include "cli/replies.h"

/* Asks the daemon of a cluster. The wait is short, since others come after it. After an error the status is empty. */
int neighbours_ask_status(const char *name, struct status *ret, struct err *err);

/* Appends the directories and addresses of a cluster, for a command that runs as another user and cannot ask itself. */
void neighbours_describe(const char *name, struct buf *ret);

/* ERR_REFUSED: another cluster has this directory, one above it, or one below it. */
int neighbours_check_directory(const char *own, const char *directory, struct err *err);

/* ERR_REFUSED: the file of another cluster names this port, for any purpose. */
int neighbours_check_port(const char *own, int port, struct err *err);
/* The same, and if a program listens there. */
int neighbours_check_free_port(const char *own, int port, struct err *err);
/* `wish` if that is free, or else the first free port from `first` on. ERR_REFUSED. */
int neighbours_find_port(const char *own, int wish, int first, struct err *err);
/* The port of "host:port". 0: it has none. */
int neighbours_port_of(const char *address);

/* ERR_REFUSED: another cluster has this virtual address, PgBouncer or HTTP port. Other settings pass. */
int neighbours_check_setting(const char *own, const char *name, const char *value, struct err *err);
/* All of these checks for a configuration. */
int neighbours_check(const char *own, const struct settings *settings, struct err *err);

#endif
