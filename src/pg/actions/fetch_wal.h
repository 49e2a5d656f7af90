/* fetch_wal.h - the step of ACT_SLOTS that gets old WAL which neither the archive nor this server has. */
#ifndef RAFTMGR_PG_ACTIONS_FETCH_WAL_H
#define RAFTMGR_PG_ACTIONS_FETCH_WAL_H

#include "pg/actions/action.h"

bool fetch_wal_is_wanted(const struct action *action);
int fetch_wal(struct action *action, struct err *err);

#endif
