/*
 * command_world.h - a node whose daemon runs an operator's command, for the tests of each such command. The command
 * writes into a file.
 */
#ifndef RAFTMGR_TEST_COMMAND_WORLD_H
#define RAFTMGR_TEST_COMMAND_WORLD_H

#include <unistd.h>
#include <uv.h>

#include "agreed_steps.h"
#include "base/file.h"
#include "base/log.h"
#include "core/settings/settings.h"
#include "daemon/common/crank.h"
#include "member/private.h"

#define WAIT_MS 5000
#define NOW_US 1000000000

static struct world {
    uv_loop_t loop;
    struct settings settings;
    struct manager manager;
    struct crank crank;
} world;
static char output[256];

static void (*world_turn)(void); /* what the daemon does after a turn of the manager */

static inline void turn_for(int ms)
{
    for (; ms > 0; ms--) {
        world_turn();
        (void)uv_run(&world.loop, UV_RUN_NOWAIT);
        (void)usleep(1000);
    }
}

static inline const char *read_output(void)
{
    AUTO(buf) bytes = { 0 };
    char path[256];

    output[0] = '\0';
    if (file_read_text(unit_path(path, sizeof path, "out"), sizeof output, &bytes, NULL) == 0)
        (void)text_copy(output, sizeof output, (const char *)bytes.bytes);
    return output;
}

static inline void expect_output(const char *expected)
{
    for (int waited_ms = 0; waited_ms < WAIT_MS && strcmp(read_output(), expected) != 0; waited_ms++)
        turn_for(1);
    turn_for(20); /* no further run follows */
    CU_ASSERT_STRING_EQUAL(read_output(), expected);
}

/* Lets a setting of CONNINFO_SIZE run this command, and adds its output to the file. */
static inline void set_output_command(char *setting, const char *command)
{
    char path[256];

    (void)snprintf(setting, CONNINFO_SIZE, "%s >>%s", command, unit_path(path, sizeof path, "out"));
}

/* This node is B, a primary as PostgreSQL shows it. The pause stands for a valid lease. */
static inline void world_begin(void (*turn)(void))
{
    char path[256];

    world_turn = turn;
    (void)unlink(unit_path(path, sizeof path, "out"));
    (void)unlink(unit_path(path, sizeof path, "post_promote"));
    memset(&world, 0, sizeof world);
    settings_init(&world.settings);
    (void)text_copy(world.settings.state_directory, PATH_SIZE, unit_path(path, sizeof path, "."));
    (void)text_copy(world.settings.runtime_directory, PATH_SIZE, world.settings.state_directory);
    agreed_four(&world.manager.cluster, 1);
    world.manager.cluster.pause = PAUSE_ON;
    world.manager.node.node_id = B;
    world.manager.node.hello = true;
    world.manager.node.pg.state = PG_PRIMARY;
    world.manager.node.pg.conf_present = true;
    log_set_level(LOG_ERROR);
    CU_ASSERT_EQUAL_FATAL(uv_loop_init(&world.loop), 0);
}

static inline void world_end(void)
{
    (void)uv_run(&world.loop, UV_RUN_DEFAULT);
    CU_ASSERT_EQUAL(uv_loop_close(&world.loop), 0);
    log_set_level(LOG_INFO);
}

#endif
