/*
 * promote_slots.c - finds the copies of pg_failover_slots from which decoding will skip no commit (G12.5).
 *
 * They are examined before the promotion, because a consumer can move its slot right after it. The result is kept only
 * in memory. Status names each copy without a result, so no failure of these steps can hide a skipped commit.
 */
#include "pg/actions/promote.h"

#include "base/background.h"
#include "pg/files/slot_file.h"
#include "pg/files/wal.h"
#include "pg/files/wal_lookup.h"

#define CHECK_EVERY_MS 2
#define EXAMINE_US (500 * INT64_C(1000)) /* the longest delay of the promotion */

/* A background job, because the slots may point to old WAL that is not cached. */
struct promote_slots {
    struct path data_directory;
    struct timeline timeline;
    struct lsn end;
    struct wal_status wal;
};

bool promote_has_extension_slots(const struct action *action)
{
    const struct wal_status *wal = &action->probe->status.wal;

    for (uint32_t i = 0; i < wal->slot_count; i++)
        if (wal->slots[i].by_extension)
            return action->result.taken.no == 0;
    return false;
}

/* Takes restart_lsn from the file, since the status may be older. An older confirmed position errs on the safe side. */
static void promote_read_slots(void *job)
{
    struct promote_slots *slots = job;
    const struct segments segments = { slots->data_directory.text, slots->timeline, slots->wal.room.segment_bytes };
    struct history history;
    bool has_history = history_read(segments.data_directory, segments.timeline, &history, NULL) == 0;

    for (struct slot_status *slot = slots->wal.slots; slot < slots->wal.slots + slots->wal.slot_count; slot++) {
        struct slot_file file;
        slot->decodable = false;
        if (!slot->by_extension || !slot_file_read(segments.data_directory, slot->name, &file))
            continue;
        slot->from = file.restart;
        slot->decodable =
            slot_file_has_snapshot(segments.data_directory, &file) ||
            (has_history && wal_lookup_idle(&segments, &history, slot->from, slot->confirmed, slots->end));
    }
}

static int promote_await_slots(struct action *action, struct err *err)
{
    struct promote *promote = action->state;

    (void)err;
    if (background_await(promote->slots, 0))
        return 0;
    if (action_step_us(action) < EXAMINE_US)
        return action_later(action, CHECK_EVERY_MS, promote_await_slots);
    background_drop(promote->slots); /* a later result could show a slot that its consumer has moved */
    promote->slots = NULL;
    return 0;
}

int promote_examine_slots(struct action *action, struct err *err)
{
    struct promote *promote = action->state;

    promote->slots = background_new(sizeof *promote->slots, NULL);
    promote->slots->data_directory = path_of("%s", action->config->data_directory);
    promote->slots->timeline = probe_timeline(action->probe);
    promote->slots->end = action->what.position;
    promote->slots->wal = action->probe->status.wal;
    background_start(promote->slots, promote_read_slots);
    return promote_await_slots(action, err);
}

/* Leaves out a copy that the extension has moved meanwhile. Unlike a consumer, it writes no snapshot when it does. */
int promote_note_slots(struct action *action, struct err *err)
{
    const struct promote *promote = action->state;
    const char *data_directory = action->config->data_directory;
    struct wal_watch *watch = &action->probe->wal_watch;

    (void)err;
    watch->decodable.count = 0;
    watch->decodable_on = action->what.timeline;
    for (uint32_t i = 0; promote->slots && i < promote->slots->wal.slot_count; i++) {
        const struct slot_status *slot = &promote->slots->wal.slots[i];
        struct slot_file file;
        if (slot->decodable && slot_file_read(data_directory, slot->name, &file) &&
            (file.restart.at == slot->from.at || slot_file_has_snapshot(data_directory, &file)))
            (void)text_copy(watch->decodable.names[watch->decodable.count++], NAME_SIZE, slot->name);
    }
    return 0;
}
