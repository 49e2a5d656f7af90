/* slot_outlook.h - whether each logical slot would survive a change of the primary, judged from the members' reports.
 */
#ifndef RAFTMGR_CORE_ASSESS_SLOT_OUTLOOK_H
#define RAFTMGR_CORE_ASSESS_SLOT_OUTLOOK_H

#include "core/assess/assess.h"

enum slot_state {
    SLOT_STATE_READY,       /* each standby that could be elected has a usable copy */
    SLOT_STATE_COPYING,     /* a copy is missing, and is expected within seconds */
    SLOT_STATE_NO_COPY,     /* a copy is missing and is not expected soon, or no standby could be elected */
    SLOT_STATE_NO_FAILOVER, /* standbys do not copy this slot */
    SLOT_STATE_AHEAD,       /* its consumer may be ahead of the primary */
    SLOT_STATE_LOST,        /* the primary lacks it */
    SLOT_STATE_UNKNOWN,     /* the primary does not report it at the moment, or a standby cannot */
};

struct slot_outlook {
    uint32_t count;
    struct slot_prospect {
        const char *name; /* borrowed from the cluster or from the primary's report */
        enum slot_state state;
        bool failover;
        bool convertible;    /* this version of PostgreSQL could copy it, if it had `failover` */
        uint32_t missing_on; /* the standbys that could be elected and have no copy, as bits by index */
    } slots[LOGICAL_SLOTS_MAX + REPORTED_SLOTS_MAX];
};

void slot_outlook_make(const struct cluster *cluster, const struct assessment *members, struct slot_outlook *ret);
const char *slot_state_name(enum slot_state state);

/*
 * Returns the name of a slot whose copy on this standby is expected within seconds, or NULL. with_tables: the slot of a
 * subscription's new table counts too. Each new table has one for a moment, and most end before they get a copy.
 */
const char *slot_outlook_find_coming(const struct report *primary, const struct report *standby, bool with_tables);
/*
 * Returns the name of a copy that has not caught up with the end of its consumer or with the drop of its slot, or NULL.
 * After a switchover, the former primary's slot would be ahead of it, and PostgreSQL would stop copying until the
 * successor's slot has caught up.
 */
const char *slot_outlook_find_stale(const struct cluster *cluster, const struct report *primary,
                                    const struct report *standby);

#endif
