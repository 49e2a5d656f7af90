/*
 * logical_standby.c - a standby's copies of the primary's failover slots.
 *
 * The copying process removes each copy whose slot the primary lacks. That is right for a dropped slot, but would
 * destroy the last chance of a slot that was lost in a promotion. So the process runs only when the new primary has
 * listed its slots, and not while this standby has the copy of a lost one.
 */
#include "core/node/facts/logical_standby.h"

#include "core/node/facts/facts.h"
#include "core/node/facts/slots.h"

/* A copy is usable once the slot has passed two snapshots, which the primary logs every 15 s. */
#define COPY_US INT64_C(50000000)
#define EXTENSION_RESTART_US INT64_C(60000000) /* pg_failover_slots restarts its process so long after an error */
#define NATIVE_VERSION 170000

const struct wal_report *logical_find_primary(const struct cluster *cluster, const struct node_view *view)
{
    const struct report *primary = view->primary;

    return primary && primary->node_id != view->node_id && primary->pg_state == PG_PRIMARY && primary->wal.listed &&
                   token_is(primary->token, cluster->token)
               ? &primary->wal
               : NULL;
}

static bool logical_has_fate(const struct cluster *cluster, const char *name, enum slot_fate fate)
{
    const struct listed_slot *listed = slot_list_find(&cluster->slots, name);

    return listed && listed->fate == fate;
}

static bool logical_has_copy_with(const struct cluster *cluster, const struct wal_status *wal, enum slot_fate fate)
{
    for (const struct slot_status *slot = wal->slots; slot < wal->slots + wal->slot_count; slot++)
        if (slot_is_copy(slot) && !(fate == FATE_LOST && slot->lost) && logical_has_fate(cluster, slot->name, fate))
            return true;
    return false;
}

bool logical_has_dropped_copy(const struct cluster *cluster, const struct node_view *view)
{
    return logical_has_copy_with(cluster, &view->pg.wal, FATE_DROPPED);
}

/*
 * Returns whether this delayed server still advances copies that 0.7.0 has made. It goes on with that until its next
 * start, because PostgreSQL cannot drop them before, and they would hold WAL if they stood still.
 */
static bool logical_inherits_copies(const struct pg_status *pg)
{
    bool has_copy = !slots_are_known(pg);

    if (pg->state != PG_STANDBY || !pg->conf.copy_slots || pg->conf.apply_delay_ms == 0)
        return false;
    for (uint32_t i = 0; i < pg->wal.slot_count; i++)
        has_copy = has_copy || pg->wal.slots[i].synced;
    return has_copy;
}

/* Copies need hot_standby_feedback. On a delayed standby, that would keep the primary's dead rows for the whole delay.
 */
bool logical_can_copy(const struct cluster *cluster, const struct node_view *view)
{
    const struct member *self = cluster_member(cluster, view->node_id);

    return self && (self->replication.apply_delay_ms == 0 || logical_inherits_copies(&view->pg)) &&
           !cluster_follows(cluster) && !cluster_is_primary(cluster, view->node_id);
}

bool logical_marks_copies(const struct cluster *cluster, const struct node_view *view)
{
    if (!logical_can_copy(cluster, view))
        return false;
    const struct member *self = cluster_member(cluster, view->node_id);
    return self->replication.upstream == 0 || self->replication.upstream == cluster->primary.node_id ||
           cluster_requires(cluster, self) || cluster_fenced(cluster);
}

bool logical_keeps_copies(const struct cluster *cluster, const struct node_view *view)
{
    if (cluster_follows(cluster) || cluster_is_primary(cluster, view->node_id))
        return false;
    return slot_list_has_failover(&cluster->slots, FATE_PRESENT) ||
           (logical_find_primary(cluster, view) ? view->primary->failover_slots : view->pg.conf.keeps_copies) ||
           (slot_list_has_failover(&cluster->slots, FATE_LOST) &&
            (view->pg.failover_slots || !slots_are_known(&view->pg)));
}

bool logical_copies(const struct cluster *cluster, const struct node_view *view)
{
    const struct pg_status *pg = &view->pg;
    const struct slot_list *list = &cluster->slots;
    bool runs = pg->state == PG_STANDBY && pg->conf.copy_slots && token_is(pg->conf.token, cluster->token);

    if (!logical_can_copy(cluster, view))
        return false;
    if (!slots_are_known(pg) || !logical_find_primary(cluster, view))
        return runs;
    /* Before the standby streams, the process would fail, and would be restarted only after a long pause. */
    if (!runs && !(pg->receiver_streaming && node_follows(cluster, pg)))
        return false;
    if ((list->count > 0 && !token_is(list->token, cluster->token)) ||
        logical_has_copy_with(cluster, &pg->wal, FATE_LOST))
        return false;
    for (const struct slot_status *slot = pg->wal.slots; slot < pg->wal.slots + pg->wal.slot_count; slot++)
        if (slot_is_copy(slot) && (runs || slot->lost || slot_list_find(list, slot->name)))
            return true;
    return view->primary->failover_slots;
}

bool logical_is_obsolete(const struct cluster *cluster, const struct node_view *view, const struct slot_status *slot)
{
    const struct wal_report *primary = logical_find_primary(cluster, view);
    /* pg_failover_slots does not mark its copies, so they can be dropped as soon as it is paused. */
    const bool abandoned = slot->by_extension && view->pg.conf.apply_delay_ms != 0 && view->pg.conf.keeps_copies &&
                           !view->pg.conf.copy_slots && !logical_can_copy(cluster, view);

    if (!primary || !slot->failover || (slot_is_copy(slot) && !abandoned) || slot->active)
        return false;
    const struct reported_slot *next = slots_find_reported(primary, slot->name);
    const struct listed_slot *listed = slot_list_find(&cluster->slots, slot->name);
    return (next && next->failover) ||
           (listed && listed->failover && listed->fate != FATE_LOST && token_is(cluster->slots.token, cluster->token));
}

bool logical_is_stranded(const struct cluster *cluster, const struct node_view *view, const struct slot_status *slot)
{
    const struct wal_report *primary = logical_find_primary(cluster, view);

    if (!primary || !slot->failover || !slot_has_consumer(slot) || slots_find_reported(primary, slot->name))
        return false;
    if (slot_list_find(&cluster->slots, slot->name))
        return logical_has_fate(cluster, slot->name, FATE_LOST);
    /* Without a setting of raftmgr, the extension runs as the operator has configured it. */
    bool is_removed = slot->by_extension || (slot->synced && view->pg.conf.copy_slots && !view->pg.conf.cascaded);
    return !is_removed && slots_report_lacks(primary, slot->name);
}

/* raftmgrd itself drops an outdated failover slot, and its own copy of a physical one. */
bool logical_blocks_copies(const struct cluster *cluster, const struct node_view *view, const struct slot_status *slot)
{
    const struct wal_report *primary = logical_find_primary(cluster, view);
    const struct reported_slot *original = primary ? slots_find_reported(primary, slot->name) : NULL;

    return original && original->failover && !slot->failover && (slot->used || !slot->shared) &&
           logical_can_copy(cluster, view) && !view->pg.conf.cascaded;
}

/*
 * The operator may copy the source's slots, by sync_replication_slots or by pg_sync_replication_slots(). No setting
 * shows the latter, but raftmgr's own copies cannot have passed the demotion.
 */
struct lsn logical_abandoned_to(const struct cluster *cluster, const struct node_view *view)
{
    return view->pg.wal.copies_nothing ? cluster->following.demoted_at : (struct lsn){ 0 };
}

static const struct slot_status *logical_find_copy(const struct wal_status *wal, const char *name)
{
    const struct slot_status *slot = slots_find(wal, name);

    return slot && slot_is_copy(slot) && slot_is_usable_logical(slot) ? slot : NULL;
}

/*
 * The copying process sleeps for up to 30 s, and that of the extension for a minute. A missing copy has a new chance
 * whenever its slot has moved. The copy of a slot without a connected consumer should get its final position.
 */
uint64_t logical_find_lag(const struct cluster *cluster, const struct node_view *view)
{
    const struct wal_report *primary = logical_find_primary(cluster, view);
    const struct wal_status *wal = &view->pg.wal;
    uint64_t lag = 0;

    if (!primary || !view->pg.conf.copy_slots)
        return 0;
    for (const struct reported_slot *slot = primary->slots; slot < primary->slots + primary->slot_count; slot++) {
        const struct slot_status *copy = logical_find_copy(wal, slot->name);
        if (slot->failover && (!copy || (!slot->active && copy->confirmed.at < slot->confirmed.at)))
            lag = node_mix_text(lag + (copy ? slot->confirmed.at : slot->from.at), slot->name);
    }
    for (const struct slot_status *slot = wal->slots; slot < wal->slots + wal->slot_count; slot++)
        if (slot_is_copy(slot) && slots_report_lacks(primary, slot->name))
            lag = node_mix_text(lag, slot->name);
    return lag;
}

/*
 * Returns whether a slot with a consumer has no dependable copy here. If the slot has moved on while this server was
 * down, the WAL of that time may remove catalog rows that the copy needs. Only its replay shows that.
 */
bool logical_is_missing(const struct node_view *view, const struct reported_slot *slot)
{
    if (!slot || !slot->failover || !slot->consumed)
        return false;
    const struct slot_status *copy = logical_find_copy(&view->pg.wal, slot->name);
    return !copy || (copy->from.at < slot->from.at && view->pg.replayed.at < view->logical.attached_at.at);
}

const struct slot_status *logical_find_behind(const struct node_view *view, const struct reported_slot *slot)
{
    const struct slot_status *copy = slot->failover ? logical_find_copy(&view->pg.wal, slot->name) : NULL;

    return copy && copy->confirmed.at < slot->confirmed.at ? copy : NULL;
}

static int64_t logical_patience_us(const struct node_view *view)
{
    return COPY_US + (view->pg.version_number < NATIVE_VERSION ? EXTENSION_RESTART_US : 0);
}

bool logical_is_overdue(const struct node_view *view)
{
    return view->logical.missing != 0 && view->pg.at_us - view->logical.missing_since_us >= logical_patience_us(view);
}

bool logical_has_stalled(const struct node_view *view)
{
    return view->logical.behind != 0 && view->pg.at_us - view->logical.behind_since_us >= logical_patience_us(view);
}
