/* excuses.h - the known gaps (docs/guarantees.md) for which a checker makes an exception, and how often it may. */
#ifndef RAFTMGR_TESTS_SIM_EXCUSES_H
#define RAFTMGR_TESTS_SIM_EXCUSES_H

#include "base/base.h"

struct host;
struct named_profile;

enum gap {
    GAP_FORMER_CONFIRMS, /* G3: only the former server of a replaced node has confirmed a commit */
    GAP_SHOWN_LOST,      /* READ: a commit was visible during an orderly shutdown, and is lost */
    GAP_STALE_READ,      /* STALE: a server without the fence module answers a reader before a guard stops it */
    GAP_LATE_WRITE,      /* G1: such a server writes after its lease's end */
    GAP_NEW_BACKUP,      /* G8: WAL was lost before an archive had it, and the operator takes a new backup */
    GAP_TWIN_STREAMS,    /* G3: a standby without its daemon has followed a promotion by hand, and streams on */
    GAP_STRANDED,        /* LIVE: a node needs a repair that `rejoin` does not allow (rejoin.h) */
    GAP_DELAYED,         /* LIVE: a delayed standby can come back only after its delay */
    GAP_PROMOTED_APART,  /* G1 to G3, STALE: a host of the cluster that a forced promotion has left still runs */
    GAP_OTHER_SNAPSHOT,  /* G11: the promoted node is lost, and one with other WAL of the same timeline is elected */
    GAP_SLOT_UNKNOWN,    /* G12: a forced promotion loses a slot that the survivor has never heard of */
    GAP_COUNT
};

/* What a checker has found is excused by a known gap. Each use is counted, and printed. */
void check_excuse(const struct host *host, enum gap gap);
const char *check_gap_name(enum gap gap);
/* How many of so many seeds of a profile may use this excuse. More than that fail the search. */
uint64_t check_gap_ceiling(enum gap gap, const struct named_profile *profile, uint64_t seeds);

#endif
