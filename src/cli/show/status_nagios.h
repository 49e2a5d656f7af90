/* status_nagios.h - the whole cluster as one line and exit status for Nagios: `rmctl status --nagios`. Pure. */
#ifndef RAFTMGR_CLI_STATUS_NAGIOS_H
#define RAFTMGR_CLI_STATUS_NAGIOS_H

#include "cli/replies.h"
#include "cli/show/node_checks.h"

/* Prints the line. If the status is empty, err says why. */
enum check_status status_nagios(const struct status *status, const struct err *err, FILE *out);

#endif
