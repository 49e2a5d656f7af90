/*
 * test_join.c - admission: the test writes the leader's log and asks the leader over the real network. A host never
 * gets a raft id from a JOIN that was proposed for another host.
 */
#include "core/trust/witness_trust.h"
#include "daemon/run.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "daemon/membership/join_message.h"

#include <jansson.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "agreed.h"
#include "member/private.h"
#include "net_nodes.h"

#define PROPOSED_MAX 16
#define LONG_US 60000000

static struct daemon leader;
static struct manager leader_manager;
static struct node asking; /* the hosts that want in ask through this one */
static struct command proposed[PROPOSED_MAX];
static unsigned proposed_count;
static int64_t wall_us;

struct asked {
    unsigned calls;
    uint64_t raft_id;
    char error[TEXT_SIZE];
    char leader[ADDRESS_SIZE];
};

/* -- the leader --------------------------------------------------------------------------------------------------- */

static void note_proposal(void *ctx, const uint8_t *bytes, size_t length, uint64_t ticket)
{
    (void)ctx;
    (void)ticket;
    CU_ASSERT_FATAL(proposed_count < PROPOSED_MAX);
    CU_ASSERT_EQUAL_FATAL(command_decode(bytes, length, &proposed[proposed_count++], NULL), 0);
}

static int64_t next_wall(void *ctx)
{
    (void)ctx;
    return ++wall_us;
}

static void no_event(void *ctx, enum event event, const char *text)
{
    (void)ctx;
    (void)event;
    (void)text;
}

static void commit_command(const struct command *command)
{
    struct consensus_callbacks callbacks = live_consensus_callbacks(&leader);
    AUTO(buf) bytes;

    buf_init(&bytes, COMMAND_BYTES_MAX);
    command_encode(command, &bytes);
    CU_ASSERT_FATAL(!bytes.failed);
    CU_ASSERT_EQUAL(callbacks.apply(callbacks.ctx, bytes.bytes, bytes.length, NULL), 0);
}

static void begin_leader(void)
{
    const struct manager_config config = { .self = { .node_id = A, .raft_id = 1, .start_no = 1 } };
    const struct ports ports = { .propose = note_proposal, .wall_us = next_wall, .event = no_event };
    const struct net_callbacks callbacks = live_net_callbacks(&leader);
    struct command founding = agreed_founding();
    struct err err = { 0 };
    char secret[512];

    loop_start();
    open_node(&asking, 2, "secret");
    memset(&leader, 0, sizeof leader);
    leader.manager = memset(&leader_manager, 0, sizeof leader_manager);
    daemon_connect(&leader);
    proposed_count = 0;
    const struct net_config net = { .listen = "127.0.0.1:0",
                                    .secret_file = make_secret(secret, sizeof secret, "secret") };
    CU_ASSERT_EQUAL_FATAL(net_open(&leader.net, &loop, &net, &callbacks, &err), 0);
    give_key(leader.net);
    manager_init(leader.manager, &config, &ports);
    leader.identity.cluster_id = 77;
    leader.identity.raft_id = 1;
    leader.identity.start_no = 1;
    leader.identity.begun = true;
    commit_command(&founding);
    CU_ASSERT_EQUAL_FATAL(leader.manager->cluster.cluster_id, 77);
    leader.manager->lead.raft.leader = true;
    leader.manager->lead.raft.leader_id = 1;
}

/* The leader then proposes two commands for the witness: its JOIN, and the record of this choice. */
static void trust_witness(void)
{
    CU_ASSERT(shared_set(&leader.manager->cluster.shared, WITNESS_TRUST_PARAMETER, "+node9"));
}

static bool leader_closed;

static void leader_gone(void *ctx)
{
    (void)ctx;
    leader_closed = true;
}

static void end_leader(void)
{
    admission_end(&leader.admission);
    leader_closed = false;
    net_close(leader.net, leader_gone, NULL);
    RUN_UNTIL(leader_closed);
    close_node(&asking);
    loop_end();
}

/* -- the applicant ------------------------------------------------------------------------------------------------ */

static void on_answer(void *ctx, int status, const uint8_t *bytes, size_t length, const struct err *err)
{
    struct asked *asked = ctx;

    (void)err;
    asked->calls++;
    json_t *answer = status == 0 ? json_loadb((const char *)bytes, length, 0, NULL) : NULL;
    const char *raft_id = json_string_value(json_object_get(answer, "raft_id"));
    const char *error = json_string_value(json_object_get(answer, "error"));
    const char *named = json_string_value(json_object_get(answer, "leader"));
    asked->raft_id = raft_id ? strtoull(raft_id, NULL, 16) : 0;
    (void)text_copy(asked->error, sizeof asked->error, error ? error : "");
    (void)text_copy(asked->leader, sizeof asked->leader, named ? named : "");
    json_decref(answer);
}

static void send_text(const char *text, struct asked *asked)
{
    char address[NET_ADDRESS_MAX];

    *asked = (struct asked){ 0 };
    net_listen_address(leader.net, address, sizeof address);
    net_request(asking.net, address, (const uint8_t *)text, strlen(text), DEADLINE_MS, on_answer, asked);
}

static void ask_as(int32_t node_id, uint64_t asker, bool force, struct asked *asked)
{
    const struct node_profile profile = agreed_profile(node_id);
    char text[2048];

    (void)snprintf(text, sizeof text,
                   "{\"request\":\"join\",\"format_max\":255,\"asker\":\"%" PRIx64
                   "\",\"node_id\":%d,\"name\":\"node%d\",\"kind\":%d,"
                   "\"address\":\"%s\",\"conninfo\":\"%s\",\"location\":\"\",\"priority\":100,\"manual\":false,"
                   "\"replication_user\":\"\",\"config_file\":\"\",\"system\":\"%x\",\"force\":%s}",
                   asker, node_id, node_id, node_id == W ? NODE_WITNESS : NODE_DATA, profile.address, profile.conninfo,
                   AGREED_SYSTEM, force ? "true" : "false");
    send_text(text, asked);
}

static void commit_hello(int32_t node_id)
{
    struct command command = agreed_hello(&leader.manager->cluster, node_id, 1);

    commit_command(&command);
}

/* -- tests -------------------------------------------------------------------------------------------------------- */

static void admits_once_it_is_committed(void)
{
    struct asked asked;

    begin_leader();
    ask_as(B, 11, false, &asked);
    RUN_UNTIL(proposed_count == 1);
    CU_ASSERT(proposed[0].kind == COMMAND_JOIN && proposed[0].join.node_id == B);
    admission_turn(&leader.admission, clock_boot_us());
    CU_ASSERT_EQUAL(asked.calls, 0);
    commit_command(&proposed[0]);
    RUN_UNTIL(asked.calls == 1);
    CU_ASSERT_EQUAL(asked.raft_id, 2);
    CU_ASSERT_EQUAL(cluster_member(&leader.manager->cluster, B)->raft_id, 2);
    end_leader();
}

/* Both ask before either is in the log. The second applicant must not get the first one's raft id. */
static void one_raft_id_for_one_of_two(void)
{
    struct asked first, second;

    begin_leader();
    ask_as(B, 11, false, &first);
    RUN_UNTIL(proposed_count == 1);
    ask_as(B, 22, false, &second);
    RUN_UNTIL(second.calls == 1);
    CU_ASSERT_EQUAL(second.raft_id, 0);
    CU_ASSERT_PTR_NOT_NULL(strstr(second.error, "joining already"));
    commit_command(&proposed[0]);
    RUN_UNTIL(first.calls == 1);
    CU_ASSERT_EQUAL(first.raft_id, 2);
    /* The second applicant must not replace the first one before the first could say HELLO. */
    ask_as(B, 22, false, &second);
    RUN_UNTIL(second.calls == 1);
    CU_ASSERT_PTR_NOT_NULL(strstr(second.error, "same node_id"));
    commit_hello(B);
    leader.admission.applicants[0].until_us = 0; /* later */
    ask_as(B, 22, false, &second);
    RUN_UNTIL(second.calls == 1);
    CU_ASSERT_PTR_NOT_NULL(strstr(second.error, "belongs to member"));
    CU_ASSERT_EQUAL(proposed_count, 1);
    end_leader();
}

/* Another leader admits another host under the number that this one was asked for. */
static void another_leaders_join_answers_no_request(void)
{
    struct asked asked;

    begin_leader();
    ask_as(B, 11, false, &asked);
    RUN_UNTIL(proposed_count == 1);
    struct command theirs = proposed[0];
    theirs.wall_us = 500000;
    commit_command(&theirs);
    CU_ASSERT_EQUAL(cluster_member(&leader.manager->cluster, B)->raft_id, 2);
    admission_turn(&leader.admission, clock_boot_us() + LONG_US);
    RUN_UNTIL(asked.calls == 1);
    CU_ASSERT_EQUAL(asked.raft_id, 0);
    CU_ASSERT_PTR_NOT_NULL(strstr(asked.error, "not committed in time"));
    end_leader();
}

static void late_joins_do_not_answer_later_questions(void)
{
    struct asked asked;

    begin_leader();
    ask_as(B, 11, false, &asked);
    RUN_UNTIL(proposed_count == 1);
    admission_turn(&leader.admission, clock_boot_us() + LONG_US);
    RUN_UNTIL(asked.calls == 1);
    CU_ASSERT_PTR_NOT_NULL(strstr(asked.error, "try again"));
    ask_as(B, 11, false, &asked);
    RUN_UNTIL(proposed_count == 2);
    commit_command(&proposed[0]); /* raft id 2, which will never be used */
    CU_ASSERT_EQUAL(cluster_member(&leader.manager->cluster, B)->raft_id, 2);
    commit_command(&proposed[1]);
    RUN_UNTIL(asked.calls == 1);
    CU_ASSERT_EQUAL(asked.raft_id, 3);
    CU_ASSERT_EQUAL(cluster_member(&leader.manager->cluster, B)->raft_id, 3);
    end_leader();
}

static void a_lost_reply_costs_a_raft_id_only(void)
{
    struct asked asked;

    begin_leader();
    for (uint64_t raft_id = 2; raft_id < 6; raft_id++) {
        ask_as(B, 11, false, &asked);
        RUN_UNTIL(proposed_count == raft_id - 1);
        commit_command(&proposed[raft_id - 2]);
        RUN_UNTIL(asked.calls == 1);
        CU_ASSERT_EQUAL(asked.raft_id, raft_id);
    }
    CU_ASSERT_EQUAL(leader.manager->cluster.member_count, 2);
    end_leader();
}

static void a_refusal_in_the_log_reaches_the_applicant(void)
{
    struct asked first, second;

    begin_leader();
    ask_as(B, 11, false, &first);
    RUN_UNTIL(proposed_count == 1);
    struct command namesake = proposed[0];
    namesake.join.node_id = C;
    namesake.wall_us = 500000;
    commit_command(&namesake);
    commit_command(&proposed[0]);
    RUN_UNTIL(first.calls == 1);
    CU_ASSERT_EQUAL(first.raft_id, 0);
    CU_ASSERT_PTR_NOT_NULL(strstr(first.error, "try again"));
    ask_as(B, 11, false, &second);
    RUN_UNTIL(second.calls == 1);
    CU_ASSERT_PTR_NOT_NULL(strstr(second.error, "name"));
    end_leader();
}

static void wiped_members_need_force(void)
{
    struct asked asked;

    begin_leader();
    trust_witness();
    ask_as(W, 11, false, &asked);
    RUN_UNTIL(proposed_count == 2);
    commit_command(&proposed[0]);
    RUN_UNTIL(asked.calls == 1);
    commit_hello(W);
    leader.admission.applicants[0].until_us = 0;
    ask_as(W, 12, false, &asked);
    RUN_UNTIL(asked.calls == 1);
    CU_ASSERT_PTR_NOT_NULL(strstr(asked.error, "--force"));
    ask_as(W, 12, true, &asked);
    RUN_UNTIL(asked.calls == 1); /* it may join, but the primary has not reported yet */
    CU_ASSERT_PTR_NOT_NULL(strstr(asked.error, "last change of the cluster"));
    CU_ASSERT_EQUAL(proposed_count, 2);
    end_leader();
}

/* A program of format 1 names no format. */
static void a_program_that_cannot_read_the_log_is_refused(void)
{
    struct member self = {
        .node_id = B, .name = "node2", .address = "10.0.0.2:7654", .conninfo = "host=b", .location = "a"
    };
    struct asked asked;
    char *text = join_message_ask(&self, AGREED_SYSTEM, 11, false, NULL);
    char *key = strstr(text, "format_max");

    begin_leader();
    CU_ASSERT_FATAL(key && leader.manager->cluster.format > 1);
    key[0] = '_';
    send_text(text, &asked);
    RUN_UNTIL(asked.calls == 1);
    CU_ASSERT(strstr(asked.error, "older raftmgr") && proposed_count == 0);
    key[0] = 'f';
    send_text(text, &asked);
    free(text);
    RUN_UNTIL(proposed_count == 1);
    end_leader();
}

static void a_member_that_may_not_admit_gives_the_reason(void)
{
    struct asked asked;

    begin_leader();
    leader.identity.begun = false;
    ask_as(B, 11, false, &asked);
    RUN_UNTIL(asked.calls == 1);
    CU_ASSERT_PTR_NOT_NULL(strstr(asked.error, "state directory"));
    leader.manager->lead.raft.leader = false;
    ask_as(B, 11, false, &asked);
    RUN_UNTIL(asked.calls == 1);
    CU_ASSERT_STRING_EQUAL(asked.leader, "10.0.0.1:7654");
    leader.manager->lead.raft.leader_id = 0;
    ask_as(B, 11, false, &asked);
    RUN_UNTIL(asked.calls == 1);
    CU_ASSERT_PTR_NOT_NULL(strstr(asked.error, "no Raft leader at the moment"));
    leader.admission.ending = true;
    ask_as(B, 11, false, &asked);
    RUN_UNTIL(asked.calls == 1);
    CU_ASSERT_PTR_NOT_NULL(strstr(asked.error, "shutting down"));
    leader.admission.ending = false;
    leader.manager->cluster = (struct cluster){ 0 };
    ask_as(B, 11, false, &asked);
    RUN_UNTIL(asked.calls == 1);
    CU_ASSERT_PTR_NOT_NULL(strstr(asked.error, "not a member of a cluster itself"));
    CU_ASSERT_EQUAL(proposed_count, 0);
    end_leader();
}

static void nonsense_is_refused(void)
{
    static const char *const texts[] = {
        "",
        "nonsense",
        "[]",
        "{}",
        "{\"request\":1}",
        "{\"request\":\"join\"}",
        "{\"request\":\"join\",\"node_id\":4294967298,\"name\":\"n\",\"address\":\"a:1\",\"conninfo\":\"\","
        "\"location\":\"\",\"priority\":1,\"replication_user\":\"\",\"config_file\":\"\",\"system\":\"5151\"}",
        "{\"request\":\"join\",\"node_id\":2,\"name\":\"n\",\"address\":\"a:1\",\"conninfo\":\"\","
        "\"location\":\"\",\"priority\":-1,\"replication_user\":\"\",\"config_file\":\"\",\"system\":\"5151\"}",
    };
    struct asked asked;

    begin_leader();
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        send_text(texts[i], &asked);
        RUN_UNTIL(asked.calls == 1);
        CU_ASSERT_PTR_NOT_NULL(strstr(asked.error, "cannot be read"));
    }
    CU_ASSERT_EQUAL(proposed_count, 0);
    end_leader();
}

static void the_end_of_the_daemon_answers_all(void)
{
    struct asked first, second;

    begin_leader();
    ask_as(B, 11, false, &first);
    ask_as(C, 12, false, &second);
    RUN_UNTIL(proposed_count == 2);
    admission_end(&leader.admission);
    RUN_UNTIL(first.calls == 1 && second.calls == 1);
    CU_ASSERT_PTR_NOT_NULL(strstr(first.error, "shutting down"));
    CU_ASSERT_PTR_NOT_NULL(strstr(second.error, "shutting down"));
    end_leader();
}

/* -- a daemon that wants in --------------------------------------------------------------------------------------- */

static struct daemon host;
static struct manager host_manager;
static bool host_closed;

#define RUN_BOTH_UNTIL(condition)                                                                                      \
    do {                                                                                                               \
        bool held_;                                                                                                    \
        const int64_t give_up_at_ = clock_boot_us() + DEADLINE_MS * 1000;                                              \
        while (!(held_ = (condition)) && clock_boot_us() < give_up_at_) {                                              \
            (void)uv_run(&loop, UV_RUN_NOWAIT);                                                                        \
            (void)uv_run(&host.loop, UV_RUN_NOWAIT);                                                                   \
        }                                                                                                              \
        CU_ASSERT(held_);                                                                                              \
    } while (0)

static void host_begin(const char *members)
{
    const struct net_callbacks callbacks = live_net_callbacks(&host);
    struct err err = { 0 };
    char secret[512];

    trust_witness();
    memset(&host, 0, sizeof host);
    host.manager = memset(&host_manager, 0, sizeof host_manager);
    daemon_connect(&host);
    settings_init(&host.settings);
    host.settings.node_id = W;
    host.settings.node_kind = NODE_WITNESS;
    host.settings.priority = 100;
    (void)text_copy(host.settings.node_name, sizeof host.settings.node_name, "node9");
    (void)text_copy(host.settings.peer_advertise, sizeof host.settings.peer_advertise, "10.0.0.9:7654");
    (void)text_copy(host.settings.location, sizeof host.settings.location, "here");
    (void)text_copy(host.settings.join, sizeof host.settings.join, members);
    CU_ASSERT_EQUAL_FATAL(uv_loop_init(&host.loop), 0);
    const struct net_config net = { .listen = "127.0.0.1:0",
                                    .secret_file = make_secret(secret, sizeof secret, "secret") };
    CU_ASSERT_EQUAL_FATAL(net_open(&host.net, &host.loop, &net, &callbacks, &err), 0);
    give_key(host.net);
    log_set_level(LOG_ERROR);
    join_start(&host.join, false);
}

static void host_gone(void *ctx)
{
    (void)ctx;
    host_closed = true;
}

static void host_end(void)
{
    host.closing = true;
    join_stop(&host.join);
    host_closed = false;
    net_close(host.net, host_gone, NULL);
    RUN_BOTH_UNTIL(host_closed);
    (void)uv_run(&host.loop, UV_RUN_DEFAULT);
    CU_ASSERT_EQUAL(uv_loop_close(&host.loop), 0);
    log_set_level(LOG_INFO);
}

/* Sends requests until it is admitted, and ends while the answer is still missing. */
static void a_daemon_asks_for_itself(void)
{
    char address[NET_ADDRESS_MAX];

    begin_leader();
    net_listen_address(leader.net, address, sizeof address);
    host_begin(address);
    RUN_BOTH_UNTIL(proposed_count == 2);
    const struct command_join *join = &proposed[0].join;
    CU_ASSERT(proposed[0].kind == COMMAND_JOIN && !join->force);
    CU_ASSERT(join->node_id == W && join->kind == NODE_WITNESS && join->profile.priority == 0);
    CU_ASSERT_STRING_EQUAL(join->name, "node9");
    CU_ASSERT_STRING_EQUAL(join->profile.address, "10.0.0.9:7654");
    CU_ASSERT_STRING_EQUAL(join->profile.location, "here");
    CU_ASSERT_NOT_EQUAL(leader.admission.applicants[0].asker, 0);
    CU_ASSERT_STRING_EQUAL(host.join.problem, "");
    host_end();
    end_leader();
}

/* A member's answer is more useful than a failed connection to another member, and stays. */
static void a_members_answer_outranks_a_failed_connection(void)
{
    char address[NET_ADDRESS_MAX];
    char members[2 * NET_ADDRESS_MAX + 32];

    begin_leader();
    leader.identity.begun = false;
    net_listen_address(leader.net, address, sizeof address);
    (void)snprintf(members, sizeof members, "127.0.0.1:1,%s,127.0.0.1:2", address);
    host_begin(members);
    RUN_BOTH_UNTIL(host.join.problem[0] != '\0');
    CU_ASSERT_PTR_NULL(strstr(host.join.problem, "state directory")); /* at once what is known at once */
    RUN_BOTH_UNTIL(strstr(host.join.problem, "state directory"));
    join_start(&host.join, true); /* at the operator's command: a new attempt, with force */
    CU_ASSERT_STRING_EQUAL(host.join.problem, "");
    leader.identity.begun = true;
    RUN_BOTH_UNTIL(strstr(host.join.problem, "last change of the cluster"));
    host_end();
    end_leader();
}

/* Term and vote are left, but the entries that it had confirmed are lost. */
static void a_member_without_its_log_is_refused(void)
{
    uint8_t metadata[32] = { [0] = 1, [8] = 1, [16] = 7, [24] = 2 }; /* format 1, version 1, term 7, vote for 2 */
    char path[PATH_SIZE + 32];
    struct err err = { 0 };

    begin_leader();
    CU_ASSERT_EQUAL_FATAL(uv_loop_init(&leader.loop), 0);
    leader.settings.node_kind = NODE_WITNESS;
    (void)text_copy(leader.settings.peer_advertise, sizeof leader.settings.peer_advertise, "127.0.0.1:1");
    (void)unit_path(leader.settings.state_directory, sizeof leader.settings.state_directory, "emptied");
    CU_ASSERT_EQUAL_FATAL(mkdir(leader.settings.state_directory, 0700), 0);
    (void)snprintf(path, sizeof path, "%s/raft", leader.settings.state_directory);
    CU_ASSERT_EQUAL_FATAL(mkdir(path, 0700), 0);
    (void)snprintf(path, sizeof path, "%s/raft/metadata1", leader.settings.state_directory);
    CU_ASSERT_EQUAL_FATAL(file_replace(path, metadata, sizeof metadata, 0600, &err), 0);
    CU_ASSERT_EQUAL(daemon_become_member(&leader, &err), -(int)ERR_CORRUPT);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "join again"));
    CU_ASSERT_PTR_NULL(leader.consensus);
    CU_ASSERT_EQUAL(uv_loop_close(&leader.loop), 0);
    end_leader();
}

static const struct unit_test tests[] = {
    { "admits once it is committed", admits_once_it_is_committed },
    { "of two daemons with one node id, one gets the raft id", one_raft_id_for_one_of_two },
    { "another leader's JOIN answers no request", another_leaders_join_answers_no_request },
    { "late JOINs do not answer later questions", late_joins_do_not_answer_later_questions },
    { "a lost reply costs a raft id only", a_lost_reply_costs_a_raft_id_only },
    { "a refusal in the log reaches the applicant", a_refusal_in_the_log_reaches_the_applicant },
    { "wiped members need force", wiped_members_need_force },
    { "a program that cannot read the log is refused", a_program_that_cannot_read_the_log_is_refused },
    { "a member that may not admit gives the reason", a_member_that_may_not_admit_gives_the_reason },
    { "nonsense is refused", nonsense_is_refused },
    { "the end of the daemon answers all", the_end_of_the_daemon_answers_all },
    { "a daemon asks for itself", a_daemon_asks_for_itself },
    { "a member's answer outranks a failed connection", a_members_answer_outranks_a_failed_connection },
    { "a member that lost its log is refused", a_member_without_its_log_is_refused },
};
const struct unit_suite suite_join = UNIT_SUITE("join", tests);
