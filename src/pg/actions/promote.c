/*
 * promote.c - ACT_PROMOTE: makes the standby the primary, on the timeline number that was reserved for it.
 *
 * PostgreSQL chooses the number itself: it follows the history files without a gap, and takes the next number.
 * Usually that is the reserved one. Otherwise bridges or placeholders fill the gap up to it (R9). When the order to
 * promote comes, the startup process may sleep for wal_retrieve_retry_interval. SIGHUP wakes it (R41), so it
 * gets one before the order, and more until recovery has ended. The promotion removes standby.signal, and the engine
 * puts it back.
 *
 * A server that takes no new connection is promoted right after its start, which has put its settings in force (R8).
 * Its end of WAL has been read from disk before.
 */
#include "pg/actions/promote.h"

#include "base/background.h"
#include "base/clock.h"
#include "base/text.h"
#include "guard/process.h"
#include "pg/actions/common_steps.h"
#include "pg/actions/procedures.h"
#include "pg/connections/postmaster.h"
#include "pg/connections/programs.h"
#include "pg/files/end_command.h"
#include "pg/files/settings_text.h"
#include "pg/files/signal_files.h"
#include "pg/files/wal_spares.h"
#include "pg/status/server_log.h"
#include "pg/status/wal_end.h"
#include "pg/upkeep/upkeep.h"

#define CHECK_EVERY_MS 4
#define SOON_US (100 * INT64_C(1000))       /* a replay that takes longer needs the processor, */
#define QUERY_EVERY_MS 20                   /* so its position is asked for less often */
#define HELD_US (500 * INT64_C(1000))       /* so long sessions may hold up the promotion, */
#define HELD_EVERY_US (250 * INT64_C(1000)) /* and again so long after they were ended */
#define ARCHIVE_US (2 * INT64_C(1000000))   /* so long a restore_command may hold it up */

static void promote_release(void *state)
{
    struct promote *promote = state;

    promote_release_tail(&promote->tail);
    wal_end_forget(&promote->verify.read);
    bridge_release(&promote->bridge);
    start_release(&promote->start);
    background_drop(promote->slots);
}

static bool promote_begins_stopped(const struct action *action)
{
    return action->what.stopped;
}

static bool promote_goes_on(const struct action *action)
{
    return action->result.taken.no == 0;
}

static int promote_have_names(struct action *action, const struct child_end *end, struct err *err)
{
    char wanted[SETTINGS_VALUE_MAX];
    char value[SETTINGS_VALUE_MAX];

    if (end->problem[0])
        return err_set(err, ERR_PROMOTE, "%s", end->problem);
    action_setting(end, value, sizeof value);
    settings_text_sync_names(&action->what.conf, wanted, sizeof wanted);
    return strcmp(value, wanted) == 0
               ? 0
               : err_set(err, ERR_PROMOTE,
                         "synchronous_standby_names is overridden outside of raftmgr's settings file");
}

/* No session of this server will show which settings are in force. So PostgreSQL reads them from the files. */
static int promote_check_settings(struct action *action, struct err *err)
{
    (void)err;
    return action_read_setting(action, "synchronous_standby_names", promote_have_names);
}

static int promote_find_standby(struct action *action, struct err *err)
{
    struct probe *probe = action->probe;

    if (!probe_find_postmaster(probe))
        return err_set(err, ERR_REFUSED, "no server runs");
    if (action->what.stopped)
        probe_settings_loaded(probe, action->settings_written);
    if (probe->postmaster.role_known && probe->status.state == PG_PRIMARY)
        return err_set(err, ERR_REFUSED, "the server is a primary already");
    return 0;
}

static int promote_reserve_timeline(struct action *action, struct err *err)
{
    return history_reserve(action->config->data_directory, probe_timeline(action->probe), action->what.timeline, err);
}

static bool promote_knows_end(const struct action *action)
{
    const struct pg_status *status = &action->probe->status;

    return promote_goes_on(action) && status->state == PG_STANDBY && status->end_final && !status->receiver &&
           status->conf.upstream == 0;
}

static int promote_drop_spares(struct action *action, struct err *err)
{
    const struct pg_status *status = &action->probe->status;

    (void)err;
    (void)wal_spares_drop(action->config->data_directory, status->timeline, status->end);
    return 0;
}

static bool promote_may_have_end_command(const struct action *action)
{
    const struct pg_status *status = &action->probe->status;

    return promote_goes_on(action) && (status->has_end_command || status->from_files || action->what.stopped);
}

/* The promotion goes on without the limit, if that cannot be written. */
static int promote_have_end_command(struct action *action, const struct child_end *end, struct err *err)
{
    char command[END_COMMAND_SIZE];
    size_t length = end->problem[0] ? 0 : strlen(end->output);

    (void)err;
    if (length > 1 && length <= sizeof command &&
        snprintf(command, sizeof command, "%.*s", (int)length - 1, end->output) > 0)
        (void)end_command_limit(action->config, command, NULL);
    return 0;
}

static int promote_limit_end_command(struct action *action, struct err *err)
{
    (void)err;
    (void)end_command_limit(action->config, "", NULL);
    return action_read_setting(action, "recovery_end_command", promote_have_end_command);
}

/* No other process reads the lines that are meant for this one. */
static int promote_wake_startup(struct action *action, struct err *err)
{
    (void)err;
    action->probe->answer.startup = postmaster_find_startup(action->probe->postmaster.pid);
    probe_wake_startup(action->probe);
    return 0;
}

static int promote_ordered(struct action *action, const struct child_end *end, struct err *err)
{
    if (!end->problem[0])
        return 0;
    (void)signal_files_remove_promote(action->config->data_directory, NULL); /* pg_ctl may have been killed */
    return err_set(err, ERR_PROMOTE, "%s", end->problem);
}

/* pg_ctl needs no connection, and no rights in SQL. It does not wait: the next step does. If this daemon dies, the next
 * one ends pg_ctl (stale_programs.h) and takes its order back (signal_files_remove_promote()), before it starts any
 * server. */
static int promote_order(struct action *action, struct err *err)
{
    struct promote *promote = action->state;
    char program[PROGRAM_PATH_SIZE];
    const char *argv[] = {
        action_program(action, "pg_ctl", program), "promote", "-W", "-D", action->config->data_directory, NULL
    };

    (void)err;
    action->standby_signal_owed = true;
    promote->unblocked_us = promote->program_since_us = 0; /* they count within a step */
    int waits = action_run(action, argv, NULL, promote_ordered);
    hurry_begin(&promote->hurry, action->config->data_directory, &action->what, &action->probe->status);
    (void)hurry_turn(&promote->hurry, action->probe->postmaster.pid, action->result.held_by);
    return waits;
}

static int promote_server_ended(struct action *action, struct err *err)
{
    char reason[TEXT_SIZE];

    server_log_explain(action->probe, reason, sizeof reason);
    return err_set(err, ERR_PROMOTE, "the server ended: %s", reason);
}

/* The startup process asks the archive when the old primary is lost. If the archive was on the same host,
 * restore_command may hang for minutes. After the new timeline has begun, the program is recovery_end_command, which
 * has a limit of its own (end_command.h). */
static bool promote_waits_for_archive(const struct action *action)
{
    struct history history;

    return history_read(action->config->data_directory, action->what.timeline, &history, NULL) < 0 &&
           postmaster_startup_runs_program(action->probe->postmaster.pid);
}

/* A query that needs rows which the old primary has removed holds up the replay, for max_standby_streaming_delay or for
 * ever. Writes matter more than such queries. A wrapped restore_command ends by itself (worker/archive_get.h). Another
 * one cannot be ended without the server, and the next start does not run it. */
static int promote_free_startup(struct action *action, struct err *err)
{
    struct promote *promote = action->state;
    int64_t step_us = action_step_us(action);

    if (step_us >= HELD_US && clock_boot_us() - action->counts_from_us >= HELD_US) /* the replay stands */
        (void)hurry_turn(&promote->hurry, action->probe->postmaster.pid, action->result.held_by);
    if (step_us < HELD_US || step_us - promote->unblocked_us < HELD_EVERY_US)
        return 0;
    promote->unblocked_us = step_us;
    if (!postmaster_startup_runs_program(action->probe->postmaster.pid))
        promote->program_since_us = step_us;
    if (step_us - promote->program_since_us >= END_COMMAND_S * INT64_C(1000000) - 2 * HELD_EVERY_US)
        promote->end_command_late = true;
    postmaster_end_blockers(action->probe->postmaster.pid);
    return step_us >= ARCHIVE_US && promote_waits_for_archive(action)
               ? err_set(err, ERR_PROMOTE, "restore_command does not return")
               : 0;
}

/* Wakes the startup process at each look at first, and then seldom and only if it waits. Each SIGHUP makes it read the
 * configuration, so on a busy host it would otherwise neither replay nor be seen to wait for WAL. A process that waits
 * for a query is always woken: it reads nothing then, and would notice the query's end up to a second late. */
static void promote_wake_replay(struct action *action, struct promote_verify *verify)
{
    const int64_t step_us = action_step_us(action);
    const struct status_answer *answer = &action->probe->answer;
    const bool waits = answer->waiting || answer->delayed;

    if (step_us >= HELD_US && !answer->blocked && (!waits || step_us - verify->woken_us < HELD_EVERY_US))
        return;
    verify->woken_us = step_us;
    probe_wake_startup(action->probe);
}

/* After the order to promote, recovery would end at the first record that it cannot read, without an error (G3.19). */
static int promote_await_position(struct action *action, struct err *err)
{
    struct promote *promote = action->state;

    if (!probe_find_postmaster(action->probe))
        return step_await_log(action, promote_server_ended);
    int failed = promote_verify(action, err);
    if (failed || promote->verify.done)
        return failed;
    if (!promote->verify.waited)
        hurry_begin(&promote->hurry, action->config->data_directory, &action->what, &action->probe->status);
    promote->verify.waited = true;
    action_watch_replay(action);
    failed = promote_free_startup(action, err);
    if (failed)
        return failed;
    promote_wake_replay(action, &promote->verify);
    probe_refresh(action->probe);
    return action_later(action, action_step_us(action) < SOON_US ? CHECK_EVERY_MS : QUERY_EVERY_MS,
                        promote_await_position);
}

/* Whether the startup process is seen to run or to wait for its disk. SIGHUP would then only make it read the
 * configuration, and if that is slow, it would replay one record for each signal. */
static bool promote_startup_works(const struct probe *probe)
{
    struct process process;

    return probe->answer.startup > 0 && process_look(probe->answer.startup, &process) &&
           (process.state == 'R' || process.state == 'D');
}

/* The control file shows the end of recovery, and needs no connection: a lock or a role that the old primary's WAL has
 * brought may refuse them all. */
static int promote_await_end(struct action *action, struct err *err)
{
    struct control control = { 0 };

    if (!probe_find_postmaster(action->probe))
        return step_await_log(action, promote_server_ended);
    promote_wake_summarizer(action);
    if (control_read(action->config->data_directory, &control, NULL) == 0 && control.state == CONTROL_IN_PRODUCTION)
        return 0;
    action_watch_replay(action);
    int failed = promote_free_startup(action, err);
    if (failed < 0)
        return failed;
    if (action_step_us(action) < HELD_US || !promote_startup_works(action->probe))
        probe_wake_startup(action->probe);
    return action_later(action, CHECK_EVERY_MS, promote_await_end);
}

/* The server has written the history of its new timeline before it ended recovery. The control file still names the old
 * timeline, until the first checkpoint. The reserved number had no history before the promotion. */
static int promote_check_timeline(struct action *action, struct err *err)
{
    const struct promote *promote = action->state;
    struct history history;

    if (promote_may_have_end_command(action))
        (void)end_command_limit(action->config, "", NULL);
    if (promote->end_command_late)
        (void)text_print(action->result.held_by, sizeof action->result.held_by,
                         "recovery_end_command has exceeded its %d s. Give long work to the setting post_promote",
                         END_COMMAND_S);
    if (promote->summaries_off)
        upkeep_restore_summaries(action->probe);
    if (history_read(action->config->data_directory, action->what.timeline, &history, NULL) < 0 || history.count == 0)
        return err_set(err, ERR_PROMOTE, "the server did not take the reserved timeline %" PRIu32,
                       action->what.timeline.no);
    struct lsn begin = history.rows[history.count - 1].end;
    if (lsn_cmp(begin, action->what.position) >= 0)
        return 0;
    (void)probe_signal_postmaster(action->probe, SIGQUIT);
    return promote_fall_short(action, begin, err);
}

static const struct step promote_steps[] = {
    { "checking the data directory", start_check_directory, promote_begins_stopped },
    { "preparing WAL that was overwritten or reset", start_mend_wal, promote_begins_stopped },
    { "making standby.signal", start_make_signal, promote_begins_stopped },
    { "writing the settings file", start_write_settings, promote_begins_stopped },
    { "reading the primary's parameters", start_read_parameters, promote_begins_stopped },
    { "looking for the fence module", start_find_module, promote_begins_stopped },
    { "starting the server", start_launch, promote_begins_stopped },
    { "waiting for the server to accept connections", start_await_server, promote_begins_stopped },
    { "checking synchronous_standby_names", promote_check_settings, promote_begins_stopped },
    { "finding the standby", promote_find_standby, ALWAYS },
    { "asking the old primary for its last WAL", promote_ask_tail, promote_wants_tail },
    { "asking the archive for the timeline", promote_check_number, ALWAYS },
    { "adding the old primary's last WAL", promote_take_tail, promote_wants_tail },
    { "waiting for replay to reach the elected position", promote_await_position, promote_goes_on },
    { "examining the copies of logical slots", promote_examine_slots, promote_has_extension_slots },
    { "bridging skipped timelines", promote_bridge, promote_may_bridge },
    { "reserving the timeline", promote_reserve_timeline, promote_goes_on },
    { "limiting recovery_end_command", promote_limit_end_command, promote_may_have_end_command },
    { "removing spare WAL segments", promote_drop_spares, promote_knows_end },
    { "passing over the WAL summarizer", promote_pass_summarizer, promote_may_summarize },
    { "waking the startup process", promote_wake_startup, promote_goes_on },
    { "ordering the promotion", promote_order, promote_goes_on },
    { "waiting for the end of recovery", promote_await_end, promote_goes_on },
    { "checking the new timeline", promote_check_timeline, promote_goes_on },
    { "noting the usable copies of logical slots", promote_note_slots, promote_has_extension_slots },
};

const struct procedure promote_procedure = { promote_steps, ARRAY_LEN(promote_steps), sizeof(struct promote),
                                             promote_release };
