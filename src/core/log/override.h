/*
 * override.h - the overrides that operators can give while a failover is open, and their trace in the agreed state
 * (R17, R25, R30). The rules: rules_override.c.
 *
 * Each override is a command. It names the token of the FENCE under which it was given.
 *
 * - WRITE_OFF: the data directory `directory` of member `node_id` is gone for good. No requirement asks for it any
 * more.
 * - ACCEPT_LOSS: the requirements need not be met. `node_id` and `directory` name the most advanced node, as the
 *   operator was shown it.
 * - HOST_OFF: the host of the replaced primary is off. `start_no` is the last known start of its daemon.
 *
 * The first two also name the requirement version that the operator was shown (`requirement_version`), and the end of
 * the WAL that is kept (`timeline` and `position`).
 */
#ifndef RAFTMGR_CORE_LOG_OVERRIDE_H
#define RAFTMGR_CORE_LOG_OVERRIDE_H

#include "core/types.h"

struct cluster;

/* The overrides that were given under the present FENCE. The next FENCE clears them, but not the position to keep. */
struct overrides {
    bool host_off;            /* the old primary cannot write any more */
    bool accepted;            /* the requirements need not be met */
    bool written_off;         /* a directory was removed from the requirements */
    struct timeline timeline; /* accepted or written_off: the elected node holds at least this ... */
    struct lsn lsn;           /* ... so no more is lost than the operator agreed to */
};

/* WAL up to this position is less than the operator agreed to keep. */
bool overrides_keep_more(const struct cluster *cluster, struct timeline timeline, struct lsn lsn);

/* What outlives the FENCE: the elected node may be lost before another one has its WAL. */
struct overrides overrides_kept(const struct cluster *cluster);

#endif
