/*
 * slot_tally.h - keeps the problems of many logical slots from filling a list of problems.
 *
 * With few slots, each has its own problem. With many, only the first ones of each kind do, and one further problem
 * counts the others and says how to list them.
 */
#ifndef RAFTMGR_CORE_PROBLEMS_SLOT_TALLY_H
#define RAFTMGR_CORE_PROBLEMS_SLOT_TALLY_H

#include "core/wal/slot_rows.h"

struct slot_tally {
    uint32_t room;    /* so many more slots get a problem of their own */
    uint32_t further; /* so many have got none */
};

/* `named` is the number of problems of their own, if there are more than FEW_SLOTS slots. */
static inline struct slot_tally slot_tally_begin(uint32_t slot_count, uint32_t named)
{
    return (struct slot_tally){ .room = slot_count > FEW_SLOTS ? named : FEW_SLOTS };
}

/* Counts a slot that has the problem. Returns whether the caller should add a problem for it. */
static inline bool slot_tally_names(struct slot_tally *tally)
{
    if (tally->room == 0) {
        tally->further++;
        return false;
    }
    tally->room--;
    return true;
}

#endif
