/* slot_plan.h - the orders for the slots of a server, which node/care/slots.h makes and an action carries out. */
#ifndef RAFTMGR_CORE_WAL_SLOT_PLAN_H
#define RAFTMGR_CORE_WAL_SLOT_PLAN_H

#include "core/wal/wal_status.h"

#define SLOT_ORDERS_MAX (SERVER_SLOTS_MAX + SHARED_SLOTS_MAX + 1)

enum slot_deed {
    SLOT_KEEP,
    SLOT_DROP,
    SLOT_EMPTY,     /* it is made anew, and holds no WAL until a client uses it */
    SLOT_RENEW,     /* it is made anew, and holds the WAL from the last checkpoint on */
    SLOT_ADVANCE,   /* forward to `to` */
    SLOT_PLACE,     /* it is made if it is missing or lost, is set to `to` in either direction, and loses its xmin */
    SLOT_CONFIRM,   /* the logical slot moves forward to `to`, which its consumer has confirmed on a former primary */
    SLOT_DISCARD,   /* the logical slot of the primary is dropped, and its consumer is disconnected for that */
    SLOT_MARK_COPY, /* before a start: the failover slot becomes a copy of the primary's */
    SLOT_MARK_OWN,  /* before a start: it is not a copy, so PostgreSQL does not remove it */
};

/* No order but SLOT_DISCARD changes a slot while a client uses it. */
struct slot_order {
    char name[NAME_SIZE];
    enum slot_deed deed;
    bool shared;        /* the name is noted before anything is done; names without such an order are forgotten */
    bool keeps_catalog; /* PLACE: the slot keeps its catalog_xmin */
    struct lsn to;      /* PLACE: 0 leaves its position */
};

struct slot_plan {
    bool complete;                /* false: the slots were not known, and the notes of shared names stay */
    uint64_t keep_bytes;          /* for max_slot_wal_keep_size, unless the operator has set it; 0: leave it */
    struct lsn fetch_from;        /* the missing segments from here on are fetched from another member; 0: none */
    struct lsn fetch_to;          /* up to here; 0: without a limit */
    int32_t fetch_node;           /* that member; 0: the primary */
    bool keeps_wal;               /* the server must remove no WAL, whatever its slots and their limit say */
    struct archive_record record; /* is saved first: the slot for the archive follows it */
    bool saves_record;
    bool checkpoint;       /* WAL is given up, and a checkpoint has to remove it */
    uint64_t copies_lag;   /* unless this is 0, the process that copies logical slots is woken (node/state/logical.h) */
    enum slot_deed others; /* before a start: the mark for each failover slot without an order */
    struct lsn marks_to;   /* before a start: a slot that begins after this position keeps its mark; 0: no limit */
    uint32_t count;
    struct slot_order orders[SLOT_ORDERS_MAX]; /* not cleared beyond count */
};

static inline bool slot_plan_has(const struct slot_plan *plan, enum slot_deed deed)
{
    for (uint32_t i = 0; i < plan->count; i++)
        if (plan->orders[i].deed == deed)
            return true;
    return false;
}

#endif
