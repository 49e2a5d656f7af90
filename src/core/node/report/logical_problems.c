/* logical_problems.c - what a member reports about its logical slots, and about its copies of the primary's. */
#include "base/shell.h"
#include "core/node/facts/logical_standby.h"
#include "core/node/report/report.h"
#include "core/problems/slot_tally.h"

#define CONSUMED_US INT64_C(10000000) /* a subscriber reconnects every 5 s */

static void logical_list_stranded(const struct cluster *cluster, const struct node_view *view,
                                  const struct member *self, struct problems *problems)
{
    const struct wal_status *wal = &view->pg.wal;
    const struct advice back = advice_anywhere("rmctl switchover %s", shell_word(self->name).text);
    struct slot_tally tally = slot_tally_begin(wal->slot_count, NAMED_SLOTS);

    for (const struct slot_status *slot = wal->slots; slot < wal->slots + wal->slot_count; slot++) {
        if (!logical_is_stranded(cluster, view, slot) || !slot_tally_names(&tally))
            continue;
        /*
         * A table's slot is not listed while its rows are copied. The subscription has then probably begun that table
         * again, and a switchover would put a slot on the primary that nobody ever reads or drops.
         */
        if (slot_copies_table(slot->name) && !slot_list_find(&cluster->slots, slot->name))
            problems_advise(problems, PROBLEM_SLOT_ON_STANDBY, back,
                            "has the slot %s, unlike the primary. \"rmctl slot forget SLOT\" drops it. Only if a "
                            "subscriber's table has srsubstate f, run",
                            slot->name);
        else
            problems_advise(problems, PROBLEM_SLOT_ON_STANDBY, back,
                            "has the logical slot %s, which the primary lacks. \"rmctl slot forget %s\" drops it. To "
                            "bring it back, run",
                            slot->name, shell_word(strlen(slot->name) < NAME_SIZE / 2 ? slot->name : "SLOT").text);
    }
    if (tally.further > 0)
        problems_advise(problems, PROBLEM_SLOT_ON_STANDBY, back,
                        "has %" PRIu32 " more logical slots that the primary lacks. To bring them back, run",
                        tally.further);
}

static void logical_list_uncopied(const struct cluster *cluster, const struct node_view *view,
                                  struct problems *problems)
{
    const struct wal_report *primary = logical_find_primary(cluster, view);
    const bool missing = logical_is_overdue(view);
    const bool stalled = logical_has_stalled(view);

    if (!primary || (!missing && !stalled))
        return;
    struct slot_tally tally = slot_tally_begin(primary->slot_count, NAMED_SLOTS);
    for (const struct reported_slot *slot = primary->slots; slot < primary->slots + primary->slot_count; slot++) {
        const struct slot_status *behind = stalled ? logical_find_behind(view, slot) : NULL;
        if (missing && logical_is_missing(view, slot)) {
            if (slot_tally_names(&tally))
                problems_add(problems, PROBLEM_SLOT_NOT_COPIED,
                             "still has no copy of the logical slot %s. If its consumer is receiving changes, read "
                             "the server's log on this standby",
                             slot->name);
        } else if (behind && behind->moved_at_us <= view->logical.behind_since_us && slot_tally_names(&tally)) {
            problems_add(problems, PROBLEM_SLOT_COPY_STALLED,
                         "its copy of the logical slot %s does not advance, so a failover would repeat many commits. "
                         "Read the server's log on this standby",
                         slot->name);
        }
    }
    if (tally.further > 0)
        problems_add(problems, missing ? PROBLEM_SLOT_NOT_COPIED : PROBLEM_SLOT_COPY_STALLED,
                     "has no current copy of %" PRIu32 " more logical slots. To list its copies, run this there: "
                     "SELECT slot_name, confirmed_flush_lsn FROM pg_replication_slots WHERE NOT temporary",
                     tally.further);
}

/* PostgreSQL refuses to drop a copy on a running standby. The next start makes it an ordinary slot. */
static void logical_list_abandoned(const struct cluster *cluster, const struct node_view *view,
                                   const struct member *self, struct problems *problems)
{
    const struct wal_status *wal = &view->pg.wal;
    const uint64_t to = cluster_follows(cluster) ? logical_abandoned_to(cluster, view).at : UINT64_MAX;
    const struct slot_status *first = NULL;
    uint32_t count = 0;

    for (const struct slot_status *slot = wal->slots; slot < wal->slots + wal->slot_count; slot++)
        if (slot->synced && to != 0 && slot->from.at <= to && !logical_is_stranded(cluster, view, slot) && count++ == 0)
            first = slot;
    if (count > 0)
        problems_advise(
            problems, PROBLEM_SLOT_COPY_ABANDONED, advice_anywhere("rmctl restart %s", shell_word(self->name).text),
            "nothing advances its copy of the logical slot %s%s, which can hold WAL. To release %s, run", first->name,
            count > 1 ? label_of(" and of %" PRIu32 " more", count - 1).text : "", count > 1 ? "them" : "it");
}

/* A slot that the log does not list could be lost in a failover without a report. */
static void logical_list_excess(const struct cluster *cluster, const struct node_view *view, struct problems *problems)
{
    const struct wal_status *wal = &view->pg.wal;
    const bool is_full = cluster->slots.count == cluster_slot_capacity(cluster);
    uint32_t unlisted = 0;

    for (const struct slot_status *slot = wal->slots; is_full && slot < wal->slots + wal->slot_count; slot++)
        unlisted += slot_has_consumer(slot) && !slot_list_find(&cluster->slots, slot->name);
    if (wal->more_logical || (unlisted > 0 && cluster_slot_capacity(cluster) == LOGICAL_SLOTS_MAX))
        problems_add(problems, PROBLEM_TOO_MANY_SLOTS,
                     "has more than %d logical slots, counting lost ones that status still names. A failover could "
                     "lose the further ones unnoticed: drop those that are not used",
                     LOGICAL_SLOTS_MAX);
    else if (unlisted > 0)
        problems_add(problems, PROBLEM_SLOTS_NEED_FORMAT,
                     "status could not report the loss of %" PRIu32 " logical slots, because format 7 lists only %d. "
                     "Upgrade raftmgr on all hosts, and leave " FORMAT_MAX_SETTING " at none",
                     unlisted, FEW_SLOTS);
}

void logical_list_problems(const struct cluster *cluster, const struct node_view *view, struct problems *problems)
{
    const struct member *self = cluster_member(cluster, view->node_id);
    const bool has_primary = logical_find_primary(cluster, view) != NULL;

    if (!self)
        return;
    if (has_primary && view->pg.failover_slots)
        logical_list_stranded(cluster, view, self, problems);
    if (logical_can_copy(cluster, view) && self->replication.apply_delay_ms == 0 && !view->pg.conf.cascaded)
        logical_list_uncopied(cluster, view, problems);
    else if (view->pg.state == PG_STANDBY && !logical_marks_copies(cluster, view) &&
             (cluster_follows(cluster) || has_primary))
        logical_list_abandoned(cluster, view, self, problems);
    if (view->pg.state == PG_PRIMARY && cluster_is_primary(cluster, view->node_id))
        logical_list_excess(cluster, view, problems);
}

void logical_report(const struct node_view *view, struct wal_report *report)
{
    report->copies_overdue = logical_is_overdue(view);
    for (struct reported_slot *row = report->slots; row < report->slots + report->slot_count; row++) {
        if (row->failover && view->pg.state == PG_STANDBY && view->primary)
            row->failover = !logical_is_missing(view, slots_find_reported(&view->primary->wal, row->name));
        if (!row->logical || view->pg.state != PG_PRIMARY || slot_is_dispensable(row))
            continue;
        const struct slot_status *slot = slots_find(&view->pg.wal, row->name);
        row->consumed = slot->active || view->pg.at_us - slot->read_at_us < CONSUMED_US ||
                        view->pg.at_us - view->primary_since_us < CONSUMED_US;
    }
}
