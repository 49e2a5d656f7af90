/* rules.c - what the rules of all commands share. See rules.h. */
#include "core/log/rules.h"

#include "base/text.h"

struct member *rules_member(struct cluster *cluster, int32_t node_id)
{
    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (cluster->members[i].node_id == node_id)
            return &cluster->members[i];
    return NULL;
}

enum apply_result rules_refuse(char *reason, const char *format, ...)
{
    if (reason) {
        TEXT_PRINT_ARGUMENTS(reason, TEXT_SIZE, format);
    }
    return APPLY_REFUSED;
}

void rules_record(struct cluster *cluster, const struct command *command, int32_t node_id, enum record_kind kind,
                  const char *format, ...)
{
    struct record *record = &cluster->records[cluster->record_count % RECORDS_MAX];

    *record =
        (struct record){ .wall_us = command->wall_us, .node_id = node_id, .token = cluster->token, .successful = true };
    record->kind = kind;
    TEXT_PRINT_ARGUMENTS(record->text, sizeof record->text, format);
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
