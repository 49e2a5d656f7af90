/*
 * copies.c - a standby survives DROP DATABASE while it has an unfinished copy of a logical slot in that database.
 *
 * Such a copy is a temporary slot of the process that copies slots, and that of an idle slot stays so for ever. Replay
 * cannot drop another process's slot, and PostgreSQL then shuts the standby down. Since slots.c has every slot copied,
 * that would hit all standbys whenever a database with a forgotten slot is dropped. So this file ends that process
 * before the record is replayed. The postmaster starts a new one, and finished copies stay.
 */
#include "fence/parts.h"
#include "fence/remedies.h"

#if PG_VERSION_NUM >= 170000

#include <access/xlog_internal.h>
#include <access/xlogutils.h>
#include <catalog/pg_database.h>
#include <commands/dbcommands_xlog.h>
#include <replication/slot.h>
#include <storage/lmgr.h>
#include <storage/lwlock.h>
#include <storage/proc.h>
#include <storage/spin.h>

#include <signal.h>

#define LOOK_EVERY_US 10000
#define PATIENCE_US 10000000 /* for a process that does not end. Replay then fails as it does without the module */

static void (*next_redo)(XLogReaderState *record);

static pid_t find_owner(const ReplicationSlot *slot)
{
#if PG_VERSION_NUM >= 190000
    return slot->active_proc == INVALID_PROC_NUMBER ? 0 : GetPGProcByNumber(slot->active_proc)->pid;
#else
    return slot->active_pid;
#endif
}

/* Returns the process that has an unfinished copy in this database, or 0. */
static pid_t find_copier(Oid database)
{
    pid_t copier = 0;

    LWLockAcquire(ReplicationSlotControlLock, LW_SHARED);
    for (int i = 0; i < FENCE_SLOT_COUNT && copier == 0; i++) {
        ReplicationSlot *slot = &ReplicationSlotCtl->replication_slots[i];
        if (!slot->in_use)
            continue;
        SpinLockAcquire(&slot->mutex);
        if (slot->data.database == database && slot->data.synced && slot->data.persistency == RS_TEMPORARY)
            copier = find_owner(slot);
        SpinLockRelease(&slot->mutex);
    }
    LWLockRelease(ReplicationSlotControlLock);
    return copier;
}

static void end_copier(Oid database)
{
    const int64 until_us = fence_now_us() + PATIENCE_US;
    const pid_t copier = find_copier(database);

    if (copier == 0)
        return;
    ereport(LOG, (errmsg("raftmgr is restarting slot synchronization, because database %u was dropped", database)));
    (void)kill(copier, SIGTERM);
    while (find_copier(database) != 0 && fence_now_us() < until_us)
        pg_usleep(LOOK_EVERY_US);
}

/* PostgreSQL takes the same lock for this record. While it is held, no new copy can begin in the database. */
static void redo(XLogReaderState *record)
{
    if ((XLogRecGetInfo(record) & ~XLR_INFO_MASK) != XLOG_DBASE_DROP || !InHotStandby || max_replication_slots == 0) {
        next_redo(record);
        return;
    }
    const Oid database = ((const xl_dbase_drop_rec *)XLogRecGetData(record))->db_id;
    LockSharedObjectForSession(DatabaseRelationId, database, 0, AccessExclusiveLock);
    end_copier(database);
    next_redo(record);
    UnlockSharedObjectForSession(DatabaseRelationId, database, 0, AccessExclusiveLock);
}

void fence_copies_begin(void)
{
    next_redo = RmgrTable[RM_DBASE_ID].rm_redo;
    RmgrTable[RM_DBASE_ID].rm_redo = redo;
}

#else

void fence_copies_begin(void)
{
}

#endif
