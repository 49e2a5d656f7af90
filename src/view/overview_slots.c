/* overview_slots.c - the logical slots in the overview: their readiness, and those that a failover has harmed. */
#include "view/parts.h"

#include "base/shell.h"
#include "core/problems/slot_tally.h"

#define SHOWN_SLOTS 16 /* of many slots, so many get their own problem of each kind */
#define ALL_ARE_LISTED " \"rmctl status\" lists them, and so does logical_slots in its JSON"

static struct advice overview_advise_forget(const struct listed_slot *slot)
{
    return advice_anywhere("rmctl slot forget %s", shell_word(slot->name).text);
}

/* Returns whether a standby has the lost slot. That node names the switchover which brings it back. */
static bool overview_slot_is_offered(const struct assessment *members, const struct listed_slot *slot)
{
    for (const struct assessed *row = members->members; row < members->members + members->count; row++)
        if (row->report && slots_find_reported(&row->report->wal, slot->name) &&
            problems_named(&row->report->problems, PROBLEM_SLOT_ON_STANDBY))
            return true;
    return false;
}

static void overview_add_lost_slots(struct overview *overview, const struct assessment *members)
{
    const struct slot_list *list = &overview->cluster->slots;
    struct slot_tally tally = slot_tally_begin(list->count, SHOWN_SLOTS);

    for (const struct listed_slot *slot = list->slots; slot < list->slots + list->count; slot++) {
        if (slot->fate != FATE_LOST || !slot->failover || overview_slot_is_offered(members, slot) ||
            !slot_tally_names(&tally))
            continue;
        const struct assessed *former = assessment_member(members, slot->node_id);
        char chance[TEXT_SIZE] = "Create";
        if (former && !(former->report && former->report->wal.listed))
            (void)text_print(chance, sizeof chance, "%s may still have it when it is back. Otherwise create",
                             former->member->name);
        notes_advise(&overview->problems, PROBLEM_SLOT_LOST, overview_advise_forget(slot),
                     "the new primary lacks the logical slot %s. %s it again, and resynchronize its consumer. If it is "
                     "not needed, run",
                     slot->name, chance);
    }
    if (tally.further > 0)
        notes_add(&overview->problems, PROBLEM_SLOT_LOST,
                  "the new primary lacks %" PRIu32 " more logical slots." ALL_ARE_LISTED, tally.further);
}

static void overview_add_left_slots(struct overview *overview)
{
    const struct slot_list *list = &overview->cluster->slots;
    struct slot_tally tally = slot_tally_begin(list->count, SHOWN_SLOTS);

    for (const struct listed_slot *slot = list->slots; slot < list->slots + list->count; slot++)
        if (slot->fate == FATE_LOST && !slot->failover && slot_tally_names(&tally))
            notes_advise(&overview->notes, PROBLEM_SLOT_LEFT_BEHIND, overview_advise_forget(slot),
                         "the new primary lacks the logical slot %s, which standbys did not copy. Create it again, and "
                         "resynchronize its consumer. If it is not needed, run",
                         slot->name);
    if (tally.further > 0)
        notes_add(&overview->notes, PROBLEM_SLOT_LEFT_BEHIND,
                  "the new primary lacks %" PRIu32 " more logical slots that standbys did not copy." ALL_ARE_LISTED,
                  tally.further);
}

static void overview_add_doubted_slots(struct overview *overview)
{
    const struct slot_list *list = &overview->cluster->slots;
    struct slot_tally tally = slot_tally_begin(list->count, SHOWN_SLOTS);

    for (const struct listed_slot *slot = list->slots; slot < list->slots + list->count; slot++)
        if (slot->fate != FATE_LOST && slot->ahead && slot_tally_names(&tally))
            notes_advise(&overview->problems, PROBLEM_SLOT_CONSUMER_AHEAD, overview_advise_forget(slot),
                         "the consumer of the logical slot %s may miss commits since the primary changed, or have "
                         "some that were lost. Create the slot again, and resynchronize the consumer. If its data is "
                         "correct, run",
                         slot->name);
    if (tally.further > 0)
        notes_add(&overview->problems, PROBLEM_SLOT_CONSUMER_AHEAD,
                  "the consumers of %" PRIu32
                  " more logical slots may miss commits, or have some that were lost." ALL_ARE_LISTED,
                  tally.further);
}

void overview_add_slots(struct overview *overview, const struct assessment *members)
{
    slot_outlook_make(overview->cluster, members, &overview->logical_slots);
    overview_add_lost_slots(overview, members);
    overview_add_left_slots(overview);
    overview_add_doubted_slots(overview);
}

void overview_await_slots(struct overview *overview, const struct assessment *members)
{
    const struct report *primary = assessment_report(members, overview->cluster->primary.node_id);

    for (const struct assessed *row = members->members; row < members->members + members->count; row++) {
        bool counts = overview->survives_one_more && primary && row->report && row->verdict == VERDICT_READY;
        const char *name = counts ? slot_outlook_find_coming(primary, row->report, false) : NULL;
        if (!name)
            continue;
        overview->survives_one_more = false;
        overview->awaits_slot = true;
        (void)text_print(overview->survives_why, sizeof overview->survives_why,
                         "%s is still copying the logical slot %s, which usually takes up to 30 s", row->member->name,
                         name);
    }
}
