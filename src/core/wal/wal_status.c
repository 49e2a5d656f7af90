/* wal_status.c - see wal_status.h. */
#include "core/wal/wal_status.h"

#define NODE_PREFIX "repmgr_slot_"
#define DIGITS "0123456789"

enum slot_kind slot_kind_of(const char *name)
{
    if (strcmp(name, REWIND_SLOT) == 0 || strcmp(name, ARCHIVE_SLOT) == 0)
        return SLOT_OF_RAFTMGR;
    if (strncmp(name, NODE_PREFIX, strlen(NODE_PREFIX)) != 0)
        return SLOT_PHYSICAL;
    const char *number = name + strlen(NODE_PREFIX);
    size_t length = strspn(number, DIGITS);
    if (length > 0 && number[length] == '_') {
        number += length + 1;
        length = strspn(number, DIGITS);
    }
    return length > 0 && number[length] == '\0' ? SLOT_OF_NODE : SLOT_PHYSICAL;
}

bool slot_name_is_valid(const char *name)
{
    return name[0] != '\0' && name[strspn(name, SLOT_NAME_LETTERS)] == '\0';
}

struct lsn wal_segment_of(const struct wal_room *room, struct lsn at)
{
    return (struct lsn){ room->segment_bytes ? at.at - at.at % room->segment_bytes : at.at };
}

bool slot_copies_table(const char *name)
{
    const char *rest = strncmp(name, "pg_", 3) == 0 ? name + 3 + strspn(name + 3, "0123456789") : "";

    return strncmp(rest, "_sync_", 6) == 0 && !rest[6 + strspn(rest + 6, "0123456789_")];
}

bool slot_is_usable_logical(const struct slot_status *slot)
{
    return slot->kind == SLOT_LOGICAL && !slot->lost && !slot->unfinished;
}

bool slot_has_consumer(const struct slot_status *slot)
{
    return slot_is_usable_logical(slot) && !slot->copies_rows;
}

bool slot_is_dispensable(const struct reported_slot *slot)
{
    return slot->logical && !slot->used && slot_copies_table(slot->name);
}

bool slots_need_extension(uint32_t version_number)
{
    return version_number != 0 && version_number / 10000 < FAILOVER_SLOTS_MAJOR;
}

bool slot_is_copy(const struct slot_status *slot)
{
    return slot->synced || slot->by_extension;
}

const struct reported_slot *slots_find_reported(const struct wal_report *report, const char *name)
{
    uint32_t i = 0;

    for (; i < report->slot_count && !report->slots[i].logical; i++)
        if (strcmp(report->slots[i].name, name) == 0)
            return &report->slots[i];
    return slot_rows_find(report->slots + i, report->slot_count - i, sizeof report->slots[0], name);
}

const struct slot_status *slots_find(const struct wal_status *wal, const char *name)
{
    uint32_t i = 0;

    for (; i < wal->slot_count && wal->slots[i].kind != SLOT_LOGICAL; i++)
        if (strcmp(wal->slots[i].name, name) == 0)
            return &wal->slots[i];
    return slot_rows_find(wal->slots + i, wal->slot_count - i, sizeof wal->slots[0], name);
}

bool slots_lack(const struct wal_status *wal, const char *name)
{
    const struct slot_status *last = wal->slot_count > 0 ? &wal->slots[wal->slot_count - 1] : NULL;

    if (slots_find(wal, name))
        return false;
    return !wal->more_logical || (last && last->kind == SLOT_LOGICAL && strcmp(name, last->name) < 0);
}

bool slots_report_lacks(const struct wal_report *report, const char *name)
{
    const struct reported_slot *last = report->slot_count > 0 ? &report->slots[report->slot_count - 1] : NULL;

    if (slots_find_reported(report, name))
        return false;
    return !report->more_logical || (last && last->logical && strcmp(name, last->name) < 0);
}

size_t wal_status_size(const struct wal_status *wal)
{
    return offsetof(struct wal_status, slots) + wal->slot_count * sizeof wal->slots[0];
}
