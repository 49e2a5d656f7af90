/*
 * own_slots.h - the replication slots that no client moves, but only raftmgrd: raftmgr's own, and on a standby those
 * that wait for its promotion (core/node/care/slots.h). Without raftmgrd they would hold WAL for nothing.
 */
#ifndef RAFTMGR_PG_ACTIONS_OWN_SLOTS_H
#define RAFTMGR_PG_ACTIONS_OWN_SLOTS_H

#include "core/wal/slot_plan.h"

#define OWN_SLOTS_OF_A_NODE "slot_name ~ '^repmgr_slot_[0-9]+(_[0-9]+)?$'"
#define OWN_SLOTS_SQL_SIZE (SLOT_ORDERS_MAX * (NAME_SIZE + 3) + 512)

/* Writes the statement that drops them. */
void own_slots_drop_sql(const char *state_directory, char ret_sql[OWN_SLOTS_SQL_SIZE]);

#endif
