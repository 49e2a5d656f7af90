/*
 * status_nagios.h - judges the whole cluster for programs. The exit code of `rmctl status` and the line for Nagios
 * come from the same verdict, so that they cannot contradict each other. Pure.
 */
#ifndef RAFTMGR_CLI_STATUS_NAGIOS_H
#define RAFTMGR_CLI_STATUS_NAGIOS_H

#include "cli/replies.h"
#include "cli/show/node_checks.h"

/*
 * 0: the cluster is writable, without an operation in progress or a problem. Otherwise ERR_NODE_STATUS's 25. A pause
 * and a cluster that would not survive a failure give 0, because scripts for earlier releases rely on that.
 */
int status_exit(const struct status *status);
/* For --survivable: 0 exactly if Nagios gets OK, and otherwise 25. */
int status_exit_survivable(const struct status *status);
/* For --before-reboot: the same without the problem restart_pending, which the reboots themselves cure. */
int status_exit_before_reboot(const struct status *status);

/* Prints the line. If the status is empty, err says why. */
enum check_status status_nagios(const struct status *status, const struct err *err, FILE *out);

#endif
