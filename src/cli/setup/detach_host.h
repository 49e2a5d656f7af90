/* detach_host.h - what rmctl detach checks, and what it does on this host apart from PostgreSQL's files. */
#ifndef RAFTMGR_CLI_DETACH_HOST_H
#define RAFTMGR_CLI_DETACH_HOST_H

#include <sys/types.h>

#include "base/err.h"
#include "cli/replies.h"

/* A standby that is being rewound or cloned needs raftmgr on the primary, or its server stays down. ERR_REFUSED: this
 * node is the primary, and there is such a standby. One whose host is lost does not count. hint: HINT_SIZE. */
int detach_check_standbys(const struct status *status, int32_t node_id, char *hint, struct err *err);

int detach_find_postmaster(const char *data_directory, pid_t *ret, struct err *err);

/* systemd counts the server as a part of the service raftmgrd. */
bool detach_is_started_by_daemon(pid_t postmaster);

/* Moves the member's files into a new directory below state_directory, whose lock the caller holds. Can be repeated. */
int detach_forget_cluster(const char *state_directory, struct err *err);

/* Renames raftmgr.conf, so that "rmctl migrate" and "rmctl init" write a new one. */
void detach_set_config_aside(const char *config_path);

#endif
