/*
 * test_http_keeper.c - the HTTP server opens as soon as its address can be used, and the status says why it cannot. At
 * a boot, the host may get the address after raftmgrd has started.
 */
#include "daemon/keepers/http_keeper.h"

#include <unistd.h>
#include <uv.h>

#include "base/blocking.h"
#include "base/log.h"
#include "net/address.h"
#include "status_world.h"

#define SECOND INT64_C(1000000)

static struct world world;

static void get_facts(void *ctx, int64_t now_us, struct status_facts *ret_facts)
{
    (void)ctx;
    *ret_facts = world.facts;
    ret_facts->now_us = now_us;
}

static void wake(void *ctx)
{
    (void)ctx;
}

static void opens_when_the_port_is_free(void)
{
    struct control control = { .settings = &world.settings, .facts = get_facts, .wake = wake };
    struct http_keeper keeper = { .control = &control, .manager = &world.manager };
    struct sockaddr_storage socket;
    socklen_t length = sizeof socket;
    uv_loop_t loop;

    world_make(&world);
    CU_ASSERT_FATAL(uv_loop_init(&loop) == 0);
    keeper.loop = &loop;
    log_set_level(LOG_ERROR);
    int other = address_listen("127.0.0.1:0", 1, NULL);
    CU_ASSERT_FATAL(other >= 0 && getsockname(other, (struct sockaddr *)&socket, &length) == 0);
    address_text((struct sockaddr *)&socket, length, world.settings.http_listen, sizeof world.settings.http_listen);
    http_keeper_turn(&keeper, WORLD_NOW_US);
    CU_ASSERT_PTR_NULL(keeper.server);
    CU_ASSERT_PTR_NOT_NULL(strstr(world.manager.problems[SOURCE_HTTP], "in use"));
    (void)close(other);
    http_keeper_turn(&keeper, WORLD_NOW_US + SECOND);
    CU_ASSERT_PTR_NULL(keeper.server);
    http_keeper_turn(&keeper, WORLD_NOW_US + 5 * SECOND);
    CU_ASSERT_PTR_NOT_NULL(keeper.server);
    CU_ASSERT_STRING_EQUAL(world.manager.problems[SOURCE_HTTP], "");
    /* After a change of the address it tries again soon, because a child may have held the port for a moment. */
    other = address_listen("127.0.0.1:0", 1, NULL);
    CU_ASSERT_FATAL(other >= 0 && getsockname(other, (struct sockaddr *)&socket, &length) == 0);
    address_text((struct sockaddr *)&socket, length, world.settings.http_listen, sizeof world.settings.http_listen);
    const int64_t again_us = http_keeper_turn(&keeper, WORLD_NOW_US + 10 * SECOND);
    CU_ASSERT(!keeper.server && again_us < WORLD_NOW_US + 10 * SECOND + SECOND / 10);
    (void)close(other);
    CU_ASSERT(http_keeper_turn(&keeper, again_us) == INT64_MAX && keeper.server);
    http_keeper_close(&keeper);
    http_keeper_turn(&keeper, WORLD_NOW_US + 60 * SECOND);
    CU_ASSERT_PTR_NULL(keeper.server);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    CU_ASSERT_EQUAL(uv_loop_close(&loop), 0);
}

static void count_marks(void *marks, bool begins)
{
    *(int *)marks += begins;
}

static void the_lookup_is_a_blocking_call(void)
{
    int marks = 0;

    blocking_set_watcher(count_marks, &marks);
    const int fd = address_listen("127.0.0.1:0", 1, NULL);
    blocking_set_watcher(NULL, NULL);
    CU_ASSERT(fd >= 0 && marks == 1);
    (void)close(fd);
}

static const struct unit_test tests[] = {
    { "the server opens when its port is free", opens_when_the_port_is_free },
    { "the lookup of its address is a blocking call, and so no hang", the_lookup_is_a_blocking_call },
};

const struct unit_suite suite_http_keeper = UNIT_SUITE("http_keeper", tests);
