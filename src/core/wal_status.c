/* wal_status.c - see wal_status.h. */
#include "core/wal_status.h"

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

bool slot_is_copy(const struct slot_status *slot)
{
    return slot->synced || slot->by_extension;
}

const struct reported_slot *slots_find_reported(const struct wal_report *report, const char *name)
{
    for (uint32_t i = 0; i < report->slot_count; i++)
        if (strcmp(report->slots[i].name, name) == 0)
            return &report->slots[i];
    return NULL;
}

const struct slot_status *slots_find(const struct wal_status *wal, const char *name)
{
    for (uint32_t i = 0; i < wal->slot_count; i++)
        if (strcmp(wal->slots[i].name, name) == 0)
            return &wal->slots[i];
    return NULL;
}
