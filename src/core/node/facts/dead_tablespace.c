/* dead_tablespace.c - see dead_tablespace.h. */
#include "core/node/facts/dead_tablespace.h"

#include "core/assess/assess.h"

bool dead_tablespace_is_local(const struct node_view *view, const struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct report *report = view->reports[i];
        if (!report || report->pg_state != PG_STANDBY ||
            assess_may_be_elected(&cluster->members[i], report) != VERDICT_READY)
            continue;
        if (!report->service.unsure && !(report->service.hindered & HINDERED(TABLESPACE)))
            return true;
    }
    return false;
}
