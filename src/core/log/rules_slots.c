/* rules_slots.c - SLOTS and FORGET_SLOT: the list of logical slots (slot_list.h), and the events about them. */
#include "core/log/rules.h"

#include "core/wal/wal_status.h"

#define NAMES_SIZE 90 /* leaves room for the rest of an event's text */
#define NAMING_EVENTS 5

enum slot_news { NEWS_NONE, NEWS_LOST, NEWS_AHEAD, NEWS_SKIPS };

const struct listed_slot *slot_list_find(const struct slot_list *list, const char *name)
{
    return slot_rows_find(list->slots, list->count, sizeof list->slots[0], name);
}

/* An insertion sort, because only the last few rows are out of order. */
void slot_list_sort(struct slot_list *list)
{
    for (uint32_t i = 1; i < list->count && list->count > FEW_SLOTS; i++) {
        const struct listed_slot row = list->slots[i];
        uint32_t at = i;
        for (; at > 0 && strcmp(list->slots[at - 1].name, row.name) > 0; at--)
            list->slots[at] = list->slots[at - 1];
        list->slots[at] = row;
    }
}

const struct awaited_standby *slot_list_find_awaited(const struct slot_list *list, struct directory_id directory)
{
    for (uint32_t i = 0; i < list->awaited_count; i++)
        if (directory_is(list->awaited[i].directory, directory))
            return &list->awaited[i];
    return NULL;
}

bool slot_list_has_failover(const struct slot_list *list, enum slot_fate fate)
{
    for (uint32_t i = 0; i < list->count; i++)
        if (list->slots[i].failover && list->slots[i].fate == fate)
            return true;
    return false;
}

void fields_slots(struct walk *walk, struct command *command)
{
    walk_slot_list(walk, &command->slots);
}

static enum slot_news slots_find_news(const struct slot_list *before, const struct listed_slot *slot)
{
    const struct listed_slot *known = slot_list_find(before, slot->name);

    if (!known)
        return NEWS_NONE;
    if (slot->fate == FATE_LOST && known->fate != FATE_LOST)
        return NEWS_LOST;
    if (slot->fate != FATE_PRESENT || !slot->ahead)
        return NEWS_NONE;
    if (before->exposed)
        return NEWS_AHEAD;
    if (!known->ahead)
        return NEWS_SKIPS;
    return known->fate != FATE_PRESENT ? NEWS_AHEAD : NEWS_NONE;
}

/*
 * Names several slots in each event, because the state keeps only the newest events. For the same reason, the last
 * event of a long list only counts the remaining slots: the events of the failover itself must reach their hooks.
 */
static void slots_record(struct cluster *cluster, const struct command *command, enum slot_news news, const char *what,
                         const char *remedy)
{
    const struct slot_list *next = &command->slots;
    enum record_kind kind = news == NEWS_LOST ? RECORD_SLOT_LOST : RECORD_SLOT_AHEAD;

    for (uint32_t i = 0, events = 0; i < next->count; events++) {
        char names[NAMES_SIZE] = "";
        uint32_t further = 0;
        for (; i < next->count && next->count > FEW_SLOTS && events == NAMING_EVENTS; i++)
            further += slots_find_news(&cluster->slots, &next->slots[i]) == news;
        if (further > 0)
            (void)text_print(names, sizeof names, "%" PRIu32 " more, which \"rmctl status\" lists", further);
        for (; i < next->count && strlen(names) + strlen(next->slots[i].name) + 2 < sizeof names; i++)
            if (slots_find_news(&cluster->slots, &next->slots[i]) == news)
                text_add(names, sizeof names, ", ", "%s", next->slots[i].name);
        if (!names[0])
            continue;
        rules_record(cluster, command, cluster->primary.node_id, kind, "%s: %s. %s", what, names, remedy);
        rules_last_record(cluster)->successful = false;
    }
}

enum apply_result rules_slots(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct member *proposer = cluster_member_by_raft(cluster, command->raft_id);
    const struct slot_list *next = &command->slots;

    if (!proposer || !cluster_is_primary(cluster, proposer->node_id) || !token_is(next->token, cluster->token))
        return rules_refuse(reason, "only the present primary can list its logical slots");
    if (next->version != cluster->slots.version)
        return APPLY_NOTHING;
    if (next->count > slot_list_capacity(cluster->format))
        return rules_refuse(reason, "the list of logical slots is full");
    for (uint32_t i = 0; i < next->count; i++)
        if (!slot_name_is_valid(next->slots[i].name) || slot_list_find(next, next->slots[i].name) != &next->slots[i])
            return rules_refuse(reason, "the name of a slot is invalid, or is listed twice");
    slots_record(cluster, command, NEWS_LOST, "the new primary lacks these logical slots",
                 "Unless \"rmctl status\" names a node that has them, create them again and resynchronize their "
                 "consumers");
    slots_record(cluster, command, NEWS_AHEAD, "the consumers of these logical slots may be ahead of the new primary",
                 "They would then skip new commits, so resynchronize them");
    slots_record(cluster, command, NEWS_SKIPS,
                 "pg_failover_slots may have copied these logical slots without a snapshot",
                 "Their consumers would then skip commits, so resynchronize them");
    cluster->slots = *next;
    cluster->slots.version = cluster->version;
    cluster->slots.exposed = false;
    return APPLY_OK;
}

void fields_forget_slot(struct walk *walk, struct command *command)
{
    walk_text(walk, command->forget_slot.name, sizeof command->forget_slot.name);
    walk_u64(walk, &command->forget_slot.version);
}

/* A name that is not listed belongs to a copy from before format 7. */
enum apply_result rules_forget_slot(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct command_forget_slot *forget = &command->forget_slot;
    struct slot_list *list = &cluster->slots;
    const struct listed_slot *known = slot_list_find(list, forget->name);

    if (!slot_name_is_valid(forget->name))
        return rules_refuse(reason, "that is not a valid name of a replication slot");
    if (forget->version != list->version)
        return rules_refuse(reason, "the logical slots have changed meanwhile");
    if (!known && list->count >= slot_list_capacity(cluster->format))
        return rules_refuse(reason, "the list of logical slots is full");
    struct listed_slot *slot = known ? &list->slots[known - list->slots] : &list->slots[list->count++];
    if (!known) {
        *slot = (struct listed_slot){ .fate = FATE_LOST, .failover = true };
        (void)text_copy(slot->name, sizeof slot->name, forget->name);
    }
    slot->ahead = false;
    if (slot->fate == FATE_LOST)
        slot->fate = FATE_DROPPED;
    list->version = cluster->version;
    rules_record(cluster, command, cluster->primary.node_id, RECORD_SLOT_FORGET,
                 "an operator has ended the report about the logical slot %s", slot->name);
    slot_list_sort(list);
    return APPLY_OK;
}

void rules_slots_expose(struct cluster *cluster)
{
    cluster->slots.exposed = cluster->slots.count > 0;
}

void rules_slots_elect(struct cluster *cluster, struct directory_id winner)
{
    const struct overrides *overrides = &cluster->operation.overrides;
    const struct awaited_standby *awaited = slot_list_find_awaited(&cluster->slots, winner);
    bool covers = directory_is(winner, cluster->primary.directory) || (awaited && awaited->covers);

    if (cluster->operation.kind == OPERATION_FAILOVER &&
        (overrides->accepted || overrides->written_off || (cluster_is_async(cluster) && !covers)))
        rules_slots_expose(cluster);
}
