/* test_pg_unfinished.c - raftmgr's own unfinished copy is recognised. Any other directory is never removed. */
#include "loop_test.h"

#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "pg/connections/child.h"
#include "pg/files/data_directory.h"
#include "pg/files/unfinished.h"

static const char ours[] =
    "START WAL LOCATION: 0/2000028 (file 000000010000000000000002)\nLABEL: raftmgr base backup\n";
static const char theirs[] = "START WAL LOCATION: 0/2000028 (file 000000010000000000000002)\nLABEL: nightly\n";

static void init_directory(struct pg_config *config, const char *name)
{
    char top[PATH_SIZE];

    *config = (struct pg_config){ .node_id = 1 };
    (void)unit_path(top, sizeof top, name);
    CU_ASSERT_EQUAL_FATAL(mkdir(top, 0700), 0);
    (void)snprintf(config->data_directory, PATH_SIZE, "%.900s/data", top);
    (void)snprintf(config->state_directory, PATH_SIZE, "%.900s/state", top);
    CU_ASSERT_EQUAL_FATAL(mkdir(config->state_directory, 0700), 0);
}

static void write_file(const struct pg_config *config, const char *name, const char *text)
{
    char path[FILE_PATH_SIZE];

    (void)snprintf(path, sizeof path, "%s/%s", config->data_directory, name);
    CU_ASSERT_EQUAL(file_replace(path, text, strlen(text), 0600, NULL), 0);
}

static void knows_its_own(void)
{
    struct pg_config config;
    struct token token = { 0 };
    char path[FILE_PATH_SIZE];
    char what[16];

    init_directory(&config, "leftover-own");
    CU_ASSERT_FALSE(unfinished_is_our_clone(&config));
    CU_ASSERT_EQUAL(unfinished_begin_clone(&config, (struct token){ 7 }, NULL), 0);
    CU_ASSERT_TRUE(unfinished_read(&config, what, &token)); /* the mark is unchanged */
    CU_ASSERT_STRING_EQUAL(what, "clone");
    CU_ASSERT_EQUAL(token.no, 7);
    CU_ASSERT_TRUE(unfinished_is_our_clone(&config));
    (void)snprintf(path, sizeof path, "%s/pg_wal", config.data_directory);
    CU_ASSERT_EQUAL(mkdir(path, 0700), 0);
    CU_ASSERT_TRUE(unfinished_is_our_clone(&config));
    write_file(&config, "backup_label", ours);
    write_file(&config, "PG_VERSION", "15\n");
    CU_ASSERT_TRUE(unfinished_is_our_clone(&config));
}

static void takes_nothing_else_for_its_own(void)
{
    struct pg_config config;
    char path[FILE_PATH_SIZE];
    char path_old[FILE_PATH_SIZE];

    init_directory(&config, "leftover-other");
    CU_ASSERT_EQUAL(unfinished_begin_clone(&config, (struct token){ 7 }, NULL), 0);
    write_file(&config, "PG_VERSION", "15\n");
    CU_ASSERT_FALSE(unfinished_is_our_clone(&config)); /* no label: it was started, or belongs to another program */
    write_file(&config, "backup_label", theirs);
    CU_ASSERT_FALSE(unfinished_is_our_clone(&config));
    write_file(&config, "backup_label", ours);
    CU_ASSERT_TRUE(unfinished_is_our_clone(&config));
    /* Another directory in its place, with the same in it. */
    (void)snprintf(path_old, sizeof path_old, "%s.mine", config.data_directory);
    CU_ASSERT_EQUAL(rename(config.data_directory, path_old), 0);
    CU_ASSERT_FALSE(unfinished_is_our_clone(&config));
    CU_ASSERT_EQUAL(mkdir(config.data_directory, 0700), 0);
    write_file(&config, "backup_label", ours);
    CU_ASSERT_FALSE(unfinished_is_our_clone(&config));
    /* A mark from before the old data were set aside does not name a directory. */
    CU_ASSERT_EQUAL(unfinished_mark(&config, "clone", (struct token){ 7 }, NULL), 0);
    CU_ASSERT_FALSE(unfinished_is_our_clone(&config));
    CU_ASSERT_EQUAL(unfinished_begin_clone(&config, (struct token){ 7 }, NULL), 0);
    CU_ASSERT_TRUE(unfinished_is_our_clone(&config));
    (void)snprintf(path, sizeof path, "%s/unfinished", config.state_directory);
    CU_ASSERT_EQUAL(unlink(path), 0);
    CU_ASSERT_FALSE(unfinished_is_our_clone(&config));
}

struct ending {
    unsigned ends;
    bool timed_out;
    int64_t ended_us;
    char problem[512];
};

static void on_ended(void *ctx, const struct child_end *end)
{
    struct ending *ending = ctx;

    ending->ends++;
    ending->timed_out = end->timed_out;
    ending->ended_us = clock_boot_us();
    (void)text_copy(ending->problem, sizeof ending->problem, end->problem);
}

/* pg_basebackup says why it fails, then that its other half ended. */
static void reports_the_first_error(void)
{
    const char *const fails[] = { "/bin/sh", "-c",
                                  "echo 'backup: error: no room' >&2; echo 'backup: error: a child ended' >&2; exit 1",
                                  NULL };
    const char *const cleans[] = { "/bin/sh", "-c", "echo 'backup: removing contents' >&2; exit 1", NULL };
    struct child_spec spec = { .argv = fails, .timeout_ms = 5000 };
    struct ending ending = { 0 };
    struct pool pool = { .loop = &loop };

    loop_start();
    (void)child_run(&pool, &spec, on_ended, &ending);
    RUN_UNTIL(ending.ends == 1);
    CU_ASSERT_PTR_NOT_NULL(strstr(ending.problem, "backup: error: no room"));
    spec.argv = cleans;
    (void)child_run(&pool, &spec, on_ended, &ending);
    RUN_UNTIL(ending.ends == 2);
    CU_ASSERT_PTR_NOT_NULL(strstr(ending.problem, "removing contents"));
    loop_end();
}

struct stalled {
    struct pool pool;
    char output[16];
    unsigned ends;
};

static void on_stalled_end(void *ctx, const struct child_end *end)
{
    struct stalled *stalled = ctx;

    (void)text_append(stalled->output, sizeof stalled->output, end->output);
    stalled->ends++;
}

static void await_exit(const struct child *child)
{
    siginfo_t info;

    CU_ASSERT_EQUAL(TEMP_FAILURE_RETRY(waitid(P_PID, (id_t)child_pid(child), &info, WEXITED | WNOWAIT)), 0);
}

static void start_and_stall(void *ctx, const char *line)
{
    const char *const argv[] = { "echo", line, NULL };
    struct stalled *stalled = ctx;

    await_exit(child_run(&stalled->pool, &(struct child_spec){ .argv = argv }, on_stalled_end, stalled));
    (void)usleep(200000);
}

/* The signal of the first program's end also shows that of the second, whose pipe the loop has not watched yet. */
static void a_loop_that_stalls_loses_no_output(void)
{
    const char *const argv[] = { "echo", "answer", NULL };
    const struct child_spec spec = { .argv = argv, .line = start_and_stall };
    struct stalled stalled = { .pool.loop = &loop };

    loop_start();
    await_exit(child_run(&stalled.pool, &spec, on_stalled_end, &stalled));
    RUN_UNTIL(stalled.ends == 2);
    CU_ASSERT_STRING_EQUAL(stalled.output, "answer\n");
    loop_end();
}

static const struct unit_test tests[] = {
    { "an unfinished copy of our own is known", knows_its_own },
    { "nothing else is taken for it", takes_nothing_else_for_its_own },
    { "a loop that stalls loses no output of a program", a_loop_that_stalls_loses_no_output },
    { "the first error is reported, not its consequences", reports_the_first_error },
};

const struct unit_suite suite_pg_unfinished = UNIT_SUITE("pg_unfinished", tests);
