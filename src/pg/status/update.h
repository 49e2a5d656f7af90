/*
 * update.h - detects that PostgreSQL was updated under the running server, and whether that breaks its libraries.
 *
 * A library of a new minor version may need a symbol that only the new postgres binary has. The symbol tables show that
 * for all libraries, without a superuser and without running their code. They also show that a restart will help.
 */
#ifndef RAFTMGR_PG_STATUS_UPDATE_H
#define RAFTMGR_PG_STATUS_UPDATE_H

#include "pg/status/probe.h"

/* Sets status.updated and broken_library. Reads the files once after each change. */
void update_check(struct probe *probe);

#endif
