/* test_border.c - a daemon stays out of a cluster that it cannot operate, and its Raft leader converts that cluster. */
#include "base/path.h"
#include "core/leader/border.h"
#include "core/log/apply.h"
#include "core/log/check.h"
#include "core/log/codec.h"
#include "core/log/format0.h"
#include "core/log/proposal.h"
#include "view/overview.h"
#include "view/status_json.h"

#include "status_world.h"

#include <stdlib.h>

static struct world world;
static struct manager *const manager = &world.manager;
static struct cluster *const cluster = &world.manager.cluster;
static struct command proposed;
static uint32_t proposal_count;
static char logged[2 * TEXT_SIZE];

static void note_proposal([[maybe_unused]] void *ctx, const uint8_t *bytes, size_t length,
                          [[maybe_unused]] uint64_t ticket)
{
    CU_ASSERT_EQUAL(command_decode(bytes, length, &proposed, NULL), 0);
    proposal_count++;
}

static void note_event([[maybe_unused]] void *ctx, enum event event, const char *text)
{
    if (event == EVENT_UPGRADE_WAITS)
        (void)text_append(logged, sizeof logged, text);
}

static void ignore_message([[maybe_unused]] void *ctx, [[maybe_unused]] uint64_t raft_id,
                           [[maybe_unused]] const struct message *message)
{
}

static void ignore_transfer([[maybe_unused]] void *ctx, [[maybe_unused]] uint64_t raft_id)
{
}

static int64_t no_time([[maybe_unused]] void *ctx)
{
    return 0;
}

static uint64_t raft_id_of(int32_t node_id)
{
    return cluster_member(cluster, node_id)->raft_id;
}

/* The witness has just started with this release, and has led for a minute. Nobody else has been heard. */
static void begin(uint32_t format, enum compatibility compatibility, enum pause_state pause)
{
    world_make(&world);
    cluster->format = format;
    cluster->policy.compatibility = compatibility;
    cluster->pause = pause;
    manager->ports = (struct ports){ .propose = note_proposal,
                                     .event = note_event,
                                     .send = ignore_message,
                                     .transfer = ignore_transfer,
                                     .wall_us = no_time };
    manager->node.hello = manager->lead.hello = false;
    manager->node.start_no++;
    manager->lead.raft.leader = true;
    manager->lead.raft.leader_id = manager->node.raft_id;
    manager->lead.leader_since_us = WORLD_NOW_US - 60000000;
    logged[0] = '\0';
}

static void hear(int32_t node_id, uint32_t format_min, int64_t age_us)
{
    static struct message message = { .kind = MESSAGE_REPORT, .format = FORMAT_NEWEST };

    message.report = world_report(cluster, node_id);
    message.report.release = (struct release){ format_min, FORMAT_NEWEST, "0.9.0" };
    manager_message(manager, raft_id_of(node_id), &message, WORLD_NOW_US - age_us);
}

static void hear_all_upgraded(void)
{
    for (int32_t node_id = A; node_id <= C; node_id++)
        hear(node_id, release_this.format_min, 0);
}

/* Returns the kind of the one command that a turn proposes, or COMMAND_COUNT. */
static enum command_kind turn(void)
{
    proposal_count = 0;
    (void)manager_turn(manager, WORLD_NOW_US);
    CU_ASSERT(proposal_count <= 1);
    return proposal_count == 1 ? proposed.kind : COMMAND_COUNT;
}

static void expect_status(const char *part)
{
    char text[NOTE_SIZE];
    struct advice advice;
    const char *waiting_for = overview_waiting_for(&world.facts, text, &advice);

    if (!waiting_for || !strstr(waiting_for, part))
        CU_ASSERT_STRING_EQUAL(waiting_for ? waiting_for : "", part);
}

static void holds_only_what_it_cannot_operate(void)
{
    static const struct {
        uint32_t format;
        enum compatibility compatibility;
        enum pause_state pause;
        bool prepared, holds;
    } rows[] = {
        { 8, COMPATIBILITY_0_6, PAUSE_OFF, true, false },    { 7, COMPATIBILITY_0_6, PAUSE_OFF, true, false },
        { 6, COMPATIBILITY_0_6, PAUSE_OFF, false, true },    { 6, COMPATIBILITY_0_6, PAUSE_ON, true, true },
        { 1, COMPATIBILITY_0_5, PAUSE_ENDING, false, true }, { 7, COMPATIBILITY_0_5, PAUSE_OFF, false, true },
        { 8, COMPATIBILITY_0_3, PAUSE_ON, true, false },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        begin(rows[i].format, rows[i].compatibility, rows[i].pause);
        CU_ASSERT_EQUAL(border_is_prepared(cluster), rows[i].prepared);
        CU_ASSERT_EQUAL(turn(), rows[i].holds ? COMMAND_COUNT : COMMAND_HELLO);
        CU_ASSERT_EQUAL(logged[0] != '\0', rows[i].holds);
        CU_ASSERT_EQUAL(problems_named(&manager->report.problems, PROBLEM_MEMBERS_TOO_OLD) != NULL, rows[i].holds);
    }
    begin(6, COMPATIBILITY_0_6, PAUSE_OFF);
    cluster->operation.kind = OPERATION_FOLLOW; /* a standby cluster refuses a pause */
    CU_ASSERT(border_is_prepared(cluster) && border_holds(cluster));
    memset(cluster, 0, sizeof *cluster);
    CU_ASSERT(border_is_prepared(cluster) && !border_holds(cluster));
}

/* Its reports cannot be read, so nothing is known against it. */
static void an_old_primary_does_not_count_as_down(void)
{
    begin(6, COMPATIBILITY_0_6, PAUSE_ON);
    memset(manager->peers, 0, sizeof manager->peers);
    manager_note_earlier(manager, raft_id_of(A), WORLD_NOW_US);
    (void)turn();
    json_auto_t *status = status_json(&world.facts);
    const json_t *problems = json_object_get(json_array_get(json_object_get(status, "members"), 0), "problems");
    CU_ASSERT_EQUAL(json_array_size(json_object_get(status, "waits")), 0);
    CU_ASSERT_FATAL(json_array_size(problems) == 1);
    CU_ASSERT_PTR_NOT_NULL(strstr(json_string_value(json_array_get(problems, 0)), "runs an earlier release"));
}

static void converts_and_then_takes_part(void)
{
    struct command pause = { .kind = COMMAND_PAUSE };

    begin(3, COMPATIBILITY_0_5, PAUSE_OFF);
    cluster->policy.voters_max = 4; /* nobody could set that */
    CU_ASSERT_EQUAL(manager_submit(manager, &pause, WORLD_NOW_US, NULL), -(int)ERR_REFUSED);
    hear_all_upgraded();
    CU_ASSERT_EQUAL_FATAL(turn(), COMMAND_FORMAT);
    CU_ASSERT_EQUAL(turn(), COMMAND_COUNT); /* it is on its way */
    CU_ASSERT(agreed_apply(cluster, &proposed) == APPLY_OK && cluster->format == FORMAT_NEWEST);
    CU_ASSERT_EQUAL_FATAL(turn(), COMMAND_POLICY);
    CU_ASSERT_PTR_NOT_NULL(strstr(proposed.policy.change, "from 0.3.0 to 0.6"));
    CU_ASSERT(agreed_apply(cluster, &proposed) == APPLY_OK && border_can_roll(cluster));
    CU_ASSERT_EQUAL(turn(), COMMAND_HELLO);
}

static void waits_for_a_majority_but_not_for_a_lost_member(void)
{
    begin(6, COMPATIBILITY_0_6, PAUSE_ON);
    hear(A, release_this.format_min, 0);
    hear(B, release_this.format_min, BORDER_SILENCE_US);
    CU_ASSERT_EQUAL(turn(), COMMAND_COUNT);
    hear(B, release_this.format_min, 0);
    manager->lead.leader_since_us = WORLD_NOW_US - BORDER_SILENCE_US + 1; /* C may still call */
    CU_ASSERT(turn() == COMMAND_COUNT && manager->leader_plan.transfer_to == 0);
    manager->lead.leader_since_us--;
    CU_ASSERT_EQUAL(turn(), COMMAND_FORMAT);
}

static void leaves_the_cluster_to_an_earlier_release(void)
{
    begin(6, COMPATIBILITY_0_6, PAUSE_ON);
    hear_all_upgraded();
    manager_note_earlier(manager, raft_id_of(A), WORLD_NOW_US);
    CU_ASSERT(turn() == COMMAND_COUNT && manager->leader_plan.transfer_to != 0);
    expect_status("An earlier release still runs on node1: upgrade raftmgr there");
    hear(A, FORMAT_OLDEST, 0); /* 0.9.0, which has the same newest format */
    CU_ASSERT_EQUAL(turn(), COMMAND_COUNT);
    hear(A, FORMAT_OLDEST, BORDER_SILENCE_US);
    CU_ASSERT_EQUAL(turn(), COMMAND_FORMAT);
}

static void a_lone_survivor_converts_at_once(void)
{
    begin(2, COMPATIBILITY_0_5, PAUSE_OFF);
    manager_note_earlier(manager, raft_id_of(A), WORLD_NOW_US);
    manager->lead.leader_since_us = WORLD_NOW_US;
    manager->lead.raft.servers[0].raft_id = manager->node.raft_id;
    manager->lead.raft.server_count = 1;
    CU_ASSERT_EQUAL(turn(), COMMAND_FORMAT);
}

static void a_leader_that_takes_part_does_not_wait(void)
{
    begin(7, COMPATIBILITY_0_4, PAUSE_ON);
    manager->node.start_no--;
    manager->node.hello = manager->lead.hello = true;
    manager->lead.leader_since_us = WORLD_NOW_US;
    hear(A, release_this.format_min, 0);
    hear(B, release_this.format_min, 0);
    leader_decide(cluster, &manager->lead, WORLD_NOW_US, &manager->leader_plan);
    CU_ASSERT_NOT_EQUAL(manager->leader_plan.why, WHY_FORMAT);
    hear(C, release_this.format_min, 0);
    CU_ASSERT_EQUAL(turn(), COMMAND_POLICY);
}

static void names_the_step(void)
{
    begin(5, COMPATIBILITY_0_5, PAUSE_OFF);
    manager_note_earlier(manager, raft_id_of(B), WORLD_NOW_US);
    (void)turn();
    CU_ASSERT_PTR_NOT_NULL(strstr(logged, "rmctl pause"));
    expect_status(
        "cannot operate format 5, and failover is not paused. With the earlier release, run \"rmctl pause\".");
    cluster->origin = ORIGIN_FORMAT0_OPEN;
    expect_status("and stop PostgreSQL and its guard");

    begin(7, COMPATIBILITY_0_4, PAUSE_OFF);
    hear(B, FORMAT_OLDEST, 0);
    expect_status("compatibility = 0.4.0. Check your scripts");

    begin(1, COMPATIBILITY_0_5, PAUSE_ON);
    manager->lead.leaderless_since_us = WORLD_NOW_US - 60000000;
    (void)text_copy(world.facts.raft_problem, sizeof world.facts.raft_problem, "connections to the others fail");
    expect_status("A majority must run this release, and no heartbeat arrives from node1, node2, node3");
}

static void remembers_the_newest_callers(void)
{
    struct border_memory memory = { 0 };

    for (uint64_t raft_id = 1; raft_id <= MEMBERS_MAX + 1; raft_id++)
        border_observe(&memory, raft_id, true, WORLD_NOW_US + (int64_t)raft_id);
    border_observe(&memory, 3, false, WORLD_NOW_US + 100);
    CU_ASSERT_EQUAL(border_find_standing(&memory, 1, WORLD_NOW_US + 100), BORDER_UNHEARD);
    CU_ASSERT_EQUAL(border_find_standing(&memory, 2, WORLD_NOW_US + 100), BORDER_EARLIER);
    CU_ASSERT_EQUAL(border_find_standing(&memory, 3, WORLD_NOW_US + 100), BORDER_READY);
}

/* Returns whether the state of this recorded step is founded. */
static bool read_recorded_state(uint32_t format, char *line)
{
    AUTO(buf) bytes = { .max = SNAPSHOT_BYTES_MAX };
    const char *hex = NULL;

    for (int field = 0; field < 3; field++)
        hex = strsep(&line, "\t");
    for (; hex && hex[0] && hex[1]; hex += 2)
        buf_put_u8(&bytes, (uint8_t)strtoul((const char[]){ hex[0], hex[1], '\0' }, NULL, 16));
    CU_ASSERT(format == 0 ? format0_cluster_decode(bytes.bytes, bytes.length, cluster)
                          : cluster_decode(bytes.bytes, bytes.length, cluster, NULL) == 0);
    return cluster->cluster_id != 0;
}

/* The entry takes the way of a real one: the proposer's check, the codec, and the rule. */
static bool commit(struct command *command, const struct member *leader)
{
    static struct applied_entry applied;
    AUTO(buf) bytes = { .max = COMMAND_BYTES_MAX };

    command->raft_id = leader->raft_id;
    command->start_no = border_find_start_no(cluster, leader->raft_id);
    command_encode(command, &bytes);
    return (command->kind == COMMAND_POLICY || proposal_check(cluster, command, leader->raft_id, NULL) == 0) &&
           cluster_apply_entry(cluster, bytes.bytes, bytes.length, &applied, NULL) == 0 && applied.result == APPLY_OK;
}

static bool takes_conversion(const struct member *leader)
{
    static struct cluster restored;
    AUTO(buf) snapshot = { .max = SNAPSHOT_BYTES_MAX };
    const struct token token = cluster->token;
    const uint32_t member_count = cluster->member_count;

    for (int entries = 0; border_make_entry(cluster, &proposed); entries++)
        if (entries == 2 || !commit(&proposed, leader))
            return false;
    cluster_encode(cluster, &snapshot);
    return cluster_decode(snapshot.bytes, snapshot.length, &restored, NULL) == 0 && !cluster_check(&restored) &&
           !border_holds(&restored) && border_can_roll(&restored) && token_is(restored.token, token) &&
           restored.member_count == member_count;
}

static void each_recorded_state_takes_the_conversion(void)
{
    for (uint32_t format = 0; format <= FORMAT_NEWEST; format++) {
        FILE *file = fopen(path_of("tests/golden/format/%" PRIu32 "/steps.txt", format).text, "re");
        uint32_t founded = 0;
        char *line = NULL;
        size_t size = 0;

        for (uint32_t number = 1; file && getline(&line, &size, file) > 0; number++) {
            if (!read_recorded_state(format, line))
                continue;
            const struct member *leader = cluster->members;
            while (leader < cluster->members + cluster->member_count - 1 && !member_may_lead(leader))
                leader++;
            founded++;
            if (takes_conversion(leader))
                continue;
            printf("\nformat %" PRIu32 ", line %" PRIu32 ": %s\n", format, number, command_name(proposed.kind));
            CU_FAIL("the conversion is refused");
        }
        CU_ASSERT(founded > 0);
        free(line);
        if (file)
            (void)fclose(file);
    }
}

static const struct unit_test tests[] = {
    { "status does not take the primary of an earlier release for lost", an_old_primary_does_not_count_as_down },
    { "each recorded state takes the conversion", each_recorded_state_takes_the_conversion },
    { "the border holds only what a daemon cannot operate", holds_only_what_it_cannot_operate },
    { "the leader converts, and then takes part", converts_and_then_takes_part },
    { "it waits for a majority, but not for a lost member", waits_for_a_majority_but_not_for_a_lost_member },
    { "it leaves the cluster to an earlier release that still runs", leaves_the_cluster_to_an_earlier_release },
    { "a lone survivor converts at once", a_lone_survivor_converts_at_once },
    { "a leader that takes part does not wait for the conversion", a_leader_that_takes_part_does_not_wait },
    { "status and the log name the step", names_the_step },
    { "the newest callers are remembered", remembers_the_newest_callers },
};
const struct unit_suite suite_border = UNIT_SUITE("border", tests);
