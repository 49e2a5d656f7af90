/* slot_outlook.c - see slot_outlook.h. */
#include "core/assess/slot_outlook.h"

#define NATIVE_VERSION 170000

const char *slot_state_name(enum slot_state state)
{
    static const char *const names[] = { "ready", "copying", "no_copy", "no_failover", "ahead", "lost", "unknown" };

    assert((size_t)state < ARRAY_LEN(names));
    return names[state];
}

static const struct reported_slot *slot_outlook_find_copy(const struct report *standby, const char *name)
{
    const struct reported_slot *copy = slots_find_reported(&standby->wal, name);

    return copy && copy->failover ? copy : NULL;
}

/* Returns whether the standby's report would show a copy. Its list of slots may be cut short. */
static bool slot_outlook_is_told(const struct report *standby, const char *name)
{
    return slots_find_reported(&standby->wal, name) || slots_report_lacks(&standby->wal, name);
}

/* A new copy needs a running consumer, a direct connection to the primary, and wal_level = logical. */
static bool slot_outlook_is_coming(const struct report *primary, const struct report *standby,
                                   const struct reported_slot *slot)
{
    return slot->failover && slot->consumed && standby->wal.listed && slot_outlook_is_told(standby, slot->name) &&
           !slot_outlook_find_copy(standby, slot->name) && !standby->wal.copies_overdue &&
           standby->receiver_streaming && standby->upstream == primary->node_id &&
           !problems_named(&standby->problems, PROBLEM_WAL_LEVEL_DIFFERS);
}

const char *slot_outlook_find_coming(const struct report *primary, const struct report *standby, bool with_tables)
{
    for (const struct reported_slot *slot = primary->wal.slots; slot < primary->wal.slots + primary->wal.slot_count;
         slot++)
        if ((with_tables || !slot_copies_table(slot->name)) && slot_outlook_is_coming(primary, standby, slot))
            return slot->name;
    return NULL;
}

const char *slot_outlook_find_stale(const struct cluster *cluster, const struct report *primary,
                                    const struct report *standby)
{
    for (uint32_t i = 0; i < standby->wal.slot_count; i++) {
        const struct reported_slot *copy = &standby->wal.slots[i];
        const struct reported_slot *slot = slots_find_reported(&primary->wal, copy->name);
        const struct listed_slot *listed = slot_list_find(&cluster->slots, copy->name);
        if (copy->failover &&
            (slot ? !slot->active && copy->confirmed.at < slot->confirmed.at
                  : listed && listed->fate != FATE_LOST && slots_report_lacks(&primary->wal, copy->name)))
            return copy->name;
    }
    return NULL;
}

static struct slot_prospect slot_outlook_judge(const struct assessment *members, const struct report *primary,
                                               const struct reported_slot *slot)
{
    struct slot_prospect prospect = { .name = slot->name, .failover = slot->failover };
    bool copied = false;
    bool coming = false;
    bool untold = false;

    if (!slot->failover) {
        prospect.state = SLOT_STATE_NO_FAILOVER;
        prospect.convertible = primary->version_number >= NATIVE_VERSION;
        return prospect;
    }
    for (uint32_t i = 0; i < members->count; i++) {
        const struct report *standby = members->members[i].report;
        if (members->members[i].verdict != VERDICT_READY || !standby || !standby->wal.listed)
            continue;
        if (slot_outlook_find_copy(standby, slot->name))
            copied = true;
        else if (slot_outlook_is_told(standby, slot->name))
            prospect.missing_on |= 1U << i;
        else
            untold = true;
        coming = coming || slot_outlook_is_coming(primary, standby, slot);
    }
    if (coming)
        prospect.state = SLOT_STATE_COPYING;
    else if (untold && !prospect.missing_on)
        prospect.state = SLOT_STATE_UNKNOWN;
    else
        prospect.state = copied && !prospect.missing_on ? SLOT_STATE_READY : SLOT_STATE_NO_COPY;
    return prospect;
}

void slot_outlook_make(const struct cluster *cluster, const struct assessment *members, struct slot_outlook *ret)
{
    const struct report *primary = assessment_report(members, cluster->primary.node_id);
    const struct slot_list *list = &cluster->slots;
    bool reports = primary && primary->pg_state == PG_PRIMARY;

    ret->count = 0;
    for (uint32_t i = 0; reports && i < primary->wal.slot_count; i++) {
        const struct reported_slot *slot = &primary->wal.slots[i];
        const struct listed_slot *listed = slot_list_find(list, slot->name);
        if (!slot->logical || slot_is_dispensable(slot) || !slot_name_is_valid(slot->name))
            continue;
        ret->slots[ret->count] = slot_outlook_judge(members, primary, slot);
        if (listed && listed->ahead)
            ret->slots[ret->count].state = SLOT_STATE_AHEAD;
        ret->count++;
    }
    for (const struct listed_slot *slot = list->slots; slot < list->slots + list->count; slot++)
        if (slot->fate != FATE_DROPPED && !(reports && slots_find_reported(&primary->wal, slot->name)))
            ret->slots[ret->count++] = (struct slot_prospect){
                .name = slot->name,
                .state = slot->fate == FATE_LOST ? SLOT_STATE_LOST : SLOT_STATE_UNKNOWN,
                .failover = slot->failover,
            };
}
