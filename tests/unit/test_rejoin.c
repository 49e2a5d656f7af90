/*
 * test_rejoin.c - rewinds and clones in the worker: the order of their steps, and what the daemon makes of a worker
 * that is killed, is silent, or does not know the order.
 *
 * The order makes an interruption harmless. A step that moves needs a reason in docs/internals/proof.md.
 */
#include "pg_host.h"

#include <sys/file.h>

#include "guard/process.h"
#include "pg/files/changed_files.h"
#include "pg/files/rejoin_order.h"

#define CHECK "checking the data directory\n"
#define SETTINGS "writing the settings file\n"
#define UNDO                                                                                                           \
    "restoring the WAL that the last rewind has removed\n"                                                             \
    "finding what the last rewind has changed\n"                                                                       \
    "comparing the changed files with the source\n"                                                                    \
    "undoing the last rewind\n"
#define LOOK                                                                                                           \
    "asking for restore_command\n"                                                                                     \
    "looking for a checkpoint on the newest timeline\n"
#define CHECKSUMS "finding the fork\ncomparing the state of data checksums\n"
#define FORK CHECKSUMS "comparing its data with the source\n"
#define SAVE                                                                                                           \
    "removing what an earlier rewind has saved\n"                                                                      \
    "saving the diverged WAL\n"                                                                                        \
    "saving WAL for another rewind\n"                                                                                  \
    "saving the diverged WAL for another rewind\n"                                                                     \
    "noting when the data files were changed\n"
#define REWIND                                                                                                         \
    "saving the WAL that the server starts from\n"                                                                     \
    "checking the free disk space\n"                                                                                   \
    "saving this node's own files\n"                                                                                   \
    "writing what is saved to disk\n"                                                                                  \
    "marking the data directory as unfinished\n"                                                                       \
    "running pg_rewind\n"                                                                                              \
    "restoring this node's own files\n"
#define END                                                                                                            \
    "restoring the WAL that the server starts from\n"                                                                  \
    "cutting off diverged WAL that pg_rewind has kept\n"                                                               \
    "making the server a standby\n"                                                                                    \
    "clearing the mark\n"
#define ASK                                                                                                            \
    "preparing the copy\n"                                                                                             \
    "removing an unfinished copy\n"                                                                                    \
    "asking the source for its size\n"                                                                                 \
    "asking the source for its addresses\n"
#define COPY                                                                                                           \
    "freeing disk space for the copy\n"                                                                                \
    "removing the data that is not kept\n"                                                                             \
    "marking the copy as unfinished\n"                                                                                 \
    "copying\n"
#define STANDBY "making a standby of the copy\n"
#define DRY_RUN "#!/bin/sh\ncase $* in *--dry-run*) exec \"$0.plain\" \"$@\" ;; esac\n"

static struct pg *begin(const char *name)
{
    host_begin(name);
    host_make_data();
    host_make_directory("data/base");
    host_make_directory("data/pg_tblspc");
    host_put("pg_rewind.plain", host_rewind);
    host_put("pg_basebackup", "#!/bin/sh\necho 15 >\"$4/PG_VERSION\"; : >\"$4/postgresql.conf\"\n");
    return host_open();
}

static void expect(struct pg *pg, struct pg_action action, int code, const char *steps)
{
    host_run(pg, &action);
    CU_ASSERT_EQUAL(host.result.code, code);
    CU_ASSERT_STRING_EQUAL(host.steps, steps);
}

static void steps_of_rewinds(void)
{
    struct pg *pg = begin("rejoin-rewinds");
    struct pg_action action = host_action(ACT_REWIND);

    host_make_directory("state/change");
    AUTO_FD of_restore = file_open(path_of("%s/state/change/lock", host_top).text, 0600, NULL);
    CU_ASSERT_EQUAL(flock(of_restore, LOCK_EX), 0); /* a task of a restore runs meanwhile */
    expect(pg, action, 0, CHECK SETTINGS LOOK FORK SAVE REWIND END);
    host_put("pg_rewind", DRY_RUN "exit 1\n");
    expect(pg, action, -ERR_REJOIN, CHECK SETTINGS LOOK FORK SAVE REWIND);
    CU_ASSERT_STRING_EQUAL(host.result.text, "pg_rewind: exited with status 1: it gave no reason");
    host_put("pg_rewind", host_rewind);
    expect(pg, action, 0, CHECK UNDO SETTINGS LOOK FORK REWIND END);
    action.twin = TWIN_NUMBER;
    action.timeline.no = 5;
    expect(pg, action, 0,
           CHECK SETTINGS LOOK "leaving the timeline whose number the primary has too\n"
                               "telling the two histories apart\n" FORK SAVE REWIND END);
    host_put_control(CONTROL_IN_PRODUCTION);
    host_put("postgres", "#!/bin/sh\nexit 1\n");
    expect(pg, host_action(ACT_REWIND), -ERR_REJOIN,
           CHECK SETTINGS "noting the end of the crashed server's WAL\nrecovering the crashed server\n");
    CU_ASSERT_TRUE(host.result.unchanged);
    host_put("source", "#!/bin/sh\ncase $1 in *pg_ls_waldir*) echo t ;; *) echo '5432|*' ;; esac\n");
    action = host_action(ACT_REWIND);
    action.fork.at = 0x300028;
    action.may_copy = true;
    expect(pg, action, 0,
           CHECK SETTINGS "asking the source whether a base backup is faster\n"
                          "saving the diverged WAL before a base backup\n"
                          "continuing with a base backup\n" ASK COPY STANDBY);
    CU_ASSERT_FALSE(host_has("data.old-7"));
    host_close(pg);
}

static void put_source(const char *checksums)
{
    host_put("source", text_of("#!/bin/sh\ncase $1 in *data_checksums) %s ;; *listen_addresses*) echo '5432|*' ;; "
                               "*) echo 1000000 ;; esac\n",
                               checksums)
                           .text);
}

static void a_rewind_never_turns_checksums_on(void)
{
    struct pg *pg = begin("rejoin-checksums");
    const struct pg_action action = host_action(ACT_REWIND);

    host_put_control_with(CONTROL_SHUT_DOWN, 0);
    put_source("echo on");
    expect(pg, action, -ERR_REJOIN, CHECK SETTINGS LOOK CHECKSUMS);
    CU_ASSERT(host.result.unchanged && strstr(host.result.text, "data checksums"));
    put_source("exit 1");
    expect(pg, action, -ERR_DB_CONN, CHECK SETTINGS LOOK CHECKSUMS);
    put_source("echo on");
    host_put("pg_rewind", "#!/bin/sh\necho 'pg_rewind: no rewind required' >&2\n");
    host_run(pg, &action);
    CU_ASSERT_EQUAL(host.result.code, 0);
    put_source("echo off");
    host_put("pg_rewind", DRY_RUN "exit 1\n");
    expect(pg, action, -ERR_REJOIN, CHECK SETTINGS LOOK FORK SAVE REWIND);
    put_source("echo on"); /* the interrupted rewind continues from another source */
    expect(pg, action, 0, CHECK UNDO SETTINGS LOOK CHECKSUMS ASK COPY STANDBY);
    host_close(pg);
}

static void steps_of_clones(void)
{
    struct pg *pg = begin("rejoin-clones");
    struct pg_action action = host_action(ACT_CLONE);

    expect(pg, host_action(ACT_CHECK_CLONE), 0, "preparing the copy\nasking the source for its size\n");
    CU_ASSERT_TRUE(host.result.unchanged);
    expect(pg, action, 0, ASK COPY STANDBY);
    host_put("source", "#!/bin/sh\necho '5432|1'\n");
    (void)text_copy(pg->config.clone.command, sizeof pg->config.clone.command, "false %d");
    expect(pg, action, -ERR_BACKUP, ASK "asking the source for its history\n" COPY);
    CU_ASSERT_TRUE(host.result.from_backup);
    action.last_try = true;
    expect(pg, action, 0,
           ASK "asking the source for its history\n" COPY
               "removing a backup that does not fit the cluster, or cannot be had\n"
               "continuing with a copy of the source\n" ASK COPY STANDBY);
    CU_ASSERT_FALSE(host.result.from_backup);
    CU_ASSERT_TRUE(host_has("data.old-7/global") && host_has("data.old-7.2"));
    expect(pg, host_action(ACT_REMOVE_OLD), 0, "removing old data\n");
    CU_ASSERT_FALSE(host_has("data.old-7") || host_has("data.old-7.2"));
    CU_ASSERT_TRUE(host_has("data/PG_VERSION"));
    host_close(pg);
}

static bool has_ended(const char *name)
{
    char text[32];
    struct process process;

    return file_read_start(AT_FDCWD, path_of("%s/%s", host_top, name).text, text, sizeof text) > 0 &&
           !process_look((pid_t)strtol(text, NULL, 10), &process);
}

/* The loop stands still meanwhile, so the daemon has not read that the worker was about to change the data. */
static void a_canceled_worker_is_heard_out(void)
{
    struct pg *pg = begin("rejoin-cancel");
    struct pg_action action = host_action(ACT_REWIND);

    host_put("postgres", "#!/bin/sh\ntest \"$1\" = --single || exit 0\n"
                         "sleep 60 & echo $! >\"$0.new\"; mv \"$0.new\" \"$0.child\"; wait\n");
    action.twin = TWIN_NUMBER;
    action.timeline.no = 5;
    pg_act(pg, &action);
    RUN_UNTIL(pg->action.child);
    for (int i = 0; i < HOST_PATIENCE_MS && !host_has("postgres.child"); i++)
        (void)usleep(1000);
    CU_ASSERT_FALSE(host_has("data/standby.signal"));
    pg_act_cancel(pg);
    RUN_UNTIL(host.ended == 1);
    CU_ASSERT_EQUAL(host.result.code, -ERR_CANCELED);
    CU_ASSERT_FALSE(host.result.unchanged);
    CU_ASSERT_TRUE(host_has("data/standby.signal"));
    CU_ASSERT_FALSE(host_has("data/recovery.signal"));
    RUN_UNTIL(has_ended("postgres.child"));
    host_close(pg);
}

static void the_programs_end_with_a_killed_worker(void)
{
    struct pg *pg = begin("rejoin-killed");

    host_put("pg_basebackup", "#!/bin/sh\nsleep 60 & echo $! >\"$0.child\"; kill -9 $PPID; wait\n");
    expect(pg, host_action(ACT_CLONE), -ERR_COMMAND, ASK COPY);
    CU_ASSERT_STRING_EQUAL(host.result.text, "raftmgr-worker: killed by signal 9");
    CU_ASSERT_FALSE(host.result.unchanged);
    RUN_UNTIL(has_ended("pg_basebackup.child"));
    host_close(pg);
}

/* Barman prints nothing. Others use the file system too, so the command goes on until its growth has shown. */
static void a_growing_copy_is_not_silent(void)
{
    struct pg *pg = begin("rejoin-grows");
    const struct pg_action action = host_action(ACT_CLONE);

    host_put("source", "#!/bin/sh\necho '5432|1'\n");
    host_put("restore", "#!/bin/sh\n: >\"$0.began\"\n"
                        "while :; do head -c 1000000 /dev/urandom >>\"$1/file\"; sleep 0.1; done\n");
    (void)text_copy(pg->config.clone.command, sizeof pg->config.clone.command, "restore %d");
    pg_act(pg, &action);
    RUN_WITHIN(HOST_PATIENCE_MS, host_has("restore.began") && strstr(host.steps, "copying"));
    int64_t ends_us = pg->action.ends_us;
    RUN_WITHIN(HOST_PATIENCE_MS, pg->action.ends_us > ends_us);
    CU_ASSERT_EQUAL(host.ended, 0);
    host_close(pg);
}

static void the_time_is_up_in_the_workers_step(void)
{
    struct pg *pg = begin("rejoin-time");
    const struct pg_action action = host_action(ACT_CLONE);

    host_put("pg_basebackup", "#!/bin/sh\necho $$ >\"$0.child\"; echo ' 1/4 kB (25%)' >&2; exec sleep 60\n");
    pg_act(pg, &action);
    RUN_WITHIN(HOST_PATIENCE_MS, pg->action.progress.total_bytes == 4096);
    CU_ASSERT_EQUAL(pg->action.progress.done_bytes, 1024);
    action_limit_step(&pg->action, 0);
    RUN_UNTIL(host.ended == 1);
    CU_ASSERT_STRING_EQUAL(host.result.text, "time is up while copying");
    RUN_UNTIL(has_ended("pg_basebackup.child"));
    host_close(pg);
}

/* A member that is added to the settings must get a row in the table, or the worker would take it for 0. */
static void the_order_has_all_settings(void)
{
    static struct rejoin_order order;
    static struct rejoin_order read;
    AUTO(buf) words = { .max = REJOIN_ORDER_BYTES_MAX };
    struct err err = { 0 };

    order.what.kind = ACT_REWIND;
    order.history = order.what.source_history =
        (struct history){ 2, { { { 1 }, { 0xFF00 }, 7 }, { { 3 }, { 1 }, 0 } } };
    (void)text_copy(order.what.conf.sync_names[MEMBERS_MAX - 1], NAME_SIZE, "db 3");
    (void)text_copy(order.what.conf.awaited_slots, sizeof order.what.conf.awaited_slots, "repmgr_slot_3");
    memset(order.config.clone.tablespace_mapping, '\n', SETTING_TEXT_SIZE - 1);
    rejoin_order_write(&order, &words);
    CU_ASSERT_EQUAL(rejoin_order_read((const char *)words.bytes, words.length - 1, &read, NULL), -ERR_USAGE);
    CU_ASSERT_EQUAL(rejoin_order_read((const char *)words.bytes, words.length, &read, NULL), 0);
    CU_ASSERT_EQUAL(read.history.rows[0].end.at, 0xFF00);
    CU_ASSERT_EQUAL(read.what.source_history.rows[1].timeline.no, 3);
    CU_ASSERT_STRING_EQUAL(read.what.conf.sync_names[MEMBERS_MAX - 1], "db 3");
    CU_ASSERT_STRING_EQUAL(read.what.conf.awaited_slots, "repmgr_slot_3");
    CU_ASSERT_STRING_EQUAL(read.config.clone.tablespace_mapping, order.config.clone.tablespace_mapping);
    CU_ASSERT_EQUAL(rejoin_order_read("later=secret", sizeof "later=secret", &read, &err), -ERR_USAGE);
    CU_ASSERT_STRING_EQUAL(err.text, "the order has 'later', which is not known");
    CU_ASSERT_EQUAL(sizeof order.config, 36040);
    CU_ASSERT_TRUE(sizeof(long) < 8 || sizeof order.what.conf == 3968);
}

/* Otherwise a rewind that an earlier release has begun would go on without any relation file. */
static void the_list_of_files_is_that_of_find(void)
{
    struct pg *pg = begin("rejoin-list");
    const char *script = "mkdir -p space/1 && echo a >space/1/2 && ln -s \"$PWD/space\" data/pg_tblspc/9 && "
                         "touch data/base/PG_VERSION data/global/12.1 data/global/other && "
                         "find -L \"$0/base\" \"$0/global\" \"$0/pg_tblspc\" -type f "
                         "'(' -name '[0-9]*' -o -name PG_VERSION ')' -fprintf find '%C@,%s %p\\n'";
    const char *const argv[] = { "sh", "-c", script, pg->config.data_directory, NULL };
    const char *const same[] = { "sh", "-c", "test $(wc -l <ours) = 3 && test \"$(sort find)\" = \"$(sort ours)\"",
                                 NULL };

    CU_ASSERT_EQUAL(program_run(&(struct program){ .argv = argv, .directory = host_top }, NULL), 0);
    CU_ASSERT_EQUAL(changed_files_list(pg->config.data_directory, path_of("%s/ours", host_top).text, NULL), 0);
    CU_ASSERT_EQUAL(program_run(&(struct program){ .argv = same, .directory = host_top }, NULL), 0);
    host_close(pg);
}

static const struct unit_test tests[] = {
    { "the steps of each kind of rewind come in this order", steps_of_rewinds },
    { "a rewind never turns data checksums on", a_rewind_never_turns_checksums_on },
    { "the steps of each kind of clone come in this order", steps_of_clones },
    { "all that a canceled worker has said counts, and its programs end", a_canceled_worker_is_heard_out },
    { "the programs end with a worker that is killed", the_programs_end_with_a_killed_worker },
    { "a silent program that fills the disk makes progress", a_growing_copy_is_not_silent },
    { "the time is up in a step of the worker", the_time_is_up_in_the_workers_step },
    { "the order has all settings, and is whole or refused", the_order_has_all_settings },
    { "the list of files has the lines of earlier releases", the_list_of_files_is_that_of_find },
};

const struct unit_suite suite_rejoin = UNIT_SUITE("rejoin", tests);
