/* test_bridge_keeper.c - only an earlier copy holds up the segment of a bridged timeline, and saved WAL does not. */
#include "daemon/keepers/bridge_keeper.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/path.h"
#include "pg/files/saved_wal.h"
#include "pg/files/wal.h"
#include "status_world.h"

#define MINUTE_US INT64_C(60000000)

static struct world world;

static struct path in_data(const char *name)
{
    return path_of("%s/%s", world.settings.data_directory, name);
}

/* Returns the keeper of a primary on timeline 3, whose timeline 2 has no WAL. */
static struct bridge_keeper begin(const char *name)
{
    static const char *const directories[] = { "", "pg_wal", "pg_wal/archive_status", "pg_twophase" };
    static const char history[] = "1\t0/100208\treserved\n\n2\t0/100208\ttwo\n";
    static uint8_t segment[1U << 20];
    struct pg_status *pg = &world.manager.node.pg;

    world_make(&world);
    (void)unit_path(world.settings.data_directory, sizeof world.settings.data_directory, name);
    for (size_t i = 0; i < ARRAY_LEN(directories); i++)
        CU_ASSERT_FATAL(mkdir(in_data(directories[i]).text, 0700) == 0);
    CU_ASSERT(file_replace(in_data("pg_wal/00000003.history").text, history, strlen(history), 0600, NULL) == 0);
    CU_ASSERT(file_replace(in_data("pg_wal/000000030000000000000001").text, segment, sizeof segment, 0600, NULL) == 0);
    pg->state = PG_PRIMARY;
    pg->timeline.no = 3;
    CU_ASSERT_FATAL(history_read(world.settings.data_directory, pg->timeline, &pg->history, NULL) == 0);
    return (struct bridge_keeper){ .manager = &world.manager, .settings = &world.settings };
}

/* Runs one turn and its job, and returns whether timeline 2 has its segment then. */
static bool copies(struct bridge_keeper *keeper, int64_t now_us)
{
    static uv_loop_t loop;

    CU_ASSERT_FATAL(uv_loop_init(&loop) == 0);
    keeper->loop = &loop;
    bridge_keeper_turn(keeper, now_us);
    CU_ASSERT(uv_run(&loop, UV_RUN_DEFAULT) == 0 && uv_loop_close(&loop) == 0);
    return file_exists(in_data("pg_wal/000000020000000000000001").text);
}

static void copies_beside_saved_wal(void)
{
    struct bridge_keeper keeper = begin("bridge-beside");
    const int lock = saved_wal_lock(world.settings.data_directory);

    CU_ASSERT(lock >= 0 && copies(&keeper, WORLD_NOW_US));
    CU_ASSERT_STRING_EQUAL(world.manager.problems[SOURCE_BRIDGE], "");
    (void)close(lock);
}

static void waits_for_an_earlier_copy(void)
{
    struct bridge_keeper keeper = begin("bridge-earlier");
    const int lock = open(in_data("pg_twophase").text, O_RDONLY | O_CLOEXEC);

    CU_ASSERT(flock(lock, LOCK_EX) == 0 && !copies(&keeper, WORLD_NOW_US));
    CU_ASSERT_STRING_NOT_EQUAL(world.manager.problems[SOURCE_BRIDGE], "");
    (void)close(lock);
    CU_ASSERT(copies(&keeper, WORLD_NOW_US + MINUTE_US));
    CU_ASSERT_STRING_EQUAL(world.manager.problems[SOURCE_BRIDGE], "");
}

static const struct unit_test tests[] = {
    { "copies while the saved WAL is locked", copies_beside_saved_wal },
    { "reports an earlier copy that still runs, and tries again", waits_for_an_earlier_copy },
};

const struct unit_suite suite_bridge_keeper = UNIT_SUITE("bridge_keeper", tests);
