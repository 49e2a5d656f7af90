/* high_water.c - judges this node's WAL by its high-water mark. See state/high_water.h. */
#include "core/node/facts/high_water.h"

#include "core/node/facts/facts.h"
#include "core/node/facts/repair.h"

struct high_water high_water_of(const struct node_view *view)
{
    bool applies = view->directory.no != 0 && directory_is(view->high_water.directory, view->directory);

    return applies ? view->high_water : (struct high_water){ 0 };
}

struct wal_memory high_water_recall(const struct node_view *view)
{
    return directory_is(view->wal.directory, view->directory) ? view->wal
                                                              : (struct wal_memory){ .directory = view->directory };
}

bool high_water_differs(const struct node_view *view)
{
    return high_water_recall(view).differs || high_water_of(view).strayed;
}

struct wal_record high_water_record(const struct node_view *view)
{
    const struct high_water mark = high_water_of(view);

    return mark.record.end.at != 0 ? mark.record
                                   : (struct wal_record){ .timeline = mark.end.timeline, .end = mark.end.lsn };
}

bool high_water_may_observe(const struct node_view *view, const struct cluster *cluster)
{
    if (cluster->cluster_id == 0 || view->directory.no == 0 || directory_is_unpermitted(view->directory))
        return false;
    if (node_acts(view, ACT_REWIND) || node_acts(view, ACT_CLONE) || work_owns_data(&view->work))
        return false;
    return !node_other_system(cluster, &view->pg) && !view->pg.needs_wal && view->pg.volumes == VOLUMES_COMPLETE;
}

bool continuity_is_suspect(const struct node_view *view)
{
    return view->wal.continuity.suspect && high_water_of(view).continuity.blind.no != 0;
}

struct wal_check high_water_check(const struct node_view *view)
{
    const struct wal_memory memory = high_water_recall(view);

    return (struct wal_check){
        .end = memory.end,
        .is_short = memory.short_at.at != 0 || high_water_differs(view) || high_water_of(view).forked ||
                    continuity_is_suspect(view),
        /* Either sign alone has harmless causes, such as a missing pg_waldump or a transaction with many savepoints. */
        .broken = memory.broken || (memory.unreadable && memory.unopened),
        .unstartable = repair_due(&view->repair),
        .unopened = view->pg.unopened,
    };
}
