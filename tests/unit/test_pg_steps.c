/* test_pg_steps.c - the steps of the actions: the engine between them, and single steps alone. */
#include "pg_host.h"

#include "pg/actions/procedures.h"
#include "pg/files/rewound.h"

/* --- the engine --- */

static unsigned released; /* states */

static void engine_release(void *state)
{
    released += *(unsigned *)state; /* counted by the steps */
}

static int engine_count(struct action *action, struct err *err)
{
    (void)err;
    ++*(unsigned *)action->state;
    return 0;
}

static int engine_wait(struct action *action, struct err *err)
{
    (void)err;
    return action_later(action, 1, engine_count);
}

static int engine_fail(struct action *action, struct err *err)
{
    (void)action;
    return err_set(err, ERR_REFUSED, "not today");
}

static int engine_wait_for_ever(struct action *action, struct err *err)
{
    (void)err;
    action_waits_for(action, "nothing");
    return action_later(action, 10, engine_wait_for_ever);
}

static bool engine_never(const struct action *action)
{
    (void)action;
    return false;
}

static void engine_run(struct pg *pg, const struct step *steps, size_t count, int64_t timeout_us)
{
    const struct procedure procedure = { steps, count, sizeof(unsigned), engine_release };
    struct pg_action action = host_action(ACT_CHECKPOINT);
    unsigned ended = host.ended;

    action.timeout_us = timeout_us;
    host.steps[0] = '\0';
    released = 0;
    action_begin(&pg->action, &action, &procedure);
    CU_ASSERT_EQUAL(host.ended, ended); /* never from within */
    RUN_UNTIL(host.ended == ended + 1);
}

static void steps_follow_each_other(void)
{
    static const struct step steps[] = {
        { "one", engine_count, ALWAYS },
        { "two", engine_fail, engine_never },
        { "three", engine_wait, ALWAYS },
        { "four", engine_count, ALWAYS },
    };

    host_begin("steps-order");
    struct pg *pg = host_open();
    engine_run(pg, steps, ARRAY_LEN(steps), 60000000);
    CU_ASSERT_EQUAL(host.result.code, 0);
    CU_ASSERT_STRING_EQUAL(host.steps, "one\nthree\nfour\n");
    CU_ASSERT_EQUAL(released, 3);
    host_close(pg);
}

static void nothing_follows_a_failure(void)
{
    static const struct step steps[] = {
        { "one", engine_count, ALWAYS },
        { "two", engine_fail, ALWAYS },
        { "three", engine_count, ALWAYS },
    };

    host_begin("steps-failure");
    struct pg *pg = host_open();
    engine_run(pg, steps, ARRAY_LEN(steps), 60000000);
    CU_ASSERT_EQUAL(host.result.code, -ERR_REFUSED);
    CU_ASSERT_STRING_EQUAL(host.result.text, "not today");
    CU_ASSERT_STRING_EQUAL(host.steps, "one\ntwo\n");
    CU_ASSERT_EQUAL(released, 1);
    host_close(pg);
}

static void the_time_is_up_in_a_named_step(void)
{
    static const struct step steps[] = {
        { "counting", engine_count, ALWAYS },
        { "waiting", engine_wait_for_ever, ALWAYS },
        { "going on", engine_count, ALWAYS },
    };

    host_begin("steps-time");
    struct pg *pg = host_open();
    engine_run(pg, steps, ARRAY_LEN(steps), 50000);
    CU_ASSERT_EQUAL(host.result.code, -ERR_TIMEOUT);
    CU_ASSERT_STRING_EQUAL(host.result.text, "time is up while waiting: waiting for nothing");
    CU_ASSERT_STRING_EQUAL(host.steps, "counting\nwaiting\n");
    host_close(pg);
}

#define REPLAY_LIMIT_US 200000

static int64_t replayed_for_us;

/* Replays WAL for three time limits, and then hangs. */
static int engine_replay(struct action *action, struct err *err)
{
    (void)err;
    if (action_step_us(action) < 3 * REPLAY_LIMIT_US)
        action->probe->status.replayed.at++;
    action_watch_replay(action);
    replayed_for_us = action_step_us(action);
    return action_later(action, 2, engine_replay);
}

/* A large server may need hours. If it were stopped, it would begin again at its last restartpoint. */
static void a_server_that_replays_has_time(void)
{
    static const struct step steps[] = { { "waiting for the end of recovery", engine_replay, ALWAYS } };

    host_begin("steps-replay");
    struct pg *pg = host_open();
    engine_run(pg, steps, ARRAY_LEN(steps), REPLAY_LIMIT_US);
    CU_ASSERT_EQUAL(host.result.code, -ERR_TIMEOUT);
    CU_ASSERT(replayed_for_us >= 3 * REPLAY_LIMIT_US && replayed_for_us < 10 * REPLAY_LIMIT_US);
    host_close(pg);
}

static void a_canceled_action_ends_where_it_is(void)
{
    static const struct step steps[] = { { "waiting", engine_wait_for_ever, ALWAYS },
                                         { "going on", engine_count, ALWAYS } };
    static const struct procedure procedure = { steps, ARRAY_LEN(steps), 0, NULL };
    const struct pg_action action = host_action(ACT_START_PRIMARY);

    host_begin("steps-cancel");
    struct pg *pg = host_open();
    action_begin(&pg->action, &action, &procedure);
    RUN_UNTIL(host.steps[0] != '\0');
    pg->action.standby_signal_owed = true; /* as in the middle of a start in place */
    pg_act_cancel(pg);
    CU_ASSERT_EQUAL(host.ended, 0);
    RUN_UNTIL(host.ended == 1);
    CU_ASSERT_EQUAL(host.result.code, -ERR_CANCELED);
    CU_ASSERT_STRING_EQUAL(host.steps, "waiting\n");
    CU_ASSERT_TRUE(host_has("data/standby.signal"));
    host_close(pg);
}

/* --- steps alone --- */

/* Begins an action that has this one step of its kind's; its state may be filled before the loop runs. */
static void begin_step(struct pg *pg, enum act_kind kind, const char *name)
{
    static struct step step;
    static struct procedure procedure;
    const struct pg_action action = host_action(kind);

    procedure = *procedure_of(kind);
    step = (struct step){ 0 };
    for (size_t i = 0; i < procedure.step_count; i++)
        if (strcmp(procedure.steps[i].name, name) == 0)
            step = procedure.steps[i];
    CU_ASSERT_PTR_NOT_NULL_FATAL(step.run);
    step.applies = ALWAYS;
    procedure.steps = &step;
    procedure.step_count = 1;
    action_begin(&pg->action, &action, &procedure);
}

static void end_step(void)
{
    unsigned ended = host.ended;
    RUN_UNTIL(host.ended == ended + 1);
}

static void run_step(struct pg *pg, enum act_kind kind, const char *name)
{
    begin_step(pg, kind, name);
    end_step();
}

/* Only a promotion may make it a primary. A start would continue at a position that other nodes have already passed. */
static void a_standby_is_not_started_as_a_primary(void)
{
    host_begin("steps-start");
    host_make_data();
    struct pg *pg = host_open();
    run_step(pg, ACT_START_PRIMARY, "checking the data directory");
    CU_ASSERT_EQUAL(host.result.code, 0);
    host_put_control(CONTROL_SHUT_DOWN_IN_RECOVERY);
    run_step(pg, ACT_START_PRIMARY, "checking the data directory");
    CU_ASSERT_EQUAL(host.result.code, -ERR_REFUSED);
    run_step(pg, ACT_START_STANDBY, "checking the data directory");
    CU_ASSERT_EQUAL(host.result.code, 0);
    host_close(pg);
}

static void an_unfinished_directory_is_neither_started_nor_rewound(void)
{
    host_begin("steps-unfinished");
    host_make_data();
    host_put("state/unfinished", "clone 5\n");
    struct pg *pg = host_open();
    run_step(pg, ACT_START_STANDBY, "checking the data directory");
    CU_ASSERT_EQUAL(host.result.code, -ERR_REFUSED);
    run_step(pg, ACT_START_PRIMARY, "checking the data directory");
    CU_ASSERT_EQUAL(host.result.code, -ERR_REFUSED);
    run_step(pg, ACT_REWIND, "checking the data directory");
    CU_ASSERT_EQUAL(host.result.code, -ERR_REFUSED);
    host_close(pg);
}

/* Whatever happens in the rest of the action, nothing may later start this directory as a primary. */
static void standby_signal_comes_back_when_a_start_fails(void)
{
    host_begin("steps-signal");
    host_make_data();
    host_put("data/standby.signal", "");
    struct pg *pg = host_open();
    run_step(pg, ACT_START_PRIMARY, "removing standby.signal");
    CU_ASSERT_EQUAL(host.result.code, 0);
    CU_ASSERT_TRUE(host_has("data/standby.signal"));
    host_close(pg);
}

/* The log and the keys must come back although it failed. */
static void a_failed_rewind_is_reported_after_the_files_are_back(void)
{
    host_begin("steps-rewind");
    host_put("pg_rewind", "#!/bin/sh\n"
                          "case \"$*\" in\n"
                          "*--dry-run*) echo 'servers diverged at WAL location 0/300028 on timeline 4' >&2 ;;\n"
                          "*) echo 'pg_rewind: error: it broke' >&2; exit 1 ;;\n"
                          "esac\n");
    host_make_data();
    host_make_directory("data/log");
    host_put("data/log/a.log", "why it failed");
    struct pg *pg = host_open();
    const struct pg_action action = host_action(ACT_REWIND);
    host_run(pg, &action);
    CU_ASSERT_EQUAL(host.result.code, -ERR_REJOIN);
    CU_ASSERT_PTR_NOT_NULL(strstr(host.result.text, "it broke"));
    CU_ASSERT_FALSE(host.result.unchanged);
    CU_ASSERT_TRUE(host_has("data/log/a.log"));
    CU_ASSERT_TRUE(host_has("state/unfinished"));
    host_close(pg);
}

/* The steps for a server that died soon after its promotion: see rewind_write_checkpoint(). */
static void a_missing_checkpoint_is_written_once(void)
{
    host_begin("steps-checkpoint");
    host_put("pg_rewind", "#!/bin/sh\n"
                          "test -e \"$2/checkpoint\" && { echo 'pg_rewind: no rewind required' >&2; exit 0; }\n"
                          "echo 'pg_rewind: error: could not find previous WAL record at 0/300028' >&2; exit 1\n");
    host_put("postgres", "#!/bin/sh\n"
                         "test \"$1\" = --single && test ! -e \"$3/standby.signal\" && touch \"$3/checkpoint\"\n"
                         "exit 0\n");
    host_make_data();
    struct pg *pg = host_open();
    const struct pg_action action = host_action(ACT_REWIND);
    host_run(pg, &action);
    CU_ASSERT_STRING_EQUAL(host.steps, "checking the data directory\n"
                                       "writing the settings file\n"
                                       "asking for restore_command\n"
                                       "looking for a checkpoint on the newest timeline\n"
                                       "finding the fork\n"
                                       "writing the checkpoint that pg_rewind misses\n"
                                       "finding the fork again\n");
    /* It has WAL of its own now, which pg_rewind does not see. */
    CU_ASSERT_EQUAL(host.result.code, -ERR_REJOIN);
    CU_ASSERT_FALSE(host.result.unchanged);
    CU_ASSERT_TRUE(host_has("data/standby.signal"));
    host_close(pg);
}

static void the_fork_is_read_from_pg_rewind(void)
{
    const struct pg_action action = host_action(ACT_REWIND);

    host_begin("steps-fork");
    host_make_data();
    host_make_directory("data/base");
    host_make_directory("data/pg_tblspc");
    struct pg *pg = host_open();
    host_put("pg_rewind", "#!/bin/sh\necho 'pg_rewind: no rewind required' >&2\n");
    host_run(pg, &action);
    CU_ASSERT_TRUE(host.result.code == 0 && host.result.unchanged);
    host_put("pg_rewind", "#!/bin/sh\necho 'pg_rewind: all is well' >&2\n");
    host_run(pg, &action);
    CU_ASSERT_STRING_EQUAL(host.result.text, "pg_rewind did not say where the histories part");
    host_put("pg_rewind", host_rewind);
    host_run(pg, &action);
    struct rewound_note note;
    CU_ASSERT_TRUE(rewound_read(&pg->config, &note) && note.fork.at == 0x300028);
    host_close(pg);
}

/* A dry run copies all files, only to throw them away. The rewind itself may take hours, and reports its progress. */
static void a_large_server_can_be_rewound(void)
{
    struct pg_action action = host_action(ACT_REWIND);

    host_begin("steps-large");
    host_put("pg_rewind", "#!/bin/sh\n"
                          "case \"$*\" in\n"
                          "*--progress*--dry-run*)\n"
                          "    echo 'servers diverged at WAL location 0/300028 on timeline 4' >&2\n"
                          "    echo 'need to copy 9 MB (total source directory size is 90 MB)' >&2\n"
                          "    sleep 60 ;;\n"
                          "*--progress*) for i in 1 2 3 4 5 6 7 8; do sleep 0.3; echo \"$i/9 kB copied\" >&2; done ;;\n"
                          "esac\n");
    host_make_data();
    struct pg *pg = host_open();
    action.timeout_us = 1500000;
    CU_ASSERT_EQUAL(file_sync(host_top, FILE_SYSTEM, NULL), 0); /* or the rewind waits for what others have written */
    host_run(pg, &action);
    CU_ASSERT_STRING_EQUAL(host.result.text, "");
    CU_ASSERT_FALSE(host.result.unchanged);
    host_close(pg);
}

/* pg_rewind removes segments that the source no longer has. The server would wait for them for ever. */
static void the_first_wal_outlives_a_rewind(void)
{
    const struct pg_action action = host_action(ACT_REWIND);

    host_begin("steps-wal");
    host_put("pg_rewind", "#!/bin/sh\n"
                          "case \"$*\" in\n"
                          "*--dry-run*) echo 'servers diverged at WAL location 0/300028 on timeline 4' >&2 ;;\n"
                          "*) rm \"$2\"/pg_wal/*2 ;;\n"
                          "esac\n");
    host_make_data();
    host_put_zeros("data/pg_wal/000000040000000000000002", HOST_SEGMENT_BYTES);
    struct pg *pg = host_open();
    host_run(pg, &action);
    CU_ASSERT_STRING_EQUAL(host.result.text, "");
    CU_ASSERT_TRUE(host_has("data/pg_wal/000000040000000000000002"));
    CU_ASSERT_FALSE(host_has("state/rewind-wal"));
    host_close(pg);
}

/* A standby that was shut down, with no page newer than this position. */
static void put_standby(uint64_t minimum)
{
    uint64_t numbers[HOST_CONTROL_BYTES / 8] = {
        7300000000000000001, 1300, CONTROL_SHUT_DOWN_IN_RECOVERY, 0, 0x300028, 0x300028, 5
    };

    numbers[17] = minimum;
    numbers[18] = 5;
    memcpy((uint8_t *)numbers + HOST_DATA_CHECKSUMS_AT, &(uint32_t){ 1 }, sizeof(uint32_t));
    host_put_control_numbers(numbers);
}

/* pg_rewind would find nothing to do, and a clone would end the delay. */
static void unapplied_wal_is_cut_off_at_the_fork(void)
{
    struct pg_action action = host_action(ACT_REWIND);

    host_begin("steps-unapplied");
    host_make_data();
    host_put_wal("data/pg_wal/000000050000000000000004", 4 * HOST_SEGMENT_BYTES);
    put_standby(0x380000);
    action.fork = (struct lsn){ 0x380000 };
    struct pg *pg = host_open();
    host_run(pg, &action);
    CU_ASSERT_STRING_EQUAL(host.result.text, "");
    CU_ASSERT_FALSE(host.result.unchanged);
    CU_ASSERT_FALSE(host_has("data/rewound"));
    CU_ASSERT_TRUE(host_has("data/pg_wal/000000050000000000000003"));
    CU_ASSERT_FALSE(host_has("data/pg_wal/000000050000000000000004"));
    CU_ASSERT_TRUE(host_has("state/diverged/7/000000050000000000000004"));
    put_standby(0x380001); /* it has applied some */
    host_run(pg, &action);
    CU_ASSERT_STRING_EQUAL(host.result.text, "");
    CU_ASSERT_TRUE(host_has("data/rewound"));
    host_close(pg);
}

/* The server needs the slot, or a failover has begun. What pg_receivewal has confirmed must be in pg_wal then. */
static void received_wal_is_there_when_the_action_is_canceled(void)
{
    struct pg_action action = host_action(ACT_RECEIVE);

    host_begin("steps-receive");
    host_put("pg_receivewal", "#!/bin/sh\n"
                              "test \"$1\" = --directory && test -e \"$2\"/000000050000000000000003.partial || exit 1\n"
                              "mv \"$2\"/000000050000000000000003.partial \"$2\"/000000050000000000000003\n"
                              "truncate -s 1048576 \"$2\"/000000050000000000000004.partial\n"
                              "echo \"$*\" >\"$0.began\"\n"
                              "exec sleep 60\n");
    host_make_data();
    struct pg *pg = host_open();
    pg->probe.received = (struct lsn){ 0x380000 };
    pg->probe.answer.segment_bytes = HOST_SEGMENT_BYTES;
    pg->probe.status.timeline.no = 5;
    (void)text_copy(action.conf.slot, sizeof action.conf.slot, "repmgr_slot_3");
    (void)text_copy(action.conf.upstream_conninfo, sizeof action.conf.upstream_conninfo, "host=/nowhere user=u");
    pg_act(pg, &action);
    RUN_UNTIL(host_has("pg_receivewal.began") || host.ended);
    CU_ASSERT_STRING_EQUAL(host.result.text, "");
    CU_ASSERT_FALSE(host_has("data/pg_wal/000000050000000000000004"));
    pg_act_cancel(pg);
    CU_ASSERT_TRUE(host_has("data/pg_wal/000000050000000000000004"));
    RUN_UNTIL(host.ended == 1);
    CU_ASSERT_EQUAL(host.result.code, -ERR_CANCELED);
    host_close(pg);
}

static const struct unit_test tests[] = {
    { "steps follow each other, and some are skipped", steps_follow_each_other },
    { "nothing follows a failure", nothing_follows_a_failure },
    { "the time is up in a step that is named", the_time_is_up_in_a_named_step },
    { "the time limit counts from the last progress of a recovery", a_server_that_replays_has_time },
    { "a canceled action ends where it is", a_canceled_action_ends_where_it_is },
    { "a standby is not started as a primary", a_standby_is_not_started_as_a_primary },
    { "an unfinished directory is neither started nor rewound",
      an_unfinished_directory_is_neither_started_nor_rewound },
    { "standby.signal comes back when a start fails", standby_signal_comes_back_when_a_start_fails },
    { "a failed rewind is reported after the files are back", a_failed_rewind_is_reported_after_the_files_are_back },
    { "a missing checkpoint is written once", a_missing_checkpoint_is_written_once },
    { "the fork is read from pg_rewind", the_fork_is_read_from_pg_rewind },
    { "a rewind has no time limit while it reports progress", a_large_server_can_be_rewound },
    { "the WAL that the server starts from outlives a rewind", the_first_wal_outlives_a_rewind },
    { "unapplied WAL is cut off at the fork", unapplied_wal_is_cut_off_at_the_fork },
    { "received WAL is there when the action is canceled", received_wal_is_there_when_the_action_is_canceled },
};

const struct unit_suite suite_pg_steps = UNIT_SUITE("pg_steps", tests);
