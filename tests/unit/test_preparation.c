/*
 * test_preparation.c - before a switchover stops the server, pre_demote runs once. Its failure refuses the switchover
 * only if the operator wants that.
 */
#include "daemon/hooks/preparation.h"

#include "command_world.h"

static struct preparation *preparation;

static void take_turn(void)
{
    (void)preparation_turn(preparation, (struct client_holders){ 0 }, NOW_US);
}

/* B is the primary, and a switchover to C is about to stop its server. */
static void begin(const char *command, enum pre_demote_failure failure)
{
    struct cluster *cluster = &world.manager.cluster;

    world_begin(take_turn);
    set_output_command(world.settings.pre_demote, command);
    world.settings.pre_demote_failure = failure;
    cluster->primary.node_id = B;
    cluster->operation = (struct operation){
        .kind = OPERATION_SWITCHOVER, .from = B, .to = C, .at = cluster->version, .timeout_ms = 40000
    };
    preparation = preparation_new(&world.loop, &world.settings, &world.manager, &world.crank);
    world.manager.node_plan.prepare_stop = true;
}

static bool is_prepared(void)
{
    return world.manager.node.prepared_for == world.manager.cluster.operation.at;
}

static void wait_prepared(void)
{
    for (int waited_ms = 0; waited_ms < WAIT_MS && !is_prepared(); waited_ms++)
        turn_for(1);
    CU_ASSERT(is_prepared());
}

static void end(void)
{
    preparation_close(preparation);
    world_end();
}

static void the_stop_waits_for_the_command(void)
{
    begin("sleep 0.2; echo $RAFTMGR_NAME $RAFTMGR_NEW_NAME", PRE_DEMOTE_REFUSE);
    turn_for(50);
    CU_ASSERT_FALSE(is_prepared());
    wait_prepared();
    CU_ASSERT_EQUAL(world.manager.node.refused_for, 0);
    expect_output("node2 node3\n");
    end();
}

static void a_failure_may_refuse_the_switchover(void)
{
    begin("exit 3;", PRE_DEMOTE_IGNORE);
    wait_prepared();
    CU_ASSERT_EQUAL(world.manager.node.refused_for, 0);
    end();
    begin("exit 3;", PRE_DEMOTE_REFUSE);
    wait_prepared();
    CU_ASSERT_EQUAL(world.manager.node.refused_for, world.manager.cluster.operation.at);
    CU_ASSERT_STRING_EQUAL(world.manager.node.refusal, "the command pre_demote ended with status 3");
    end();
}

static void a_command_that_hangs_is_killed(void)
{
    begin("sleep 60", PRE_DEMOTE_REFUSE);
    world.manager.cluster.operation.timeout_ms = 4000;
    wait_prepared();
    CU_ASSERT_STRING_EQUAL(world.manager.node.refusal, "the command pre_demote was killed after 1 s");
    end();
}

static const struct unit_test tests[] = {
    { "the stop waits for pre_demote", the_stop_waits_for_the_command },
    { "a failure refuses the switchover if the operator wants that", a_failure_may_refuse_the_switchover },
    { "a command that hangs is killed", a_command_that_hangs_is_killed },
};
const struct unit_suite suite_preparation = UNIT_SUITE("preparation", tests);
