/* wal.h - WAL as a tree of branches. See server.h. */
#ifndef RAFTMGR_SIM_WAL_H
#define RAFTMGR_SIM_WAL_H

#include "core/server/instance.h"
#include "core/wal/wal_record.h"

struct world;

struct branch {
    uint32_t timeline;
    int32_t parent;           /* -1: none */
    uint64_t fork;            /* where it left its parent */
    uint64_t acked;           /* end of the last acknowledged commit on it; 0: none */
    uint64_t shown;           /* end of the last commit that readers saw though no standby had confirmed it; 0: none */
    uint64_t shown_orderly;   /* the same during an orderly shutdown */
    uint64_t shutdown_end;    /* end of its shutdown checkpoint; 0: none */
    uint32_t host;            /* the host that wrote it */
    uint64_t lost_with_disks; /* `acked` when a fault destroyed its last copy */
    bool by_hand;             /* somebody has promoted that server */
    bool bridged;             /* each number between its parent's and its own has a row of zero length */
    bool outdated;            /* its server was still writable when a successor acknowledged a commit (reader.h) */
};

struct wal {
    int32_t branch; /* -1: nothing usable */
    uint64_t end;
};

int32_t wal_branch(struct world *world, uint32_t timeline, int32_t parent, uint64_t fork);
/* `holder` has every record of `what`. */
bool wal_holds(const struct world *world, struct wal holder, struct wal what);
/* Timeline of the last record. */
uint32_t wal_timeline(const struct world *world, struct wal wal);
void wal_history(const struct world *world, struct wal wal, struct history *ret_history);
/* Where PostgreSQL, which sees timeline numbers and positions only, finds that `wal` left the other's history;
 * UINT64_MAX: it did not; 0: nothing in common. */
uint64_t wal_visible_fork(const struct world *world, struct wal wal, struct wal other);
/* Up to which position, at most what.end, the holder has the same WAL as `what`. */
uint64_t wal_common(const struct world *world, struct wal holder, struct wal what);
/* `wal` has records that the other lacks, and both continue one timeline there, so no history shows the fork. */
bool wal_fork_is_hidden(const struct world *world, struct wal wal, struct wal other);
/* The record that ends at this point. Each position ends one, and its checksum is made from its branch. */
struct wal_lookup wal_find_record(const struct world *world, struct wal wal, struct wal_point end);
/* The holder has every acknowledged commit. If not, *ret_lost is one that it lacks. */
bool wal_holds_all_acked(const struct world *world, struct wal holder, struct wal *ret_lost);

#endif
