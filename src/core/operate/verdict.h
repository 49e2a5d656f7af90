/*
 * verdict.h - can a new client commit? The one answer for status, its page, the metric, Nagios and the health checks.
 */
#ifndef RAFTMGR_CORE_OPERATE_VERDICT_H
#define RAFTMGR_CORE_OPERATE_VERDICT_H

#include "core/operate/sight.h"

struct write_verdict {
    bool writes; /* by each route that the cluster offers */
    bool serves; /* at least the open sessions at the primary's conninfo do, so a load balancer should keep it */
    const struct hindrance_row *hindrance; /* the gravest one of a running primary; NULL: none is named */
};

/* By the primary's last report. Without a recent one, nothing is promised. */
struct write_verdict verdict_on_writes(const struct sight *sight);

#endif
