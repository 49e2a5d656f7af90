/*
 * demotion.h - how long a demotion waits for the archiver, and what it leaves unarchived.
 *
 * The stop ends the archiver, and no later primary of this cluster takes its backlog over. So the demotion waits before
 * the stop, while clients still write.
 */
#ifndef RAFTMGR_CORE_OPERATE_DEMOTION_H
#define RAFTMGR_CORE_OPERATE_DEMOTION_H

#include "core/messages/report.h"

struct demotion_archive {
    struct lsn archived; /* the archive has the segments before this position; 0: there is none */
    int64_t moved_us;    /* when that last advanced */
};

/* Call this with each report of the primary, including that of its stop. The report may be NULL. */
void demotion_observe(struct demotion_archive *archive, const struct report *primary, int64_t now_us);

/* The number of complete segments before this position that are not known to be archived. */
uint64_t demotion_count_backlog(const struct demotion_archive *archive, struct lsn end, uint64_t segment_bytes);

/* The archiver has a backlog, and still makes progress. */
bool demotion_awaits_archiver(const struct demotion_archive *archive, struct lsn end, uint64_t segment_bytes,
                              int64_t now_us);

#endif
