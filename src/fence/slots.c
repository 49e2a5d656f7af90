/*
 * slots.c - each persistent logical slot of a primary is a failover slot, unless FENCE_LOCAL_SLOTS_SETTING names it.
 *
 * PostgreSQL's default is failover = false. The consumer of such a slot receives commits that no standby has, and the
 * standbys do not copy it. This file sets the flag as ALTER_REPLICATION_SLOT does, but without taking the slot, so that
 * no consumer finds it in use. PostgreSQL reads the flag anew before each wait for WAL. Versions before 17 lack it.
 *
 * That happens before any consumer reads. The queries of raftmgrd find the slots that nobody reads.
 */
#include "fence/parts.h"
#include "fence/remedies.h"

#include <access/xlog.h>
#include <catalog/objectaccess.h>
#include <replication/slot.h>
#include <storage/lwlock.h>
#include <storage/spin.h>
#include <utils/fmgroids.h>
#include <utils/guc.h>

#include "fence/protocol.h"

static char *local_setting;

static bool check_local(char **value, void **extra, GucSource source)
{
    (void)extra;
    (void)source;
    if (fence_local_slots_are_valid(*value))
        return true;
    GUC_check_errdetail("Please " FENCE_LOCAL_SLOTS_RULE ".");
    return false;
}

#if PG_VERSION_NUM >= 170000

static object_access_hook_type next_access;

static bool is_local(const char *name)
{
    for (const char *at = local_setting; *at; at += strcspn(at, FENCE_SLOT_SEPARATORS)) {
        at += strspn(at, FENCE_SLOT_SEPARATORS);
        const size_t length = strspn(at, FENCE_SLOT_LETTERS);
        if (strncmp(at, name, length) == 0 && (at[length] == '*' || !name[length]))
            return true;
    }
    return false;
}

/* The name and the database do not change while ReplicationSlotControlLock is held. */
static bool convert(ReplicationSlot *slot)
{
    if (!slot->in_use || !SlotIsLogical(slot) || slot->data.failover || is_local(NameStr(slot->data.name)))
        return false;
    SpinLockAcquire(&slot->mutex);
    const bool converts =
        slot->data.persistency == RS_PERSISTENT && slot->data.invalidated == RS_INVAL_NONE && !slot->data.failover;
    if (converts)
        slot->data.failover = slot->just_dirtied = slot->dirty = true;
    SpinLockRelease(&slot->mutex);
    return converts;
}

void fence_slots_convert(bool saves)
{
    List *names = NIL;

    if (max_replication_slots == 0 || !fence_shared->in_force || RecoveryInProgress())
        return;
    LWLockAcquire(ReplicationSlotControlLock, LW_SHARED);
    for (int i = 0; i < FENCE_SLOT_COUNT; i++)
        if (convert(&ReplicationSlotCtl->replication_slots[i]))
            names = lappend(names, pstrdup(NameStr(ReplicationSlotCtl->replication_slots[i].data.name)));
    LWLockRelease(ReplicationSlotControlLock);
    for (int i = 0; i < list_length(names); i++)
        ereport(LOG_SERVER_ONLY,
                (errmsg("raftmgr has made \"%s\" a failover slot", (const char *)list_nth(names, i)),
                 errdetail("It is not listed in \"" FENCE_LOCAL_SLOTS_SETTING "\"."), errhidestmt(true)));
    if (names)
        fence_shared->slots_unsaved = true;
    list_free_deep(names);
    if (saves && atomic_exchange(&fence_shared->slots_unsaved, false))
        CheckPointReplicationSlots(false);
}

static void note_access(ObjectAccessType access, Oid catalog, Oid object, int part, void *argument)
{
    const bool reads_slot = object == F_PG_LOGICAL_SLOT_GET_CHANGES || object == F_PG_LOGICAL_SLOT_PEEK_CHANGES ||
                            object == F_PG_LOGICAL_SLOT_GET_BINARY_CHANGES ||
                            object == F_PG_LOGICAL_SLOT_PEEK_BINARY_CHANGES;

    if (unlikely(reads_slot) && access == OAT_FUNCTION_EXECUTE)
        fence_slots_convert(true);
    if (next_access)
        next_access(access, catalog, object, part, argument);
}

#else

void fence_slots_convert(bool saves)
{
    (void)saves;
}

#endif

void fence_slots_begin(void)
{
    DefineCustomStringVariable(FENCE_LOCAL_SLOTS_SETTING, "Logical slots that are not made failover slots.", NULL,
                               &local_setting, "", PGC_SIGHUP, GUC_LIST_INPUT, check_local, NULL, NULL);
#if PG_VERSION_NUM >= 170000
    next_access = object_access_hook;
    object_access_hook = note_access;
#endif
}
