/* reach.h - the part of a report that says who reaches whom. */
#ifndef RAFTMGR_CORE_REACH_H
#define RAFTMGR_CORE_REACH_H

#include "core/types.h"

/*
 * Which members reach which others: the daemon there answers, and its server accepts connections. Only shown to people.
 * Bit j of a row stands for the node of row j. A member knows its own row, and passes on those of the others.
 */
struct reach {
    uint32_t count;
    struct reach_row {
        int32_t node_id;
        bool known;
        uint32_t reached;
    } rows[MEMBERS_MAX];
};

#endif
