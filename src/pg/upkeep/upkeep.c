/* upkeep.c - see upkeep.h. A chore that fails is due again at a later status. */
#include "pg/upkeep/upkeep.h"

#include <signal.h>
#include <stdlib.h>

#include "base/background.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/path.h"
#include "pg/files/fence_module.h"
#include "pg/files/passing_line.h"
#include "pg/files/received.h"
#include "pg/files/restored.h"
#include "pg/files/rewound.h"
#include "pg/files/settings_file.h"
#include "pg/files/signal_files.h"
#include "pg/files/start_file.h"
#include "pg/files/wal_folder.h"

#define RESTORE_EVERY_US INT64_C(1000000)
#define NEW_SESSION_US INT64_C(3000000)
#define SWEEP_EVERY_US INT64_C(5000000)

static bool upkeep_is_primary(const struct probe *probe)
{
    return probe->status.state == PG_PRIMARY && !probe->status.from_files;
}

static bool upkeep_has_stopped(const struct probe *probe)
{
    return probe->status.state == PG_STOPPED || probe->status.state == PG_ORPHANS;
}

/* A promotion removes the file. */
static bool upkeep_lacks_signal(const struct probe *probe)
{
    return upkeep_is_primary(probe) && probe->status.conf_present &&
           !signal_files_has_standby(probe->config->data_directory);
}

/* Only a new answer counts: raftmgrd may have begun to receive WAL since the last one. */
static bool upkeep_needs_no_receiver(const struct probe *probe)
{
    return probe->came_to_end;
}

static bool upkeep_has_new_session(const struct probe *probe)
{
    return probe->sessions != probe->upkeep->sessions;
}

/* Without a server, the next start removes the line. */
static bool upkeep_owes_summaries(const struct probe *probe)
{
    return !probe->upkeep->summaries_as_set && probe->postmaster.pid != 0 &&
           clock_boot_us() >= probe->upkeep->summaries_off_until_us;
}

void upkeep_turn_summaries_off(struct probe *probe, int64_t for_us)
{
    struct upkeep *upkeep = probe->upkeep;

    (void)passing_line_put(probe->config, &passing_no_summaries, passing_no_summaries.mark, NULL);
    upkeep->summaries_as_set = false;
    upkeep->summaries_off_until_us = clock_boot_us() + for_us;
}

/* Any process may have read the line. */
void upkeep_restore_summaries(struct probe *probe)
{
    int changed = passing_line_put(probe->config, &passing_no_summaries, NULL, NULL);

    probe->upkeep->summaries_as_set = changed >= 0;
    probe->upkeep->summaries_off_until_us = 0;
    if (changed > 0)
        (void)probe_signal_postmaster(probe, SIGHUP);
}

static bool upkeep_summarizer_fails(const struct probe *probe)
{
    return !probe->status.from_files &&
           probe->status.summarizer_failed_at_us > probe->upkeep->swept_at_us + SWEEP_EVERY_US;
}

static void upkeep_sweep_segment(void *ctx, const char *name, enum archive_note note)
{
    const struct probe *probe = ctx;
    const char *data_directory = probe->config->data_directory;

    (void)note;
    if (!wal_file_is_past_fork(&probe->status, name))
        return;
    (void)file_drop(path_of("%s/pg_wal/archive_status/%s.ready", data_directory, name).text, NULL);
    (void)file_drop(path_of("%s/pg_wal/archive_status/%s.done", data_directory, name).text, NULL);
    (void)file_drop(path_of("%s/pg_wal/%s", data_directory, name).text, NULL);
}

/*
 * The summarizer begins with the oldest timeline that has a segment. If that lies past the fork, it goes back to the
 * fork, whose segment may be long gone. PostgreSQL removes such segments when it leaves a timeline. But it spares those
 * that wait for the archive, and a restartpoint during a promotion makes new ones.
 */
static void upkeep_sweep_forks(struct probe *probe)
{
    probe->upkeep->swept_at_us = clock_boot_us();
    (void)wal_folder_each(probe->config->data_directory, "pg_wal", upkeep_sweep_segment, probe);
}

static void upkeep_place_signal(struct probe *probe)
{
    (void)signal_files_restore_standby(probe->config, NULL);
}

/* Without the file that it was started with, a server ignores each reload. */
static bool upkeep_lacks_start_file(const struct probe *probe)
{
    return !probe->away && probe->postmaster.pid && probe->status.conf_present &&
           !file_exists(start_file_path(probe->config).text) && !start_file_is_bypassed(probe->postmaster.pid);
}

static void upkeep_place_start_file(struct probe *probe)
{
    if (start_file_ensure(probe->config, NULL) == 0)
        (void)probe_signal_postmaster(probe, SIGHUP);
}

static void upkeep_note_label(struct probe *probe)
{
    restored_note_own_label(probe->config);
}

static void upkeep_rename_label(struct probe *probe)
{
    restored_remove_own_label(probe->config);
}

static void upkeep_forget_received(struct probe *probe)
{
    probe->came_to_end = false;
    received_forget(probe->config->data_directory);
}

static void upkeep_forget_rewind(struct probe *probe)
{
    rewound_forget_end(probe->config);
}

static void upkeep_hba_edited(uv_fs_event_t *watch, const char *name, int events, int status)
{
    struct probe *probe = watch->data;

    (void)events, (void)status;
    if (!name || strcmp(name, basename(probe->hba.operators_file)) != 0)
        return;
    probe->upkeep->hba_edited = true;
    probe_refresh(probe);
}

static void upkeep_watch_closed(uv_handle_t *watch)
{
    free(watch);
}

/* inotify misses included files and the targets of links, so the new session that follows each reload counts too. */
static bool upkeep_hba_may_differ(const struct probe *probe)
{
    return probe->upkeep->hba_edited ||
           (upkeep_has_new_session(probe) && config_watch_has_news(probe, clock_boot_us()));
}

static void upkeep_renew_hba(struct probe *probe)
{
    struct upkeep *upkeep = probe->upkeep;
    const char *file = probe->hba.operators_file;

    upkeep->hba_edited = false;
    hba_renew(&probe->hba, probe->postmaster.pid, probe->status.conf.agent_only);
    if (upkeep->hba_watch || !file[0] || !(upkeep->hba_watch = calloc(1, sizeof *upkeep->hba_watch)))
        return;
    (void)uv_fs_event_init(probe->pool->loop, upkeep->hba_watch);
    upkeep->hba_watch->data = probe;
    (void)uv_fs_event_start(upkeep->hba_watch, upkeep_hba_edited,
                            path_of("%.*s", (int)(basename(file) - file), file).text, 0);
}

static bool upkeep_hba_was_stale(const struct probe *probe)
{
    return probe->hba.stale_since_us != 0;
}

/*
 * Repeats an operator's reload if it came after an edit, but before the copy had that edit. The postmaster signals its
 * sessions before it reads the file, so a status from after the renewal shows each such reload.
 *
 * An idle session notes the time of a reload only at its next query. That may be after the edit although the reload was
 * before it. So this waits for the new connection that follows each reload, which has the postmaster's own time.
 * Without such a connection nobody knows, and the edit may be the one that lets raftmgrd in.
 */
static void upkeep_repeat_reload(struct probe *probe)
{
    if (probe->conn && probe->status_at_us < probe->hba.renewed_at_us) {
        probe_refresh(probe);
        return;
    }
    if (probe->conn && probe->status.reload_unchecked && clock_boot_us() - probe->hba.renewed_at_us < NEW_SESSION_US)
        return;
    if (!probe->conn || probe->answer.loaded_us >= probe->hba.stale_since_us)
        (void)probe_signal_postmaster(probe, SIGHUP);
    probe->hba.stale_since_us = 0;
}

/* An edit of restore_command takes effect after a reload. Without a session reloads cannot be seen, and the server may
 * need the archive before it accepts one. */
static bool upkeep_restore_may_differ(const struct probe *probe)
{
    const struct upkeep *upkeep = probe->upkeep;

    return !probe->away && probe->postmaster.pid && probe->status.conf_present && probe->status.conf.upstream &&
           (!probe->conn || probe->answer.loaded_us != upkeep->restore_loaded_us) &&
           clock_boot_us() - upkeep->restore_read_at_us >= RESTORE_EVERY_US;
}

static void upkeep_renew_restore(struct probe *probe)
{
    struct upkeep *upkeep = probe->upkeep;
    bool changed = false;

    upkeep->restore_read_at_us = clock_boot_us();
    if (settings_file_keep_restore(probe->config, &changed) == 0)
        upkeep->restore_loaded_us = probe->answer.loaded_us;
    if (changed)
        (void)probe_signal_postmaster(probe, SIGHUP);
}

static bool upkeep_may_be_corrected(const struct probe *probe)
{
    return probe->status.config_error[0] && probe->conn &&
           probe->answer.loaded_us != probe->upkeep->config_check.loaded_us;
}

/* While the last accepted configuration is in effect, the operator's reload reaches a correction only by this check. */
static void upkeep_check_config_now(struct probe *probe)
{
    struct config_check *check = &probe->upkeep->config_check;

    check->loaded_us = probe->answer.loaded_us;
    check->checked_at_us = check->tested_at_us = 0;
}

static bool upkeep_has_lost_answer(const struct probe *probe)
{
    return probe->upkeep->awaits_answer && upkeep_has_new_session(probe);
}

/* A reload is followed both by a new session and by the checks for which a command waits, so the two often meet. */
static void upkeep_ask_again(struct probe *probe)
{
    probe->upkeep->awaits_answer = false;
    probe->upkeep->config_check.checked_at_us = 0;
    probe->upkeep->force_keeper.asked_version = 0;
    probe->upkeep->force_keeper.asked_at_us = 0;
    probe_refresh(probe);
}

static const struct chore {
    const char *name;
    void (*run)(struct probe *probe);
    bool (*is_due)(const struct probe *probe);
} chores[] = {
    { "putting standby.signal back", upkeep_place_signal, upkeep_lacks_signal },
    { "putting the start file back", upkeep_place_start_file, upkeep_lacks_start_file },
    { "noting the label of an exclusive backup", upkeep_note_label, upkeep_is_primary },
    { "renaming that label, as a shutdown does", upkeep_rename_label, upkeep_has_stopped },
    { "removing the folder for received WAL", upkeep_forget_received, upkeep_needs_no_receiver },
    { "forgetting the end of a rewind", upkeep_forget_rewind, upkeep_has_new_session },
    { "renewing the copy of pg_hba.conf", upkeep_renew_hba, upkeep_hba_may_differ },
    { "repeating a reload that has missed an edit", upkeep_repeat_reload, upkeep_hba_was_stale },
    { "following an edit of restore_command", upkeep_renew_restore, upkeep_restore_may_differ },
    { "looking for the correction of a configuration error", upkeep_check_config_now, upkeep_may_be_corrected },
    { "repeating a check whose session was replaced", upkeep_ask_again, upkeep_has_lost_answer },
    { "giving summarize_wal back", upkeep_restore_summaries, upkeep_owes_summaries },
    { "removing segments past a fork", upkeep_sweep_forks, upkeep_summarizer_fails },
};

void upkeep_follow_status(struct probe *probe)
{
    struct upkeep *upkeep = probe->upkeep;

    sync_keeper_follow(probe);
    config_watch_turn(probe);
    for (size_t i = 0; i < ARRAY_LEN(chores); i++)
        if (chores[i].is_due(probe))
            chores[i].run(probe);
    if (upkeep->postmaster != probe->postmaster.pid) {
        upkeep->config_check.refused = false;
        force_keeper_forget(&upkeep->force_keeper);
    }
    if (upkeep->state == PG_STANDBY && probe->status.state == PG_PRIMARY)
        upkeep->config_check.checked_at_us = 0; /* it may have values that only a standby needed */
    upkeep->postmaster = probe->postmaster.pid;
    upkeep->state = probe->status.state;
    upkeep->sessions = probe->sessions;
}

static void upkeep_config_checked(struct probe *probe, const struct conn_answer *answer)
{
    probe->upkeep->awaits_answer = false;
    config_check_answered(probe, answer);
    if (force_keeper_is_due(probe))
        probe_refresh(probe);
}

static void upkeep_force_checked(struct probe *probe, const struct conn_answer *answer)
{
    probe->upkeep->awaits_answer = false;
    force_keeper_answered(probe, answer);
}

static const char *upkeep_ask(struct probe *probe)
{
    const bool checks_config = config_check_is_due(probe);

    probe->upkeep->awaits_answer = checks_config || force_keeper_is_due(probe);
    if (checks_config) {
        probe->guest_answered = upkeep_config_checked;
        config_check_begin(probe);
        return config_check_sql();
    }
    probe->guest_answered = upkeep_force_checked;
    return probe->upkeep->awaits_answer ? force_keeper_ask(probe) : NULL;
}

void upkeep_begin(struct upkeep *upkeep, struct probe *probe)
{
    probe->upkeep = upkeep;
    probe->logs_in = fence_module_announce_login;
    probe->guest_asks = upkeep_ask;
}

void upkeep_end(struct probe *probe)
{
    hba_share_undo(probe);
    config_watch_end(&probe->upkeep->config_watch);
    sync_keeper_end(&probe->upkeep->sync_keeper);
    volume_keeper_end(&probe->upkeep->volume_keeper);
    if (probe->upkeep->hba_watch)
        uv_close((uv_handle_t *)probe->upkeep->hba_watch, upkeep_watch_closed);
    child_kill(probe->upkeep->config_check.program);
    background_drop(probe->upkeep->config_check.search);
}
