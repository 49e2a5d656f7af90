/*
 * sequence.c - a transaction that has drawn a sequence value commits only when a failover would not repeat it (G3.27).
 *
 * One WAL record of a sequence covers its next 32 values, and only the transaction that writes it waits for the
 * standbys. Another one can commit one of those values before that. If it has written nothing, its commit waits for
 * nothing. So such a transaction looks at the page of each sequence that it has locked. If the record of a page is not
 * safe yet, the transaction gets an ID and an empty record, and PostgreSQL commits it like any other.
 */
#include "fence/parts.h"
#include "fence/remedies.h"

#include <access/relation.h>
#include <access/xact.h>
#include <access/xlog.h>
#include <access/xloginsert.h>
#include <catalog/objectaccess.h>
#include <catalog/pg_class.h>
#include <catalog/pg_control.h>
#include <miscadmin.h>
#include <replication/syncrep.h>
#include <replication/walsender.h>
#include <storage/bufmgr.h>
#include <storage/lock.h>
#include <storage/proc.h>
#include <utils/fmgroids.h>
#include <utils/lsyscache.h>
#include <utils/rel.h>

#if PG_VERSION_NUM >= 180000
#define FAST_LOCKS FastPathLockSlotsPerBackend()
#else
#define FAST_LOCKS FP_LOCK_SLOTS_PER_BACKEND
#endif

#if PG_VERSION_NUM >= 160000
#define LIST_LINK dlist_node
#else
#define LIST_LINK SHM_QUEUE
#endif

#if PG_VERSION_NUM < 140000
#define F_NEXTVAL F_NEXTVAL_OID
#endif

static object_access_hook_type next_access;
static bool may_have_drawn; /* a rollback leaves it set, which costs the next commit a look at its locks */

/* PostgreSQL prepares each expression anew in each transaction, also those of PL/pgSQL. */
static void note_access(ObjectAccessType access, Oid catalog, Oid object, int part, void *argument)
{
    if (unlikely(object == F_NEXTVAL) && access == OAT_FUNCTION_EXECUTE)
        may_have_drawn = true;
    if (next_access)
        next_access(access, catalog, object, part, argument);
}

/* A statement that fails may have drawn for an identity column, and lastval() still shows that value. */
static void note_rollback(SubXactEvent event, SubTransactionId own, SubTransactionId parent, void *context)
{
    (void)own;
    (void)parent;
    (void)context;
    if (event == SUBXACT_EVENT_ABORT_SUB)
        may_have_drawn = true;
}

static List *add_relation(List *relations, const PROCLOCK *held)
{
    const LOCKTAG *tag = &held->tag.myLock->tag;

    return tag->locktag_type == LOCKTAG_RELATION ? lappend_oid(relations, tag->locktag_field2) : relations;
}

/* Other processes add to this list when they move a lock out of the fast path. */
static List *add_partition(List *relations, int partition)
{
    const LIST_LINK *head = (const LIST_LINK *)&MyProc->myProcLocks[partition];

    if (head->next == head)
        return relations;
    LWLockAcquire(LockHashPartitionLockByIndex(partition), LW_SHARED);
    for (const LIST_LINK *at = head->next; at != head; at = at->next)
        relations = add_relation(relations, (const PROCLOCK *)((const char *)at - offsetof(PROCLOCK, procLink)));
    LWLockRelease(LockHashPartitionLockByIndex(partition));
    return relations;
}

/*
 * Returns the relations that this process has locked, and some that it had locked earlier. Only the process itself
 * writes fpRelId, so a lock that is being moved is still found there.
 */
static List *list_relations(void)
{
    List *relations = NIL;

    for (int i = 0; i < FAST_LOCKS; i++)
        if (MyProc->fpRelId[i] >= FirstNormalObjectId)
            relations = lappend_oid(relations, MyProc->fpRelId[i]);
    for (int i = 0; i < NUM_LOCK_PARTITIONS; i++)
        relations = add_partition(relations, i);
    return relations;
}

/* nextval() keeps this lock until the transaction ends, even if its subtransaction is rolled back. */
static bool is_used_sequence(Oid relation)
{
    LOCKTAG tag;

    SET_LOCKTAG_RELATION(tag, MyDatabaseId, relation);
#if PG_VERSION_NUM >= 170000
    const bool locked = LockHeldByMe(&tag, RowExclusiveLock, false);
#else
    const bool locked = LockHeldByMe(&tag, RowExclusiveLock);
#endif
    return locked && get_rel_relkind(relation) == RELKIND_SEQUENCE;
}

/* Returns the end of the sequence's last record. A temporary or unlogged one has none. */
static XLogRecPtr find_record(Oid sequence)
{
    Relation relation = relation_open(sequence, NoLock);
    XLogRecPtr position = InvalidXLogRecPtr;

    if (RelationNeedsWAL(relation)) {
        const Buffer buffer = ReadBuffer(relation, 0);
        LockBuffer(buffer, BUFFER_LOCK_SHARE);
        position = BufferGetLSNAtomic(buffer);
        UnlockReleaseBuffer(buffer);
    }
    relation_close(relation, NoLock);
    return position;
}

static bool values_are_safe(void)
{
    List *relations = list_relations();
    XLogRecPtr last = InvalidXLogRecPtr;

    for (int i = 0; i < list_length(relations); i++) {
        const Oid relation = list_nth_oid(relations, i);
        const XLogRecPtr position = is_used_sequence(relation) ? find_record(relation) : InvalidXLogRecPtr;
        last = Max(last, position);
    }
    list_free(relations);
    return last == InvalidXLogRecPtr ||
           (last <= fence_confirm_flushed() && (!SyncRepRequested() || fence_confirm_covers(last)));
}

void fence_sequence_secure(bool has_changed)
{
    char nothing = 0;

    if (likely(!may_have_drawn && !has_changed))
        return;
    may_have_drawn = false;
    if (TransactionIdIsValid(GetTopTransactionIdIfAny()) && XactLastRecEnd != InvalidXLogRecPtr)
        return;
    if (synchronous_commit == SYNCHRONOUS_COMMIT_OFF || RecoveryInProgress() || values_are_safe())
        return;
    (void)GetTopTransactionId();
    XLogBeginInsert();
    XLogRegisterData(&nothing, sizeof nothing);
    (void)XLogInsert(RM_XLOG_ID, XLOG_NOOP);
}

void fence_sequence_begin(void)
{
    next_access = object_access_hook;
    object_access_hook = note_access;
    RegisterSubXactCallback(note_rollback, NULL);
}
