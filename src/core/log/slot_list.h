/*
 * slot_list.h - the primary's logical slots, as a part of the agreed state (format 7).
 *
 * A server cannot tell whether a missing slot was dropped or lost in a promotion. This list can: a slot that disappears
 * under one primary was dropped, and one that the next primary lacks was lost. It contains no positions, so it changes
 * rarely. A cluster without logical slots never writes it.
 */
#ifndef RAFTMGR_CORE_LOG_SLOT_LIST_H
#define RAFTMGR_CORE_LOG_SLOT_LIST_H

#include "core/log/format.h"
#include "core/wal/slot_rows.h"

enum slot_fate {
    FATE_PRESENT = 0,
    FATE_LOST = 1,    /* a new primary did not have it */
    FATE_DROPPED = 2, /* it stays in the list until no standby has a copy */
};

struct listed_slot {
    char name[NAME_SIZE];
    enum slot_fate fate;
    int32_t node_id; /* the last primary that had it */
    bool failover;   /* standbys copy it */
    bool synced;     /* it was a copy once, which distinguishes it from a new slot with the same name */
    bool ahead;      /* its consumer may have received commits that a failover has lost, or may skip some */
};

/* With durability = async, consumers receive a commit only after each of these standbys has it. */
struct awaited_standby {
    struct directory_id directory;
    bool covers; /* it also has everything that they received before they began to wait for it */
};

struct slot_list {
    uint64_t version;   /* the cluster's version at the last change */
    struct token token; /* of the primary that last wrote the list */
    bool exposed;       /* an election since then may have lost WAL that a consumer has received */
    uint32_t awaited_count;
    struct awaited_standby awaited[MEMBERS_MAX];
    uint32_t count;
    struct listed_slot slots[LOGICAL_SLOTS_MAX]; /* see slot_list_sort() */
};

/* Format 7 has two shorter lists: FEW_SLOTS in the log, and so many slots of both kinds together in a report. */
#define OLDER_REPORT_SLOTS 24

static inline uint32_t slot_list_capacity(uint32_t format)
{
    return format >= SLOTS_FORMAT ? LOGICAL_SLOTS_MAX : FEW_SLOTS;
}

/* An operator gives a slot up, or has checked its consumer. */
struct command_forget_slot {
    char name[NAME_SIZE];
    uint64_t version; /* of the list that the operator has seen */
};

/* These return NULL if the list has no such entry. */
const struct listed_slot *slot_list_find(const struct slot_list *list, const char *name);
const struct awaited_standby *slot_list_find_awaited(const struct slot_list *list, struct directory_id directory);
/* Sorts a list of more than FEW_SLOTS by name, which slot_list_find() needs. A shorter one keeps its order. */
void slot_list_sort(struct slot_list *list);
/* Returns whether the list has a failover slot with this fate. */
bool slot_list_has_failover(const struct slot_list *list, enum slot_fate fate);

#endif
