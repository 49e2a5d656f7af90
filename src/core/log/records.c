/* records.c - see records.h. */
#include "base/text.h"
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

/* raftmgrd orders restarts too. The stored text cannot say so, because the rules of a released format never change. */
struct record_words record_words(const struct record *record)
{
    const size_t length = strlen(RECORD_RESTART_WORDS);
    struct record_words words;

    if (record->kind == RECORD_RESTART_ORDER && strncmp(record->text, RECORD_RESTART_WORDS, length) == 0)
        (void)text_print(words.text, sizeof words.text, "PostgreSQL is restarted%s", record->text + length);
    else
        (void)text_copy(words.text, sizeof words.text, record->text);
    return words;
}

enum record_kind record_kind_by_name(const char *name)
{
    for (enum record_kind kind = 1; kind < RECORD_KINDS; kind++)
        if (strcmp(record_name(kind), name) == 0)
            return kind;
    return 0;
}

const struct record *cluster_record(const struct cluster *cluster, uint64_t number)
{
    bool kept = number < cluster->record_count && cluster->record_count - number <= RECORDS_MAX;

    return kept ? &cluster->records[number % RECORDS_MAX] : NULL;
}

struct records records_since(const struct cluster *cluster, uint64_t since)
{
    uint64_t oldest = cluster->record_count > RECORDS_MAX ? cluster->record_count - RECORDS_MAX : 0;

    return (
        struct records){ .cluster = cluster, .first = since > oldest ? since : oldest, .end = cluster->record_count };
}

const struct record *records_take_oldest(struct records *records)
{
    return records->first < records->end ? cluster_record(records->cluster, records->first++) : NULL;
}

const struct record *records_take_newest(struct records *records)
{
    return records->first < records->end ? cluster_record(records->cluster, --records->end) : NULL;
}

const struct record *cluster_find_record(const struct cluster *cluster, int32_t node_id, enum record_kind kind,
                                         uint64_t since)
{
    struct records records = records_since(cluster, since);

    for (const struct record *record; (record = records_take_newest(&records));)
        if (record->node_id == node_id && record->kind == kind)
            return record;
    return NULL;
}
