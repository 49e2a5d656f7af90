/*
 * test_manager_trust.c - which senders a daemon believes. The attacker has the cluster's secret and is not a member, or
 * uses another member's name.
 */
#include "agreed_epoch.h"
#include "status_world.h"

struct heard_here {
    uint32_t proposals;
    int64_t wall_us; /* of the last one */
    uint32_t refusals, forgeries;
    struct lease_reply reply;
};

static void note_reply(void *ctx, uint64_t raft_id, const struct message *message)
{
    struct heard_here *here = ctx;

    (void)raft_id;
    if (message->kind == MESSAGE_LEASE_REPLY)
        here->reply = message->reply;
}

static void count_proposal(void *ctx, const uint8_t *bytes, size_t length, uint64_t ticket)
{
    struct heard_here *here = ctx;
    struct command command;

    (void)ticket;
    if (command_decode(bytes, length, &command, NULL) == 0)
        here->wall_us = command.wall_us;
    here->proposals++;
}

static void count_refusal(void *ctx, enum event event, const char *text)
{
    struct heard_here *here = ctx;

    (void)text;
    here->refusals += event == EVENT_PROPOSAL_REFUSED;
    here->forgeries += event == EVENT_PEER_REFUSED;
}

static int64_t wall_clock(void *ctx)
{
    (void)ctx;
    return 0;
}

static uint64_t raft_id_of(const struct world *world, int32_t node_id)
{
    return cluster_member(&world->manager.cluster, node_id)->raft_id;
}

static void make_world(struct world *world, struct heard_here *here)
{
    *here = (struct heard_here){ 0 };
    world_make(world);
    world->manager.ports = (struct ports){
        .ctx = here, .send = note_reply, .propose = count_proposal, .event = count_refusal, .wall_us = wall_clock
    };
}

static void receive_message(struct world *world, uint64_t from_raft_id, const struct message *message)
{
    manager_message(&world->manager, from_raft_id, message, WORLD_NOW_US);
}

/* A primary that can reach only the attacker must lose its lease, whatever grants the attacker sends. */
static void a_grant_counts_for_its_sender(void)
{
    static struct world world;
    struct heard_here here;
    struct manager *manager = &world.manager;
    struct lease_ask ask;

    make_world(&world, &here);
    manager->node.node_id = A;
    manager->node.raft_id = raft_id_of(&world, A);
    lease_renew(&manager->node.lease, &manager->cluster, A, manager->node.start_no, true, WORLD_NOW_US, &ask);
    struct message grant = { .kind = MESSAGE_LEASE_REPLY,
                             .reply = { .start_no = ask.start_no, .round = ask.round, .granted = true } };
    for (int32_t node_id = A; node_id <= C; node_id++) {
        grant.reply.node_id = node_id;
        receive_message(&world, 99, &grant);
        receive_message(&world, raft_id_of(&world, W), &grant);
    }
    CU_ASSERT_EQUAL(manager->node.lease.grant_count, 0);
    CU_ASSERT_EQUAL(here.forgeries, 1);
    CU_ASSERT_FALSE(lease_valid(&manager->node.lease, &manager->cluster, WORLD_NOW_US));
    for (int32_t node_id = A; node_id <= C; node_id++) {
        grant.reply.node_id = node_id;
        receive_message(&world, raft_id_of(&world, node_id), &grant);
    }
    CU_ASSERT(lease_valid(&manager->node.lease, &manager->cluster, WORLD_NOW_US));
}

/* Otherwise the attacker could keep the old primary's lease in the voters' memory, and delay a failover for ever. */
static void only_the_holder_asks_for_a_lease(void)
{
    static struct world world;
    struct heard_here here;
    struct message ask = { .kind = MESSAGE_LEASE_ASK };

    make_world(&world, &here);
    ask.ask = (struct lease_ask){
        .token = world.manager.cluster.token, .node_id = A, .start_no = 1, .round = 1, .length_us = 1000000
    };
    receive_message(&world, 99, &ask);
    receive_message(&world, raft_id_of(&world, B), &ask);
    CU_ASSERT(here.reply.round == 0 && world.manager.voter.granted_until_us == 0);
    receive_message(&world, raft_id_of(&world, A), &ask);
    CU_ASSERT(here.reply.granted && world.manager.voter.granted_until_us > WORLD_NOW_US);
}

static void a_report_is_about_its_sender(void)
{
    static struct world world;
    struct heard_here here;
    struct message message = { .kind = MESSAGE_REPORT };

    make_world(&world, &here);
    memset(world.manager.peers, 0, sizeof world.manager.peers);
    message.report = world_report(&world.manager.cluster, A);
    receive_message(&world, 99, &message);
    message.report.raft_id = raft_id_of(&world, B);
    receive_message(&world, raft_id_of(&world, B), &message);
    message.report.raft_id = 99;
    receive_message(&world, 99, &message);
    for (uint32_t i = 0; i < MEMBERS_MAX; i++)
        CU_ASSERT_EQUAL(world.manager.peers[i].at_us, 0);
    message.report.raft_id = raft_id_of(&world, A);
    receive_message(&world, raft_id_of(&world, A), &message);
    CU_ASSERT(world.manager.peers[0].at_us != 0);
}

static void forward_command(struct world *world, uint64_t from_raft_id, const struct command *command)
{
    struct message message = { .kind = MESSAGE_FORWARD };
    AUTO(buf) bytes = { .max = COMMAND_BYTES_MAX };

    command_encode(command, &bytes);
    message.forward = (struct borrowed){ bytes.bytes, bytes.length };
    receive_message(world, from_raft_id, &message);
}

static void the_leader_checks_each_proposal(void)
{
    static struct world world;
    struct heard_here here;

    make_world(&world, &here);
    world.manager.lead.raft.leader = true;
    struct command hello = agreed_hello(&world.manager.cluster, A, 2);
    forward_command(&world, 99, &hello);
    forward_command(&world, raft_id_of(&world, B), &hello);
    struct command policy = agreed_by(&world.manager.cluster, B, COMMAND_POLICY);
    forward_command(&world, raft_id_of(&world, B), &policy); /* every setting is 0 */
    receive_message(&world, raft_id_of(&world, B),
                    &(struct message){ .kind = MESSAGE_FORWARD, .forward = { (char[100]){ 0 }, 100 } });
    CU_ASSERT_EQUAL(here.proposals, 0);
    CU_ASSERT_EQUAL(here.refusals, 1); /* one line a second, however many are sent */
    forward_command(&world, raft_id_of(&world, A), &hello);
    CU_ASSERT_EQUAL(here.proposals, 1);
    struct command anew = agreed_begin_anew(&world.manager.cluster, A, epoch_next(0, 1));
    forward_command(&world, raft_id_of(&world, A), &anew); /* it would remove all other members */
    CU_ASSERT_EQUAL(here.proposals, 1);

    /* Its own commands are no exception. */
    CU_ASSERT_EQUAL(manager_submit(&world.manager, &anew, WORLD_NOW_US, NULL), -(int)ERR_REFUSED);
    CU_ASSERT_EQUAL(manager_submit(&world.manager, &policy, WORLD_NOW_US, NULL), -(int)ERR_REFUSED);
    CU_ASSERT_EQUAL(here.proposals, 1);
}

/* What the leader decides is not taken from others. An operator's wish is, on any host. */
static void a_member_forwards_only_what_is_its_own(void)
{
    static const struct {
        int32_t sender;
        enum command_kind kind;
        bool taken;
    } rows[] = {
        { B, COMMAND_FENCE, false },      { B, COMMAND_ELECT, false },   { B, COMMAND_VOTER, false },
        { B, COMMAND_ADD, false },        { B, COMMAND_END, false },     { B, COMMAND_RESTART, false },
        { B, COMMAND_CONNECTION, false }, { B, COMMAND_REGISTER, true }, { B, COMMAND_RESERVE, true },
        { W, COMMAND_FENCE, false },      { W, COMMAND_RESERVE, false }, { W, COMMAND_LEASE_MAX, false },
        { W, COMMAND_REGISTER, false },   { W, COMMAND_HELLO, true },    { W, COMMAND_PAUSE, true },
    };
    static struct world world;
    struct heard_here here;

    make_world(&world, &here);
    world.manager.lead.raft.leader = true;
    world.manager.node.raft_id = raft_id_of(&world, C);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct command command = agreed_by(&world.manager.cluster, rows[i].sender, rows[i].kind);
        if (command.kind == COMMAND_REGISTER)
            command.registration.node_id = B;
        here.proposals = 0;
        forward_command(&world, raft_id_of(&world, rows[i].sender), &command);
        CU_ASSERT_EQUAL(here.proposals, rows[i].taken);
    }
}

static struct admit_answer call_from(const struct manager *manager, uint64_t raft_id, int64_t now_us)
{
    const struct admit_call call = { .self = { .cluster_id = 1 }, .caller = { 1, 0, raft_id }, .stream = true };

    return manager_admit(manager, &call, now_us);
}

static bool admits_stream(const struct manager *manager, uint64_t raft_id, int64_t now_us)
{
    return call_from(manager, raft_id, now_us).verdict == ADMIT_WELCOME;
}

static bool expels(const struct manager *manager, uint64_t raft_id)
{
    return call_from(manager, raft_id, WORLD_NOW_US).expelled;
}

/*
 * A lagging member does not know the members that were admitted since. One of them may be the leader, and the only
 * source of the log.
 */
static void a_raft_stream_is_for_members(void)
{
    static struct world world;
    struct heard_here here;
    struct manager *manager = &world.manager;
    uint64_t newer;

    make_world(&world, &here);
    newer = manager->cluster.raft_id_last + 1;
    CU_ASSERT(admits_stream(manager, raft_id_of(&world, B), WORLD_NOW_US));
    manager->cluster.members[3].raft_id = newer - 1;
    manager->cluster.members[2].raft_id = 0; /* C was admitted anew elsewhere, or is gone */
    CU_ASSERT_FALSE(admits_stream(manager, 3, WORLD_NOW_US));

    /* No leader is known, so the new member may be the leader. */
    CU_ASSERT(admits_stream(manager, newer, WORLD_NOW_US));
    manager->peers[1].report.leads = true;
    manager->peers[1].at_us = WORLD_NOW_US;
    CU_ASSERT_FALSE(admits_stream(manager, newer, WORLD_NOW_US));
    CU_ASSERT_FALSE(admits_stream(manager, 99, WORLD_NOW_US));
    /* The log names it already, though the admission is not applied yet. */
    manager->lead.raft.servers[manager->lead.raft.server_count++].raft_id = newer;
    CU_ASSERT(admits_stream(manager, newer, WORLD_NOW_US));
    manager->lead.raft.server_count--;
    /* The leader fell silent. */
    CU_ASSERT(admits_stream(manager, newer, WORLD_NOW_US + 60000000));
    /* A leader has applied every admission. */
    manager->lead.raft.leader = true;
    CU_ASSERT_FALSE(admits_stream(manager, newer, WORLD_NOW_US + 60000000));

    /* A daemon that was just admitted does not know any member. */
    manager->cluster = (struct cluster){ 0 };
    CU_ASSERT(admits_stream(manager, 1, WORLD_NOW_US));
}

/* A removed daemon ends its part in Raft when it is told. So it is told only when no majority needs it (R42). */
static void a_removed_member_is_told_in_time(void)
{
    static struct world world;
    struct heard_here here;
    struct manager *manager = &world.manager;
    struct raft_status *raft = &manager->lead.raft;

    make_world(&world, &here);
    uint64_t gone = raft_id_of(&world, C);
    CU_ASSERT_FALSE(expels(manager, gone));
    manager->cluster.members[2].raft_id = ++manager->cluster.raft_id_last;
    raft->servers[0].raft_id = gone;
    raft->server_count = 1;
    CU_ASSERT_FALSE(expels(manager, gone));
    raft->server_count = 0;
    CU_ASSERT_TRUE(expels(manager, gone));
    CU_ASSERT_FALSE(expels(manager, manager->cluster.raft_id_last + 1)); /* it may just have been admitted */
    manager->cluster = (struct cluster){ 0 };
    CU_ASSERT_FALSE(expels(manager, gone));
}

static void an_untrusted_witness_sets_neither_time_nor_pace(void)
{
    static struct world world;
    static struct message message = { .kind = MESSAGE_FORWARD };
    struct cluster *cluster = &world.manager.cluster;
    struct heard_here here;
    AUTO(buf) bytes = { .max = COMMAND_BYTES_MAX };

    make_world(&world, &here);
    world.manager.lead.raft.leader = true;
    cluster->members[cluster_member(cluster, W) - cluster->members].keys.untrusted = true;
    struct command hello = agreed_hello(cluster, W, 2);
    hello.wall_us = INT64_MAX;
    command_encode(&hello, &bytes);
    message.forward = (struct borrowed){ bytes.bytes, bytes.length };
    for (int i = 0; i < 100; i++)
        receive_message(&world, raft_id_of(&world, W), &message);
    CU_ASSERT(here.proposals == 20 && here.wall_us == 0);
}

static const struct unit_test tests[] = {
    { "an untrusted witness sets neither time nor pace", an_untrusted_witness_sets_neither_time_nor_pace },
    { "a removed member is told when Raft does not need it", a_removed_member_is_told_in_time },
    { "a grant counts for its sender alone", a_grant_counts_for_its_sender },
    { "only the holder asks for a lease", only_the_holder_asks_for_a_lease },
    { "a report is about its sender", a_report_is_about_its_sender },
    { "the leader checks each proposal", the_leader_checks_each_proposal },
    { "a member forwards only what is its own", a_member_forwards_only_what_is_its_own },
    { "a Raft stream is for members, and for a leader that a lagging member does not know",
      a_raft_stream_is_for_members },
};
const struct unit_suite suite_manager_trust = UNIT_SUITE("manager_trust", tests);
