/* status.c - from facts to pg_status: the timeline of the last record, and the end of WAL on disk. */
#include "pg/status/status.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "base/text.h"
#include "base/text_list.h"
#include "guard/process.h"
#include "pg/connections/postmaster.h"
#include "pg/files/fence_module.h"
#include "pg/files/former_note.h"
#include "pg/files/received.h"
#include "pg/files/restored.h"
#include "pg/files/rewound.h"
#include "pg/files/settings_file.h"
#include "pg/files/unfinished.h"
#include "pg/files/wal_pages.h"
#include "pg/files/wal_tail.h"
#include "pg/status/crash_watch.h"
#include "pg/status/health.h"
#include "pg/status/lock_look.h"
#include "pg/status/no_wal.h"
#include "pg/status/recoverable.h"
#include "pg/status/standby_end.h"
#include "pg/status/unopened.h"
#include "pg/status/update.h"
#include "pg/status/wal_end.h"

#define RESTORE_HANGS_US (20 * INT64_C(1000000))

/* The newest answer is always of the present postmaster, and the module stays in a server for its life. */
static void pg_status_check_module(struct probe *probe)
{
    struct module_status *module = &probe->status.module;
    const struct installed_fence *installed = &probe->fence_library.installed;

    *module = (struct module_status){ 0 };
    if (!probe->postmaster.role_known)
        return;
    if (probe->config->fence_module && (!probe->answer.module_on || probe->answer.module_outdated))
        fence_module_search(probe->config, &probe->fence_library);
    module->state = fence_module_judge(probe->config, installed, probe->answer.module_on, module->problem);
    module->outdated = probe->answer.module_outdated;
    if (module->outdated && probe->config->fence_module)
        module->renewable = fence_module_can_renew(installed, module->problem);
    else if (module->state == MODULE_PENDING)
        module->renewable = installed->found && fence_module_was_left_out(probe->postmaster.pid, &probe->fence_library);
    if (probe->conn)
        module->refused = probe->answer.refused;
    if (probe->conn && probe->answer.module_counts) {
        module->errors = &probe->answer.client_errors;
        module->failures = &probe->answer.failures;
    }
    if (module->state == MODULE_ON && probe->conn)
        module->output = probe->answer.module_output;
}

void pg_status_report(struct probe *probe)
{
    struct pg_status *status = &probe->status;

    health_judge(probe);
    pg_status_check_module(probe);
    wal_watch_files(&probe->wal_watch, probe->config, status);
    no_wal_find_reason(probe);
    crash_watch_take_log(probe);
    status->copy = probe->conn ? probe->answer.copy : (struct copy_status){ 0 };
    status->unlisted_backups = probe->conn ? probe->answer.unlisted_backups : 0;
    status->at_us = probe->status_at_us;
    status->resting = probe->rest.resting;
    status->misled = probe->address.own.misled && probe->postmaster.pid && !probe->conn;
    status->conf_loaded =
        status->conf_present && probe->settings_loaded == probe->settings_written && probe->as_written;
    if (!probe->closed && probe->report)
        probe->report(probe->report_ctx, status);
}

static bool pg_status_file_changed(const char *path, struct timespec *last)
{
    struct stat file;

    if (stat(path, &file) < 0)
        file.st_mtim = (struct timespec){ 0 };
    bool differs = file.st_mtim.tv_sec != last->tv_sec || file.st_mtim.tv_nsec != last->tv_nsec;
    *last = file.st_mtim;
    return differs;
}

void pg_status_read_settings(struct probe *probe)
{
    struct pg_status *status = &probe->status;

    const struct path path = settings_file_path(probe->config);
    if (!pg_status_file_changed(path.text, &probe->settings_mtime))
        return;
    const int failed = settings_file_read(probe->config, &status->conf, &probe->settings_written, NULL);
    status->conf_present = !failed;
    if (failed == -(int)ERR_SYSTEM)
        probe->settings_mtime.tv_nsec = -1; /* so that it is read again */
    settings_file_read_conninfo(probe->config, probe->conninfo);
    if (!status->conf_present)
        status->conf = (struct pg_conf){ 0 };
}

/* History of a timeline, cached, with the stamps of the WAL before `end`; an unreadable one is empty. */
static const struct history *pg_status_history(struct probe *probe, struct timeline timeline, struct lsn end)
{
    if (timeline.no != probe->history_of.no || timeline.no == 0) {
        probe->history = (struct history){ 0 };
        probe->history_of.no = 0;
        probe->stamps_from.at = 0;
        if (timeline.no > 0 && history_read(probe->config->data_directory, timeline, &probe->history, NULL) == 0)
            probe->history_of = timeline;
        probe->whole_history = (struct history_rows){ 0 };
        if (probe->history.count == HISTORY_MAX)
            probe->whole_history = history_read_whole(probe->config->data_directory, timeline, &probe->whole_storage);
        probe->status.whole_history = probe->whole_history.count > 0 ? &probe->whole_history : NULL;
    }
    history_read_stamps(probe->config->data_directory, &probe->history, timeline, end, &probe->stamps_from);
    return &probe->history;
}

/* Sets timeline and history of the record that ends at status->end, in a log that goes up to `newest`. */
static void pg_status_set_timeline(struct probe *probe, struct timeline newest)
{
    struct pg_status *status = &probe->status;
    const struct history *history = pg_status_history(probe, newest, status->end);
    struct history earlier;

    status->timeline = history_timeline_at(history, newest, status->end);
    /* A full history lacks its oldest rows. That of an earlier timeline reaches further back. */
    while (history->count == HISTORY_MAX && status->timeline.no < newest.no &&
           history_read(probe->config->data_directory, status->timeline, &earlier, NULL) == 0) {
        history = &earlier;
        newest = status->timeline;
        status->timeline = history_timeline_at(history, newest, status->end);
    }
    status->history = (struct history){ 0 };
    for (uint32_t i = 0; i < history->count && history->rows[i].timeline.no < status->timeline.no; i++)
        status->history.rows[status->history.count++] = history->rows[i];
}

/* Is the server that starts, or will start, inconsistent after a rewind or restore (pg_status.needs_wal)? */
static void pg_status_check_rewound(struct probe *probe, const struct control *control)
{
    struct pg_status *status = &probe->status;

    status->in_backup = control->backup_start.at != 0 || restored_is_unstarted(probe->config);
    status->needs_wal = rewound_lacks_wal(probe->config, control);
    if (!status->needs_wal) {
        status->needs_wal = restored_needs_wal(probe->config, control);
        return;
    }
    status->end = control->minimum;
    status->end_final = false;
    pg_status_set_timeline(probe, control->minimum_timeline);
}

/*
 * The newest record that the control file names. Until the first checkpoint after a promotion, that is the record with
 * which the new timeline began.
 */
static void pg_status_set_newest_record(struct probe *probe, const struct control *control)
{
    bool promoted = probe->status.was_primary && control->minimum_timeline.no > control->timeline.no;

    probe->status.end = promoted ? control->minimum : control->checkpoint;
    probe->status.end_final = control->state == CONTROL_SHUT_DOWN &&
                              control_end(probe->config->data_directory, control, &probe->status.end, NULL) == 0;
    pg_status_set_timeline(probe, promoted ? control->minimum_timeline : control->timeline);
}

static void pg_status_from_control(struct probe *probe, const struct control *control)
{
    struct pg_status *status = &probe->status;

    status->system_identifier = control->system_identifier;
    status->clean = control->state == CONTROL_SHUT_DOWN || control->state == CONTROL_SHUT_DOWN_IN_RECOVERY;
    status->was_primary = control_was_primary(control);
    status->unstarted_copy = restored_is_unstarted(probe->config);
    pg_status_set_newest_record(probe, control);
    if (status->state == PG_STOPPED && status->end_final && !status->unstarted_copy)
        status->flushed = status->end;
    status->wal_broken = wal_end_of_stopped(probe) && !control_is_consistent_at(control, probe->wal_end.end);
    if (status->wal_broken) {
        status->end_final = false;
    } else if (wal_end_of_stopped(probe)) {
        status->end = probe->wal_end.end;
        status->end_final = true;
        /* If this server were started, it would not know its end again. */
        status->end_hidden = status->end_hidden || status->conf.apply_delay_ms != 0;
        pg_status_set_timeline(probe, probe->wal_end.timeline);
        wal_end_find_torn(probe, status);
    }
    pg_status_check_rewound(probe, control);
}

/* `end` is a lower bound. */
static void pg_status_of_primary_files(struct probe *probe, const struct control *control)
{
    struct pg_status *status = &probe->status;
    /* Until the first checkpoint after a promotion, the control file names the timeline before it. */
    struct timeline timeline = history_promoted(probe->config->data_directory, control->timeline);
    const struct history *history = pg_status_history(probe, timeline, (struct lsn){ UINT64_MAX });
    struct lsn end = control->checkpoint;

    if (history->count > 0)
        end = lsn_max(end, history->rows[history->count - 1].end);
    status->flushed = end;
    status->end = status->timeline.no == timeline.no ? lsn_max(end, status->end) : end;
    status->end_final = false;
    status->timeline = timeline;
    status->history = *history;
    status->state = PG_PRIMARY;
    status->was_primary = true;
    status->unstarted_copy = false;
    status->receiver = status->receiver_streaming = false;
    status->walsender_count = 0;
}

/* No session shows how far the server has replayed its WAL. Its startup process names the segment. */
static void pg_status_find_replayed(struct probe *probe)
{
    char name[WAL_NAME_SIZE];
    struct lsn at;
    uint64_t segment_bytes;

    if (probe->answer.startup == 0)
        probe->answer.startup = postmaster_find_startup(probe->postmaster.pid);
    if (probe->answer.startup == 0 || !postmaster_read_segment(probe->answer.startup, name, sizeof name) ||
        !wal_file_is_segment(name) || wal_segment_bytes(probe->config->data_directory, &segment_bytes, NULL) < 0 ||
        !wal_file_position(name, segment_bytes, &at))
        return;
    probe->status.replayed = lsn_max(probe->status.replayed, at);
}

static bool pg_status_restore_hangs(struct probe *probe)
{
    const pid_t command = postmaster_startup_runs_program(probe->postmaster.pid);

    if (command != probe->restore_command)
        probe->restore_since_us = probe->status_at_us;
    probe->restore_command = command;
    return command != 0 && probe->status_at_us - probe->restore_since_us >= RESTORE_HANGS_US;
}

void pg_status_from_files(struct probe *probe)
{
    struct postmaster_file file;
    struct pg_status *status = &probe->status;
    struct control control;

    pg_status_read_settings(probe);
    probe->status_at_us = clock_boot_us();
    status->state = PG_STARTING;
    status->from_files = true;
    status->flushed.at = 0;
    status->wal_broken = status->unopened = false;
    status->torn_end.at = 0;
    status->full = false;
    status->clean = false;
    if (control_read(probe->config->data_directory, &control, NULL) < 0)
        return;
    status->system_identifier = control.system_identifier;
    if (control.state != CONTROL_IN_PRODUCTION)
        pg_status_find_replayed(probe);
    bool there = postmaster_read(probe->config->data_directory, &file);
    status->stopping = there && file.status == POSTMASTER_STOPPING;
    if (!there || file.status != POSTMASTER_READY) {
        pg_status_check_rewound(probe, &control);
        status->restore_hangs = pg_status_restore_hangs(probe);
        status->unopened = there && !status->stopping && unopened_observe(probe, &control);
        if (!status->unopened)
            return;
    }
    status->needs_wal = false;
    status->state = PG_STANDBY;
    status->receiver = status->receiver_streaming = postmaster_signal_receivers(probe->postmaster.pid, 0) > 0;
    status->receiver_unproved =
        status->receiver && !postmaster_receiver_is_proved(probe->postmaster.pid, probe->status_at_us);
    if (control.state == CONTROL_IN_PRODUCTION)
        pg_status_of_primary_files(probe, &control);
}

static void pg_status_clear_running(struct pg_status *status)
{
    status->answering = false;
    status->login_refused = false;
    status->login = LOGIN_WORKS;
    status->from_files = false;
    status->stopping = false;
    status->write_failed = status->no_xids = status->commit_refused = false;
    status->archive_hangs = 0;
    status->restore_hangs = false;
    status->summarizer_fails_since_us = status->summarizer_failed_at_us = 0;
    status->end_final = false;
    status->torn_end.at = 0;
    status->stored = (struct stored_wal){ 0 };
    status->needs_wal = false;
    status->can_rewind_again = status->unreadable = false;
    status->set_aside = SET_ASIDE_NOTHING;
    status->unrecoverable.at = 0;
    status->flushed.at = 0;
    status->wal_broken = status->unopened = false;
    status->receiver = false;
    status->receiver_streaming = false;
    status->replay_paused = status->replay_delayed = status->replay_starved = status->replay_blocked = false;
    status->low_parameter[0] = '\0';
    status->replay_lag_us = 0;
    status->walsender_count = 0;
    status->pending_restart[0] = '\0';
    status->pending_parameters[0] = '\0';
    status->lowered = status->updated = false;
    status->broken_library[0] = '\0';
    status->inherited[0] = '\0';
    status->problem[0] = '\0';
}

/* The control file of a stopped standby names its last restartpoint, which may be minutes old. */
static void pg_status_find_stored(struct probe *probe, const struct control *control)
{
    struct pg_status *status = &probe->status;
    const struct wal_end *found = &probe->stored_end;

    if (status->state != PG_STOPPED || status->was_primary || status->needs_wal) {
        wal_end_forget(&probe->stored_end);
        return;
    }
    wal_end_find_stored(probe, control);
    status->stored.reading = found->waldump != NULL;
    if (found->end.at == 0)
        return;
    status->stored.end = found->end;
    status->stored.timeline =
        history_timeline_at(pg_status_history(probe, found->timeline, found->end), found->timeline, found->end);
}

void pg_status_without_server(struct probe *probe)
{
    struct pg_status *status = &probe->status;
    struct control control;
    struct token token;
    struct err err = { 0 };
    char what[16];
    int left = probe_server_is_ending(probe) ? 0 : instance_has_any(&probe->instance, &err);

    pg_status_clear_running(status);
    probe->restart.flagged[0] = probe->restart.withdrawn[0] = '\0';
    probe->history_of.no = 0; /* a rewind or clone may bring another timeline of the same number */
    status->end_hidden = received_exists(probe->config->data_directory);
    pg_status_read_settings(probe);
    int unreadable = control_read(probe->config->data_directory, &control, &err);
    const int os_error = unreadable == -(int)ERR_SYSTEM ? errno : 0;
    if (left > 0 && probe->launching) {
        /* It was just started, and has not written postmaster.pid yet: its processes are no orphans. */
        status->state = PG_STARTING;
        status->clean = false;
    } else if (left != 0) {
        status->state = PG_ORPHANS;
        status->clean = false;
        if (left < 0)
            (void)text_copy(status->problem, sizeof status->problem, err.text);
    } else if (err_is_shortage(os_error)) {
        status->state = PG_UNKNOWN;
        status->clean = false;
        (void)text_copy(status->problem, sizeof status->problem, err.text);
    } else if (unfinished_read(probe->config, what, &token)) {
        status->state = PG_ABSENT;
        status->can_rewind_again = rewound_is_interrupted(probe->config);
        if (strcmp(what, "clone") == 0)
            status->set_aside = former_note_read(probe->config).kind;
        (void)snprintf(status->problem, sizeof status->problem, "an unfinished %s", what);
    } else if (unreadable) {
        status->state = PG_ABSENT;
        status->unreadable = os_error != 0 && os_error != ENOTDIR;
        (void)text_copy(status->problem, sizeof status->problem, err.text);
    } else {
        status->state = PG_STOPPED;
        status->can_rewind = control.is_whole ? control.wal_log_hints || control.has_checksums : status->can_rewind;
    }
    if (unreadable)
        return;
    pg_status_from_control(probe, &control);
    pg_status_find_stored(probe, &control);
}

static void pg_status_of_standby(struct probe *probe, const struct status_answer *answer)
{
    struct pg_status *status = &probe->status;

    standby_end_find(probe, answer, status);
    pg_status_set_timeline(probe, probe->newest_timeline);
    wal_end_find_torn(probe, status);
    wal_end_find_unreplayed(probe, status);
}

/*
 * The end of the last whole record that the server says it has flushed. Only a position at the end of a page can lie
 * within a record (G3.15). Any other one is taken from the server's memory, so that damaged files cannot lower it.
 */
static struct lsn pg_status_find_flushed(const struct probe *probe, const struct status_answer *answer)
{
    const struct pg_status *status = &probe->status;
    const struct segments segments = { probe->config->data_directory, status->timeline, answer->segment_bytes };

    if (answer->in_recovery)
        return answer->received.at % PAGE_BYTES != 0 ? lsn_max(answer->received, status->end) : status->end;
    if (answer->flushed.at % PAGE_BYTES != 0 || answer->flushed.at == 0)
        return answer->flushed;
    return wal_pages_whole_end(&segments, (struct lsn){ 0 }, answer->flushed);
}

/* An operator has paused replay, or PostgreSQL has, because a setting is lower than on the primary. */
static void pg_status_set_paused(struct probe *probe, const struct status_answer *answer)
{
    struct pg_status *status = &probe->status;
    struct control control = { 0 };

    status->replay_paused = answer->replay_paused;
    if (answer->replay_paused)
        (void)control_read(probe->config->data_directory, &control, NULL);
    const char *low = parameters_find_low(&answer->parameters, &control.required);
    (void)text_copy(status->low_parameter, sizeof status->low_parameter, low ? low : "");
}

void pg_status_find_system(struct probe *probe)
{
    struct control control;

    if (probe->status.system_identifier == 0 && control_read(probe->config->data_directory, &control, NULL) == 0)
        probe->status.system_identifier = control.system_identifier;
}

static void pg_status_list_pending(struct probe *probe)
{
    probe->status.pending_restart[0] = '\0';
    for (const char *at = probe->restart.flagged; *(at += strspn(at, " ")); at += strcspn(at, " ")) {
        const int length = (int)strcspn(at, " ");
        if (!strstr(probe->restart.withdrawn, text_of(" %.*s ", length, at).text))
            text_list_join(probe->status.pending_restart, TEXT_SIZE, " ", "%.*s", length, at);
    }
}

/* A new program waits for a restart, as a setting does. */
static void pg_status_check_program(struct probe *probe)
{
    static const char words[] = "(a new postgres program is installed)";
    char *pending = probe->status.pending_restart;

    update_check(probe);
    if (strlen(pending) + sizeof words + TEXT_LIST_END_SIZE <= TEXT_SIZE && !strstr(pending, words) &&
        probe->status.updated)
        text_list_join(pending, TEXT_SIZE, " ", "%s", words);
}

/* For how many standbys a commit waits, by any value of synchronous_standby_names. Without a number, for one. */
static uint32_t pg_status_count_awaited(const char *names)
{
    const char *list = strchr(names, '(');
    const char *number = names + strcspn(names, "0123456789\"");

    if (!names[strspn(names, " ")])
        return 0;
    return list && number < list && *number != '"' ? (uint32_t)strtoul(number, NULL, 10) : 1;
}

/* After each error it reads the same WAL again. */
static void pg_status_watch_summarizer(struct probe *probe, const struct status_answer *answer)
{
    struct pg_status *status = &probe->status;

    if (answer->summarizer_failed)
        status->summarizer_failed_at_us = probe->status_at_us;
    else if (!answer->summarizer_busy)
        status->summarizer_failed_at_us = 0;
    if (status->summarizer_fails_since_us == 0 || status->summarizer_failed_at_us == 0)
        status->summarizer_fails_since_us = status->summarizer_failed_at_us;
}

/*
 * Whether replay has found no more WAL. A startup process that is suspended, swapped out or without a CPU keeps its
 * last wait event although WAL has arrived. So the event counts only once the process was seen asleep at this position.
 */
bool pg_status_is_starved(const struct pg_status *before, const struct status_answer *answer)
{
    struct process startup;

    if (!answer->waiting || answer->receiver_streaming)
        return false;
    if (before->replay_starved && lsn_cmp(before->replayed, answer->replayed) == 0)
        return true;
    return process_look(answer->startup, &startup) && startup.state == 'S';
}

void pg_status_from_answer(struct probe *probe, const struct status_answer *answer, bool new_conn)
{
    struct pg_status *status = &probe->status;
    struct postmaster_file file;

    pg_status_read_settings(probe);
    status->stopping = postmaster_read(probe->config->data_directory, &file) && file.status == POSTMASTER_STOPPING;
    status->state = answer->in_recovery ? PG_STANDBY : PG_PRIMARY;
    status->from_files = false;
    status->clean = false;
    status->needs_wal = false;
    status->was_primary = !answer->in_recovery;
    status->wal_broken = status->unopened = false;
    status->unstarted_copy = false;
    status->postmaster_started_us = answer->postmaster_started_us;
    status->replay_starved = pg_status_is_starved(status, answer);
    status->replayed = answer->in_recovery ? answer->replayed : answer->flushed;
    pg_status_set_paused(probe, answer);
    status->replay_delayed = answer->delayed;
    status->replay_blocked = answer->blocked;
    pg_status_watch_summarizer(probe, answer);
    status->replay_lag_us = answer->replay_lag_us;
    status->receiver = answer->receiver;
    status->has_received = answer->received.at != 0;
    status->receiver_streaming = answer->receiver_streaming;
    status->can_rewind = answer->can_rewind;
    status->has_end_command = answer->has_end_command;
    status->read_only = answer->read_only && (new_conn ? !answer->has_writers : status->read_only);
    status->full = answer->full;
    status->next_xid = answer->next_xid;
    status->clients_silent = !answer->client_active && answer->waiting_commit == 0;
    status->waiting_commit = answer->waiting_commit;
    status->commits_stand = answer->waiting_commit != 0 && probe->rest.since_us < probe->status_at_us;
    status->room = answer->room;
    pg_status_find_system(probe);
    probe->came_to_end = !answer->in_recovery || answer->receiver_streaming;
    status->end_hidden = (!probe->came_to_end && (received_exists(probe->config->data_directory) ||
                                                  wal_tail_is_hidden(probe->config, probe->postmaster.pid))) ||
                         (answer->delayed && answer->received.at == 0 && !answer->receiver);
    if (answer->in_recovery) {
        pg_status_of_standby(probe, answer);
    } else {
        status->end = answer->flushed;
        status->torn_end.at = 0;
        status->stored = (struct stored_wal){ 0 };
        status->end_final = false;
        pg_status_set_timeline(probe, answer->inserting);
    }
    status->flushed = pg_status_find_flushed(probe, answer);
    recoverable_check(probe, answer->segment_bytes);
    if (!status->conf_present && !answer->in_recovery)
        status->conf.sync_count = pg_status_count_awaited(answer->sync_names); /* for sync_set_inherit() */
    status->walsender_count = answer->walsender_count;
    memcpy(status->walsenders, answer->walsenders, sizeof status->walsenders);
    wal_watch_answer(&probe->wal_watch, probe->config, &answer->wal, status);
    probe_check_settings(probe, answer, new_conn);
    if (new_conn)
        (void)text_copy(probe->restart.flagged, sizeof probe->restart.flagged, answer->pending_restart);
    pg_status_list_pending(probe);
    /* The settings file always has wal_log_hints, but this session may be older than the file. */
    if (!answer->can_rewind && !status->pending_restart[0])
        (void)text_copy(status->pending_restart, sizeof status->pending_restart, "wal_log_hints");
    pg_status_check_program(probe);
    probe->answer = *answer;
    lock_look_follow_status(probe);
}
