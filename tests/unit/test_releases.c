/*
 * test_releases.c - members of different releases: in which format they speak, when the cluster goes over to the newer
 * one, and what status says meanwhile.
 */
#include "core/leader/upgrade.h"
#include "core/log/proposal.h"
#include "view/status_json.h"

#include "core/log/compatibility.h"
#include "core/settings/settings.h"
#include "status_world.h"

static struct world world;
static struct sent {
    uint32_t count;
    enum message_kind kinds[4];
    uint32_t formats[4];
} sent;

static void note_message(void *ctx, uint64_t raft_id, const struct message *message)
{
    (void)ctx;
    (void)raft_id;
    CU_ASSERT_FATAL(sent.count < ARRAY_LEN(sent.kinds));
    sent.kinds[sent.count] = message->kind;
    sent.formats[sent.count++] = message->format;
}

static void ignore_proposal(void *ctx, const uint8_t *bytes, size_t length, uint64_t ticket)
{
    (void)ctx;
    (void)bytes;
    (void)length;
    (void)ticket;
}

static int64_t no_time(void *ctx)
{
    (void)ctx;
    return 0;
}

static const struct member *member_of(int32_t node_id)
{
    return cluster_member(&world.manager.cluster, node_id);
}

static void hear(int32_t node_id, const struct release *release)
{
    manager_note_release(&world.manager, member_of(node_id)->raft_id, member_of(node_id)->start_no, release);
}

/* The witness of a cluster of format 7 is upgraded, and has heard the others. */
static void begin_roll(void)
{
    world_make(&world);
    world.manager.cluster.format = 7;
    world.manager.ports = (struct ports){ .send = note_message, .propose = ignore_proposal, .wall_us = no_time };
    for (int32_t node_id = A; node_id <= C; node_id++)
        hear(node_id, NULL);
}

static void upgrade_all(void)
{
    for (int32_t node_id = A; node_id <= C; node_id++)
        hear(node_id, &release_this);
}

static uint32_t next_format(void)
{
    struct manager *manager = &world.manager;

    world_link(&world);
    return upgrade_assess(&manager->cluster, &manager->leader_plan.members, &manager->lead.releases,
                          manager->node.raft_id)
        .next;
}

static void send_report_to(int32_t node_id)
{
    static struct message message = { .kind = MESSAGE_REPORT };

    sent.count = 0;
    manager_send(&world.manager, member_of(node_id)->raft_id, &message);
}

static void expect_waiting_for(const char *expected)
{
    json_t *status = status_json(&world.facts);
    const char *text = json_string_value(json_object_get(json_object_get(status, "format"), "waiting_for"));

    CU_ASSERT_STRING_EQUAL(text ? text : "", expected);
    json_decref(status);
}

static void a_member_gets_the_format_that_it_has(void)
{
    begin_roll();
    send_report_to(B);
    CU_ASSERT(sent.count == 1 && sent.kinds[0] == MESSAGE_REPORT && sent.formats[0] == FORMAT_OPERABLE);
    hear(B, &release_this);
    send_report_to(B);
    CU_ASSERT(sent.count == 1 && sent.formats[0] == FORMAT_NEWEST);
    hear(B, &(struct release){ 1, 7, "0.7.0" });
    send_report_to(B);
    CU_ASSERT(sent.count == 1 && sent.formats[0] == 7);
    hear(B, &(struct release){ 1, 9, "9.0.0" });
    send_report_to(B);
    CU_ASSERT(sent.count == 1 && sent.formats[0] == FORMAT_NEWEST);
    manager_note_release(&world.manager, member_of(B)->raft_id, member_of(B)->start_no + 1, NULL); /* it went back */
    hear(B, &release_this);                                                                        /* a late message */
    send_report_to(B);
    CU_ASSERT(sent.count == 1 && sent.formats[0] == FORMAT_OPERABLE);
}

static void the_format_waits_for_every_member(void)
{
    begin_roll();
    hear(A, &(struct release){ 1, 7, "0.7.0" });
    hear(B, &release_this);
    hear(C, &(struct release){ 1, 7, "0.7.0" });
    CU_ASSERT_EQUAL(next_format(), 0);
    expect_waiting_for("the upgrade of raftmgr on node1, node3");
    upgrade_all();
    (void)world_hear(&world, C, 60000000);
    CU_ASSERT_EQUAL(next_format(), 0);
    expect_waiting_for("a heartbeat from raftmgrd on node3 (start it, or run \"rmctl member remove NODE\")");
    (void)world_hear(&world, C, 0);
    CU_ASSERT_EQUAL(next_format(), FORMAT_NEWEST);
    struct command format = agreed_by(&world.manager.cluster, W, COMMAND_FORMAT);
    format.format = FORMAT_NEWEST;
    CU_ASSERT_EQUAL(agreed_apply(&world.manager.cluster, &format), APPLY_OK);
    CU_ASSERT_EQUAL(agreed_apply(&world.manager.cluster, &format), APPLY_NOTHING);
    CU_ASSERT(world.manager.cluster.format == FORMAT_NEWEST && next_format() == 0);
    expect_waiting_for("");
}

static void an_upgrade_keeps_the_meanings(void)
{
    static const struct {
        uint32_t format;
        enum compatibility stored;
        const char *kept;
    } rows[] = {
        { 3, COMPATIBILITY_0_5, "0.3.0" },
        { 4, COMPATIBILITY_0_5, "0.4.0" },
        { 5, COMPATIBILITY_0_5, "0.4" },
        { 5, COMPATIBILITY_0_3_AND_0_5, "0.3" },
    };
    struct cluster *cluster = &world.manager.cluster;
    char shown[SETTING_TEXT_SIZE];

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        world_make(&world);
        cluster->format = rows[i].format;
        cluster->policy.compatibility = rows[i].stored;
        CU_ASSERT_STRING_EQUAL(compatibility_name(compatibility_of(cluster)), rows[i].kept);
        struct command format = agreed_by(cluster, W, COMMAND_FORMAT);
        format.format = FORMAT_NEWEST;
        CU_ASSERT_EQUAL(agreed_apply(cluster, &format), APPLY_OK);
        CU_ASSERT_STRING_EQUAL(compatibility_name(compatibility_of(cluster)), rows[i].kept);
        CU_ASSERT_EQUAL(settings_policy_get(&cluster->policy, "compatibility", shown, sizeof shown), 0);
        CU_ASSERT_STRING_EQUAL(shown, rows[i].kept);
    }
}

static void the_setting_holds_the_format(void)
{
    begin_roll();
    upgrade_all();
    CU_ASSERT(shared_set(&world.manager.cluster.shared, FORMAT_MAX_PARAMETER, "7"));
    CU_ASSERT_EQUAL(next_format(), 0);
    expect_waiting_for("\"rmctl config set format_max none\"");
}

/* Its HELLO would come before FORMAT in the log, while the report of its earlier start is still current. */
static void a_host_that_goes_back_stops_the_upgrade(void)
{
    static struct message forward = { .kind = MESSAGE_FORWARD, .format = 7 };
    AUTO(buf) bytes = { .max = COMMAND_BYTES_MAX };

    begin_roll();
    upgrade_all();
    world.manager.lead.raft.leader = true;
    struct command hello = agreed_by(&world.manager.cluster, B, COMMAND_HELLO);
    hello.start_no++;
    hello.format = 7;
    command_encode(&hello, &bytes);
    forward.forward = (struct borrowed){ bytes.bytes, bytes.length };
    CU_ASSERT_EQUAL(next_format(), FORMAT_NEWEST);
    manager_message(&world.manager, hello.raft_id, &forward, WORLD_NOW_US);
    CU_ASSERT_EQUAL(next_format(), 0);
}

static void commands_are_written_in_the_agreed_format(void)
{
    const struct cluster *cluster = &world.manager.cluster;
    struct command command = { .kind = COMMAND_RESERVE };

    begin_roll();
    manager_sign(&world.manager, &command);
    CU_ASSERT(command.format == 7 && proposal_check(cluster, &command, command.raft_id, NULL) == 0);
    command.format = 8;
    CU_ASSERT_EQUAL(proposal_check(cluster, &command, command.raft_id, NULL), -(int)ERR_REFUSED);
    command.kind = COMMAND_FORMAT;
    CU_ASSERT_EQUAL(proposal_check(cluster, &command, command.raft_id, NULL), 0);
}

/* Format 1 has the former primary in a sentence only. */
static void events_of_format_1_get_their_fields(void)
{
    static struct cluster read;
    struct cluster *cluster = &world.manager.cluster;
    AUTO(buf) bytes = { .max = SNAPSHOT_BYTES_MAX };

    begin_roll();
    cluster->format = 1;
    agreed_do_fence(cluster);
    struct command elect = agreed_elect(cluster, B, REQUIREMENT(1, A, C));
    CU_ASSERT_EQUAL_FATAL(agreed_apply(cluster, &elect), APPLY_OK);
    struct command promoted = agreed_promoted(cluster);
    CU_ASSERT_EQUAL_FATAL(agreed_apply(cluster, &promoted), APPLY_OK);
    cluster_encode(cluster, &bytes);
    CU_ASSERT_FATAL(bytes.bytes[0] == 1 && cluster_decode(bytes.bytes, bytes.length, &read, NULL) == 0);
    const struct record *record = cluster_find_record(&read, B, RECORD_FAILOVER_PROMOTE, 0);
    CU_ASSERT(record && record->former_primary == A);
    record = cluster_find_record(cluster, B, RECORD_FAILOVER_PROMOTE, 0);
    CU_ASSERT(record && record->former_primary == A);
}

static const struct unit_test tests[] = {
    { "an upgrade keeps the meanings", an_upgrade_keeps_the_meanings },
    { "a member gets the format that it has", a_member_gets_the_format_that_it_has },
    { "the format waits for every member", the_format_waits_for_every_member },
    { "the setting holds the format", the_setting_holds_the_format },
    { "a host that goes back stops the upgrade", a_host_that_goes_back_stops_the_upgrade },
    { "commands are written in the agreed format", commands_are_written_in_the_agreed_format },
    { "events of format 1 get their fields", events_of_format_1_get_their_fields },
};
const struct unit_suite suite_releases = UNIT_SUITE("releases", tests);
