/* wal_watch.c - see wal_watch.h. */
#include "pg/status/wal_watch.h"

#include "base/background.h"
#include "base/clock.h"
#include "pg/files/conflict_slot.h"
#include "pg/files/temporary_files.h"
#include "pg/files/wal_folder.h"
#include "pg/files/wal_pages.h"

#define LOOK_EVERY_US INT64_C(900000)
#define LOOK_US_A_SEGMENT 500 /* a large folder is read less often */
#define SUM_EVERY_US INT64_C(10000000)
#define SUM_AGAIN_SHARE 1024                         /* of the room for WAL */
#define CHECKPOINT_BYTES_DEFAULT (UINT64_C(1) << 30) /* PostgreSQL's, until a server has answered */

static bool wal_watch_parse_slot(const char *line, struct slot_status *ret)
{
    char flags[16];
    char own[2 * NAME_SIZE]; /* sscanf() measures its whole input, which would be all further lines */

    *ret = (struct slot_status){ 0 };
    const size_t length = strcspn(line + 1, "\n");
    (void)snprintf(own, sizeof own, "%.*s", (int)length, line + 1);
    if (sscanf(own, "%63s %" SCNu64 " %15s %" SCNu64, ret->name, &ret->from.at, flags, &ret->confirmed.at) < 3)
        return false;
    ret->kind = strchr(flags, 'l') ? SLOT_LOGICAL : slot_kind_of(ret->name);
    ret->whole = page_flush_is_whole(ret->from);
    ret->active = strchr(flags, 'a') != NULL;
    ret->lost = strchr(flags, 'i') != NULL;
    ret->only_catalog = strchr(flags, 'c') != NULL;
    ret->holds_xmin = strchr(flags, 'x') != NULL || ret->only_catalog;
    ret->by_extension = strchr(flags, 'e') != NULL;
    ret->failover = strchr(flags, 'f') != NULL || ret->by_extension;
    ret->unfinished = ret->kind == SLOT_LOGICAL && ret->confirmed.at == 0;
    ret->copies_rows = strchr(flags, 't') != NULL && slot_copies_table(ret->name);
    ret->synced = strchr(flags, 's') != NULL;
    return true;
}

void wal_watch_parse(const char *text, struct wal_status *ret)
{
    char mode[16];
    uint32_t logical = 0;

    ret->slot_count = ret->unlisted = 0;
    ret->more_slots = ret->more_logical = false;
    ret->known = sscanf(text, "%15s %" SCNu64 " %" SCNd64 " %" SCNu32, mode, &ret->room.checkpoint_bytes,
                        &ret->keep_bytes, &ret->slots_max) == 4;
    if (!ret->known)
        return;
    ret->slots_expire = strstr(text, " EXPIRE") != NULL; /* no slot's name has capitals */
    ret->copies_nothing = strstr(text, " NOSYNC") != NULL;
    ret->archive.mode = strcmp(mode, "always") == 0 ? ARCHIVE_ALWAYS
                        : strcmp(mode, "on") == 0   ? ARCHIVE_ON
                                                    : ARCHIVE_OFF;
    for (const char *at = strchr(text, '\n'); at; at = strchr(at + 1, '\n')) {
        struct slot_status slot;
        if (!wal_watch_parse_slot(at, &slot))
            continue;
        const bool is_logical = slot.kind == SLOT_LOGICAL;
        if (is_logical ? logical < LOGICAL_SLOTS_MAX : ret->slot_count - logical < PHYSICAL_SLOTS_MAX) {
            ret->slots[ret->slot_count++] = slot;
            logical += is_logical;
            continue;
        }
        ret->unlisted++;
        ret->more_logical = ret->more_logical || is_logical;
        ret->more_slots = ret->more_slots || !is_logical;
    }
}

static void wal_watch_begin(struct wal_watch *watch, const struct pg_config *config)
{
    if (watch->begun)
        return;
    wal_records_read_slots(config->state_directory, &watch->shared);
    watch->begun = true;
}

/* A client that reads a logical slot by SQL is seldom seen, but it moves the slot. */
static void wal_watch_remember(struct slot_status *slot, const struct wal_status *before, int64_t now_us)
{
    const struct slot_status *old = slots_find(before, slot->name);
    const bool stands = old && old->confirmed.at == slot->confirmed.at;

    slot->used = slot->active;
    slot->read_at_us = slot->kind == SLOT_LOGICAL ? now_us : 0;
    slot->moved_at_us = stands ? old->moved_at_us : slot->read_at_us;
    slot->idle_since_us = slot->active ? 0 : now_us;
    if (!old || slot->active)
        return;
    slot->used = old->used || (slot->kind == SLOT_LOGICAL && old->from.at != slot->from.at);
    slot->idle_since_us = old->idle_since_us ? old->idle_since_us : now_us;
    if (stands)
        slot->read_at_us = old->read_at_us;
}

static void wal_watch_sum_up_logical(struct pg_status *pg)
{
    pg->failover_slots = false;
    pg->lost_slot[0] = '\0';
    for (uint32_t i = 0; i < pg->wal.slot_count; i++) {
        const struct slot_status *slot = &pg->wal.slots[i];
        pg->failover_slots = pg->failover_slots || slot->failover;
        if (slot->kind == SLOT_LOGICAL && !slot->failover && !pg->lost_slot[0] && !slot->copies_rows)
            (void)text_copy(pg->lost_slot, sizeof pg->lost_slot, slot->name);
    }
}

void wal_watch_answer(struct wal_watch *watch, const struct pg_config *config, const struct wal_status *answer,
                      struct pg_status *pg)
{
    struct wal_status *wal = &pg->wal;
    struct slot_status slots[SERVER_SLOTS_MAX];
    uint32_t count = 0;
    int64_t now_us = clock_boot_us();

    wal_watch_begin(watch, config);
    if (watch->server_started_us != pg->postmaster_started_us) {
        watch->server_started_us = pg->postmaster_started_us;
        watch->looked_at_us = 0;
        wal->slot_count = 0;
    }
    for (uint32_t i = 0; i < answer->slot_count; i++) {
        if (conflict_slot_is(config->data_directory, answer->slots[i].name))
            continue;
        struct slot_status *slot = &slots[count++];
        *slot = answer->slots[i];
        slot->shared = slot->kind == SLOT_PHYSICAL && wal_records_has_slot(&watch->shared, slot->name);
        slot->decodable =
            pg->timeline.no == watch->decodable_on.no && wal_records_has_slot(&watch->decodable, slot->name);
        wal_watch_remember(slot, wal, now_us);
    }
    memcpy(wal->slots, slots, count * sizeof slots[0]);
    wal->slot_count = count;
    wal->known = answer->known;
    wal->more_slots = answer->more_slots;
    wal->more_logical = answer->more_logical;
    wal->unlisted = answer->unlisted;
    wal->slots_expire = answer->slots_expire;
    wal->copies_nothing = answer->copies_nothing;
    wal->slots_max = answer->slots_max;
    wal->shared_count = watch->shared.count;
    wal->keep_bytes = answer->keep_bytes;
    wal->room.checkpoint_bytes = answer->room.checkpoint_bytes;
    wal->room.segment_bytes = answer->room.segment_bytes;
    wal->archive.mode = answer->archive.mode;
    wal_watch_sum_up_logical(pg);
}

struct temporary_sum {
    char data_directory[PATH_SIZE];
    uint64_t usable_bytes;  /* the WAL and the free space, to which the job adds the temporary files */
    uint64_t visible_bytes; /* the same without them, */
    int64_t begun_us;       /* and when that was */
};

/* Temporary files show in the free space. While that hardly changes, they are not looked for in each tablespace. */
static bool wal_watch_sum_is_due(const struct temporary_sum *sum, uint64_t visible_bytes, int64_t now_us)
{
    const uint64_t change =
        visible_bytes > sum->visible_bytes ? visible_bytes - sum->visible_bytes : sum->visible_bytes - visible_bytes;

    return change >= visible_bytes / SUM_AGAIN_SHARE || now_us - sum->begun_us >= SUM_EVERY_US;
}

static void wal_watch_add_temporary(void *job)
{
    struct temporary_sum *sum = job;

    sum->usable_bytes += temporary_files_size(sum->data_directory);
}

/*
 * Returns the size of the temporary files. A thread adds them up, because they may be many, or in a tablespace that
 * hangs. While its result is late, the room for WAL stays what it was, so no slot is given up for a passing shortage.
 */
static uint64_t wal_watch_find_passing(struct wal_watch *watch, const struct pg_config *config,
                                       const struct wal_room *room)
{
    const uint64_t visible_bytes = room->wal_bytes + room->free_bytes;

    if (!watch->temporary)
        watch->temporary = background_new(sizeof *watch->temporary, NULL);
    struct temporary_sum *sum = watch->temporary;
    const bool ended = background_await(sum, 0);
    if (ended)
        watch->usable_bytes = sum->usable_bytes;
    if (ended && wal_watch_sum_is_due(sum, visible_bytes, watch->looked_at_us)) {
        sum->usable_bytes = sum->visible_bytes = visible_bytes;
        sum->begun_us = watch->looked_at_us;
        (void)text_copy(sum->data_directory, sizeof sum->data_directory, config->data_directory);
        if (temporary_files_may_exist(config->data_directory))
            background_start(sum, wal_watch_add_temporary);
        if (background_await(sum, watch->usable_bytes == 0 ? LOOK_EVERY_US : BACKGROUND_GLANCE_US))
            watch->usable_bytes = sum->usable_bytes;
    }
    return watch->usable_bytes > visible_bytes ? watch->usable_bytes - visible_bytes : 0;
}

static void wal_watch_look(struct wal_watch *watch, const struct pg_config *config, struct pg_status *pg,
                           int64_t now_us)
{
    struct wal_room *room = &pg->wal.room;
    struct wal_room found;
    struct err err = { 0 };

    watch->looked_at_us = now_us;
    if (room->segment_bytes == 0)
        (void)wal_segment_bytes(config->data_directory, &room->segment_bytes, &err);
    if (!wal_folder_look(config->data_directory, pg, &found)) {
        room->total_bytes = 0;
        return;
    }
    found.checkpoint_bytes = room->checkpoint_bytes ? room->checkpoint_bytes : CHECKPOINT_BYTES_DEFAULT;
    found.passing_bytes = found.total_bytes != 0 ? wal_watch_find_passing(watch, config, &found) : 0;
    *room = found;
}

void wal_watch_files(struct wal_watch *watch, const struct pg_config *config, struct pg_status *pg)
{
    const struct wal_room *room = &pg->wal.room;
    int64_t now_us = clock_boot_us();
    int64_t slow_us = room->segment_bytes ? (int64_t)(room->wal_bytes / room->segment_bytes) * LOOK_US_A_SEGMENT : 0;

    wal_watch_begin(watch, config);
    if (pg->state != PG_PRIMARY && pg->state != PG_STANDBY && pg->state != PG_STOPPED)
        return;
    if (watch->looked_at_us == 0 || now_us - watch->looked_at_us >= LOOK_EVERY_US + slow_us)
        wal_watch_look(watch, config, pg, now_us);
}
