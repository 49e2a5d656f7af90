/* differences.h - what this member remembers of its differences from the primary, and tells of them. */
#ifndef RAFTMGR_MEMBER_DIFFERENCES_H
#define RAFTMGR_MEMBER_DIFFERENCES_H

#include "core/problems/collations.h"
#include "core/problems/shortfalls.h"
#include "member/manager.h"

/*
 * Updates both from the members' reports. The manager borrows them, and reads them in each turn. Returns whether the
 * collations need a new look.
 */
bool manager_compare(struct manager *manager, struct collations *collations, struct shortfalls *shortfalls,
                     int64_t now_us);

#endif
