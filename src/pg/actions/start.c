/*
 * start.c - ACT_START_STANDBY and ACT_START_PRIMARY: start the server as a standby, or in place as the primary it was.
 *
 * A start in place removes standby.signal until the server has looked for it. The file is put back when the control
 * file shows that recovery has begun (PostgreSQL looks for the file before that), when the server is ready, and when
 * the action ends in any other way.
 */
#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/path.h"
#include "base/text.h"
#include "pg/actions/await_package.h"
#include "pg/actions/common_steps.h"
#include "pg/actions/in_worker.h"
#include "pg/actions/logical_orders.h"
#include "pg/actions/procedures.h"
#include "pg/actions/server.h"
#include "pg/actions/stale_locks.h"
#include "pg/actions/start.h"
#include "pg/connections/postmaster.h"
#include "pg/connections/programs.h"
#include "pg/files/conflict_slot.h"
#include "pg/files/data_directory.h"
#include "pg/files/data_place.h"
#include "pg/files/foreign_copy.h"
#include "pg/files/foreign_timeline.h"
#include "pg/files/last_start.h"
#include "pg/files/limit_file.h"
#include "pg/files/received.h"
#include "pg/files/restored.h"
#include "pg/files/rewound.h"
#include "pg/files/saved_wal.h"
#include "pg/files/settings_file.h"
#include "pg/files/signal_files.h"
#include "pg/files/start_file.h"
#include "pg/status/server_log.h"
#include "pg/status/wal_end.h"
#include "pg/upkeep/config_check.h"
#include "pg/upkeep/upkeep.h"

#define CHECK_EVERY_MS 5
#define UNRELATED_EVERY_US 1000000
#define LOCKS_MAX 8 /* a server has one for each directory of sockets */

void start_release(void *state)
{
    struct start *start = state;

    if (start->has_lock_file)
        (void)close(start->lock_file);
}

static int start_again(struct action *action, struct err *err);

/* --- before the start --- */

int start_check_directory(struct action *action, struct err *err)
{
    struct control control;

    int failed = data_place_read_stopped(action->config, false, &control, err);
    if (!failed)
        failed = volume_keeper_check(action->probe, err);
    if (failed)
        return failed;
    if (restored_has_old_identity(action->config->data_directory))
        return err_set(err, ERR_REFUSED, "the data directory was restored from a backup, and has no new identity yet");
    /* The action names a timeline if the core knows that such a standby has replayed only its own WAL. */
    if (action->what.kind == ACT_START_PRIMARY && action->what.timeline.no == 0 &&
        (control.state == CONTROL_SHUT_DOWN_IN_RECOVERY || control.state == CONTROL_ARCHIVE_RECOVERY))
        return err_set(err, ERR_REFUSED, "it last ran as a standby, so only a promotion can make it a primary");
    return 0;
}

static bool start_cuts_wal(const struct action *action)
{
    return action->what.cut_wal;
}

static int start_cut_wal(struct action *action, struct err *err)
{
    struct control control;

    int failed = control_read(action->config->data_directory, &control, err);
    return failed ? failed : rewound_cut_wal(action->config->data_directory, &control, err);
}

static bool start_has_torn_record(const struct action *action)
{
    return action->what.torn_at.at != 0;
}

/* What raftmgrd has received for a delayed standby would bring the record back. */
static int start_drop_torn_record(struct action *action, struct err *err)
{
    if (!wal_end_of_stopped(action->probe) || lsn_cmp(action->probe->wal_end.end, action->what.torn_at) != 0)
        return err_set(err, ERR_REFUSED, "the server has run since the end of its WAL was read");
    received_forget(action->config->data_directory);
    return rewound_cut_wal_at(action->config->data_directory, action->what.torn_at, err);
}

/*
 * Fills truncated segment files up with zeroes. The WAL receiver writes into an existing file without extending it to
 * its full size, and recovery reads only whole pages. So such a standby could never receive the lost WAL again.
 */
static int start_extend_segments(struct action *action, struct err *err)
{
    struct control control;

    (void)err;
    if (control_read_whole(action->config->data_directory, &control, NULL) < 0)
        return 0;
    AUTO(folder) files = folder_of(path_of("%s/pg_wal", action->config->data_directory).text);
    while (folder_next(&files))
        if (wal_file_is_segment(files.name) && file_size(files.path.text) < control.segment_bytes)
            (void)file_fill(files.path.text, FILE_WHOLE, control.segment_bytes, FILE_SYNC, NULL);
    return 0;
}

static int start_allow_recovery(struct action *action, struct err *err)
{
    int failed = action->what.drops_histories ? foreign_timeline_drop_unused(action->config, err) : 0;

    return failed || !action->what.may_be_reset ? failed : control_allow_recovery(action->config->data_directory, err);
}

static int start_restored_wal(struct action *action, const struct child_end *end, struct err *err)
{
    return end->problem[0] ? err_set(err, ERR_SYSTEM, "%s", end->problem) : start_allow_recovery(action, err);
}

int start_mend_wal(struct action *action, struct err *err)
{
    const char *data = action->config->data_directory;

    if (!saved_wal_exists(data))
        return start_allow_recovery(action, err);
    const struct path worker = child_worker_path();
    const struct label identity = label_of("%" PRIu64, action->what.directory.no);
    const char *const argv[] = { worker.text, SAVED_WAL_OPTION, "restore", data, identity.text, "0", "0", NULL };
    return action_run(action, argv, NULL, start_restored_wal);
}

/* After its start as a standby, pg_control no longer shows that a server was promoted by hand (R36). */
int start_make_signal(struct action *action, struct err *err)
{
    const char *directory = action->config->data_directory;
    struct control control;

    bool promoted = action->what.seen.no != 0 && !signal_files_has_standby(directory) &&
                    control_read(directory, &control, NULL) == 0 && control_was_primary(&control);
    struct timeline timeline = promoted ? history_promoted(directory, control.timeline) : action->what.seen;
    int failed = signal_files_make_standby(directory, err);
    if (failed || timeline.no <= action->what.seen.no)
        return failed;
    action->result.taken = timeline;
    return err_set(err, ERR_REFUSED, "somebody has promoted the server meanwhile");
}

int start_write_settings(struct action *action, struct err *err)
{
    config_check_note_start(action->probe, "");
    foreign_timeline_forget(action->config);
    int failed = action->what.keeps_wal ? limit_file_keep_all(action->config->data_directory, true, err) : 0;
    if (failed >= 0 && (action->what.drops_histories || action->what.conf.upstream < 0)) /* in a standby cluster */
        failed = foreign_copy_clean_restored(action->config, err);
    if (failed >= 0)
        failed = start_file_write(action->config, false, err);
    if (!failed)
        failed = settings_file_strip_auto_conf(action->config, err);
    return failed ? failed : step_write_settings(action, err);
}

static int start_remove_signal(struct action *action, struct err *err)
{
    action->standby_signal_owed = true;
    return signal_files_remove_standby(action->config->data_directory, err);
}

static bool start_is_agent_only(const struct action *action)
{
    return action->what.conf.agent_only;
}

/* Whether clients must be kept out by a copy of pg_hba.conf, because the fence module will not do it. */
static bool start_needs_hba(const struct action *action)
{
    const struct start *start = action->state;

    return start_is_agent_only(action) && !start->hba.args[0] &&
           !(start->libraries[0] && fence_module_can_close(programs_major(action->config->data_directory)));
}

/*
 * PostgreSQL does not start with the operator's configuration files, for this reason. It may start with the last
 * configuration that it accepted, or else with that of its last start. False: both were in vain, or there is none.
 */
static bool start_use_accepted(struct action *action, const char *reason)
{
    struct start *start = action->state;
    const char *directory = action->config->data_directory;

    if (data_directory_check_start(directory, NULL) < 0 || data_directory_is_incomplete(directory))
        return false; /* no configuration would help, and none is at fault */
    if (start->accepted) {
        bool untried = !start->last_resort;
        start->last_resort = true;
        return untried && last_start_restore(action->config);
    }
    if (start_file_write(action->config, true, NULL) < 0)
        return false;
    start->accepted = true;
    config_check_note_start(action->probe, reason);
    start_file_leave_out_alter_system(action->config);
    (void)hba_prepare_accepted(&action->probe->hba, start_is_agent_only(action), &start->hba, NULL);
    return true;
}

static int start_have_hba_file(struct action *action, const struct child_end *end, struct err *err)
{
    struct start *start = action->state;
    char path[2 * PATH_SIZE];
    char reason[TEXT_SIZE];

    action_setting(end, path, sizeof path);
    config_check_reason(end->errors, reason, sizeof reason);
    if (path[0] != '/' && start_use_accepted(action, reason))
        return start_find_module(action, err);
    if (path[0] != '/')
        return err_set(err, ERR_COMMAND, "could not ask for hba_file: %s", end->problem[0] ? end->problem : path);
    int failed = hba_prepare(&action->probe->hba, path, &start->hba, err);
    return failed || !start->launched ? failed : start_again(action, err);
}

/* Goes on once it is known whether the server gets the fence module. */
static int start_have_module(struct action *action, struct err *err)
{
    const struct start *start = action->state;

    if (start_needs_hba(action))
        return action_read_setting(action, "hba_file", start_have_hba_file);
    return start->launched ? start_again(action, err) : 0;
}

int start_read_parameters(struct action *action, struct err *err)
{
    struct start *start = action->state;
    struct parameters own = { 0 };
    struct control control = { 0 };

    /* The operator may have changed the files since they were copied. So after a failure the copy does not count. */
    if (!start->raised)
        start_file_read_parameters(action->config, &own);
    (void)control_read(action->config->data_directory, &control, NULL); /* the server says what is wrong with it */
    parameters_fill_args(&own, &control.required, &start->parameters);
    return start->launched ? start_again(action, err) : 0;
}

/* A list that cannot be read is left as it is: the server then starts without the module, or names the error. */
static int start_have_libraries(struct action *action, const struct child_end *end, struct err *err)
{
    struct start *start = action->state;
    char libraries[FENCE_MODULE_ARGUMENT_SIZE];
    char path[PATH_SIZE];
    struct err problem = { 0 };

    size_t length = end->problem[0] ? 0 : strlen(end->output);
    if (length > 0 && fence_module_find(programs_major(action->config->data_directory), path, NULL) == 0) {
        (void)snprintf(libraries, sizeof libraries, "%.*s", (int)length - 1, end->output);
        (void)fence_module_argument(libraries, path, start->libraries, &problem);
    }
    fence_module_note_error(action->config, problem.text);
    return start_have_module(action, err);
}

/* Also prepares pg_hba.conf for a server without the module. After a start that has failed, it starts the server again.
 */
int start_find_module(struct action *action, struct err *err)
{
    struct start *start = action->state;

    start->libraries[0] = '\0';
    if (action->config->fence_module && !start->module_failed)
        return action_read_setting(action, FENCE_MODULE_SETTING, start_have_libraries);
    return start_have_module(action, err);
}

/* --- the start --- */

static int64_t start_control_changed_us(const struct action *action)
{
    return file_changed_us(control_path(action->config->data_directory).text);
}

int start_launch(struct action *action, struct err *err)
{
    struct start *start = action->state;

    const char *args[ARRAY_LEN(start->hba.args) + ARRAY_LEN(start->parameters.args) + 2];
    size_t used = 0;

    for (const char **at = start->hba.args; *at; at++)
        args[used++] = *at;
    for (const char **at = start->parameters.args; *at; at++)
        args[used++] = *at;
    if (start->libraries[0]) {
        args[used++] = "-c";
        args[used++] = start->libraries;
    }
    args[used] = NULL;
    start_release(start); /* an earlier try's lock file */
    start->has_lock_file = false;
    start->launched = true;
    start->launched_wall_us = clock_wall_us();
    start->looked_us = clock_boot_us();
    start->unrelated.no = 0;
    start->control_changed_us = start_control_changed_us(action);
    action->replayed.at = 0;
    return server_start(action, args, err);
}

static bool start_read_lock_file(int fd, struct postmaster_file *ret)
{
    char text[FILE_PATH_SIZE * 2];

    ssize_t got = pread(fd, text, sizeof text - 1, 0);
    text[got > 0 ? got : 0] = '\0';
    return got > 0 && postmaster_parse(text, ret);
}

static void start_open_lock_file(struct action *action)
{
    struct start *start = action->state;
    struct postmaster_file file;

    if (start->has_lock_file)
        return;
    int fd = open(path_of("%s/postmaster.pid", action->config->data_directory).text, O_RDONLY | O_CLOEXEC);
    if (fd >= 0 && start_read_lock_file(fd, &file) && file.pid == server_pid(action)) {
        start->has_lock_file = true;
        start->lock_file = fd;
    } else if (fd >= 0) {
        (void)close(fd);
    }
}

/* True when the startup process gave up. A server that failed earlier (a setting, a port) or was told to stop has
 * another exit status, or has not begun recovery. */
static bool start_ended_in_recovery(const struct action *action)
{
    const struct start *start = action->state;
    struct postmaster_file file = { 0 };

    return server_status(action) == 1 && start->has_lock_file && start_read_lock_file(start->lock_file, &file) &&
           file.recovering && file.status == POSTMASTER_STARTING && !server_log_has_outer_cause(action->probe);
}

/* The server ended before it looked at its data. */
static bool start_ended_early(const struct action *action)
{
    const struct start *start = action->state;
    struct postmaster_file file = { 0 };

    return server_status(action) == 1 &&
           !(start->has_lock_file && start_read_lock_file(start->lock_file, &file) && file.recovering);
}

/* The server has refused the library, or has crashed as it does with a damaged one. */
static bool start_failed_by_module(const struct action *action, const char *reason)
{
    const struct start *start = action->state;
    int signal = -server_status(action);
    bool crashed = signal == SIGSEGV || signal == SIGBUS || signal == SIGILL || signal == SIGABRT;

    return start->libraries[0] && (crashed || (start_ended_early(action) && fence_module_is_named(reason)));
}

/* Prepared transactions need the room that they had. An operator who has asked for less learns that it is not in
 * effect. The last check of the files may be older than that change. Then its copy has the former value, so the second
 * try fails too.
 */
static int start_keep_parameters(struct action *action, const char *setting, const char *reason, struct err *err)
{
    struct start *start = action->state;

    if (start->kept || strstr(action->probe->upkeep->config_check.pending, setting))
        config_check_note_start(action->probe, reason);
    start->raised = start->kept;
    start->kept = true;
    return start_read_parameters(action, err);
}

static bool start_may_use_archive(const struct action *action)
{
    return action->what.kind == ACT_START_STANDBY &&
           foreign_timeline_noted(action->config, action->what.conf.token).no == 0;
}

/* A server that has not written its control file has changed nothing yet. See foreign_timeline.h. */
static void start_end_if_misled(struct action *action)
{
    struct start *start = action->state;

    if (clock_boot_us() - start->looked_us < UNRELATED_EVERY_US)
        return;
    start->looked_us = clock_boot_us();
    if (start_control_changed_us(action) != start->control_changed_us || !start_may_use_archive(action))
        return;
    start->unrelated = foreign_timeline_unrelated(action->config, action->what.timeline, start->launched_wall_us);
    if (start->unrelated.no != 0 && probe_find_postmaster(action->probe))
        (void)probe_signal_postmaster(action->probe, SIGQUIT);
}

/* An elected primary may still have to skip its number, because the archive has it. */
static bool start_leave_foreign_timeline(const struct action *action)
{
    const struct start *start = action->state;
    struct timeline last = action->what.timeline;

    if (!start_may_use_archive(action) || (start->unrelated.no == 0 && !start_ended_in_recovery(action)))
        return false;
    if (last.no != 0 && last.no == start->unrelated.no)
        last.no--;
    return foreign_timeline_leave(action->config, last, action->what.conf.token);
}

static int start_server_ended(struct action *action, struct err *err)
{
    struct start *start = action->state;
    char reason[TEXT_SIZE];
    const char *low = server_log_find_low_setting(action->probe);
    size_t used = low ? text_print(reason, sizeof reason, "%s is too low for the data: ", low) : 0;

    server_log_explain(action->probe, reason + used, sizeof reason - used);
    if (start_ended_early(action) && start->locks_removed < LOCKS_MAX &&
        stale_locks_remove_named(action->config->data_directory, reason)) {
        start->locks_removed++;
        return start_again(action, err);
    }
    if (start_failed_by_module(action, reason)) {
        start->module_failed = true;
        fence_module_note_error(action->config, server_status(action) < 0 ? "the server crashed with it" : reason);
        return start_find_module(action, err);
    }
    if (low && strstr(PARAMETERS_SQL, low) && !start->raised)
        return start_keep_parameters(action, low, reason, err);
    /* If another program has started the server first, the operator's configuration is not at fault. */
    bool overtaken = strstr(reason, "postmaster.pid") != NULL;
    if ((low || (start_ended_early(action) && !overtaken)) && start_use_accepted(action, reason))
        return start_find_module(action, err);
    if (!start->raised && action->what.kind != ACT_START_PRIMARY && server_log_names_parameter(action->probe)) {
        start->raised = true;
        return start_read_parameters(action, err);
    }
    if (start_leave_foreign_timeline(action)) {
        int failed = step_write_settings(action, err);
        return failed ? failed : start_again(action, err);
    }
    start_file_bring_back_alter_system(action->config);
    action->result.ended_in_recovery = !low && start_ended_in_recovery(action);
    config_check_note_start(action->probe, ""); /* no earlier configuration is in effect */
    if (low)
        return err_set(err, ERR_COMMAND, "%s is too low for the data: raise it in postgresql.conf on this node (%s)",
                       low, reason + used);
    /* By this code, status knows that a new copy would help. */
    return err_set(err, data_directory_is_incomplete(action->config->data_directory) ? ERR_CORRUPT : ERR_COMMAND,
                   "the server ended: %s", reason);
}

/* Puts standby.signal back once the server has passed the point where it looks for the file. */
static void start_put_signal_back(struct action *action)
{
    struct start *start = action->state;
    const char *data_directory = action->config->data_directory;
    struct control control = { 0 };

    if (!action->standby_signal_owed || start->signal_is_back ||
        start_control_changed_us(action) == start->control_changed_us ||
        control_read(data_directory, &control, NULL) < 0 || control.state != CONTROL_CRASH_RECOVERY)
        return;
    start->signal_is_back = signal_files_make_standby(data_directory, NULL) == 0;
}

int start_await_server(struct action *action, struct err *err)
{
    const char *data_directory = action->config->data_directory;

    (void)err;
    if (server_ended(action))
        return step_await_log(action, start_server_ended);
    start_open_lock_file(action);
    start_put_signal_back(action);
    start_end_if_misled(action);
    if (probe_find_postmaster(action->probe))
        action_watch_replay(action);
    if (!probe_server_is_up(action->probe))
        return action_later(action, CHECK_EVERY_MS, start_await_server);
    start_file_bring_back_alter_system(action->config);
    if (action->standby_signal_owed)
        (void)signal_files_make_standby(data_directory, NULL); /* tried again at the end */
    return 0;
}

static int start_again(struct action *action, struct err *err)
{
    int failed = start_launch(action, err);
    return failed ? failed : start_await_server(action, err);
}

/* After a crash the server syncs all its files, and only then writes its control file. A step of its own shows how long
 * that takes. */
static int start_await_sync(struct action *action, struct err *err)
{
    const struct start *start = action->state;
    struct postmaster_file file = { 0 };

    (void)err;
    start_open_lock_file(action);
    bool ready =
        start->has_lock_file && start_read_lock_file(start->lock_file, &file) && file.status == POSTMASTER_READY;
    if (ready || server_ended(action) || start_control_changed_us(action) != start->control_changed_us)
        return 0;
    start_end_if_misled(action);
    return action_later(action, CHECK_EVERY_MS, start_await_sync);
}

static int start_remove_conflict_slot(struct action *action, struct err *err)
{
    return conflict_slot_remove(action->config->data_directory, err);
}

static const struct step start_standby_steps[] = {
    { "waiting for dpkg", step_await_package, ALWAYS },
    { "checking the data directory", start_check_directory, ALWAYS },
    { "removing WAL that the primary may not have", start_cut_wal, start_cuts_wal },
    { "removing a torn record", start_drop_torn_record, start_has_torn_record },
    { "extending truncated WAL segments", start_extend_segments, ALWAYS },
    { "preparing WAL that was overwritten or reset", start_mend_wal, ALWAYS },
    { "making standby.signal", start_make_signal, ALWAYS },
    { "removing the slot for conflict detection", start_remove_conflict_slot, ALWAYS },
    { "marking the copies of logical slots", logical_orders_mark, logical_orders_mark_any },
    { "writing the settings file", start_write_settings, ALWAYS },
    { "reading the primary's parameters", start_read_parameters, ALWAYS },
    { "looking for the fence module", start_find_module, ALWAYS },
    { "starting the server", start_launch, ALWAYS },
    { "waiting for the server to sync its files", start_await_sync, ALWAYS },
    { "waiting for the server to accept connections", start_await_server, ALWAYS },
    { "removing what a rewind has saved", in_worker_remove_saved, in_worker_has_saved },
    { "confirming the settings", step_confirm_settings, ALWAYS },
};

static const struct step start_primary_steps[] = {
    { "waiting for dpkg", step_await_package, ALWAYS },
    { "checking the data directory", start_check_directory, ALWAYS },
    { "writing the settings file", start_write_settings, ALWAYS },
    { "removing standby.signal", start_remove_signal, ALWAYS },
    { "looking for the fence module", start_find_module, ALWAYS },
    { "starting the server", start_launch, ALWAYS },
    { "waiting for the server to accept connections", start_await_server, ALWAYS },
    { "confirming the settings", step_confirm_settings, ALWAYS },
};

const struct procedure start_standby_procedure = { start_standby_steps, ARRAY_LEN(start_standby_steps),
                                                   sizeof(struct start), start_release };
const struct procedure start_primary_procedure = { start_primary_steps, ARRAY_LEN(start_primary_steps),
                                                   sizeof(struct start), start_release };
