/* slots.c - which replication slots a server keeps, and which connections end with the others. See act.h. */
#include "world.h"

/* A readmitted node has a new slot with its own number. The slots of its earlier memberships are removed, and those of
 * removed nodes. */
static bool former_slot(const struct pg_action *action, const char *slot)
{
    int32_t node = 0, other;
    uint64_t no;

    for (uint32_t i = 0; i < action->dropped_count; i++)
        if (strcmp(action->dropped[i], slot) == 0)
            return true;
    (void)sscanf(slot, "repmgr_slot_%" SCNd32, &node);
    for (uint32_t i = 0; i < action->slot_count; i++)
        if (sscanf(action->slots[i], "repmgr_slot_%" SCNd32 "_%" SCNu64, &other, &no) == 2 && other == node &&
            strcmp(action->slots[i], slot) != 0)
            return true;
    return false;
}

static bool act_slot_wanted(const struct pg_action *action, const char *slot)
{
    for (uint32_t i = 0; i < action->slot_count; i++)
        if (strcmp(action->slots[i], slot) == 0)
            return true;
    return false;
}

void slots_end_former(struct host *host)
{
    const struct pg_action *action = &host->act.action;
    struct server *server = &host->server;
    uint32_t kept = 0;

    for (uint32_t i = 0; i < SENDERS_MAX; i++) {
        struct sender *sender = &server->senders[i];
        if (former_slot(action, sender->slot) || (sender->pid == action->foreign_walsender.pid &&
                                                  sender->started_us == action->foreign_walsender.started_us))
            stream_end_sender(host, sender);
    }
    for (uint32_t i = 0; i < server->slot_count; i++)
        if (!former_slot(action, server->slots[i]) && !act_slot_wanted(action, server->slots[i]) &&
            kept + action->slot_count < MEMBERS_MAX)
            memmove(server->slots[kept++], server->slots[i], NAME_SIZE);
    server->slot_count = kept;
}
