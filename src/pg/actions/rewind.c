/*
 * rewind.c - ACT_REWIND: brings a data directory that has diverged back onto the primary's history.
 *
 * The order of the steps matters: after an interruption at any point, the data directory must not look better than it
 * is. Until the directory is marked as unfinished, the server can be started as it is. From then on the node counts as
 * having no data. If the rewind is interrupted, the next one undoes it first, and may have another source. Where that
 * is not possible, a base backup takes the place of pg_rewind (rewind_whole.c).
 *
 * If the server has applied none of the WAL beyond the fork, as a delayed standby, pg_rewind is not needed: that WAL is
 * cut off.
 */
#include "pg/actions/rewind.h"

#include <stdlib.h>

#include "core/history.h"
#include "pg/actions/common_steps.h"
#include "pg/actions/procedures.h"
#include "pg/connections/programs.h"
#include "pg/files/aside.h"
#include "pg/files/clone_paths.h"
#include "pg/files/own_files.h"
#include "pg/files/received.h"
#include "pg/files/rewound.h"
#include "pg/files/settings_file.h"
#include "pg/files/settings_text.h"
#include "pg/files/signal_files.h"
#include "pg/files/unfinished.h"

#define CONFIG_FILE_MAJOR 15 /* the first version whose pg_rewind has --config-file */

static void rewind_release(void *state)
{
    struct rewind *rewind = state;
    buf_release(&rewind->conninfo);
}

/* --- the data directory, before any important change --- */

/*
 * A delayed standby may have received more than the new primary has, and not applied that yet. pg_rewind would find
 * nothing to do. The server has written its minimum recovery point when it was shut down: no page is newer.
 */
static bool rewind_is_unapplied(struct lsn fork, const struct control *control)
{
    return control->state == CONTROL_SHUT_DOWN_IN_RECOVERY && control->minimum.at != 0 &&
           lsn_cmp(control->minimum, fork) <= 0 && control->backup_start.at == 0 && control->backup_end.at == 0;
}

static int rewind_check_directory(struct action *action, struct err *err)
{
    struct rewind *rewind = action->state;
    const struct pg_config *config = action->config;
    struct control control;
    struct rewound_note note;

    if (clone_paths_check_rewind(config->data_directory, err) < 0)
        return -ERR_REJOIN;
    rewind->interrupted = rewound_is_interrupted(config);
    if (rewind->interrupted && !rewind_again_is_safe(action, (struct lsn){ 0 }))
        return rewind_whole(action, err);
    int failed = step_read_stopped(action, rewind->interrupted, &control, err);
    if (failed)
        return failed;
    rewind->again = rewind->interrupted || rewound_lacks_wal(config, &control);
    if (rewind->again && !rewind_again_is_safe(action, (struct lsn){ 0 }))
        return rewound_read(config, &note)
                   ? rewind_whole(action, err)
                   : err_set(err, ERR_REJOIN,
                             "it lacks WAL since an earlier rewind, and the primary has other WAL there: " RUN_REINIT);
    if (!rewind->again && action->what.twin == TWIN_NO && rewind_is_unapplied(action->what.fork, &control)) {
        rewind->fork = REWIND_FORK_UNAPPLIED;
        rewind->fork_at = action->what.fork;
        rewind->shared_timeline = control.minimum_timeline;
    }
    if (!rewind->again)
        rewind->crashed = control.state != CONTROL_SHUT_DOWN && control.state != CONTROL_SHUT_DOWN_IN_RECOVERY;
    return 0;
}

static bool rewind_is_again(const struct action *action)
{
    const struct rewind *rewind = action->state;
    return rewind->again;
}

static int rewind_write_settings(struct action *action, struct err *err)
{
    struct rewind *rewind = action->state;
    const struct pg_config *config = action->config;

    buf_init(&rewind->conninfo, SETTINGS_CONNINFO_MAX);
    settings_file_main_path(config, rewind->config_file);
    int failed = signal_files_make_standby(config->data_directory, err);
    if (!failed)
        failed = settings_file_strip_auto_conf(config, err);
    if (!failed)
        failed = settings_file_write_for_rewind(config, &action->what.conf, &action->settings_written, err);
    if (!failed)
        failed = conninfo_for_program(action->what.source_conninfo, "", config->passfile, &rewind->conninfo,
                                      rewind->password, err);
    return failed;
}

/* --- the fork --- */

static int rewind_have_restore_command(struct action *action, const struct child_end *end, struct err *err)
{
    struct rewind *rewind = action->state;
    char value[8];

    action_setting(end, value, sizeof value);
    rewind->has_archive = value[0] != '\0';
    if (rewind->has_archive && programs_major(action->config->data_directory) < CONFIG_FILE_MAJOR)
        return settings_file_add_stand_in(action->config, err);
    return 0;
}

static int rewind_ask_restore_command(struct action *action, struct err *err)
{
    (void)err;
    return action_read_setting(action, "restore_command", rewind_have_restore_command);
}

static uint32_t rewind_number_behind(const char *text, const char *name)
{
    const char *at = strstr(text, name);
    return at ? (uint32_t)strtoul(at + strlen(name), NULL, 10) : 0;
}

static int rewind_have_control_data(struct action *action, const struct child_end *end, struct err *err)
{
    struct rewind *rewind = action->state;
    uint32_t checkpoint = rewind_number_behind(end->output, "Latest checkpoint's TimeLineID:");
    uint32_t reached = rewind_number_behind(end->output, "Min recovery ending loc's timeline:");

    if (end->problem[0])
        return err_set(err, ERR_REJOIN, "%s", end->problem);
    rewind->lacks_checkpoint = !rewind->again && reached > checkpoint;
    return 0;
}

static int rewind_find_checkpoint(struct action *action, struct err *err)
{
    char program[PROGRAM_PATH_SIZE];
    const char *argv[] = { action_program(action, "pg_controldata", program), "-D", action->config->data_directory,
                           NULL };

    (void)err;
    return action_run(action, argv, NULL, rewind_have_control_data);
}

static bool rewind_lacks_checkpoint(const struct action *action)
{
    const struct rewind *rewind = action->state;
    return rewind->lacks_checkpoint;
}

/* pg_rewind names a segment by its path in the target. A file of the source has a relative one. */
static bool rewind_misses_segment(const char *errors)
{
    const char *at = strstr(errors, "could not open file \"/");
    const char *folder = at ? strstr(at, "/pg_wal/") : NULL;

    return folder && folder < at + strcspn(at, "\n") && strstr(folder, "No such file");
}

static bool rewind_misses_wal(const char *errors)
{
    return strstr(errors, "could not find previous WAL record") || rewind_misses_segment(errors) ||
           strstr(errors, "could not read WAL record") || strstr(errors, "could not find common ancestor");
}

/* Reports the error of pg_rewind, with the way out if there is one. */
static int rewind_describe_failure(const struct child_end *end, struct err *err)
{
    bool gone = rewind_misses_wal(end->errors);

    /* pg_rewind needs the extended protocol, so it cannot take a walsender's place. */
    if (strstr(end->errors, "remaining connection slots are reserved") || strstr(end->errors, "too many clients"))
        return err_set(err, ERR_DB_CONN,
                       "the primary has no free connection for pg_rewind, which is tried again. End sessions there, or "
                       "set rejoin = clone on this node. From PostgreSQL 16 on, reserved_connections prevents this");
    return err_set(err, ERR_REJOIN, "%s%s", gone ? "the WAL that it needs was removed: " RUN_REINIT ". " : "",
                   end->problem);
}

static int rewind_wrote_checkpoint(struct action *action, const struct child_end *end, struct err *err)
{
    int failed = signal_files_make_standby(action->config->data_directory, err);
    if (failed)
        return failed;
    action->standby_signal_owed = false;
    return end->problem[0] ? rewind_describe_failure(end, err) : 0;
}

int rewind_unlock(struct action *action, struct err *err)
{
    struct rewind *rewind = action->state;

    rewind->wrote_checkpoint = true;
    action->standby_signal_owed = true;
    action->changed = true; /* the server will have WAL that no other server has */
    return signal_files_remove_standby(action->config->data_directory, err);
}

int rewind_run_alone(struct action *action, const char *const *options)
{
    const struct rewind *rewind = action->state;
    char program[PROGRAM_PATH_SIZE];
    char config[FILE_PATH_SIZE + 16];
    const char *argv[24] = { action_program(action, "postgres", program),
                             "--single",
                             "-D",
                             action->config->data_directory,
                             "-c",
                             config,
                             "--logging_collector=off" };
    size_t used = 7;

    (void)snprintf(config, sizeof config, "config_file=%s", rewind->config_file);
    while (*options && used + 2 < ARRAY_LEN(argv))
        argv[used++] = *options++;
    argv[used] = "template1";
    action->copy_wait = COPY_WAITS_RECOVERY;
    return action_run(action, argv, NULL, rewind_wrote_checkpoint);
}

/*
 * A server that died soon after its promotion has no checkpoint on its new timeline. pg_rewind then uses the checkpoint
 * of the older timeline. It looks for WAL that does not exist, or finds that no rewind is needed. A recovery in
 * single-user mode writes the missing checkpoint; no client can connect to it. standby.signal is removed until the
 * recovery ends. Meanwhile the latch prevents any other start of the server.
 */
static int rewind_write_checkpoint(struct action *action, struct err *err)
{
    static const char *const none[] = { NULL };
    struct rewind *rewind = action->state;

    rewind->lacks_checkpoint = false;
    int failed = rewind_unlock(action, err);
    return failed ? failed : rewind_run_alone(action, none);
}

/* No time limit while the program reports progress. A dry run would copy all files too, only to throw them away. So it
 * is ended when it has compared the two servers. */
static int rewind_run_program(struct action *action, bool dry_run, program_fn fn)
{
    const struct rewind *rewind = action->state;
    char program[PROGRAM_PATH_SIZE];
    const char *argv[16] = { action_program(action, "pg_rewind", program),
                             "--target-pgdata",
                             action->config->data_directory,
                             "--source-server",
                             (const char *)rewind->conninfo.bytes,
                             "--no-ensure-shutdown",
                             "--progress" };
    size_t used = 7;

    action->while_silent = true;
    if (dry_run) {
        argv[used++] = "--dry-run";
        action->until = "need to copy";
    }
    if (rewind->has_archive)
        argv[used++] = "--restore-target-wal";
    if (rewind->has_archive && programs_major(action->config->data_directory) >= CONFIG_FILE_MAJOR) {
        argv[used++] = "--config-file";
        argv[used++] = rewind->config_file;
    }
    return action_run(action, argv, rewind->password[0] ? rewind->password : NULL, fn);
}

/* The position behind a phrase that pg_rewind prints; 0: it did not print it. */
static struct lsn rewind_position_behind(const struct child_end *end, const char *phrase)
{
    const char *at = strstr(end->errors, phrase);
    uint32_t high;
    uint32_t low;

    if (!at)
        at = strstr(end->output, phrase);
    if (!at || sscanf(at + strlen(phrase), "%" SCNx32 "/%" SCNx32, &high, &low) != 2)
        return (struct lsn){ 0 };
    return (struct lsn){ (uint64_t)high << 32 | low };
}

/* A dry run that ends at a link has named the fork. Links are moved aside only once the directory is marked. The last
 * two texts are those of PostgreSQL 13. */
static bool rewind_met_link(const char *errors)
{
    return strstr(errors, "is of different type in source and target") || strstr(errors, "\" is not a regular file") ||
           strstr(errors, "\" is not a directory");
}

/* pg_rewind looks only at the WAL that a standby has applied. What it has received beyond the fork must go all the
 * same. */
static int rewind_not_required(struct action *action, struct err *err)
{
    struct rewind *rewind = action->state;
    struct control control;

    rewind->fork = REWIND_FORK_NONE;
    if (rewind->again) /* files are missing since the undo */
        return rewind_whole(action, err);
    if (rewind->wrote_checkpoint) /* the recovery in single-user mode has written WAL that no other server has */
        return err_set(err, ERR_REJOIN, "pg_rewind cannot tell this server's WAL from the primary's: " RUN_REINIT);
    int failed = control_read(action->config->data_directory, &control, err);
    if (!failed && rewind_is_unapplied(rewind->fork_at, &control))
        rewind->fork = REWIND_FORK_UNAPPLIED;
    return failed;
}

static int rewind_have_fork(struct action *action, const struct child_end *end, struct err *err)
{
    struct rewind *rewind = action->state;

    if (end->problem[0] && !rewind->wrote_checkpoint && !rewind->again &&
        strstr(end->errors, "could not find previous WAL record")) {
        rewind->lacks_checkpoint = true;
        return 0;
    }
    if (end->problem[0] && rewind->again && rewind_misses_wal(end->errors))
        return rewind_whole(action, err);
    if (end->problem[0] && !rewind_met_link(end->errors))
        return rewind_describe_failure(end, err);
    rewind->fork_at = rewind_position_behind(end, "servers diverged at WAL location ");
    rewind->shared_timeline.no = (uint32_t)rewind_number_behind(end->errors, " on timeline ");
    if (history_leaves_before(&action->what.source_history, rewind->shared_timeline, rewind->fork_at) ||
        history_leaves_before(&action->probe->status.history, rewind->shared_timeline, rewind->fork_at))
        return err_set(
            err, ERR_REJOIN,
            "a restore to a point in time has parted the servers earlier than pg_rewind can see: " RUN_REINIT);
    if (strstr(end->errors, "no rewind required") || strstr(end->output, "no rewind required"))
        return rewind_not_required(action, err);
    rewind->checkpoint_at = rewind_position_behind(end, "rewinding from last common checkpoint at ");
    const char *line = strstr(end->errors, "rewinding from last common checkpoint");
    rewind->checkpoint_timeline.no = line ? rewind_number_behind(line, " on timeline ") : 0;
    rewind->copied_bytes = (uint64_t)rewind_number_behind(end->errors, "need to copy") << 20;
    rewind->source_bytes = (uint64_t)rewind_number_behind(end->errors, "total source directory size is") << 20;
    if (rewind->fork_at.at == 0)
        return err_set(err, ERR_REJOIN, "pg_rewind did not say where the histories part");
    rewind->fork = REWIND_FORK_FOUND;
    return rewind->again && !rewind_again_is_safe(action, rewind->fork_at) ? rewind_whole(action, err) : 0;
}

static int rewind_find_fork(struct action *action, struct err *err)
{
    (void)err;
    return rewind_run_program(action, true, rewind_have_fork);
}

static bool rewind_lacks_fork(const struct action *action)
{
    const struct rewind *rewind = action->state;
    return rewind->fork == REWIND_FORK_UNKNOWN;
}

static bool rewind_has_fork(const struct action *action)
{
    const struct rewind *rewind = action->state;
    return rewind->fork == REWIND_FORK_FOUND;
}

static bool rewind_is_cut(const struct action *action)
{
    const struct rewind *rewind = action->state;
    return rewind->fork == REWIND_FORK_UNAPPLIED;
}

static bool rewind_saves_diverged(const struct action *action)
{
    return rewind_is_cut(action) || (rewind_has_fork(action) && !rewind_is_again(action));
}

/* The WAL may be cut off in part after an interruption. It is compared again then, and the rest follows. */
static int rewind_cut_wal(struct action *action, struct err *err)
{
    const struct rewind *rewind = action->state;
    const char *data_directory = action->config->data_directory;

    action->changed = true;
    int failed = rewound_cut_wal_at(data_directory, rewind->fork_at, err);
    if (failed)
        return failed;
    received_forget(data_directory);
    action->probe->wal_end.end.at = 0; /* it was read before */
    return 0;
}

/* What another rewind needs was saved before the first one. */
static bool rewind_is_first(const struct action *action)
{
    return rewind_has_fork(action) && !rewind_is_again(action);
}

static bool rewind_saves(const struct action *action)
{
    const struct rewind *rewind = action->state;
    return rewind->saves;
}

/* --- files that must survive the rewind --- */

static int rewind_save_own_files(struct action *action, struct err *err)
{
    struct own_files files;

    aside_put_back(action->config->data_directory); /* pg_rewind would remove them there */
    own_files_find(action->config, &files);
    if (files.obstacle[0])
        return err_set(err, ERR_REJOIN, "%s", files.obstacle);
    return preserve_files_save(action->config, action->what.token, err);
}

/* From here on the data directory is marked as unfinished. */
static int rewind_mark(struct action *action, struct err *err)
{
    struct rewind *rewind = action->state;

    int failed = rewind_again_note(action, err);
    if (failed)
        return failed;
    action->changed = true;
    failed = preserve_files_begin(action->config, "rewind", action->what.token, false, &rewind->saved_confs, err);
    return failed ? failed : preserve_files_clear_way(action->config, rewind->saved_confs, err);
}

/* --- the rewind --- */

static int rewind_ended(struct action *action, const struct child_end *end, struct err *err)
{
    struct rewind *rewind = action->state;

    (void)err;
    if (end->problem[0])
        (void)rewind_describe_failure(end, &rewind->failure);
    return 0; /* this node's files are put back in any case */
}

static int rewind_run(struct action *action, struct err *err)
{
    const struct rewind *rewind = action->state;

    int failed = rewound_mark_fork(action->config->data_directory, rewind->fork_at, err);
    return failed ? failed : rewind_run_program(action, false, rewind_ended);
}

static int rewind_restore_own_files(struct action *action, struct err *err)
{
    const struct rewind *rewind = action->state;

    int failed = preserve_files_restore(action->config, rewind->saved_confs, err);
    return failed || !rewind->failure.code ? failed : err_set(err, rewind->failure.code, "%s", rewind->failure.text);
}

/* If no rewind was needed, the WAL may still differ from the primary's under the same timeline number. So the server
 * gets no upstream yet: its WAL is compared with the primary's before it follows. */
static int rewind_make_standby(struct action *action, struct err *err)
{
    const struct pg_config *config = action->config;
    struct pg_conf conf = action->what.conf;

    if (!rewind_has_fork(action))
        conf.upstream = 0;
    int failed = rewind_has_fork(action) ? 0 : settings_file_remove_stand_in(config, err);
    if (!failed)
        failed = signal_files_make_standby(config->data_directory, err);
    if (!failed)
        failed = settings_file_strip_auto_conf(config, err);
    if (!failed)
        failed = settings_file_write(config, &conf, &action->settings_written, err);
    if (!failed)
        probe_settings_written(action->probe, action->settings_written);
    return failed;
}

static int rewind_cut_kept(struct action *action, struct err *err)
{
    const struct rewind *rewind = action->state;
    return rewound_cut_marked(action->config->data_directory, rewind->fork_at, err);
}

static int rewind_clear_mark(struct action *action, struct err *err)
{
    rewound_note_end(action->config);
    return unfinished_clear(action->config, err);
}

static const struct step rewind_steps[] = {
    { "checking the data directory", rewind_check_directory, ALWAYS },
    { "restoring the WAL that the last rewind has removed", preserve_wal_restore, rewind_is_again },
    { "finding what the last rewind has changed", rewind_again_find_changes, rewind_is_again },
    { "undoing the last rewind", rewind_again_undo, rewind_is_again },
    { "writing the settings file", rewind_write_settings, ALWAYS },
    { "asking the source whether a base backup is faster", rewind_whole_ask, rewind_whole_may_pay },
    { "saving the diverged WAL before a base backup", save_diverged_wal, rewind_whole_pays },
    { "going on with a base backup", rewind_whole, rewind_whole_pays },
    { "noting the end of the crashed server's WAL", rewind_crashed_note_end, rewind_is_crashed },
    { "recovering the crashed server", rewind_crashed_recover, rewind_is_crashed },
    { "shutting the recovered server down", rewind_crashed_shut_down, rewind_is_crashed },
    { "asking for restore_command", rewind_ask_restore_command, rewind_lacks_fork },
    { "looking for a checkpoint on the newest timeline", rewind_find_checkpoint, rewind_lacks_fork },
    { "writing the missing checkpoint", rewind_write_checkpoint, rewind_lacks_checkpoint },
    { "leaving the timeline whose number the primary has too", rewind_twin_leave, rewind_twin_applies },
    { "telling the two histories apart", rewind_twin_mark, rewind_twin_applies },
    { "finding the fork", rewind_find_fork, rewind_lacks_fork },
    { "writing the checkpoint that pg_rewind misses", rewind_write_checkpoint, rewind_lacks_checkpoint },
    { "finding the fork again", rewind_find_fork, rewind_lacks_fork },
    { "removing what an earlier rewind has saved", rewind_again_clear, rewind_is_first },
    { "saving the diverged WAL", save_diverged_wal, rewind_saves_diverged },
    { "cutting off WAL that was not applied", rewind_cut_wal, rewind_is_cut },
    { "saving WAL for another rewind", rewind_again_save_wal, rewind_is_first },
    { "saving the diverged WAL for another rewind", rewind_again_link_wal, rewind_saves },
    { "noting when the data files were changed", rewind_again_save_files, rewind_saves },
    { "saving the WAL that the server starts from", preserve_wal_save, rewind_has_fork },
    { "checking the room on the disk", rewind_room_check, rewind_has_fork },
    { "saving this node's own files", rewind_save_own_files, rewind_has_fork },
    { "writing what is saved to disk", rewind_again_sync, rewind_has_fork },
    { "marking the data directory as unfinished", rewind_mark, rewind_has_fork },
    { "running pg_rewind", rewind_run, rewind_has_fork },
    { "restoring this node's own files", rewind_restore_own_files, rewind_has_fork },
    { "restoring the WAL that the server starts from", preserve_wal_restore, rewind_has_fork },
    { "cutting off diverged WAL that pg_rewind has kept", rewind_cut_kept, rewind_has_fork },
    { "making the server a standby", rewind_make_standby, ALWAYS },
    { "clearing the mark", rewind_clear_mark, rewind_has_fork },
};

const struct procedure rewind_procedure = { rewind_steps, ARRAY_LEN(rewind_steps), sizeof(struct rewind),
                                            rewind_release };
