/* codec_records.c - the history of events in the agreed state as bytes, for the snapshots of all formats. */
#include "core/log/codec_walk.h"

#include <stdlib.h>

/* Format 1 stored the name of an event. */
static void walk_record_name(struct walk *walk, struct record *record)
{
    char name[48];

    (void)text_copy(name, sizeof name, record_name(record->kind));
    walk_text(walk, name, sizeof name);
    if (walk->to)
        return;
    record->kind = record_kind_by_name(name);
    if (record->kind == 0 || record->kind >= RECORD_FORMAT)
        walk_fail(walk, "there is no such event");
}

/* And it has the former primary only at the end of two sentences, which can never change for that format. */
static int32_t former_primary_of_format_1(const struct record *record)
{
    const char *last = strrchr(record->text, ':');
    bool replaced = record->kind == RECORD_STANDBY_SWITCHOVER || record->kind == RECORD_FAILOVER_PROMOTE;

    return replaced && last ? (int32_t)strtol(last + 1, NULL, 10) : 0;
}

static void walk_record(struct walk *walk, struct record *record)
{
    walk_i64(walk, &record->wall_us);
    walk_i32(walk, &record->node_id);
    walk_token(walk, &record->token);
    if (walk->format >= 2) {
        WALK_ENUM(walk, &record->kind, RECORD_KINDS - 1);
        walk_i32(walk, &record->former_primary);
    } else {
        walk_record_name(walk, record);
    }
    walk_bool(walk, &record->successful);
    walk_text(walk, record->text, sizeof record->text);
    if (walk->format < 2 && !walk->to)
        record->former_primary = former_primary_of_format_1(record);
}

void walk_records(struct walk *walk, struct cluster *cluster)
{
    walk_u64(walk, &cluster->record_count);
    uint64_t kept = cluster->record_count < RECORDS_MAX ? cluster->record_count : RECORDS_MAX;
    for (uint64_t i = 0; i < kept; i++)
        walk_record(walk, &cluster->records[i]);
}
