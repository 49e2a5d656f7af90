/* overview_slots.c - the logical slots in the overview: their readiness, and those that a failover has harmed. */
#include "view/parts.h"

#include "base/shell.h"

static void overview_add_lost_slot(struct overview *overview, const struct assessment *members,
                                   const struct listed_slot *slot)
{
    const struct assessed *former = assessment_member(members, slot->node_id);
    const struct advice forget = advice_anywhere("rmctl slot forget %s", shell_word(slot->name).text);
    char chance[TEXT_SIZE] = "Create";

    if (!slot->failover) {
        notes_advise(&overview->notes, PROBLEM_SLOT_LEFT_BEHIND, forget,
                     "the new primary lacks the logical slot %s, which standbys did not copy. Create it again, and "
                     "resynchronize its consumer. If it is not needed, run",
                     slot->name);
        return;
    }
    for (const struct assessed *row = members->members; row < members->members + members->count; row++)
        if (row->report && slots_find_reported(&row->report->wal, slot->name) &&
            problems_named(&row->report->problems, PROBLEM_SLOT_ON_STANDBY))
            return; /* that node names the switchover */
    if (former && !(former->report && former->report->wal.listed))
        (void)text_print(chance, sizeof chance, "%s may still have it when it is back. Otherwise create",
                         former->member->name);
    notes_advise(&overview->problems, PROBLEM_SLOT_LOST, forget,
                 "the new primary lacks the logical slot %s. %s it again, and resynchronize its consumer. If it is not "
                 "needed, run",
                 slot->name, chance);
}

void overview_add_slots(struct overview *overview, const struct assessment *members)
{
    const struct slot_list *list = &overview->cluster->slots;

    slot_outlook_make(overview->cluster, members, &overview->logical_slots);
    for (const struct listed_slot *slot = list->slots; slot < list->slots + list->count; slot++) {
        if (slot->fate == FATE_LOST)
            overview_add_lost_slot(overview, members, slot);
        else if (slot->ahead)
            notes_advise(&overview->problems, PROBLEM_SLOT_CONSUMER_AHEAD,
                         advice_anywhere("rmctl slot forget %s", shell_word(slot->name).text),
                         "the consumer of the logical slot %s may miss commits since the primary changed, or have "
                         "some that were lost. Create the slot again, and resynchronize the consumer. If its data is "
                         "correct, run",
                         slot->name);
    }
}

void overview_await_slots(struct overview *overview, const struct assessment *members)
{
    const struct report *primary = assessment_report(members, overview->cluster->primary.node_id);

    for (const struct assessed *row = members->members; row < members->members + members->count; row++) {
        bool counts = overview->survives_one_more && primary && row->report && row->verdict == VERDICT_READY;
        const char *name = counts ? slot_outlook_find_coming(primary, row->report) : NULL;
        if (!name)
            continue;
        overview->survives_one_more = false;
        overview->awaits_slot = true;
        (void)text_print(overview->survives_why, sizeof overview->survives_why,
                         "%s is still copying the logical slot %s, which usually takes up to 30 s", row->member->name,
                         name);
    }
}
