/* reach.h - the part of a report that says who reaches whom. */
#ifndef RAFTMGR_CORE_MESSAGES_REACH_H
#define RAFTMGR_CORE_MESSAGES_REACH_H

#include "core/types.h"

/* How well a link carries packets (assess/packet_loss.h), from best to worst. The numbers are part of the messages. */
enum link_state { LINK_UNKNOWN = 0, LINK_SOUND = 1, LINK_DOUBTFUL = 2, LINK_LOSSY = 3 };

/* The packets that a member has sent to another one since its start. Both numbers wrap around. */
struct link_counts {
    uint32_t delivered, resent;
};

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
        enum link_state link; /* between the sender and that node; unknown in the reports of 0.8.0 and earlier */
    } rows[MEMBERS_MAX];
};

#endif
