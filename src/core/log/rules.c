/* rules.c - what the rules of all commands share. See rules.h. */
#include "core/log/rules.h"

#include "base/text.h"

#include <stdarg.h>

struct member *rules_member(struct cluster *cluster, int32_t node_id)
{
    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (cluster->members[i].node_id == node_id)
            return &cluster->members[i];
    return NULL;
}

enum apply_result rules_refuse(char *reason, const char *format, ...)
{
    va_list args;

    if (reason) {
        va_start(args, format);
        (void)text_vprint(reason, TEXT_SIZE, format, args);
        va_end(args);
    }
    return APPLY_REFUSED;
}

void rules_record(struct cluster *cluster, const struct command *command, int32_t node_id, enum record_kind kind,
                  const char *format, ...)
{
    struct record *record = &cluster->records[cluster->record_count % RECORDS_MAX];
    va_list args;

    *record =
        (struct record){ .wall_us = command->wall_us, .node_id = node_id, .token = cluster->token, .successful = true };
    record->kind = kind;
    va_start(args, format);
    (void)text_vprint(record->text, sizeof record->text, format, args);
    va_end(args);
    cluster->record_count++;
}

struct record *rules_last_record(struct cluster *cluster)
{
    assert(cluster->record_count > 0);
    return &cluster->records[(cluster->record_count - 1) % RECORDS_MAX];
}

struct node_words rules_node(const struct cluster *cluster, int32_t node_id)
{
    const struct member *member = cluster->format >= 3 ? cluster_member(cluster, node_id) : NULL;
    struct node_words words;

    if (member)
        (void)snprintf(words.text, sizeof words.text, "node \"%s\" (ID: %d)", member->name, node_id);
    else
        (void)snprintf(words.text, sizeof words.text, "node %d", node_id);
    return words;
}
