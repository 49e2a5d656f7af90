/* test_pg_rewind_again.c - what follows a rewind that was interrupted: pg_rewind where that is safe, else a base
 * backup. */
#include "pg_host.h"

#include <unistd.h>

#include "pg/files/rewound.h"

/* It finds this fork, and fails when it has changed the data. */
static void put_rewind(const char *fork)
{
    char script[512];

    (void)snprintf(script, sizeof script,
                   "#!/bin/sh\ncase \"$*\" in\n"
                   "*--dry-run*) echo 'servers diverged at WAL location %s on timeline 4' >&2 ;;\n"
                   "*) : >\"$2/base/PG_VERSION\"; exit 1 ;;\nesac\n",
                   fork);
    host_put("pg_rewind", script);
}

static struct pg *begin_interrupted(const char *name)
{
    const struct pg_action action = host_action(ACT_REWIND);

    host_begin(name);
    host_make_data();
    host_make_directory("data/base");
    host_make_directory("data/pg_tblspc");
    put_rewind("0/300028");
    struct pg *pg = host_open();
    host_run(pg, &action);
    CU_ASSERT_TRUE(rewound_times_hold(&pg->config));
    return pg;
}

static void boot(void)
{
    char path[PATH_SIZE];

    host_path("rewind-again-1", path);
    CU_ASSERT_EQUAL(unlink(path), 0);
}

/* True: pg_rewind has run. False: a base backup has. */
static bool repeats(struct pg *pg, const char *fork)
{
    const struct pg_action action = host_action(ACT_REWIND);

    CU_ASSERT_TRUE(rewound_is_interrupted(&pg->config));
    put_rewind(fork);
    host_run(pg, &action);
    bool repeated = strstr(host.steps, "running pg_rewind\n") != NULL;
    CU_ASSERT_EQUAL(strstr(host.steps, "copying\n") == NULL, repeated);
    return repeated;
}

static void after_a_boot_only_the_earliest_fork_is_safe(void)
{
    struct pg *pg = begin_interrupted("again-forks");

    CU_ASSERT_TRUE(repeats(pg, "0/300128")); /* the times of the files still count */
    boot();
    CU_ASSERT_TRUE(repeats(pg, "0/300028"));
    CU_ASSERT_TRUE(repeats(pg, "0/300020"));
    CU_ASSERT_FALSE(repeats(pg, "0/300028"));
    host_close(pg);
}

static void without_a_note_a_base_backup_follows(void)
{
    struct pg *pg = begin_interrupted("again-no-note");

    rewound_forget(&pg->config);
    host_put("pg_basebackup", "#!/bin/sh\nexit 1\n");
    CU_ASSERT_FALSE(repeats(pg, "0/300028"));
    CU_ASSERT_FALSE(repeats(pg, "0/300028")); /* that is repeated too */
    CU_ASSERT_TRUE(host_has("state/diverged/7"));
    host_close(pg);
}

static void a_version_file_that_was_left_empty_goes(void)
{
    const struct pg_action action = host_action(ACT_REWIND);
    struct pg *pg = begin_interrupted("again-version");

    CU_ASSERT_TRUE(host_has("data/base/PG_VERSION"));
    host_put("pg_rewind", "#!/bin/sh\nexit 1\n");
    host_run(pg, &action);
    CU_ASSERT_FALSE(host_has("data/base/PG_VERSION"));
    host_close(pg);
}

static void a_refused_base_backup_leaves_the_data_to_pg_rewind(void)
{
    host_begin("again-refused");
    struct pg_action action = host_action(ACT_REWIND);
    host_make_data();
    host_put("source", "#!/bin/sh\ncase $* in *pg_ls_waldir*) echo t ;; *) exit 2 ;; esac\n");
    action.fork.at = 0x300028;
    action.may_copy = true;
    struct pg *pg = host_open();
    host_run(pg, &action);
    CU_ASSERT_PTR_NOT_NULL(strstr(host.steps, "continuing with a base backup\n"));
    CU_ASSERT_TRUE(host.result.code != 0 && host.result.unchanged);
    host_run(pg, &action);
    CU_ASSERT_STRING_EQUAL(host.result.text, "");
    CU_ASSERT_TRUE(host_has("data/rewound"));
    host_close(pg);
}

static void a_faster_base_backup_needs_permission(void)
{
    host_begin("again-unasked");
    struct pg_action action = host_action(ACT_REWIND);
    host_make_data();
    host_put("source", "#!/bin/sh\necho t\n");
    action.fork.at = 0x300028;
    struct pg *pg = host_open();
    host_run(pg, &action);
    CU_ASSERT_PTR_NULL(strstr(host.steps, "base backup"));
    CU_ASSERT_TRUE(host_has("data/rewound"));
    host_close(pg);
}

static const struct unit_test tests[] = {
    { "after a boot only the earliest fork is safe", after_a_boot_only_the_earliest_fork_is_safe },
    { "without a note a base backup follows", without_a_note_a_base_backup_follows },
    { "a version file that was left empty goes", a_version_file_that_was_left_empty_goes },
    { "a faster base backup needs permission", a_faster_base_backup_needs_permission },
    { "a refused base backup leaves the data to pg_rewind", a_refused_base_backup_leaves_the_data_to_pg_rewind },
};

const struct unit_suite suite_pg_rewind_again = UNIT_SUITE("pg_rewind_again", tests);
