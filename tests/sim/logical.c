/* logical.c - see logical.h. The copying follows PostgreSQL's slot synchronization worker. */
#include "world.h"

#define NAME_FORMAT "tenant_%02" PRIu32
#define NAP_MIN_US (200 * MS)
#define NAP_MAX_US (30 * SEC)
#define RESTART_US (10 * SEC) /* of the copying process, after an error */
#define SAVE_US (3 * SEC)     /* stands for the time between two checkpoints */
#define MAX_WAL_BYTES (UINT64_C(1) << 30)

struct logical_name logical_name(uint32_t index)
{
    struct logical_name name;

    (void)snprintf(name.text, sizeof name.text, NAME_FORMAT, index);
    return name;
}

/* -- the copying process ------------------------------------------------------------------------------------------ */

static void logical_end_copying(struct host *host, int64_t pause_us)
{
    struct logical_server *logical = &host->server.logical;

    for (uint32_t i = 0; i < host->world->consumers.count; i++)
        if (logical->slots[i].state == LOGICAL_TEMPORARY)
            logical->slots[i] = (struct logical_slot){ 0 };
    logical->nap_us = 0;
    logical->wakes_at_us = host->world->now_us + pause_us;
}

/* SIGHUP ends a nap, but not the pause after an error. */
static void logical_wake(struct host *host)
{
    if (host->server.logical.nap_us != 0)
        host->server.logical.wakes_at_us = host->world->now_us;
}

/* Returns NULL if the process cannot query the upstream, or if that is a standby. */
static const struct host *logical_connect(const struct host *host)
{
    struct world *world = host->world;
    const struct host *upstream = world_host(world, host->server.upstream);

    if (!upstream || !upstream->up || host_frozen(upstream) || upstream->server.state != SERVER_PRIMARY)
        return NULL;
    if (server_mute(upstream) || world->now_us < upstream->server.hung_until_us ||
        upstream->server.system != host->server.system)
        return NULL;
    const bool reaches = net_open(world, host->index, upstream->index, TRAFFIC_WAL) &&
                         net_open(world, upstream->index, host->index, TRAFFIC_WAL);
    return reaches ? upstream : NULL;
}

/* Returns why the process ends at this slot, or NULL. */
static const char *logical_find_conflict(const struct logical_slot *own, const struct logical_slot *original)
{
    if (own->state != LOGICAL_PERSISTENT)
        return NULL;
    if (!own->synced)
        return "exists, and is not a copy";
    return own->confirmed > original->confirmed ? "is ahead of the primary's" : NULL;
}

/* Returns whether the copy has changed. A new one needs a consumer, because it begins where the standby is. */
static bool logical_copy_one(struct host *host, uint32_t index, const struct logical_slot *original)
{
    struct logical_slot *own = &host->server.logical.slots[index];

    if (own->state == LOGICAL_ABSENT) {
        *own = (struct logical_slot){ LOGICAL_TEMPORARY, .synced = true, .confirmed = host->server.replayed };
        return true;
    }
    if (original->confirmed <= own->confirmed || original->confirmed > host->server.replayed)
        return false;
    if (own->state == LOGICAL_TEMPORARY)
        world_trace(host, "pg: has a copy of %s", logical_name(index).text);
    own->state = LOGICAL_PERSISTENT;
    own->saved = own->confirmed = original->confirmed;
    own->read_at_us = own->moved_at_us = clock_of(host);
    return true;
}

/* One cycle removes the copies that the primary lacks, and then takes the slots in order, up to the first error. */
static void logical_copy(struct host *host)
{
    struct logical_server *logical = &host->server.logical;
    const struct host *primary = logical_connect(host);
    const uint32_t count = host->world->consumers.count;
    bool changed = false;

    if (!primary) {
        logical_end_copying(host, RESTART_US);
        return;
    }
    const struct logical_slot *originals = primary->server.logical.slots;
    for (uint32_t i = 0; i < count; i++) {
        if (!logical->slots[i].synced || originals[i].state == LOGICAL_PERSISTENT)
            continue;
        world_trace(host, "pg: removes its copy of %s", logical_name(i).text);
        logical->slots[i] = (struct logical_slot){ 0 };
    }
    for (uint32_t i = 0; i < count; i++) {
        if (originals[i].state != LOGICAL_PERSISTENT)
            continue;
        const char *conflict = logical_find_conflict(&logical->slots[i], &originals[i]);
        if (conflict) {
            world_trace(host, "pg: stops copying, because the slot %s %s", logical_name(i).text, conflict);
            host->world->check.reached[REACHED_COPYING_STOPS]++;
            logical_end_copying(host, RESTART_US);
            return;
        }
        changed = logical_copy_one(host, i, &originals[i]) || changed;
    }
    logical->nap_us = changed || logical->nap_us == 0 ? NAP_MIN_US : 2 * logical->nap_us;
    logical->nap_us = logical->nap_us < NAP_MAX_US ? logical->nap_us : NAP_MAX_US;
    logical->wakes_at_us = host->world->now_us + logical->nap_us;
}

/* -- the server --------------------------------------------------------------------------------------------------- */

/* As settings_text_put_logical() writes them. */
void logical_load(struct host *host)
{
    struct logical_server *logical = &host->server.logical;
    const struct pg_conf *conf = &host->server.conf;

    if (host->world->consumers.count == 0)
        return;
    logical->awaited[0] = '\0';
    logical->copies = host->server.upstream != 0 && !conf->cascaded && conf->copy_slots;
    if (logical->copies)
        logical_wake(host);
    else
        logical_end_copying(host, 0);
    if (!host->server.conf_present || host->world->plant == PLANT_SLOTS_UNAWAITED)
        return;
    (void)text_copy(logical->awaited, sizeof logical->awaited, conf->awaited_slots);
    for (uint32_t i = 0; i < conf->sync_slot_count && !conf->awaited_slots[0] && conf->upstream == 0; i++)
        text_add(logical->awaited, sizeof logical->awaited, ",", "%s", conf->sync_slots[i]);
}

static void logical_save(struct host *host)
{
    struct logical_server *logical = &host->server.logical;

    for (uint32_t i = 0; i < host->world->consumers.count; i++)
        logical->slots[i].saved = logical->slots[i].confirmed;
    logical->saved_at_us = host->world->now_us;
}

void logical_tick(struct host *host)
{
    const struct server *server = &host->server;
    const int64_t now_us = host->world->now_us;

    if (!host->up || host_frozen(host))
        return;
    if (server->state == SERVER_PRIMARY && now_us - server->logical.saved_at_us >= SAVE_US)
        logical_save(host);
    if (server->state == SERVER_STANDBY && server->logical.copies && now_us >= server->logical.wakes_at_us)
        logical_copy(host);
}

/* Consumers get all that they may have before the end, because that is the worst case for the next primary. */
void logical_end(struct host *host)
{
    struct server *server = &host->server;

    if (host->world->consumers.count == 0)
        return;
    consumers_serve(host);
    if (server->clean)
        logical_save(host);
    logical_end_copying(host, 0);
    for (uint32_t i = 0; i < host->world->consumers.count; i++) {
        struct logical_slot *slot = &server->logical.slots[i];
        slot->confirmed = slot->saved;
        slot->active = slot->used = false;
    }
}

void logical_promote(struct host *host)
{
    logical_end_copying(host, 0);
}

/* PostgreSQL refuses to drop a slot that is in use, or a standby's copy. */
static void logical_order_one(struct host *host, const struct slot_order *order)
{
    uint32_t index = 0;

    while (index < host->world->consumers.count && strcmp(logical_name(index).text, order->name) != 0)
        index++;
    if (index == host->world->consumers.count || host->server.logical.slots[index].state != LOGICAL_PERSISTENT)
        return;
    struct logical_slot *slot = &host->server.logical.slots[index];
    if (order->deed == SLOT_MARK_COPY || order->deed == SLOT_MARK_OWN) {
        world_trace(host, "pg: the slot %s is %s", order->name, order->deed == SLOT_MARK_COPY ? "a copy" : "its own");
        slot->synced = order->deed == SLOT_MARK_COPY;
    } else if (order->deed == SLOT_CONFIRM && slot->synced && !slot->active && slot->confirmed < order->to.at) {
        world_trace(host, "pg: the slot %s is advanced", order->name);
        slot->confirmed = order->to.at;
        slot->moved_at_us = clock_of(host);
        host->world->check.reached[REACHED_SLOT_ADVANCED]++;
    } else if (order->deed == SLOT_DROP && !slot->active && !(slot->synced && host->server.state == SERVER_STANDBY)) {
        world_trace(host, "pg: the slot %s is dropped", order->name);
        *slot = (struct logical_slot){ 0 };
    }
}

void logical_order(struct host *host, const struct slot_plan *plan)
{
    if (host->world->consumers.count == 0)
        return;
    for (uint32_t i = 0; i < host->world->consumers.count && plan->others != SLOT_KEEP; i++)
        if (host->server.logical.slots[i].state == LOGICAL_PERSISTENT)
            host->server.logical.slots[i].synced = plan->others == SLOT_MARK_COPY;
    for (uint32_t i = 0; i < plan->count; i++)
        logical_order_one(host, &plan->orders[i]);
    if (plan->copies_lag != 0)
        logical_wake(host);
}

/* As wal_watch.c shows it. */
static struct slot_status logical_describe(const struct host *host, uint32_t index)
{
    const struct logical_slot *slot = &host->server.logical.slots[index];
    const int64_t read_at_us = slot->read_at_us > host->server.started_us ? slot->read_at_us : host->server.started_us;
    struct slot_status shown = {
        .kind = SLOT_LOGICAL,
        .active = slot->active,
        .used = slot->used,
        .holds_xmin = true,
        .only_catalog = true,
        .failover = true,
        .synced = slot->synced,
        .from = { slot->confirmed },
        .confirmed = { slot->confirmed },
        .idle_since_us = slot->active ? 0 : read_at_us,
        .read_at_us = read_at_us,
        .moved_at_us = slot->moved_at_us > host->server.started_us ? slot->moved_at_us : host->server.started_us,
    };

    (void)text_copy(shown.name, sizeof shown.name, logical_name(index).text);
    return shown;
}

void logical_look(const struct host *host, struct pg_status *seen)
{
    struct wal_status *wal = &seen->wal;

    if (host->world->consumers.count == 0 || seen->from_files || server_hangs(host, HANG_WHOLLY) ||
        (seen->state != PG_PRIMARY && seen->state != PG_STANDBY))
        return;
    wal->known = true;
    wal->slots_max = SIMULATED_SLOTS + MEMBERS_MAX;
    wal->keep_bytes = -1;
    wal->room.checkpoint_bytes = MAX_WAL_BYTES;
    for (uint32_t i = 0; i < host->world->consumers.count; i++) {
        if (host->server.logical.slots[i].state != LOGICAL_PERSISTENT)
            continue;
        seen->failover_slots = true;
        wal->slots[wal->slot_count++] = logical_describe(host, i);
    }
}

void logical_clear(struct host *host)
{
    memset(host->server.logical.slots, 0, sizeof host->server.logical.slots);
}

/* A diverged standby moves its slot too, before the server refuses it (R6). */
static uint64_t logical_find_flushed(const struct server *server, const char *slot)
{
    for (const struct sender *sender = server->senders; sender < server->senders + SENDERS_MAX; sender++)
        if (sender->used && strcmp(sender->slot, slot) == 0)
            return sender->diverged ? sender->flushed : sender->whole;
    return 0;
}

uint64_t logical_find_sendable(const struct host *host)
{
    const struct server *server = &host->server;
    uint64_t sendable = server->wal.end;
    char list[sizeof server->logical.awaited];
    char *rest = server->logical.awaited[0] ? list : NULL;

    (void)text_copy(list, sizeof list, server->logical.awaited);
    for (const char *slot; (slot = strsep(&rest, ",")) != NULL;) {
        const uint64_t flushed = logical_find_flushed(server, slot);
        sendable = flushed < sendable ? flushed : sendable;
    }
    return sendable;
}

/* -- upgrades ----------------------------------------------------------------------------------------------------- */

uint64_t logical_find_drained(const struct host *host, uint64_t seal)
{
    uint64_t drained = 0;

    for (uint32_t i = 0; i < host->world->consumers.count; i++) {
        const struct logical_slot *slot = &host->server.logical.slots[i];
        if (slot->state == LOGICAL_PERSISTENT && slot->confirmed + CHECKPOINT_RECORD >= seal)
            drained |= UINT64_C(1) << i;
    }
    return drained;
}

void logical_switch(struct host *host, uint64_t preserved, bool is_maker)
{
    const uint64_t end = host->server.wal.end;

    for (uint32_t i = 0; i < host->world->consumers.count; i++) {
        struct logical_slot *slot = &host->server.logical.slots[i];
        const bool synced = slot->synced && !is_maker;
        *slot = (struct logical_slot){ 0 };
        if (preserved >> i & 1)
            *slot = (struct logical_slot){ LOGICAL_PERSISTENT, .synced = synced, .confirmed = end, .saved = end };
    }
}
