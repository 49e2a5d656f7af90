/* test_unknown_signs.c - what follows when a sign that another program leaves cannot be read. */
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/thread_state.h"
#include "core/data/volume.h"
#include "core/host/hang.h"
#include "guard/process.h"
#include "pg/connections/postmaster.h"
#include "pg/status/crowd.h"
#include "pg/status/health.h"
#include "pg/status/server_log.h"
#include "pg/status/status.h"
#include "unit.h"

#define SECOND_US INT64_C(1000000)
#define TRIES 5000

/* Returns a child that sleeps, and has none of PostgreSQL's titles. */
static pid_t begin_sleeper(void)
{
    struct process found = { 0 };
    const pid_t child = fork();

    if (child == 0)
        _exit(pause());
    CU_ASSERT_FATAL(child > 0);
    for (int i = 0; i < TRIES && process_look(child, &found) && found.state != 'S'; i++)
        (void)usleep(1000);
    return child;
}

static void end_sleeper(pid_t child)
{
    CU_ASSERT(kill(child, SIGKILL) == 0 && waitpid(child, NULL, 0) == child);
}

static void unseen_startup_process_has_not_finished(void)
{
    static const struct pg_status before;
    static struct status_answer answer = { .waiting = true };
    char segment[NAME_SIZE];

    answer.startup = begin_sleeper();
    CU_ASSERT_TRUE(pg_status_is_starved(&before, &answer));
    CU_ASSERT_FALSE(postmaster_startup_sleeps(getpid())); /* without its title */
    CU_ASSERT_FALSE(postmaster_read_segment(answer.startup, segment, sizeof segment));
    end_sleeper(answer.startup);
    CU_ASSERT_FALSE(pg_status_is_starved(&before, &answer));
}

/* The limits of wait.def then apply as they are. */
static void unseen_processes_are_neither_busy_nor_stuck(void)
{
    static const struct probe unseen;
    struct progress progress = { 0 };
    const pid_t child = begin_sleeper();

    for (int64_t now_us = 10 * SECOND_US; now_us < 20 * SECOND_US; now_us += 3 * SECOND_US) {
        progress_look(&progress, "/nonexistent", getpid(), true, now_us);
        CU_ASSERT_FALSE(progress_client_is_stuck(&progress, getpid(), now_us));
        CU_ASSERT_FALSE(progress_sees_clients(&progress, getpid(), now_us));
    }
    CU_ASSERT(progress.got_on_at_us == 0 && progress.worked_at_us == 0);
    CU_ASSERT_FALSE(health_postmaster_is_idle(&unseen)); /* so a detach waits for its answer */
    end_sleeper(child);
}

static void unknown_load_changes_no_limit(void)
{
    struct crowd crowd = { 0 };

    crowd_take(&crowd, "", 2, clock_boot_us());
    CU_ASSERT_EQUAL(crowd_factor(&crowd), 1);
    crowd_take(&crowd, "9.00 9.00 9.00 99/300 77", 2, clock_boot_us());
    crowd_take(&crowd, "", 2, clock_boot_us());
    CU_ASSERT(crowd_factor(&crowd) > 1);
}

static void unseen_thread_wastes_no_time(void)
{
    const struct thread_state loop = thread_state_read(-1, getpid());
    const struct hang_look look = { .sleeps = loop.letter == 'S',
                                    .awaits_lock = loop.awaits_lock,
                                    .own_ms = loop.used_ms - HANG_LOOK_MS };

    CU_ASSERT_EQUAL(loop.letter, 0);
    CU_ASSERT_EQUAL(hang_wasted_ms(&look), 0);
}

static void missing_log_names_no_cause(void)
{
    static struct pg_config config;
    static struct probe probe = { .config = &config };
    char text[TEXT_SIZE];

    (void)unit_path(config.data_directory, sizeof config.data_directory, "logs-to-syslog");
    CU_ASSERT_FALSE(server_log_reason_without_wal(&probe, 0, text, sizeof text, &(struct wal_name){ 0 }));
    CU_ASSERT_STRING_EQUAL(text, "");
    CU_ASSERT_FALSE(server_log_names_parameter(&probe));
    CU_ASSERT_PTR_NULL(server_log_find_low_setting(&probe));
}

/* Such a file system gives inode numbers for `birth`, 1 for `data_born`, and never `is_new`. */
static void without_birth_times_the_stamp_decides(void)
{
    const struct volume_record record = { .id = 1, .count = 5, .birth = 10, .data_born = 1, .files.filled = 3 };
    const struct volume_context stopped = { .checkpointed = true };
    struct volume_found copy = { .birth = 20, .data_born = 1, .has_survivor = true, .files.filled = 3 };

    CU_ASSERT_EQUAL(volume_judge(&record, &copy, stopped), VOLUME_UNSTAMPED);
    copy.lowest = copy.highest = 4;
    CU_ASSERT_EQUAL(volume_judge(&record, &copy, stopped), VOLUME_OLDER);
    copy.lowest = copy.highest = 5;
    CU_ASSERT_EQUAL(volume_judge(&record, &copy, stopped), VOLUME_OK);
}

static const struct unit_test tests[] = {
    { "a startup process that cannot be seen has not finished", unseen_startup_process_has_not_finished },
    { "processes that cannot be seen are neither busy nor stuck", unseen_processes_are_neither_busy_nor_stuck },
    { "an unknown load changes no limit", unknown_load_changes_no_limit },
    { "a thread that cannot be seen wastes no time", unseen_thread_wastes_no_time },
    { "a missing log names no cause", missing_log_names_no_cause },
    { "without birth times, the stamp decides", without_birth_times_the_stamp_decides },
};

const struct unit_suite suite_unknown_signs = UNIT_SUITE("unknown_signs", tests);
