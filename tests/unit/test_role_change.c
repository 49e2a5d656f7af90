/* test_role_change.c - on_role_change runs for each change of the role, and a late command never has the last word. */
#include "daemon/hooks/role_change.h"

#include "command_world.h"

static struct role_change *hook;

static void take_turn(void)
{
    role_change_turn(hook, NOW_US);
}

static void begin(const char *command)
{
    world_begin(take_turn);
    set_output_command(world.settings.on_role_change, command);
    hook = role_change_new(&world.loop, &world.settings, &world.manager, &world.crank);
}

static void end(void)
{
    role_change_close(hook);
    world_end();
}

static void once_for_each_role(void)
{
    begin("echo $RAFTMGR_ROLE $RAFTMGR_NAME");
    expect_output("standby node2\n");
    world.manager.cluster.primary.node_id = B;
    expect_output("standby node2\nprimary node2\n");
    world.manager.cluster.pause = PAUSE_OFF;
    expect_output("standby node2\nprimary node2\n"); /* no lease, but the server still accepts writes */
    world.manager.node.pg.state = PG_STOPPED;
    expect_output("standby node2\nprimary node2\nstandby node2\n");
    end();
}

/* Its guard has stopped the server, and a standby has taken over. A majority may be out of reach for long. */
static void a_restarted_daemon_needs_no_majority(void)
{
    static struct cluster logged;

    begin("echo $RAFTMGR_ROLE $RAFTMGR_NAME");
    world.manager.cluster.primary.node_id = B;
    logged = world.manager.cluster;
    world.manager.config.logged = &logged;
    memset(&world.manager.cluster, 0, sizeof world.manager.cluster);
    world.manager.node.hello = false;
    expect_output(""); /* the server runs, and may still be the primary */
    world.manager.node.pg.state = PG_STOPPED;
    expect_output("standby node2\n");
    end();
}

static void a_late_command_is_killed(void)
{
    begin("test $RAFTMGR_ROLE = primary || sleep 1; echo $RAFTMGR_ROLE");
    turn_for(50);
    world.manager.cluster.primary.node_id = B;
    expect_output("primary\n");
    turn_for(1200);
    CU_ASSERT_STRING_EQUAL(read_output(), "primary\n");
    CU_ASSERT_STRING_EQUAL(world.manager.problems[SOURCE_ROLE_CHANGE], "");
    end();
}

static void a_reload_repeats_a_failure(void)
{
    begin("exit 3;");
    for (int waited_ms = 0; waited_ms < WAIT_MS && !world.manager.problems[SOURCE_ROLE_CHANGE][0]; waited_ms++)
        turn_for(1);
    CU_ASSERT_PTR_NOT_NULL(strstr(world.manager.problems[SOURCE_ROLE_CHANGE], "ended with status 3"));
    set_output_command(world.settings.on_role_change, "echo repaired");
    role_change_repeat(hook);
    expect_output("repaired\n");
    CU_ASSERT_STRING_EQUAL(world.manager.problems[SOURCE_ROLE_CHANGE], "");
    end();
}

static const struct unit_test tests[] = {
    { "it runs once for each role, and for a primary that was cut off", once_for_each_role },
    { "after a restart with a stopped server, it runs without a majority", a_restarted_daemon_needs_no_majority },
    { "a command for an earlier role is killed", a_late_command_is_killed },
    { "a failure is a problem of the node, and a reload runs it again", a_reload_repeats_a_failure },
};
const struct unit_suite suite_role_change = UNIT_SUITE("role_change", tests);
