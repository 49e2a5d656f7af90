/* switchover_losses.c - see switchover_losses.h. */
#include "core/operate/switchover_losses.h"

#include "core/node/report/wal_report.h"

/*
 * A slot without a position has been invalidated, and is lost already. Only the promotion shows whether a copy by
 * pg_failover_slots is usable.
 */
static bool losses_include_slot(const struct report *primary, const struct reported_slot *slot,
                                const struct report *target, bool awaits_copies)
{
    if (!slot->logical || slot->from.at == 0 || slot_is_dispensable(slot))
        return false;
    if (!slot->failover || slots_need_extension(primary->version_number))
        return true;
    return !awaits_copies && target && !target->pg_from_files && wal_report_lacks_slot(target, slot);
}

uint32_t switchover_losses_find(const struct report *primary, const struct report *target, bool awaits_copies)
{
    if (!primary)
        return 0;
    bool slots = primary->wal.more_logical && primary->lost_slot[0];
    for (uint32_t i = 0; i < primary->wal.slot_count; i++)
        slots = slots || losses_include_slot(primary, &primary->wal.slots[i], target, awaits_copies);
    return (slots ? 1U << LOSS_SLOTS : 0) |
           (problems_named(&primary->problems, PROBLEM_UNLOGGED_TABLES) ? 1U << LOSS_UNLOGGED : 0);
}
