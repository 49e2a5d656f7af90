/* daemon_service.h - what rmctl has to know before it stops raftmgrd of this host. */
#ifndef RAFTMGR_CLI_DAEMON_SERVICE_H
#define RAFTMGR_CLI_DAEMON_SERVICE_H

#include "cli/command.h"

/* Whether this user can stop raftmgrd, as far as that is known before it is tried. ERR_REFUSED, with a hint. */
int daemon_check_stop(struct cli *cli, struct err *err);

/* The operator's command that starts or stops raftmgrd, and whether such a command is one for repmgrd. */
const char *daemon_configured(const struct settings *settings, bool up);
bool daemon_calls_repmgr(const char *command);

#endif
