/*
 * test_pg_actions.c - processes and files that an earlier raftmgrd left are removed. An action that fails before it
 * changes the data directory leaves a server that can be started.
 */
#include "pg_host.h"

#include <sys/statvfs.h>

#include "guard/process.h"
#include "pg/clone/clone_job.h"

/*
 * The daemon died between writing the file and the signal, and another node was elected. Obeyed later, the file would
 * make a second writer.
 */
static void an_old_promote_file_is_removed(void)
{
    host_begin("act-order");
    host_put("data/raftmgr.postgresql.conf", "");
    host_put("data/promote", "");
    struct pg *pg = host_open();
    CU_ASSERT_FALSE(host_has("data/promote"));
    host_close(pg);
}

static int program_was_killed(struct action *action, const struct child_end *end, struct err *err)
{
    (void)action;
    (void)err;
    CU_ASSERT_PTR_NOT_NULL(strstr(end->problem, "killed by signal 9"));
    return 0;
}

static int run_hba_file(struct action *action, struct err *err)
{
    (void)err;
    return action_read_setting(action, "hba_file", program_was_killed);
}

static pid_t pid_in(const char *name)
{
    char path[PATH_SIZE];
    AUTO(buf) text = { 0 };

    host_path(name, path);
    return file_read_text(path, 32, &text, NULL) < 0 ? 0 : (pid_t)strtol((const char *)text.bytes, NULL, 10);
}

/* The program continues, as it does when its daemon is killed. Programs of another node's daemon are left alone. */
static void programs_of_an_earlier_daemon_are_ended(void)
{
    static const struct step steps[] = { { "running a program", run_hba_file, ALWAYS } };
    static const struct procedure procedure = { steps, ARRAY_LEN(steps), 0, NULL };
    const struct pg_action action = host_action(ACT_START_PRIMARY);
    struct process process;
    char mark[PROGRAM_MARK_SIZE];
    struct err err;

    host_begin("act-stale");
    struct pg *pg = host_open();
    action_begin(&pg->action, &action, &procedure);
    RUN_UNTIL(pid_in("data/pid") > 0);
    CU_ASSERT_EQUAL(stale_programs_mark(host_top, mark, &err), 0);
    CU_ASSERT_EQUAL(stale_programs_end_all(mark, &err), 0);
    CU_ASSERT_TRUE(process_look(pid_in("data/pid"), &process));
    CU_ASSERT_EQUAL(stale_programs_end_all(pg->action.mark, &err), 0);
    CU_ASSERT_FALSE(process_look(pid_in("data/pid"), &process));
    RUN_UNTIL(host.ended == 1);
    host_close(pg);
}

static void rewind_with_list_of(off_t length)
{
    const struct pg_action action = host_action(ACT_REWIND);

    host_make_data();
    host_make_directory("data/log");
    host_put("data/log/a.log", "why it failed");
    host_put("data/postgresql.conf", "ssl_crl_file = revoked.crl\n");
    host_put_zeros("data/revoked.crl", length);
    struct pg *pg = host_open();
    host_run(pg, &action);
    CU_ASSERT_FALSE(host_has("state/unfinished"));
    CU_ASSERT_TRUE(host_has("data/log/a.log"));
    CU_ASSERT_FALSE(host_has("data.own-7"));
    CU_ASSERT_TRUE(host_has("data/standby.signal"));
    host_close(pg);
}

static void a_long_list_of_certificates_is_no_obstacle(void)
{
    host_begin("act-rewind");
    rewind_with_list_of(1 << 20);
    CU_ASSERT_STRING_EQUAL(host.result.text, "");
    CU_ASSERT_TRUE(host_has("data/rewound"));
}

/* With the mark the directory would have to be cloned, though nothing in it has changed. */
static void a_failure_before_a_rewind_leaves_no_mark(void)
{
    host_begin("act-refused");
    rewind_with_list_of(20 << 20);
    CU_ASSERT_EQUAL(host.result.code, -ERR_TOO_BIG);
    CU_ASSERT_TRUE(host.result.unchanged);
    CU_ASSERT_FALSE(host_has("data/rewound"));
}

static void a_rewind_without_room_does_not_begin(void)
{
    host_begin("act-no-room");
    host_put("pg_rewind", "#!/bin/sh\necho 'servers diverged at WAL location 0/300028 on timeline 4\n"
                          "need to copy 4000000000 MB (total source directory size is 4000000000 MB)' >&2\n");
    rewind_with_list_of(0);
    CU_ASSERT_EQUAL(host.result.code, -ERR_NO_SPACE);
    CU_ASSERT_PTR_NOT_NULL(strstr(host.result.text, "pg_rewind needs at least"));
    CU_ASSERT_TRUE(host.result.unchanged);
}

/* The WAL may be another one under the same timeline number, which pg_rewind does not see. */
static void a_directory_not_rewound_gets_no_upstream(void)
{
    struct pg_action action = host_action(ACT_REWIND);
    char path[PATH_SIZE];
    AUTO(buf) text = { 0 };

    host_begin("act-unchanged");
    host_put("pg_rewind", "#!/bin/sh\necho 'pg_rewind: no rewind required' >&2\n");
    host_make_data();
    struct pg *pg = host_open();
    action.conf.upstream = 2;
    (void)text_copy(action.conf.upstream_conninfo, sizeof action.conf.upstream_conninfo, action.source_conninfo);
    host_run(pg, &action);
    CU_ASSERT_STRING_EQUAL(host.result.text, "");
    CU_ASSERT_TRUE(host.result.unchanged);
    host_path("data/raftmgr.postgresql.conf", path);
    CU_ASSERT_EQUAL_FATAL(file_read_text(path, 1 << 16, &text, NULL), 0);
    CU_ASSERT_PTR_NOT_NULL(strstr((const char *)text.bytes, "primary_conninfo = ''"));
    host_close(pg);
}

/* The copy was interrupted, and so is younger than its original. */
static void a_tail_that_was_cut_off_is_saved_again(void)
{
    char path[PATH_SIZE];
    struct stat file;

    host_begin("act-tail");
    host_make_directory("state/diverged");
    host_make_directory("state/diverged/7");
    host_put("state/diverged/7/000000050000000000000003", "half of it");
    rewind_with_list_of(0);
    CU_ASSERT_STRING_EQUAL(host.result.text, "");
    host_path("state/diverged/7/000000050000000000000003", path);
    CU_ASSERT_EQUAL(stat(path, &file), 0);
    CU_ASSERT_EQUAL(file.st_size, HOST_SEGMENT_BYTES);
}

/* PostgreSQL gives old segments names of later WAL. On a small disk there would be no room for them, so no rewind. */
static void only_written_wal_is_saved(void)
{
    const struct pg_action action = host_action(ACT_REWIND);

    host_begin("act-recycled");
    host_make_data();
    host_put_wal("data/pg_wal/000000050000000000000004", HOST_SEGMENT_BYTES); /* recycled */
    host_put_zeros("data/pg_wal/000000050000000000000005", HOST_SEGMENT_BYTES);
    host_put_wal("data/pg_wal/000000030000000000000003", 3 * HOST_SEGMENT_BYTES); /* older than the fork's timeline */
    host_put_wal("data/pg_wal/000000040000000000000003", 3 * HOST_SEGMENT_BYTES);
    host_put_wal("data/pg_wal/000000050000000100000002", (UINT64_C(1) << 32) + 2 * HOST_SEGMENT_BYTES);
    struct pg *pg = host_open();
    host_run(pg, &action);
    CU_ASSERT_STRING_EQUAL(host.result.text, "");
    CU_ASSERT_TRUE(host_has("state/diverged/7/000000050000000000000003"));
    CU_ASSERT_TRUE(host_has("state/diverged/7/000000040000000000000003"));
    CU_ASSERT_FALSE(host_has("state/diverged/7/000000030000000000000003"));
    CU_ASSERT_FALSE(host_has("state/diverged/7/000000050000000000000004"));
    CU_ASSERT_FALSE(host_has("state/diverged/7/000000050000000000000005"));
    CU_ASSERT_TRUE(host_has("state/diverged/7/000000050000000100000002"));
    host_close(pg);
}

/* Each election leaves one or two. If they counted as segments, these would not fit on the disk. */
static void history_files_take_no_room(void)
{
    const struct pg_action action = host_action(ACT_REWIND);
    const uint64_t segment_bytes = UINT64_C(1) << 30;
    char segment[PATH_SIZE];
    char history[PATH_SIZE];
    char path[PATH_SIZE + 32];
    struct statvfs room;

    host_begin("act-histories");
    host_make_data();
    host_path("data/pg_wal/000000050000000000000003", segment);
    CU_ASSERT_EQUAL(unlink(segment), 0);
    host_put_wal("data/pg_wal/000000030000000000000003", 3 * segment_bytes); /* too old to be saved */
    host_path("data/pg_wal/000000030000000000000003", segment);
    CU_ASSERT_EQUAL(truncate(segment, (off_t)segment_bytes), 0);
    CU_ASSERT_EQUAL_FATAL(statvfs(host_top, &room), 0);
    host_put("data/pg_wal/00000002.history", "1\t0/28\treserved\n");
    host_path("data/pg_wal/00000002.history", history);
    for (uint64_t no = 0; no <= (uint64_t)room.f_bavail * room.f_frsize / segment_bytes; no++) {
        (void)snprintf(path, sizeof path, "%s/data/pg_wal/%08" PRIX64 ".history", host_top, no + 3);
        CU_ASSERT_EQUAL_FATAL(link(history, path), 0);
    }
    struct pg *pg = host_open();
    host_run(pg, &action);
    CU_ASSERT_STRING_EQUAL(host.result.text, "");
    CU_ASSERT_TRUE(host_has("state/diverged/7/00000003.history"));
    host_close(pg);
    CU_ASSERT_EQUAL(unlink(segment), 0);
}

static int go_on(void *ctx, enum clone_stage stage, struct err *err)
{
    (void)ctx;
    return stage == CLONE_FINISHES ? err_set(err, ERR_CANCELED, "that is enough") : 0;
}

static int take_as_it_is(void *ctx, int failed, struct err *err)
{
    (void)ctx;
    (void)err;
    return failed;
}

/* If rmctl is killed, the next raftmgrd recognises the copy like one of its own. */
static void a_copy_by_hand_carries_the_mark_too(void)
{
    struct clone_options options = { .source_conninfo = "host=/nowhere user=u" };
    struct pg_config config = { 0 };
    static struct clone_places places;
    struct clone_job job = {
        .config = &config, .options = &options, .places = &places, .suffix = "1", .tell = go_on, .judge = take_as_it_is
    };
    struct err err;

    host_begin("act-copy");
    host_path("data", options.data_directory);
    host_path("", options.bindir);
    CU_ASSERT_EQUAL(stale_programs_mark(host_top, options.mark, &err), 0);
    host_path("data", config.data_directory);
    host_path("state", config.state_directory);
    clone_places_init(&places, config.data_directory, "");
    CU_ASSERT_EQUAL(clone_job_run(&job, &err), -ERR_CANCELED);
    host_file_is("pg_basebackup.mark", strchr(options.mark, '=') + 1);
    host_end();
}

static void clone_is_refused(const char *source, int code, const char *text)
{
    const struct pg_action action = host_action(ACT_CLONE);

    host_put("source", source);
    struct pg *pg = host_open();
    host_run(pg, &action);
    CU_ASSERT_EQUAL(host.result.code, code);
    CU_ASSERT_PTR_NOT_NULL(strstr(host.result.text, text));
    CU_ASSERT_TRUE(host.result.unchanged);
    CU_ASSERT_TRUE(host_has("data/PG_VERSION"));
    CU_ASSERT_FALSE(host_has("state/unfinished"));
    pg_close(pg, host_was_closed, NULL);
    RUN_UNTIL(host.closed);
    host.closed = false;
}

static void a_clone_that_cannot_begin_leaves_the_old_data(void)
{
    host_begin("act-no-source");
    host_make_data();
    clone_is_refused("#!/bin/sh\nexit 2\n", -ERR_DB_CONN, "the source does not answer: ERROR:  not today");
    clone_is_refused("#!/bin/sh\necho 9000000000000000000\n", -ERR_NO_SPACE, "free some space there");
    host_end();
}

/* The old data directory has another name by then. */
static void a_copy_that_fails_has_changed_the_data_directory(void)
{
    host_begin("act-no-copy");
    const struct pg_action action = host_action(ACT_CLONE);
    host_put("pg_basebackup", "#!/bin/sh\nexit 1\n");
    host_make_data();
    struct pg *pg = host_open();
    host_run(pg, &action);
    CU_ASSERT_EQUAL(host.result.code, -ERR_BACKUP);
    CU_ASSERT_FALSE(host.result.unchanged);
    CU_ASSERT_TRUE(host_has("data.old-7/PG_VERSION"));
    host_close(pg);
}

static const struct unit_test tests[] = {
    { "a promote file of an earlier daemon is removed", an_old_promote_file_is_removed },
    { "programs of an earlier daemon are ended, and no others", programs_of_an_earlier_daemon_are_ended },
    { "a long list of revoked certificates is no obstacle", a_long_list_of_certificates_is_no_obstacle },
    { "a failure before a rewind leaves no mark", a_failure_before_a_rewind_leaves_no_mark },
    { "a rewind without room does not begin", a_rewind_without_room_does_not_begin },
    { "a directory that was not rewound gets no upstream", a_directory_not_rewound_gets_no_upstream },
    { "a tail that was cut off is saved again", a_tail_that_was_cut_off_is_saved_again },
    { "only written WAL is saved", only_written_wal_is_saved },
    { "history files take no room", history_files_take_no_room },
    { "a copy by hand carries the mark too", a_copy_by_hand_carries_the_mark_too },
    { "a clone that cannot begin leaves the old data", a_clone_that_cannot_begin_leaves_the_old_data },
    { "a copy that fails has changed the data directory", a_copy_that_fails_has_changed_the_data_directory },
};

const struct unit_suite suite_pg_actions = UNIT_SUITE("pg_actions", tests);
