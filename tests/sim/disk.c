/* disk.c - what PostgreSQL itself does in pg_wal and with its slots, and what a status query shows of it. See disk.h.
 */
#include "world.h"

#define CHECKPOINT_BYTES (4 * SEGMENT_BYTES) /* max_wal_size */
#define KEEP_BYTES (2 * SEGMENT_BYTES)       /* wal_keep_size */

static void disk_note_histories(struct host *host, struct disk *disk)
{
    const struct server *server = &host->server;
    uint32_t own = wal_timeline(host->world, server->wal);
    bool promotes = server->was_primary || (host->act.running && host->act.action.kind == ACT_PROMOTE);

    for (uint32_t timeline = 2; timeline <= host->world->check.reference.timeline_max.no + 1; timeline++) {
        struct file *file = folder_find(&disk->pg_wal, timeline, 0);
        if (!histories_has(server, timeline)) {
            if (file)
                file->there = false;
        } else if (!file || !file->there) {
            file = folder_enter(&disk->pg_wal, timeline, 0);
            file->there = true;
            file->notes[NOTE_DONE] = !promotes;
            file->notes[NOTE_READY] = server->was_primary && timeline == own;
        }
    }
}

/* A standby takes all that it receives for archived. */
struct disk *disk_of(struct host *host)
{
    struct world *world = host->world;
    struct disk *disk = &world->archives.disks[host->index];
    struct wal wal = host->server.wal;

    if (wal.branch < 0 || (wal.branch == disk->known.branch && wal.end == disk->known.end))
        return disk;
    uint64_t common = disk->known.branch < 0 ? wal.end : wal_common(world, wal, disk->known);
    for (uint32_t i = 0; i < disk->pg_wal.count && common < disk->known.end; i++)
        if (disk->pg_wal.files[i].at + SEGMENT_BYTES > common)
            disk->pg_wal.files[i].there = false; /* WAL was cut off */
    for (uint64_t at = segment_of(common); at + SEGMENT_BYTES <= wal.end; at += SEGMENT_BYTES) {
        struct file made = file_of_segment(world, wal, at);
        bool written = host->server.was_primary && world->branches[made.content.branch].host == host->index;
        made.notes[written ? NOTE_READY : NOTE_DONE] = true;
        *folder_enter(&disk->pg_wal, made.timeline, at) = made;
        if (written)
            archiver_wake(host);
    }
    if (wal.branch != disk->known.branch)
        disk_note_histories(host, disk);
    if (disk->redo == 0 || disk->redo > wal.end)
        disk->redo = wal.end;
    disk->wrote = disk->wrote || host->server.was_primary;
    disk->known = wal;
    return disk;
}

uint64_t disk_oldest(const struct disk *disk)
{
    uint64_t oldest = segment_of(disk->known.end);

    for (uint32_t i = 0; i < disk->pg_wal.count; i++) {
        const struct file *file = &disk->pg_wal.files[i];
        if (file->there && file->at != 0 && file->at < oldest)
            oldest = file->at;
    }
    return oldest;
}

static uint64_t disk_whole_from(const struct world *world, struct disk *disk)
{
    uint64_t at = segment_of(disk->known.end);

    for (;; at -= SEGMENT_BYTES) {
        const struct file *file = folder_find(
            &disk->pg_wal, file_of_segment(world, disk->known, at - SEGMENT_BYTES).timeline, at - SEGMENT_BYTES);
        if (!file || !file->there)
            return at;
    }
}

uint64_t disk_wal_bytes(const struct disk *disk)
{
    uint64_t bytes = SEGMENT_BYTES; /* the one that is being written */

    for (uint32_t i = 0; i < disk->pg_wal.count; i++)
        bytes += disk->pg_wal.files[i].there && disk->pg_wal.files[i].at != 0 ? SEGMENT_BYTES : 0;
    return bytes;
}

uint64_t disk_free_bytes(const struct disk *disk)
{
    uint64_t used = disk_wal_bytes(disk) + disk->other_bytes;

    return used < disk->total_bytes ? disk->total_bytes - used : 0;
}

/* -- slots -------------------------------------------------------------------------------------------------------- */

struct disk_slot *disk_find_slot(struct disk *disk, const char *name)
{
    for (uint32_t i = 0; i < disk->slot_count; i++)
        if (strcmp(disk->slots[i].name, name) == 0)
            return &disk->slots[i];
    return NULL;
}

struct disk_slot *disk_make_slot(struct host *host, const char *name)
{
    struct disk *disk = disk_of(host);
    struct disk_slot *slot = disk_find_slot(disk, name);

    if (slot)
        return slot;
    assert(disk->slot_count < DISK_SLOTS_MAX);
    slot = &disk->slots[disk->slot_count++];
    *slot = (struct disk_slot){ .from = disk->redo, .idle_since_us = clock_of(host) };
    (void)text_copy(slot->name, sizeof slot->name, name);
    return slot;
}

static bool disk_slot_is_gone(const struct server *server, const struct disk_slot *slot)
{
    for (uint32_t i = 0; i < server->slot_count; i++)
        if (strcmp(server->slots[i], slot->name) == 0)
            return false;
    return slot_kind_of(slot->name) == SLOT_OF_NODE;
}

/* The server knows which nodes have a slot, and its walsenders move them. */
static void disk_follow_clients(struct host *host, struct disk *disk)
{
    const struct server *server = &host->server;

    for (uint32_t i = 0; i < server->slot_count; i++)
        (void)disk_make_slot(host, server->slots[i]);
    for (uint32_t i = disk->slot_count; i-- > 0;) {
        struct disk_slot *slot = &disk->slots[i];
        bool was_active = slot->active;
        slot->active = strcmp(slot->name, BACKUP_SLOT) == 0 && streamer_is_connected(host);
        for (uint32_t j = 0; j < SENDERS_MAX; j++) {
            const struct sender *sender = &server->senders[j];
            if (!sender->used || strcmp(sender->slot, slot->name) != 0)
                continue;
            slot->active = true;
            slot->from = sender->flushed != 0 && !sender->diverged ? sender->flushed : slot->from;
        }
        slot->used = slot->active || (slot->used && disk->run == server->run);
        if (was_active || disk->run != server->run)
            slot->idle_since_us = clock_of(host);
        if (disk_slot_is_gone(server, slot))
            *slot = disk->slots[--disk->slot_count];
    }
    disk->run = server->run;
}

static void disk_order_slot(struct host *host, struct disk *disk, const struct slot_order *order)
{
    struct disk_slot *slot = disk_find_slot(disk, order->name);
    uint64_t to = order->to.at;

    if ((slot && slot->active) || order->deed == SLOT_KEEP || (!slot && order->deed == SLOT_ADVANCE))
        return;
    slot = disk_make_slot(host, order->name);
    if (host->world->plant == PLANT_COPY_RUNS_AHEAD && strcmp(order->name, BACKUP_SLOT) == 0)
        to = host->server.replayed;
    if (order->deed == SLOT_DROP)
        *slot = disk->slots[--disk->slot_count];
    else if (order->deed == SLOT_EMPTY || order->deed == SLOT_RENEW)
        slot->from = order->deed == SLOT_RENEW ? disk->redo : 0;
    else if (order->deed == SLOT_PLACE ? to != 0 : slot->from != 0 && to > slot->from)
        slot->from = to;
}

static void disk_fetch(struct host *host, struct disk *disk, const struct pg_action *action)
{
    struct host *upstream = world_host(host->world, action->conf.upstream);
    const struct slot_plan *plan = &action->slot_plan;
    uint64_t to = plan->fetch_to.at != 0 ? plan->fetch_to.at : host->server.replayed;

    if (!upstream || !upstream->up || upstream->server.state != (plan->fetch_node ? SERVER_STANDBY : SERVER_PRIMARY) ||
        !net_open(host->world, upstream->index, host->index, TRAFFIC_WAL))
        return;
    for (uint64_t at = plan->fetch_from.at; at + SEGMENT_BYTES <= to; at += SEGMENT_BYTES) {
        struct file wanted = file_of_segment(host->world, disk->known, at);
        const struct file *theirs = folder_find(&disk_of(upstream)->pg_wal, wanted.timeline, at);
        struct file *own = folder_enter(&disk->pg_wal, wanted.timeline, at);
        if (!own->there && (!theirs || !theirs->there))
            return;
        own->content = own->there ? own->content : theirs->content;
        own->notes[NOTE_DONE] = own->notes[NOTE_DONE] && (own->there || !plan->fetch_node);
        own->there = true;
    }
}

void disk_order_slots(struct host *host, const struct pg_action *action)
{
    const struct slot_plan *plan = &action->slot_plan;

    if (!host->world->archives.on || !plan->complete)
        return;
    struct disk *disk = disk_of(host);
    if (plan->saves_record)
        disk->record = plan->record;
    disk->keeps_wal = plan->keeps_wal;
    disk->slot_mark = plan->record.mark;
    disk_follow_clients(host, disk);
    for (uint32_t i = 0; i < disk->slot_count; i++)
        disk->slots[i].shared = false;
    for (uint32_t i = 0; i < plan->count; i++) {
        disk_order_slot(host, disk, &plan->orders[i]);
        struct disk_slot *slot = disk_find_slot(disk, plan->orders[i].name);
        if (slot)
            slot->shared = plan->orders[i].shared;
    }
    if (plan->fetch_from.at != 0)
        disk_fetch(host, disk, action);
    if (plan->checkpoint)
        disk->checkpoint_at_us = 0;
}

/* -- checkpoints, copies, and a look ------------------------------------------------------------------------------ */

/* A real server stops on a full disk. This one writes on, so its redo position moves too. But it removes nothing. */
static void disk_checkpoint(struct host *host, struct disk *disk)
{
    disk->redo = host->server.replayed;
    if (disk->full_since_us != 0 || disk->keeps_wal)
        return;
    uint64_t keep = disk->redo - KEEP_BYTES;
    for (uint32_t i = 0; i < disk->slot_count; i++)
        if (disk->slots[i].from != 0 && disk->slots[i].from < keep)
            keep = disk->slots[i].from;
    for (uint32_t i = 0; i < disk->pg_wal.count; i++) {
        struct file *file = &disk->pg_wal.files[i];
        if (!file->there || file->at == 0 || file->at + SEGMENT_BYTES > keep)
            continue;
        if (host->server.state == SERVER_PRIMARY && !file->notes[NOTE_DONE]) {
            file->notes[NOTE_READY] = true;
            continue;
        }
        restore_check_removal(host, file);
        file->there = file->notes[NOTE_READY] = file->notes[NOTE_DONE] = false;
    }
    folder_tidy(&disk->pg_wal);
}

/* A restartpoint needs a later checkpoint record, which the WAL that a server has written itself does not have. */
static bool disk_may_checkpoint(const struct host *host)
{
    const struct server *server = &host->server;

    return server->state == SERVER_PRIMARY ||
           (server->state == SERVER_STANDBY && host->world->branches[server->wal.branch].host != host->index);
}

void disk_tick(struct host *host)
{
    struct world *world = host->world;
    struct server *server = &host->server;
    struct disk *disk = disk_of(host);

    if (server->wal.branch < 0)
        return;
    disk_note_histories(host, disk);
    disk_follow_clients(host, disk);
    bool full = disk_free_bytes(disk) == 0;
    disk->full_since_us = !full ? 0 : disk->full_since_us ? disk->full_since_us : world->now_us;
    if (full)
        disk->other_bytes = disk->total_bytes > disk_wal_bytes(disk) ? disk->total_bytes - disk_wal_bytes(disk) : 0;
    if (world->now_us >= disk->checkpoint_at_us && !host_frozen(host) && disk_may_checkpoint(host)) {
        disk_checkpoint(host, disk);
        disk->checkpoint_at_us = world->now_us + rand_between(&world->archives.rand, 2 * SEC, 8 * SEC);
    }
    server->oldest = disk_whole_from(world, disk);
}

/* pg_rewind makes pg_wal equal to the source's. The worker then puts back the node's segments from before the fork. */
static void disk_rewind(struct host *host, struct disk *disk, const struct folder *source)
{
    const struct folder own = disk->pg_wal;

    disk->pg_wal = *source;
    for (uint32_t i = 0; i < own.count; i++) {
        const struct file *file = &own.files[i];
        if (!file->there || file->at == 0 || !wal_holds(host->world, host->server.wal, file->content))
            continue;
        struct file *kept = folder_enter(&disk->pg_wal, file->timeline, file->at);
        kept->content = file->content;
        kept->there = true;
    }
}

void disk_copy(struct host *host, struct host *source, bool rewind)
{
    struct disk *disk = &host->world->archives.disks[host->index];

    if (!host->world->archives.on)
        return;
    disk->slot_count = 0;
    disk->keeps_wal = disk_of(source)->keeps_wal;
    if (rewind)
        disk_rewind(host, disk, &disk_of(source)->pg_wal);
    else
        disk->pg_wal.count = 0;
    disk->known = host->server.wal;
    disk->redo = host->server.wal.end;
    disk->copied = true;
}

void disk_start(struct host *host, const struct pg_action *action)
{
    if (action->keeps_wal)
        host->world->archives.disks[host->index].keeps_wal = true;
}

void disk_lose(struct host *host)
{
    struct disk *disk = &host->world->archives.disks[host->index];

    disk->pg_wal.count = disk->spares.count = disk->slot_count = 0;
    disk->record = (struct archive_record){ 0 };
    disk->known.branch = -1;
    disk->full_since_us = 0;
}

static void disk_show_slots(struct disk *disk, struct wal_status *wal)
{
    wal->known = true;
    wal->slots_max = DISK_SLOTS_MAX;
    wal->keep_bytes = -1;
    for (uint32_t i = 0; i < disk->slot_count; i++) {
        const struct disk_slot *slot = &disk->slots[i];
        struct slot_status *shown = &wal->slots[wal->slot_count++];
        *shown = (struct slot_status){ .kind = slot_kind_of(slot->name),
                                       .active = slot->active,
                                       .used = slot->used,
                                       .shared = slot->shared,
                                       .from = { slot->from },
                                       .idle_since_us = slot->active ? 0 : slot->idle_since_us };
        (void)text_copy(shown->name, sizeof shown->name, slot->name);
        wal->shared_count += slot->shared;
    }
}

void disk_look(struct host *host, struct pg_status *seen)
{
    /* A primary shows where its WAL begins also in a world without disks, where a fault moves that position. */
    if (!host->world->archives.on && seen->state == PG_PRIMARY)
        seen->wal.room.oldest.at = host->server.oldest;
    if (!host->world->archives.on || host->server.wal.branch < 0 || seen->hung)
        return;
    struct disk *disk = disk_of(host);
    const struct disk_slot *foreign = disk_find_slot(disk, BACKUP_SLOT);
    disk_note_histories(host, disk);
    disk_follow_clients(host, disk);
    seen->wal.room = (struct wal_room){
        .total_bytes = disk->total_bytes,
        .free_bytes = disk_free_bytes(disk),
        .wal_bytes = disk_wal_bytes(disk),
        .segment_bytes = SEGMENT_BYTES,
        .checkpoint_bytes = CHECKPOINT_BYTES,
        .oldest = { disk_oldest(disk) },
        .whole_from = { disk_whole_from(host->world, disk) },
        .foreign_from = { foreign && foreign->from != 0 ? foreign->from : UINT64_MAX },
        .redo = { disk->redo },
    };
    seen->was_primary = seen->was_primary || seen->state == PG_PRIMARY;
    /* The adapter remembers the mode from the last answer. */
    seen->wal.archive.mode = host->manager.node.pg.wal.archive.mode;
    if (seen->from_files || (seen->state != PG_PRIMARY && seen->state != PG_STANDBY))
        return;
    seen->wal.archive.mode = ARCHIVE_ON;
    disk_show_slots(disk, &seen->wal);
}
