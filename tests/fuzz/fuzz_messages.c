/* fuzz_messages.c - messages between members. A report is also assessed, and shown in the status. */
#include "fuzz.h"

#include "core/log/codec.h"
#include "unit/status_world.h"
#include "view/status_json.h"

static void seed_message(struct message *message)
{
    for (message->format = FORMAT_OPERABLE; message->format <= FORMAT_NEWEST; message->format++) {
        AUTO(buf) bytes = { .max = MESSAGE_BYTES_MAX };
        message_encode(message, &bytes);
        fuzz_seed(bytes.bytes, bytes.length);
    }
}

static void make_seeds(void)
{
    static struct world world;
    static struct message message;
    AUTO(buf) command = { .max = COMMAND_BYTES_MAX };

    world_make(&world);
    const struct cluster *cluster = &world.manager.cluster;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        message =
            (struct message){ .kind = MESSAGE_REPORT, .report = world_report(cluster, cluster->members[i].node_id) };
        seed_message(&message);
        problems_add(&message.report.problems, PROBLEM_COULD_NOT_FOLLOW, "it could not stream");
        problems_add(&message.report.problems, PROBLEM_PARAMETERS_DIFFER, "it has other settings");
        message.report.traits = (struct trait_report){ .surveys = true, .known = true, .count = 2 };
        seed_message(&message);
    }
    seed_message(&(struct message){ .kind = MESSAGE_LEASE_ASK });
    seed_message(&(struct message){ .kind = MESSAGE_LEASE_REPLY });
    seed_message(&(struct message){ .kind = MESSAGE_TAIL, .tail.pages = { "page", 4 } });
    struct command fence = agreed_fence(cluster);
    command_encode(&fence, &command);
    message = (struct message){ .kind = MESSAGE_FORWARD };
    message.forward = (struct borrowed){ command.bytes, command.length };
    seed_message(&message);
}

/* A member takes a report only in the name of its sender. */
static void show_report(const struct report *report)
{
    static struct world healthy;
    static struct world world;

    if (!healthy.facts.member)
        world_make(&healthy);
    if (report->node_id == W || !cluster_member(&healthy.manager.cluster, report->node_id))
        return;
    world = healthy;
    world.facts.settings = &world.settings;
    world.facts.manager = &world.manager;
    *world_hear(&world, report->node_id, 0) = *report;
    world_link(&world);
    json_t *status = status_json(&world.facts);
    assert(status);
    json_decref(status);
}

/* Returns whether the decoder may have dropped a problem's name, as it does with the names of a later release. */
static bool lacks_a_name(const struct message *message)
{
    if (message->kind != MESSAGE_REPORT)
        return false;
    for (uint32_t i = 0; i < message->report.problems.count; i++)
        if (message->report.problems.list[i].name == PROBLEM_NONE)
            return true;
    return message->report.no_stream == PROBLEM_NONE;
}

static void run(const uint8_t *bytes, size_t length)
{
    static struct message message;
    AUTO(buf) again = { .max = FUZZ_BYTES_MAX };
    struct err err;

    if (message_decode(bytes, length, &message, &err) < 0)
        return;
    message_encode(&message, &again);
    if (again.length < length && lacks_a_name(&message))
        assert(!again.failed && message_decode(again.bytes, again.length, &message, &err) == 0);
    else
        fuzz_expect_same(&again, bytes, length);
    if (message.kind == MESSAGE_REPORT)
        show_report(&message.report);
}

const struct fuzz_target target_messages = { make_seeds, run };
