/* outage.h - which row of the table of waits (core/words/wait.def) applies now, and on which node its command helps. */
#ifndef RAFTMGR_CORE_OPERATE_OUTAGE_H
#define RAFTMGR_CORE_OPERATE_OUTAGE_H

#include "core/operate/sight.h"

struct outage_wait {
    struct wait wait;            /* WAIT_NONE: nothing waits, as far as this member knows */
    const struct member *about;  /* the primary, or the standby that cannot rejoin */
    enum wait_way way;           /* that of the row, or WAY_NONE if no node could carry it out */
    const struct member *run_on; /* NULL: any node with data */
    bool needs_operator;         /* waiting alone is not expected to end it */
};

/* What keeps clients from committing. `plan` is what the Raft leader decides from the same reports. */
struct outage_wait outage_find(const struct sight *sight, const struct leader_plan *plan);
/* What keeps this member from rejoining as a standby. */
struct outage_wait outage_find_standby(const struct sight *sight, const struct member *member);

#endif
