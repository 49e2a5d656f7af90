/* retain.c - tells a start or a rewind which WAL and which logical slots it has to keep (G8.5, G12.3). */
#include "core/node/steps/retain.h"

#include "core/node/facts/gap.h"
#include "core/node/facts/logical_standby.h"
#include "core/node/facts/upstream.h"

void gap_protect(const struct node_view *view, struct pg_action *action)
{
    const struct pg_status *pg = &view->pg;
    const struct lsn archived = pg->wal.archive.mark.wal;
    const struct report *primary = gap_other_primary(view);

    if (action->kind == ACT_START_STANDBY) {
        /* A former primary and a rewound server have no slot for the archive. Their first restartpoint may come before
         * raftmgrd has created one, and removes even the segments that are marked as ready. */
        bool behind = !pg->clean || archived.at + pg->wal.room.segment_bytes <= pg->end.at;
        bool lacks_slot = (pg->was_primary && behind) || pg->needs_wal || view->rewound_under.no != 0;
        action->keeps_wal = gap_find(view).to.at != 0 || (archived.at != 0 && lacks_slot);
    } else if (action->kind == ACT_REWIND) {
        action->unarchived = gap_find(view);
        if (primary && primary->wal.archives && !gap_is_reported(primary) && archived.at != 0)
            action->unarchived = (struct wal_range){ action->unarchived.to.at ? action->unarchived.from : archived,
                                                     lsn_max(primary->wal.oldest, primary->wal.whole_from) };
    }
}

static void logical_order_mark(struct slot_plan *plan, const char *name, bool is_copy)
{
    if (plan->count == SLOT_ORDERS_MAX)
        return; /* only beyond LOGICAL_SLOTS_MAX, which status reports */
    struct slot_order *order = &plan->orders[plan->count++];
    *order = (struct slot_order){ .deed = is_copy ? SLOT_MARK_COPY : SLOT_MARK_OWN };
    (void)text_copy(order->name, sizeof order->name, name);
}

/* Returns whether a cascaded standby will stream from the primary after its start, as when its upstream is down. */
static bool logical_stays_direct(const struct cluster *cluster, const struct node_view *view)
{
    const struct node_turn turn = {
        .cluster = cluster, .view = view, .self = cluster_member(cluster, view->node_id), .now_us = view->pg.at_us
    };

    return logical_can_copy(cluster, view) && upstream_stays_primary(&turn);
}

/*
 * A former primary keeps its slots as copies, because a new copy would need the consumer. A slot that the successor
 * lacks becomes the standby's own instead, so that the copying of the others can go on. So does each slot of a node on
 * which nothing would advance a copy, since only such a slot can be dropped. The successor may not be promoted yet.
 */
void logical_plan_start(const struct cluster *cluster, const struct node_view *view, struct slot_plan *plan)
{
    const struct slot_list *list = &cluster->slots;
    const struct wal_report *next = view->primary && view->primary->wal.listed ? &view->primary->wal : NULL;

    if (!cluster_member(cluster, view->node_id) || cluster_is_primary(cluster, view->node_id))
        return;
    if (cluster_follows(cluster)) {
        plan->marks_to = logical_abandoned_to(cluster, view);
        plan->others = plan->marks_to.at != 0 ? SLOT_MARK_OWN : SLOT_KEEP;
        return;
    }
    if (!logical_marks_copies(cluster, view) && !logical_stays_direct(cluster, view)) {
        plan->others = SLOT_MARK_OWN;
        return;
    }
    for (const struct listed_slot *slot = list->slots; slot < list->slots + list->count; slot++)
        if (slot->failover)
            logical_order_mark(plan, slot->name,
                               slot->fate == FATE_PRESENT && !(next && slots_report_lacks(next, slot->name)));
    for (uint32_t i = 0; next && i < next->slot_count; i++)
        if (next->slots[i].failover && slot_name_is_valid(next->slots[i].name) &&
            !slot_list_find(list, next->slots[i].name))
            logical_order_mark(plan, next->slots[i].name, true);
    /* If no list is complete, the others are taken for copies: one that is not would stop the copying of all slots. */
    if (next ? next->more_logical : list->count == cluster_slot_capacity(cluster))
        plan->others = SLOT_MARK_COPY;
}
