/* history_keeper.c - see history_keeper.h. */
#include "daemon/keepers/history_keeper.h"

#include "base/file.h"
#include "daemon/common/event_log.h"
#include "pg/files/wal.h"

#define CHECK_EVERY_US (10 * INT64_C(1000000))

/*
 * The file has changed under the running server, whose status keeps the history that it has read first. A difference
 * from the log alone proves no damage: it is also the sign of a promotion by hand, which must stay visible (R36). A
 * change that the log does not contradict proves none either, because an operator may have repaired the file.
 */
static bool history_keeper_is_altered(const struct cluster *cluster, const struct settings *settings,
                                      const struct pg_status *pg)
{
    struct history stored;

    if ((pg->state != PG_STANDBY && pg->state != PG_PRIMARY) || pg->history.count == 0 || cluster_follows(cluster) ||
        !cluster_owns_wal(cluster, &pg->history, pg->timeline))
        return false;
    return history_read(settings->data_directory, pg->timeline, &stored, NULL) == 0 &&
           !cluster_owns_wal(cluster, &stored, pg->timeline);
}

/* Each history extends that of its parent, so the lost ones of the ancestors are written first. */
static void history_keeper_restore(const struct cluster *cluster, const struct settings *settings, struct timeline own)
{
    const struct known_timeline *lost[KNOWN_TIMELINES_MAX];
    uint32_t count = 0;

    for (struct timeline at = own;
         count < KNOWN_TIMELINES_MAX && (count == 0 || history_is_lost(settings->data_directory, at));) {
        const struct known_timeline *known = cluster_known_timeline(cluster, at);
        if (!known || known->parent.no == 0 || known->begin.at == 0)
            return;
        lost[count++] = known;
        at = known->parent;
    }
    while (count > 0) {
        const struct known_timeline *known = lost[--count];
        if (history_restore(settings->data_directory, known->timeline, known->parent, known->begin))
            event_log(EVENT_HISTORY_RESTORED, "node=%d timeline=%" PRIu32, settings->node_id, known->timeline.no);
    }
}

void history_keeper_turn(struct history_keeper *keeper, const struct manager *manager, const struct settings *settings,
                         int64_t now_us)
{
    const struct manager_snapshot seen = manager_snapshot(manager);
    const struct pg_status *pg = &seen.node->pg;

    if (token_is(keeper->token, seen.cluster->token) && keeper->timeline.no == pg->timeline.no &&
        keeper->operation_at == seen.cluster->operation.at && now_us < keeper->next_at_us)
        return;
    if (!seen.node->hello || pg->state == PG_ABSENT || pg->system_identifier != seen.cluster->system_identifier)
        return;
    if (seen.node->acting == ACT_REWIND || seen.node->acting == ACT_CLONE || work_owns_data(&seen.node->work))
        return;
    *keeper = (struct history_keeper){ seen.cluster->token, pg->timeline, seen.cluster->operation.at,
                                       now_us + CHECK_EVERY_US };
    /* Unless a primary writes there, an empty pg_wal may be a mount point whose volume is missing. */
    if (pg->state != PG_PRIMARY &&
        !file_is_directory(path_of("%s/pg_wal/archive_status", settings->data_directory).text))
        return;
    if (history_is_lost(settings->data_directory, pg->timeline) ||
        history_keeper_is_altered(seen.cluster, settings, pg))
        history_keeper_restore(seen.cluster, settings, pg->timeline);
}
