/* source_order.c - see source_order.h. */
#include "pg/files/source_order.h"

#include "core/data/fields.h"
#include "pg/connections/conninfo.h"

#define ORDER(member, kind) FIELD(source_order, #member, member, kind)
#define LOOK(member, kind) FIELD(source_look, #member, member, kind)

static const struct field order_fields[] = {
    ORDER(config.data_directory, TEXT),
    ORDER(config.conninfo, TEXT),
    ORDER(config.passfile, TEXT),
    ORDER(config.state_directory, TEXT),
    ORDER(config.replication_user, TEXT),
    ORDER(question.link.conninfo, TEXT),
    ORDER(question.link.archive, TEXT),
    ORDER(question.slot, TEXT),
    ORDER(question.host, TEXT),
    ORDER(question.system_identifier, NUMBER),
    ORDER(question.end.timeline, NUMBER),
    ORDER(question.end.lsn, NUMBER),
    ORDER(question.torn_end, NUMBER),
    ORDER(question.compares, NUMBER),
    ORDER(question.cluster_id, NUMBER),
    ORDER(question.tries_stream, NUMBER),
    ORDER(question.prepares_copy, NUMBER),
    ORDER(question.history, BYTES),
    ORDER(question.link.tag, TEXT),
    ORDER(question.round, NUMBER),
    ORDER(question.later, NUMBER),
    ORDER(question.reserves, BYTES),
};

static const struct field look_fields[] = {
    LOOK(error, TEXT),
    LOOK(host, TEXT),
    LOOK(conninfo, TEXT),
    LOOK(history, BYTES),
    LOOK(system_identifier, NUMBER),
    LOOK(major, NUMBER),
    LOOK(primary, NUMBER),
    LOOK(receives, NUMBER),
    LOOK(own_member, NUMBER),
    LOOK(end.timeline, NUMBER),
    LOOK(end.lsn, NUMBER),
    LOOK(uptime_ms, NUMBER),
    LOOK(match, NUMBER),
    LOOK(lacks_wal, NUMBER),
    LOOK(recovered_to_target, NUMBER),
    LOOK(forks_at_segment, NUMBER),
    LOOK(checkpointed, NUMBER),
    LOOK(can_rewind, NUMBER),
    LOOK(has_checksums, NUMBER),
    LOOK(adds_checksums, NUMBER),
    LOOK(counts_us, NUMBER),
    LOOK(unlimited, NUMBER),
    LOOK(replayed, NUMBER),
    LOOK(commit_age_ms, NUMBER),
    LOOK(has_more, NUMBER),
    LOOK(stray, NUMBER),
    LOOK(later, NUMBER),
    LOOK(incomplete, NUMBER),
    LOOK(idle_slot, TEXT),
    LOOK(unreserved, TEXT),
    LOOK(answer, NUMBER),
};

static void source_put_line(void *ctx, const char *word)
{
    buf_put(ctx, word, strcspn(word, "\n"));
    buf_add(ctx, "\n");
}

void source_order_write(const struct source_order *order, struct buf *ret)
{
    fields_write(order_fields, ARRAY_LEN(order_fields), order, source_put_line, ret);
}

void source_look_write(const struct source_look *look, struct buf *ret)
{
    fields_write(look_fields, ARRAY_LEN(look_fields), look, source_put_line, ret);
}

int source_order_read(struct source_order *order, const char *line)
{
    return fields_read(order_fields, ARRAY_LEN(order_fields), order, line, NULL);
}

int source_look_read(struct source_look *look, const char *line)
{
    return fields_read(look_fields, ARRAY_LEN(look_fields), look, line, NULL);
}

const char *source_replication_user(const struct pg_config *config, const char *conninfo)
{
    char own[NAME_SIZE];
    char named[NAME_SIZE];

    conninfo_value(config->conninfo, "user", own, sizeof own);
    conninfo_value(conninfo, "user", named, sizeof named);
    return strcmp(own, named) == 0 ? config->replication_user : "";
}
