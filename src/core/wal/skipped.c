/* skipped.c - see skipped.h. */
#include "core/wal/skipped.h"

#include <stdlib.h>

/*
 * Gaps before the founding are PostgreSQL's: a restore has passed over the timelines that its archive had. An upgrade
 * begins a new archive. `rmctl restore` also begins the list anew, but the archive and its backups go on.
 */
static uint32_t skipped_founded_on(const struct cluster *cluster)
{
    const struct known_timeline *first = &cluster->known_timelines[0];
    bool restored = cluster->generation.no != 0 && cluster->generation.wish.kind == CHANGE_RESTORE;

    return cluster->epoch == 0 && !restored && first->parent.no == 0 ? first->timeline.no : 0;
}

struct timeline skipped_last(const struct cluster *cluster, const struct history *history, struct timeline timeline)
{
    struct history_row next = { .timeline = timeline };

    for (uint32_t i = history->count; i-- > 0 && history->rows[i].timeline.no >= skipped_founded_on(cluster);) {
        /* Of many timelines without WAL, history_parse() keeps only some. */
        if (history->rows[i].timeline.no + 1 < next.timeline.no && lsn_cmp(history->rows[i].end, next.end) != 0)
            return (struct timeline){ next.timeline.no - 1 };
        next = history->rows[i];
    }
    return (struct timeline){ 0 };
}

struct timeline skipped_repaired(const struct cluster *cluster)
{
    struct shared_parameter row;
    const char *value = shared_find(&cluster->shared, SKIPPED_REPAIRED_PARAMETER, &row);

    return (struct timeline){ value ? (uint32_t)strtoull(value, NULL, 10) : 0 };
}

/* The slot of a standby cluster feeds a server, which needs no file of a skipped timeline. */
const char *skipped_find_receiver(const struct pg_status *pg)
{
    for (uint32_t i = 0; i < pg->wal.slot_count; i++)
        if (pg->wal.slots[i].kind == SLOT_PHYSICAL && !source_is_slot(pg->wal.slots[i].name))
            return pg->wal.slots[i].name;
    for (uint32_t i = 0; i < pg->walsender_count; i++) {
        const char *name = pg->walsenders[i].name;
        if (pg->walsenders[i].slot_node <= 0 && (strstr(name, "receivewal") || strstr(name, "receive_wal")))
            return name;
    }
    return NULL;
}
