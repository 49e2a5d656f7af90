/*
 * conflict_slot.h - the slot that PostgreSQL 19 keeps for subscriptions with retain_dead_tuples.
 *
 * Each primary creates it by itself, and only its launcher may create, advance or drop it. So raftmgr neither copies
 * nor reports it. On a standby no launcher runs: the slot's xmin would stay, and stop VACUUM on the primary by the
 * feedback.
 */
#ifndef RAFTMGR_PG_FILES_CONFLICT_SLOT_H
#define RAFTMGR_PG_FILES_CONFLICT_SLOT_H

#include "base/err.h"

/* Earlier versions do not reserve this name, so a user's slot may have it. */
bool conflict_slot_is(const char *data_directory, const char *name);

/* Before a start as a standby, while no server runs. */
int conflict_slot_remove(const char *data_directory, struct err *err);

#endif
