/* records.c - see records.h. */
#include "core/log/cluster.h"

static const char *const names[RECORD_KINDS] = {
#define RECORD(number, kind, name) [number] = (name),
#include "core/log/records.def"
#undef RECORD
};

const char *record_name(enum record_kind kind)
{
    return kind < RECORD_KINDS && names[kind] ? names[kind] : "";
}

enum record_kind record_kind_by_name(const char *name)
{
    for (enum record_kind kind = 1; kind < RECORD_KINDS; kind++)
        if (strcmp(record_name(kind), name) == 0)
            return kind;
    return 0;
}

const struct record *cluster_find_record(const struct cluster *cluster, int32_t node_id, enum record_kind kind,
                                         uint64_t since)
{
    for (uint64_t i = cluster->record_count; i > since && cluster->record_count - i < RECORDS_MAX; i--) {
        const struct record *record = &cluster->records[(i - 1) % RECORDS_MAX];
        if (record->node_id == node_id && record->kind == kind)
            return record;
    }
    return NULL;
}
