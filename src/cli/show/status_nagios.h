/* status_nagios.h - the whole cluster as one line and exit status for Nagios: `rmctl status --nagios`. Pure. */
#ifndef RAFTMGR_CLI_STATUS_NAGIOS_H
#define RAFTMGR_CLI_STATUS_NAGIOS_H

#include <jansson.h>

#include "cli/show/node_checks.h"

/* Prints the line. status NULL: there is none, and err says why. */
enum check_status status_nagios(const json_t *status, const struct err *err, FILE *out);

#endif
