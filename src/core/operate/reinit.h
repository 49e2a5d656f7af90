/* reinit.h - may an operator have this member cloned anew, or its old data removed (log/reinit.h)? */
#ifndef RAFTMGR_CORE_OPERATE_REINIT_H
#define RAFTMGR_CORE_OPERATE_REINIT_H

#include "core/assess/last_copy.h"
#include "core/operate/sight.h"

enum reinit_obstacle {
    REINIT_MAY_BEGIN,
    REINIT_IS_WITNESS,
    REINIT_IS_PRIMARY,
    REINIT_NO_PRIMARY, /* no primary serves, so the member may hold the only copy of an acknowledged commit */
    REINIT_IS_SILENT,  /* an order must not wait for a daemon that returns weeks later */
    REINIT_NO_SOURCE,  /* a standby cluster's source gives this member no copy now, or a promotion is in progress */
    REINIT_NO_SERVER,  /* a standby cluster follows only an archive */
    /* `force` overrides these. */
    REINIT_STOPS_COMMITS, /* durability is strict, and too few other standbys confirm commits */
    REINIT_DELETES_WAL,   /* data would be deleted that may have commits which the primary lacks */
    REINIT_LACKS_DATA,    /* old data would be removed while the member has no working copy */
};

/* The member's data has WAL that the primary lacks, or may have. Both arguments are current reports. */
bool reinit_has_own_wal(const struct cluster *cluster, const struct report *own, const struct report *primary);

/* Returns the evidence against giving up the member's data, or its old data. */
enum last_copy reinit_find_last_copy(const struct sight *sight, const struct member *member, enum reinit_task task);
/* The order gives up what may be the last good copy, so the operator has to confirm it. */
bool reinit_needs_code(const struct sight *sight, const struct member *member, struct reinit order, bool force);

/* Judges the order's task and permits, and makes its command. */
enum reinit_obstacle reinit_prepare(const struct sight *sight, const struct member *member, struct reinit order,
                                    bool force, struct command *ret_command);

#endif
