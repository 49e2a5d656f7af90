/*
 * test_post_promote.c - the command post_promote runs on the new primary once for each promotion, again if the daemon
 * died before its end, and never on a node that is not the primary.
 */
#include "daemon/hooks/post_promote.h"

#include "command_world.h"

static struct post_promote *hook;

static void take_turn(void)
{
    post_promote_turn(hook, NOW_US);
}

/* This node becomes the active primary, in the place of C. The pause stands for a valid lease. */
static void promote(uint64_t token)
{
    struct cluster *cluster = &world.manager.cluster;
    struct record *record = &cluster->records[cluster->record_count++ % RECORDS_MAX];

    cluster->token = (struct token){ token };
    cluster->primary =
        (struct primary){ .node_id = B, .phase = PRIMARY_ACTIVE, .token = { token }, .position = { 77 } };
    *record = (struct record){ .node_id = B, .token = { token }, .kind = RECORD_FAILOVER_PROMOTE, .former_primary = 3 };
    (void)text_copy(record->text, sizeof record->text, "node \"node2\" (ID: 2) promoted; old primary \"n\" (ID: 3)");
}

static void open_hook(void)
{
    hook = post_promote_new(&world.loop, &world.settings, &world.manager, &world.crank);
}

static void close_hook(void)
{
    post_promote_close(hook);
    (void)uv_run(&world.loop, UV_RUN_DEFAULT);
}

static void set_command(const char *command)
{
    set_output_command(world.settings.post_promote, command);
}

static void begin(void)
{
    world_begin(take_turn);
    open_hook();
}

static void end(void)
{
    close_hook();
    world_end();
}

static void once_for_each_promotion(void)
{
    begin();
    set_command("echo $RAFTMGR_TOKEN $RAFTMGR_NODE_ID \"$RAFTMGR_OLD_NAME\"");
    turn_for(20);
    CU_ASSERT_STRING_EQUAL(read_output(), ""); /* another node is the primary */
    promote(5);
    expect_output("5 2 node3\n");
    close_hook(); /* a new daemon finds that the command has run */
    open_hook();
    expect_output("5 2 node3\n");
    promote(6);
    expect_output("5 2 node3\n6 2 node3\n");

    world.settings.post_promote[0] = '\0';
    promote(7);
    turn_for(50);
    set_command("echo late");
    expect_output("5 2 node3\n6 2 node3\n"); /* it is not for promotions from before it was set */
    end();
}

static void again_after_failure(void)
{
    begin();
    (void)snprintf(world.settings.post_promote, sizeof world.settings.post_promote, "exit 3");
    promote(5);
    for (int waited_ms = 0; waited_ms < WAIT_MS && !world.manager.problems[SOURCE_POST_PROMOTE][0]; waited_ms++)
        turn_for(1);
    CU_ASSERT_PTR_NOT_NULL(strstr(world.manager.problems[SOURCE_POST_PROMOTE], "ended with status 3"));
    set_command("echo repaired");
    turn_for(50);
    CU_ASSERT_STRING_EQUAL(read_output(), "");
    post_promote_repeat(hook);
    expect_output("repaired\n");
    CU_ASSERT_STRING_EQUAL(world.manager.problems[SOURCE_POST_PROMOTE], "");
    post_promote_repeat(hook);
    expect_output("repaired\n");
    end();
}

/* A node that is cut off does not learn that another one was promoted, and must not lead the clients back to itself. */
static void killed_without_lease(void)
{
    begin();
    set_command("sleep 1; echo wrong");
    promote(5);
    turn_for(50);
    world.manager.cluster.pause = PAUSE_OFF; /* now the lease counts, and there is none */
    turn_for(1200);
    CU_ASSERT_STRING_EQUAL(read_output(), "");
    CU_ASSERT_STRING_EQUAL(world.manager.problems[SOURCE_POST_PROMOTE], "");
    set_command("echo again");
    world.manager.cluster.pause = PAUSE_ON;
    expect_output("again\n");
    end();
}

/* A restarted daemon repeats the command. The old one must not go on beside it. */
static void ended_by_next_daemon(void)
{
    begin();
    set_command("sleep 1; echo old");
    promote(5);
    turn_for(50);
    close_hook();
    set_command("echo new");
    open_hook();
    expect_output("new\n");
    turn_for(1200);
    CU_ASSERT_STRING_EQUAL(read_output(), "new\n");
    end();
}

/* A tunnel or a pooler, for example. Clients need it, and the command does not run again. */
static void background_programs_go_on(void)
{
    begin();
    set_command("{ (sleep 1; echo served) & echo started; }");
    promote(5);
    turn_for(50);
    close_hook();
    open_hook();
    expect_output("started\nserved\n");
    end();
}

/* The same where the node does learn of it. */
static void killed_when_replaced(void)
{
    begin();
    set_command("sleep 1; echo wrong");
    promote(5);
    turn_for(50);
    world.manager.cluster.primary.node_id = C;
    world.manager.cluster.primary.token.no = 6;
    turn_for(1200);
    CU_ASSERT_STRING_EQUAL(read_output(), "");
    CU_ASSERT_STRING_EQUAL(world.manager.problems[SOURCE_POST_PROMOTE], "");
    end();
}

static const struct unit_test tests[] = {
    { "it runs once for each promotion, and a restarted daemon knows it", once_for_each_promotion },
    { "a failure is a problem of the node, and a reload runs it again", again_after_failure },
    { "it is killed when the lease is lost, and runs again with a new one", killed_without_lease },
    { "a command that outlived its daemon is ended", ended_by_next_daemon },
    { "programs that it leaves in the background go on", background_programs_go_on },
    { "it is killed when another node becomes primary", killed_when_replaced },
};
const struct unit_suite suite_post_promote = UNIT_SUITE("post_promote", tests);
