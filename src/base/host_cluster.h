/*
 * host_cluster.h - a host may serve several clusters. The name of each gives its paths and its units.
 *
 * Names belong to the host: no member knows those of another. The directories of a named cluster lie beside those of
 * the default one, since the manual has operators empty those.
 */
#ifndef RAFTMGR_BASE_HOST_CLUSTER_H
#define RAFTMGR_BASE_HOST_CLUSTER_H

#include "base/path.h"

#define HOST_CLUSTER_DEFAULT "default" /* the one whose paths and units have no name */
#define HOST_CLUSTER_VARIABLE "RAFTMGR_CLUSTER"
#define HOST_CLUSTER_ROOT "/etc/raftmgr"
#define HOST_CLUSTER_SIZE 41 /* the paths of its sockets must fit into 107 bytes */

/* ERR_USAGE. */
int host_cluster_check_name(const char *name, struct err *err);
/* False for the default one, and for "". */
bool host_cluster_is_named(const char *name);

struct path host_cluster_config(const char *name);
/* A file beside raftmgr.conf. */
struct path host_cluster_file(const char *name, const char *file);
struct path host_cluster_state(const char *name);
struct path host_cluster_runtime(const char *name);
/* "raftmgrd", or "raftmgrd@NAME". */
struct path host_cluster_unit(const char *name, const char *program);

/* char name[HOST_CLUSTER_SIZE] = "";  while (host_cluster_next(name)) ...  goes through those with a raftmgr.conf. */
bool host_cluster_next(char *name);
/* Its unit or rmctl init has made its directories. An operator may also keep a mere copy below /etc/raftmgr. */
bool host_cluster_is_set_up(const char *name);
/* The cluster whose configuration this is, also by a link. False, and "": it is none's. Size HOST_CLUSTER_SIZE. */
bool host_cluster_of_config(const char *path, char *ret_name);
/* Replaces the defaults of state_directory and runtime_directory, if this is the file of a named cluster. */
void host_cluster_put_defaults(const char *path, char *state, char *runtime, size_t size);

/* The cluster that the advice of this process names. "": none. */
void host_cluster_use(const char *name);
const char *host_cluster_used(void);
/* A copy of the text, in which the commands for rmctl and systemctl name that cluster. NULL: out of memory. */
char *host_cluster_advise(const char *text);
/* The same for a text that is one command. */
char *host_cluster_command(const char *command);
/* The same as host_cluster_advise(), in place. A text that would not fit stays as it is. */
void host_cluster_advise_in(char *text, size_t size);

#endif
