/* fill_slots.h - random values for the list of logical slots, and for the slots and WAL in a report. See fill.h. */
#ifndef RAFTMGR_TEST_FILL_SLOTS_H
#define RAFTMGR_TEST_FILL_SLOTS_H

#include "fill_values.h"

static inline void fill_slot_list(struct slot_list *list, uint32_t format)
{
    FILL2(list, version, token);
    list->exposed = number_to(1);
    list->count = number_to(format >= SLOTS_FORMAT ? 2 * FEW_SLOTS : FEW_SLOTS);
    for (struct listed_slot *slot = list->slots; slot < list->slots + list->count; slot++) {
        fill_text(slot->name, sizeof slot->name);
        FILL(slot, node_id);
        slot->fate = (enum slot_fate)number_to(FATE_DROPPED);
        slot->failover = number_to(1);
        slot->synced = number_to(1);
        slot->ahead = number_to(1);
    }
    list->awaited_count = number_to(MEMBERS_MAX);
    for (uint32_t i = 0; i < list->awaited_count; i++) {
        FILL(&list->awaited[i], directory);
        list->awaited[i].covers = number_to(1);
    }
}

static inline void fill_slots_command(struct command *command)
{
    if (command->kind == COMMAND_SLOTS) {
        fill_slot_list(&command->slots, command->format);
        return;
    }
    fill_text(command->forget_slot.name, sizeof command->forget_slot.name);
    FILL(&command->forget_slot, version);
}

/* The fields that format 1 lacks. */
static inline void fill_wal_report(struct wal_report *wal)
{
    wal->listed = number_to(1);
    wal->more_slots = number_to(1);
    wal->archives = number_to(1);
    wal->has_unarchived = number_to(1);
    wal->slot_count = number_to(OLDER_REPORT_SLOTS);
    wal->more_logical = wal->slot_count == OLDER_REPORT_SLOTS; /* as it is read before format 8 */
    for (uint32_t i = 0; i < wal->slot_count; i++) {
        fill_text(wal->slots[i].name, sizeof wal->slots[i].name);
        wal->slots[i].logical = number_to(1);
        wal->slots[i].failover = number_to(1);
        wal->slots[i].used = number_to(1);
        FILL(&wal->slots[i], from);
    }
    FILL4(&wal->archive, timeline, histories, wal, gap_from);
    FILL(&wal->archive, gap_to);
    FILL(wal, oldest);
    fill_text(wal->archive.doubted, sizeof wal->archive.doubted);
    FILL(&wal->archive, doubted_to);
    FILL(&wal->archive, doubter);
}

static inline void fill_logical_report(struct wal_report *wal)
{
    wal->copies_overdue = number_to(1);
    for (uint32_t i = 0; i < wal->slot_count; i++) {
        wal->slots[i].active = number_to(1);
        wal->slots[i].consumed = number_to(1);
        FILL(&wal->slots[i], confirmed);
    }
}

#endif
