/* wal_ports.h - what the daemon has to know about the background work of the ports in core/wal/wal_ports.h. */
#ifndef RAFTMGR_PG_WAL_PORTS_H
#define RAFTMGR_PG_WAL_PORTS_H

#include "base/base.h"

struct pg;

/*
 * Returns whether a standby is making spare copies of doubted segments. Its slots must stay where they are meanwhile,
 * or a restartpoint could remove those segments first. A copy that has failed holds nothing up. Neither does one
 * on a delayed standby, which would receive no WAL while its slots wait.
 */
bool wal_ports_makes_spares(struct pg *pg);

#endif
