/* history_keeper.c - see history_keeper.h. */
#include "daemon/keepers/history_keeper.h"

#include "daemon/common/event_log.h"
#include "pg/files/wal.h"

void history_keeper_turn(struct history_keeper *keeper, const struct manager *manager, const struct settings *settings)
{
    const struct manager_snapshot seen = manager_snapshot(manager);
    const struct pg_status *pg = &seen.node->pg;
    const struct known_timeline *known = cluster_known_timeline(seen.cluster, pg->timeline);

    if (token_is(keeper->token, seen.cluster->token) && keeper->timeline.no == pg->timeline.no)
        return;
    if (!known || known->parent.no == 0 || known->begin.at == 0)
        return;
    if (pg->state == PG_ABSENT || pg->system_identifier != seen.cluster->system_identifier)
        return;
    if (seen.node->acting == ACT_REWIND || seen.node->acting == ACT_CLONE || work_owns_data(&seen.node->work))
        return;
    *keeper = (struct history_keeper){ seen.cluster->token, pg->timeline };
    if (history_restore(settings->data_directory, known->timeline, known->parent, known->begin))
        event_log(EVENT_HISTORY_RESTORED, "node=%d timeline=%" PRIu32, settings->node_id, known->timeline.no);
}
