/* join_message.c - writes and reads the request for admission and its answer. See join_message.h. */
#include "daemon/membership/join_message.h"

#include "base/json_text.h"
#include "base/text.h"
#include "core/wal/history.h"
#include "core/words/units.h"

#include <jansson.h>
#include <stdlib.h>

/* Numbers of 64 bits do not fit into JSON's numbers everywhere, so they are hexadecimal texts. */
static json_t *hex_json(uint64_t number)
{
    return json_string(label_of("%" PRIx64, number).text);
}

static uint64_t hex_of(const json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key));

    return text ? strtoull(text, NULL, 16) : 0;
}

static char *message_text(json_t *message)
{
    char *text = json_dumps(message, JSON_COMPACT);

    json_decref(message);
    return text;
}

static json_t *return_json(const struct join_return *back)
{
    const struct returning *seen = &back->seen;
    char history[HISTORY_MAX * NAME_SIZE] = "";

    for (const struct history_row *row = seen->history.rows; row < seen->history.rows + seen->history.count; row++)
        text_add(history, sizeof history, "", "%" PRIu32 " %s\n", row->timeline.no, lsn_to_text(row->end).text);
    return json_pack("{s:s, s:o, s:o, s:b, s:o}", "history", history, "timeline", hex_json(seen->wal.timeline.no),
                     "end", hex_json(seen->wal.end.at), "unsure", seen->wal.unsure, "take_back",
                     hex_json(back->take_back));
}

static bool read_return(const json_t *from, struct join_return *ret)
{
    const char *history = json_string_value(json_object_get(from, "history"));

    *ret = (struct join_return){ .given = from != NULL,
                                 .seen.wal = { .timeline = { (uint32_t)hex_of(from, "timeline") },
                                               .end = { hex_of(from, "end") },
                                               .unsure = json_is_true(json_object_get(from, "unsure")) },
                                 .take_back = hex_of(from, "take_back") };
    return !from ||
           (history && history_parse(history, strlen(history), ret->seen.wal.timeline, &ret->seen.history, NULL) == 0);
}

/* An older program does not know the request "return". It would admit the node without a look at its WAL. */
char *join_message_ask(const struct member *self, uint64_t system_identifier, uint64_t asker, bool force,
                       const struct join_return *back)
{
    return message_text(json_pack(
        "{s:s, s:o*, s:o, s:i, s:s, s:i, s:s, s:s, s:s, s:i, s:b, s:b, s:I, s:i, s:s, s:s, s:o, s:b, s:i}", "request",
        back ? "return" : "join", "return", back ? return_json(back) : NULL, "asker", hex_json(asker), "node_id",
        self->node_id, "name", self->name, "kind", (int)self->kind, "address", self->address, "conninfo",
        self->conninfo, "location", self->location, "priority", self->priority, "manual", self->manual, "nosync",
        self->replication.nosync, "apply_delay_ms", (json_int_t)self->replication.apply_delay_ms, "upstream_node_id",
        (int)self->replication.upstream, "replication_user", self->replication_user, "config_file", self->config_file,
        "system", hex_json(system_identifier), "force", force, "format_max", (int)FORMAT_NEWEST));
}

static bool take_number(const json_t *from, const char *key, int32_t *ret_number)
{
    json_int_t number = json_integer_value(json_object_get(from, key));

    *ret_number = (int32_t)number;
    return number >= 0 && number <= INT32_MAX;
}

static bool read_join(const json_t *question, struct command *command)
{
    struct command_join *join = &command->join;
    struct node_profile *profile = &join->profile;
    int32_t apply_delay_ms;
    const char *what = json_string_value(json_object_get(question, "request"));

    memset(command, 0, sizeof *command);
    command->kind = COMMAND_JOIN;
    if (!what || strcmp(what, json_object_get(question, "return") ? "return" : "join") != 0)
        return false;
    join->kind = json_integer_value(json_object_get(question, "kind")) == NODE_WITNESS ? NODE_WITNESS : NODE_DATA;
    join->force = json_is_true(json_object_get(question, "force"));
    join->system_identifier = hex_of(question, "system");
    profile->manual = json_is_true(json_object_get(question, "manual"));
    profile->replication.nosync = json_is_true(json_object_get(question, "nosync"));
    if (!take_number(question, "apply_delay_ms", &apply_delay_ms) ||
        !take_number(question, "upstream_node_id", &profile->replication.upstream))
        return false;
    profile->replication.apply_delay_ms = (uint32_t)apply_delay_ms;
    return take_number(question, "node_id", &join->node_id) && take_number(question, "priority", &profile->priority) &&
           json_copy_text(question, "name", join->name, sizeof join->name) &&
           json_copy_text(question, "address", profile->address, sizeof profile->address) &&
           json_copy_text(question, "conninfo", profile->conninfo, sizeof profile->conninfo) &&
           json_copy_text(question, "location", profile->location, sizeof profile->location) &&
           json_copy_text(question, "replication_user", profile->replication_user, sizeof profile->replication_user) &&
           json_copy_text(question, "config_file", profile->config_file, sizeof profile->config_file);
}

bool join_message_read(const uint8_t *bytes, size_t length, struct command *ret_command, uint64_t *ret_asker,
                       uint32_t *ret_format_max, struct join_return *ret_back)
{
    json_t *question = json_loadb((const char *)bytes, length, 0, NULL);
    bool read = read_join(question, ret_command) && read_return(json_object_get(question, "return"), ret_back);
    json_int_t format_max = json_integer_value(json_object_get(question, "format_max"));

    /* Programs of format 1 do not send it. */
    *ret_format_max = format_max > 1 && format_max <= UINT32_MAX ? (uint32_t)format_max : 1;
    *ret_asker = hex_of(question, "asker");
    json_decref(question);
    return read;
}

char *join_message_answer(const struct join_answer *answer)
{
    if (answer->error)
        return message_text(json_pack("{s:s, s:s*, s:o*}", "error", answer->error, "returned", answer->returned,
                                      "returned_version",
                                      answer->returned ? hex_json(answer->returned_version) : NULL));
    if (answer->leader)
        return message_text(json_pack("{s:s}", "leader", answer->leader));
    return message_text(json_pack("{s:o, s:o, s:o, s:o, s:s*, s:s*}", "cluster_id", hex_json(answer->cluster_id),
                                  "raft_id", hex_json(answer->raft_id), "epoch", hex_json(answer->epoch), "system",
                                  hex_json(answer->system_identifier), "chain", answer->chain, "keyring",
                                  answer->keyring));
}

void join_message_take(const uint8_t *bytes, size_t length, void (*take)(void *ctx, const struct join_answer *answer),
                       void *ctx)
{
    json_t *text = json_loadb((const char *)bytes, length, 0, NULL);
    struct join_answer answer = {
        .error = json_string_value(json_object_get(text, "error")),
        .leader = json_string_value(json_object_get(text, "leader")),
        .raft_id = hex_of(text, "raft_id"),
        .cluster_id = hex_of(text, "cluster_id"),
        .epoch = (uint32_t)hex_of(text, "epoch"),
        .system_identifier = hex_of(text, "system"),
        .chain = json_string_value(json_object_get(text, "chain")),
        .keyring = json_string_value(json_object_get(text, "keyring")),
        .returned = json_string_value(json_object_get(text, "returned")),
        .returned_version = hex_of(text, "returned_version"),
    };

    if (!answer.error && !answer.leader && (answer.cluster_id == 0 || answer.raft_id == 0))
        answer.error = "a member sent an answer that cannot be read";
    take(ctx, &answer);
    json_decref(text);
}
