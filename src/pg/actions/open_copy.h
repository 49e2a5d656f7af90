/* open_copy.h - lets the members of a standby cluster reach a server whose configuration was not written for them. */
#ifndef RAFTMGR_PG_ACTIONS_OPEN_COPY_H
#define RAFTMGR_PG_ACTIONS_OPEN_COPY_H

#include "pg/files/config.h"

/* Makes the stopped server listen where this node's conninfo says, and adds the rule of `rmctl init` to pg_hba.conf. */
int open_copy(const struct pg_config *config, struct err *err);

#endif
