/* wal_report.h - what a member tells the others, and people, about its slots and the archive. */
#ifndef RAFTMGR_CORE_NODE_REPORT_WAL_REPORT_H
#define RAFTMGR_CORE_NODE_REPORT_WAL_REPORT_H

#include "core/node/state/view.h"

/* The primary's slots that a failover would lose. */
struct lost_slots {
    uint32_t count;
    struct lost_slot {
        const char *name; /* both names are borrowed from the assessment */
        bool logical;
        const char *missing_on; /* a standby that could be elected, and has no copy; "": no standby can have one */
    } list[REPORTED_SLOTS_MAX];
};

/* *ret has to be cleared. */
void wal_report_make(const struct pg_status *pg, struct wal_report *ret);
/* Clears the positions that always move. */
void wal_report_keep_essence(struct wal_report *report);
/* This slot of the primary would be lost if that standby took over. */
bool wal_report_lacks_slot(const struct report *standby, const struct reported_slot *slot);
void wal_report_find_lost(const struct cluster *cluster, const struct assessment *members, struct lost_slots *ret);
void wal_report_problems(const struct cluster *cluster, const struct node_view *view, struct problems *problems);

#endif
