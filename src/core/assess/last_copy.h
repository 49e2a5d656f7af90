/*
 * last_copy.h - the one question before a node's data is given up: does anything show that this copy has something that
 * the others lack? (G3.25)
 *
 * Each path that overwrites, restarts or deletes a copy asks here, and so does the advice of status. A standby that has
 * only fallen behind gives no evidence.
 */
#ifndef RAFTMGR_CORE_ASSESS_LAST_COPY_H
#define RAFTMGR_CORE_ASSESS_LAST_COPY_H

#include "core/log/cluster.h"
#include "core/messages/report.h"

/* What would be given up. */
enum give_up {
    GIVE_UP_SERVER,   /* the running server, by a restart */
    GIVE_UP_WAL,      /* the WAL after a fork, by a rewind */
    GIVE_UP_DATA,     /* the data directory, by a clone or a restore */
    GIVE_UP_OLD_DATA, /* what an earlier clone has set aside, by a cleanup */
};

/* The evidence, with the strongest first. */
enum last_copy {
    LAST_COPY_NO,
    LAST_COPY_RUNNING,    /* only the running server can still read the data */
    LAST_COPY_FORKED,     /* its WAL differs from the primary's on one timeline */
    LAST_COPY_OF_WAL,     /* the primary could not recover from a crash */
    LAST_COPY_OF_COMMITS, /* it has confirmed commits that an election has lost */
    LAST_COPY_UNCOMPARED, /* the primary may never have had its last record (node/state/continuity.h) */
    LAST_COPY_OF_PAGES,   /* the primary has a damaged page, or lacks a database */
};

/* `own` is from the member's current report, and `primary` is the primary's. Either may be NULL. */
enum last_copy last_copy_find(enum give_up what, const struct member *member, const struct comparison_report *own,
                              const struct report *primary);
/* Returns what the data may be the only copy of, such as "acknowledged commits". */
const char *last_copy_text(enum last_copy evidence);

#endif
