/*
 * border.h - keeps a daemon out of a cluster that it cannot operate, and converts that cluster.
 *
 * All other deciding code assumes format 7 or later, and has none of the behaviors that `compatibility` once chose.
 * While the border holds, a daemon sends no HELLO. It votes and replicates, but grants no lease and starts nothing
 * (R10).
 *
 * The conversion is the entry FORMAT. Raft gives all members the same entries before it, and no file is rewritten, so
 * after a crash it is either committed or proposed again. It waits while a daemon of an earlier release is heard,
 * because that one would stop at it. Until then, each host can go back.
 */
#ifndef RAFTMGR_CORE_LEADER_BORDER_H
#define RAFTMGR_CORE_LEADER_BORDER_H

#include "core/log/cluster.h"

/* A daemon that was not heard for so long counts as stopped. One that runs calls again within a second. */
#define BORDER_SILENCE_US INT64_C(5000000)

struct command;

/* The newest message of each other daemon. This is soft state. */
struct border_memory {
    struct border_peer {
        uint64_t raft_id; /* 0: the row is free */
        int64_t heard_at_us;
        bool earlier; /* its release still operates old formats */
    } peers[MEMBERS_MAX];
};

enum border_standing { BORDER_UNHEARD, BORDER_EARLIER, BORDER_READY };

/* Whether the hosts of this cluster can be upgraded one by one while it keeps failing over. */
[[nodiscard]] bool border_can_roll(const struct cluster *cluster);
/* Whether an upgrade of its hosts is expected: it can roll, or an operator has paused it. */
[[nodiscard]] bool border_is_prepared(const struct cluster *cluster);
/* Whether a daemon must not send HELLO in this state. */
[[nodiscard]] bool border_holds(const struct cluster *cluster);
/* For a cluster that is not prepared: writes why, and what the operator must do. */
void border_describe_step(const struct cluster *cluster, char *ret_text, size_t size);

void border_observe(struct border_memory *memory, uint64_t raft_id, bool earlier, int64_t now_us);
[[nodiscard]] enum border_standing border_find_standing(const struct border_memory *memory, uint64_t raft_id,
                                                        int64_t now_us);

/*
 * Fills in the next entry that makes a cluster roll: FORMAT, and then POLICY if an old `compatibility` is stored.
 * Returns false if none is needed.
 */
[[nodiscard]] bool border_make_entry(const struct cluster *cluster, struct command *ret_command);

/*
 * Returns the start number under which this member's conversion is accepted. The rules refuse a command from a start
 * without HELLO, so it is that of the member's last HELLO. Both entries are harmless if they are committed late.
 */
[[nodiscard]] uint64_t border_find_start_no(const struct cluster *cluster, uint64_t raft_id);

#endif
