/* test_manager_anew.c - a node goes on alone, and only then applies the COMMIT of an upgrade that its log ends with. */
#include "core/epoch.h"
#include "status_world.h"

static void take_proposal(void *ctx, const uint8_t *bytes, size_t length, uint64_t ticket)
{
    (void)ticket;
    CU_ASSERT_EQUAL(command_decode(bytes, length, ctx, NULL), 0);
}

static void ignore_message(void *ctx, uint64_t raft_id, const struct message *message)
{
    (void)ctx, (void)raft_id, (void)message;
}

static void ignore_event(void *ctx, enum event event, const char *text)
{
    (void)ctx, (void)event, (void)text;
}

static int64_t no_time(void *ctx)
{
    (void)ctx;
    return 0;
}

static void it_begins_anew_with_its_candidate(void)
{
    static struct world world;
    static struct command proposed;
    struct manager *manager = &world.manager;
    struct member *self = &manager->cluster.members[1];

    world_make(&world);
    manager->ports = (struct ports){
        .ctx = &proposed, .send = ignore_message, .propose = take_proposal, .event = ignore_event, .wall_us = no_time
    };
    manager->config.epoch = epoch_next(manager->cluster.epoch, 7);
    manager->node.hello = manager->lead.hello = false;
    manager->node.node_id = manager->lead.node_id = self->node_id;
    manager->node.raft_id = manager->lead.raft_id = self->raft_id;
    manager->lead.raft =
        (struct raft_status){ .leader = true, .server_count = 1, .servers = { { self->raft_id, RAFT_ROLE_VOTER, 0 } } };
    manager->node.directory = self->directory;
    manager->node.pg = (struct pg_status){ .state = PG_STOPPED, .system_identifier = 4 };
    manager->cluster.system_identifier = 5;
    self->part.data = DATA_TO_SWITCH;
    self->directory.no += 100;
    (void)manager_turn(manager, WORLD_NOW_US);
    CU_ASSERT_EQUAL(proposed.kind, COMMAND_BEGIN_ANEW);
    CU_ASSERT(directory_is(proposed.begin_anew.directory, self->directory));
}

static const struct unit_test tests[] = {
    { "it begins anew with its candidate", it_begins_anew_with_its_candidate },
};

const struct unit_suite suite_manager_anew = UNIT_SUITE("manager_anew", tests);
