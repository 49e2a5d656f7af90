/*
 * damage.h - one node at a time loses WAL that it had flushed (G3.19 to G3.21).
 *
 * A flipped bit, a missing or truncated segment and an older copy have the same effect: the WAL can be read only up to
 * some position. A running standby does not notice that before its replay gets there. The damage always begins below
 * the node's saved high-water mark, since the promise does not cover the time by which that mark is stale.
 *
 * With FAMILY_REWRITES, the node has other WAL from that position on, as after pg_resetwal (G3.22).
 */
#ifndef RAFTMGR_TESTS_SIM_DAMAGE_H
#define RAFTMGR_TESTS_SIM_DAMAGE_H

#include "wal.h"

struct host;

struct damage {
    struct host *host;             /* NULL: no node is damaged */
    struct directory_id directory; /* that it had then */
    bool wrote;                    /* it was the primary, or has written other WAL */
    uint64_t hidden_at;            /* its server has not tried to read this position yet; 0: it has */
    int64_t hidden_until_us;
    struct wal had;
    uint32_t ever; /* the hosts that were damaged in this run, by bit */
};

void damage_moment(struct world *world);
/* The host's server reads all its WAL, or ends. Damage that was hidden so far takes effect. */
void damage_reveal(struct host *host);
/* The host had this commit on its disk before the damage. */
bool damage_took(const struct host *host, struct wal commit);
/* The host is a former primary whose tables may be ahead of its WAL. */
bool damage_needs_clone(const struct host *host);

#endif
