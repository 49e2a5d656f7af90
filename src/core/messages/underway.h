/*
 * underway.h - what a member's Raft log may still bring, which the agreed state does not show yet.
 *
 * An entry that a leader has appended can be committed after the next failure. So "one more failure is survivable" has
 * to hold with it as well as without it (assess/outlook.h).
 */
#ifndef RAFTMGR_CORE_MESSAGES_UNDERWAY_H
#define RAFTMGR_CORE_MESSAGES_UNDERWAY_H

#include "core/log/requirement.h"

struct underway {
    bool adding;                    /* this member has proposed ADD, and does not know what has come of it */
    struct requirement requirement; /* of all these proposals, merged; only k and the directories count */
    /* The voters of the Raft group. A vote moves there and in the members table by two entries. */
    uint32_t voter_count;
    uint64_t voters[MEMBERS_MAX];
};

#endif
