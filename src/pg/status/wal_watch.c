/* wal_watch.c - see wal_watch.h. */
#include "pg/status/wal_watch.h"

#include "base/clock.h"
#include "core/archive.h"
#include "core/wal_limit.h"
#include "pg/files/archive_notes.h"
#include "pg/files/wal_folder.h"

#define LOOK_EVERY_US INT64_C(900000)
#define LOOK_US_A_SEGMENT 500                        /* a large folder is read less often */
#define MARK_STEPS_MAX 1024                          /* segments in one turn of the loop */
#define CHECKPOINT_BYTES_DEFAULT (UINT64_C(1) << 30) /* PostgreSQL's, until a server has answered */

static bool wal_watch_parse_slot(const char *line, struct slot_status *ret)
{
    char flags[16];

    *ret = (struct slot_status){ 0 };
    if (sscanf(line, "%63s %" SCNu64 " %15s", ret->name, &ret->from.at, flags) != 3)
        return false;
    ret->kind = strchr(flags, 'l') ? SLOT_LOGICAL : slot_kind_of(ret->name);
    ret->active = strchr(flags, 'a') != NULL;
    ret->lost = strchr(flags, 'i') != NULL;
    ret->holds_xmin = strchr(flags, 'x') != NULL;
    ret->failover = strchr(flags, 'f') != NULL;
    ret->synced = strchr(flags, 's') != NULL;
    return true;
}

void wal_watch_parse(const char *text, struct wal_status *ret)
{
    char mode[16];

    ret->slot_count = 0;
    ret->more_slots = false;
    ret->known = sscanf(text, "%15s %" SCNu64 " %" SCNd64 " %" SCNu32, mode, &ret->room.checkpoint_bytes,
                        &ret->keep_bytes, &ret->slots_max) == 4;
    if (!ret->known)
        return;
    ret->archive.mode = strcmp(mode, "always") == 0 ? ARCHIVE_ALWAYS
                        : strcmp(mode, "on") == 0   ? ARCHIVE_ON
                                                    : ARCHIVE_OFF;
    for (const char *at = strchr(text, '\n'); at; at = strchr(at + 1, '\n')) {
        if (ret->slot_count == SERVER_SLOTS_MAX)
            ret->more_slots = true;
        else if (wal_watch_parse_slot(at, &ret->slots[ret->slot_count]))
            ret->slot_count++;
    }
}

static void wal_watch_begin(struct wal_watch *watch, const struct pg_config *config, struct wal_status *wal)
{
    if (watch->begun)
        return;
    struct archive_record record = wal_records_read_archive(config->state_directory);
    wal->archive.mark = record.mark;
    wal->archive.own = record.own;
    wal_records_read_slots(config->state_directory, &watch->shared);
    watch->begun = true;
}

/* A client that reads a logical slot by SQL is seldom seen, but it moves the slot. */
static void wal_watch_remember(struct slot_status *slot, const struct wal_status *before, int64_t now_us)
{
    slot->used = slot->active;
    slot->idle_since_us = slot->active ? 0 : now_us;
    for (uint32_t i = 0; i < before->slot_count && !slot->active; i++) {
        const struct slot_status *old = &before->slots[i];
        if (strcmp(old->name, slot->name) != 0)
            continue;
        slot->used = old->used || (slot->kind == SLOT_LOGICAL && old->from.at != slot->from.at);
        slot->idle_since_us = old->idle_since_us ? old->idle_since_us : now_us;
    }
}

static void wal_watch_sum_up_logical(struct pg_status *pg)
{
    pg->failover_slots = false;
    pg->lost_slot[0] = '\0';
    for (uint32_t i = 0; i < pg->wal.slot_count; i++) {
        const struct slot_status *slot = &pg->wal.slots[i];
        pg->failover_slots = pg->failover_slots || slot->failover;
        if (slot->kind == SLOT_LOGICAL && !slot->failover && !pg->lost_slot[0])
            (void)text_copy(pg->lost_slot, sizeof pg->lost_slot, slot->name);
    }
}

void wal_watch_answer(struct wal_watch *watch, const struct pg_config *config, const struct wal_status *answer,
                      struct pg_status *pg)
{
    struct wal_status *wal = &pg->wal;
    struct slot_status slots[SERVER_SLOTS_MAX];
    int64_t now_us = clock_boot_us();

    wal_watch_begin(watch, config, wal);
    if (watch->server_started_us != pg->postmaster_started_us) {
        watch->server_started_us = pg->postmaster_started_us;
        watch->looked_at_us = 0;
        wal->slot_count = 0;
    }
    for (uint32_t i = 0; i < answer->slot_count; i++) {
        slots[i] = answer->slots[i];
        slots[i].shared = slots[i].kind == SLOT_PHYSICAL && wal_records_has_slot(&watch->shared, slots[i].name);
        wal_watch_remember(&slots[i], wal, now_us);
    }
    memcpy(wal->slots, slots, answer->slot_count * sizeof slots[0]);
    wal->slot_count = answer->slot_count;
    wal->known = answer->known;
    wal->more_slots = answer->more_slots;
    wal->slots_max = answer->slots_max;
    wal->shared_count = watch->shared.count;
    wal->keep_bytes = answer->keep_bytes;
    wal->room.checkpoint_bytes = answer->room.checkpoint_bytes;
    wal->room.segment_bytes = answer->room.segment_bytes;
    wal->archive.mode = answer->archive.mode;
    wal_watch_sum_up_logical(pg);
}

/* The server notes a segment as ready before it shows a later position as flushed. It removes none that is pending. One
 * that was killed may have left a segment without a note. */
static void wal_watch_move_mark(const struct pg_config *config, struct pg_status *pg)
{
    struct archive_mark *mark = &pg->wal.archive.mark;
    uint64_t segment_bytes = pg->wal.room.segment_bytes;
    char name[WAL_NAME_SIZE];

    mark->wal = lsn_max(mark->wal, pg->wal.room.oldest);
    for (unsigned i = 0; i < MARK_STEPS_MAX && mark->wal.at + segment_bytes <= pg->end.at; i++) {
        wal_folder_name(pg, mark->wal, name);
        if (archive_notes_is_pending(config->data_directory, name))
            return;
        if (pg->state == PG_STOPPED && !archive_notes_has(config->data_directory, name, NOTE_DONE) &&
            wal_folder_size(config->data_directory, name) >= 0)
            return;
        mark->wal.at += segment_bytes;
    }
}

static void wal_watch_note_lack(struct pg_status *pg, uint64_t found, int64_t now_us)
{
    struct archive_status *archive = &pg->wal.archive;
    uint64_t from = archive->mark.wal.at;
    uint64_t wanted = from != 0 && pg->end.at > from ? (pg->end.at - from) / pg->wal.room.segment_bytes : 0;

    if (pg->state != PG_STANDBY || found >= wanted)
        archive->lacks_since_us = 0;
    else if (archive->lacks_since_us == 0)
        archive->lacks_since_us = now_us;
}

static void wal_watch_look(struct wal_watch *watch, const struct pg_config *config, struct pg_status *pg,
                           int64_t now_us)
{
    struct wal_room *room = &pg->wal.room;
    struct wal_folder folder;
    struct err err = { 0 };

    watch->looked_at_us = now_us;
    if (room->segment_bytes == 0)
        (void)wal_segment_bytes(config->data_directory, &room->segment_bytes, &err);
    if (!wal_folder_look(config->data_directory, pg, pg->wal.archive.mark.wal, &folder)) {
        room->total_bytes = 0;
        return;
    }
    folder.room.checkpoint_bytes = room->checkpoint_bytes ? room->checkpoint_bytes : CHECKPOINT_BYTES_DEFAULT;
    *room = folder.room;
    watch->backup = folder.backup;
    wal_watch_note_lack(pg, folder.found, now_us);
    /* A backup or a rewound directory starts from an earlier checkpoint than its control file names. */
    bool ours = pg->conf_present && !pg->unstarted_copy && !pg->needs_wal;
    struct lsn before = ours ? wal_limit_rescue(room, pg->end) : (struct lsn){ 0 };
    if (before.at != 0)
        wal_folder_remove_before(config->data_directory, room->segment_bytes, before);
}

void wal_watch_files(struct wal_watch *watch, const struct pg_config *config, struct pg_status *pg)
{
    const struct wal_room *room = &pg->wal.room;
    int64_t now_us = clock_boot_us();
    int64_t slow_us = room->segment_bytes ? (int64_t)(room->wal_bytes / room->segment_bytes) * LOOK_US_A_SEGMENT : 0;

    wal_watch_begin(watch, config, &pg->wal);
    if (pg->state != PG_PRIMARY && pg->state != PG_STANDBY && pg->state != PG_STOPPED)
        return;
    if (watch->looked_at_us == 0 || now_us - watch->looked_at_us >= LOOK_EVERY_US + slow_us)
        wal_watch_look(watch, config, pg, now_us);
    /* A shutdown archives one more segment, which the next primary shall not offer again. */
    bool shown = pg->state == PG_PRIMARY ? !pg->from_files : pg->state == PG_STOPPED && pg->was_primary;
    if (shown && room->segment_bytes != 0 && pg->wal.archive.mode != ARCHIVE_OFF && !archive_is_unclaimed(pg))
        wal_watch_move_mark(config, pg);
}
