/* wal_report.h - what a member tells the others, and people, about its slots and the archive. */
#ifndef RAFTMGR_CORE_NODE_WAL_REPORT_H
#define RAFTMGR_CORE_NODE_WAL_REPORT_H

#include "core/assess/assess.h"
#include "core/node/decide.h"

/* *ret has to be cleared. */
void wal_report_make(const struct pg_status *pg, struct wal_report *ret);
/* Clears the positions that always move. */
void wal_report_keep_essence(struct wal_report *report);
/* The report, which may be NULL, shows that its node cannot send all WAL from this position on. */
bool wal_report_lacks(const struct report *report, struct lsn from);
/* This standby waits for WAL that the primary has removed. It needs no log of the server, which may go to syslog. */
bool wal_report_shows_gone(const struct node_view *view, const struct pg_status *seen);

/* What the primary says about the archive, if that is another node; NULL: nothing. All zero: it does not archive. */
const struct archive_mark *wal_report_heard_mark(const struct node_view *view);
/* The member could archive all that this primary has not archived yet. So the primary need not do it before it stops.
 */
bool wal_report_takes_archive(const struct cluster *cluster, const struct node_view *view, int32_t node_id);

/* The primary's slots that a failover would lose. */
struct lost_slots {
    uint32_t count;
    struct lost_slot {
        const char *name; /* both names are borrowed from the assessment */
        bool logical;
        const char *missing_on; /* a standby that could be elected, and has no copy; "": no standby can have one */
    } list[REPORTED_SLOTS_MAX];
};

/* This slot of the primary would be lost if that standby took over. */
bool wal_report_lacks_slot(const struct report *standby, const struct reported_slot *slot);
void wal_report_find_lost(const struct cluster *cluster, const struct assessment *members, struct lost_slots *ret);

void wal_report_problems(const struct cluster *cluster, const struct node_view *view, struct problems *problems);

#endif
