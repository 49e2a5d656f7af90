/* restart.c - see restart.h. */
#include "core/operate/restart.h"

#include "core/assess/last_copy.h"

enum restart_obstacle restart_find_obstacle(const struct cluster *cluster, const struct report *report)
{
    if (!report)
        return RESTART_IS_SILENT;
    if (report->pg_state != PG_PRIMARY && report->pg_state != PG_STANDBY)
        return RESTART_IS_DOWN;
    if (!cluster_is_at_rest(cluster))
        return RESTART_IN_OPERATION;
    if (last_copy_find(GIVE_UP_SERVER, cluster_member(cluster, report->node_id), &report->comparison, NULL) !=
        LAST_COPY_NO)
        return RESTART_IS_LAST_COPY;
    return report->trouble != TROUBLE_NONE && report->trouble != TROUBLE_UNHEARD ? RESTART_HAS_TROUBLE
                                                                                 : RESTART_MAY_BEGIN;
}
