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
#include "worker/rewind/rewind.h"

#include "pg/files/archive_reader.h"
#include "pg/files/aside.h"
#include "pg/files/clone_paths.h"
#include "pg/files/data_place.h"
#include "pg/files/foreign_copy.h"
#include "pg/files/foreign_timeline.h"
#include "pg/files/own_files.h"
#include "pg/files/preserve_files.h"
#include "pg/files/received.h"
#include "pg/files/restore_filter.h"
#include "pg/files/rewound.h"
#include "pg/files/settings_file.h"
#include "pg/files/settings_text.h"
#include "pg/files/signal_files.h"
#include "pg/files/unfinished.h"

static void rewind_release(struct rewind *rewind)
{
    buf_release(&rewind->conninfo);
    buf_release(&rewind->said);
}

/* --- the data directory, before any important change --- */

static int rewind_check_directory(struct rewind *rewind, struct err *err)
{
    const struct pg_config *config = rewind->config;
    struct control control;
    struct rewound_note note;

    if (clone_paths_check_rewind(config->data_directory, err) < 0)
        return -ERR_REJOIN;
    rewind->interrupted = rewound_is_interrupted(config);
    if (rewind->interrupted && !rewind_again_is_safe(rewind, (struct lsn){ 0 }))
        return rewind_whole(rewind, err);
    int failed = data_place_read_stopped(config, rewind->interrupted, &control, err);
    if (failed)
        return failed;
    rewind->again = rewind->interrupted || rewound_lacks_wal(config, &control);
    if (rewind->again && !rewind_again_is_safe(rewind, (struct lsn){ 0 }))
        return rewound_read(config, &note)
                   ? rewind_whole(rewind, err)
                   : err_set(err, ERR_REJOIN,
                             "it lacks WAL since an earlier rewind, and the primary has other WAL there");
    if (!rewind->again && rewind->what->twin == TWIN_NO && rewind_is_unapplied(rewind->what->fork, &control)) {
        rewind->fork = REWIND_FORK_UNAPPLIED;
        rewind->fork_at = rewind->what->fork;
        rewind->shared_timeline = control.minimum_timeline;
    }
    if (!rewind->again)
        rewind->unclean = control.state != CONTROL_SHUT_DOWN && control.state != CONTROL_SHUT_DOWN_IN_RECOVERY;
    return 0;
}

/* No slot keeps the WAL of a drill, so a standby cluster reads its own archive even without a restore_command. */
static void rewind_use_own_archive(struct pg_config *config)
{
    AUTO(buf) given = { .max = SETTINGS_BYTES_MAX };
    char derived[ARCHIVE_COMMAND_SIZE];

    restore_filter_command(config, &given);
    if (given.failed || given.bytes[0])
        return;
    archive_reader_derive(config, derived);
    if (strlen(derived) < sizeof config->restore_command)
        (void)text_copy(config->restore_command, sizeof config->restore_command, derived);
}

static int rewind_write_settings(struct rewind *rewind, struct err *err)
{
    const struct pg_config *config = rewind->config;
    struct pg_config with_archive = *config;
    uint64_t written;

    if (rewind->what->conf.upstream == UPSTREAM_SOURCE)
        rewind_use_own_archive(&with_archive);
    int failed = signal_files_make_standby(config->data_directory, err);
    if (!failed)
        failed = settings_file_strip_auto_conf(config, err);
    return failed ? failed : settings_file_write_for_rewind(&with_archive, &rewind->what->conf, &written, err);
}

static int rewind_find_checkpoint(struct rewind *rewind, struct err *err)
{
    struct control control;

    if (control_read(rewind->config->data_directory, &control, err) < 0) {
        err->code = ERR_REJOIN;
        return -ERR_REJOIN;
    }
    rewind->lacks_checkpoint = !rewind->again && control.minimum_timeline.no > control.timeline.no;
    return 0;
}

/* The WAL may be cut off in part after an interruption. It is compared again then, and the rest follows. */
static int rewind_cut_wal(struct rewind *rewind, struct err *err)
{
    assert(rewind->fork == REWIND_FORK_UNAPPLIED);
    rejoin_say(rewind->task, REJOIN_CHANGES);
    int failed = rewound_cut_wal_at(rewind->config->data_directory, rewind->fork_at, err);
    if (failed)
        return failed;
    received_forget(rewind->config->data_directory);
    rejoin_say(rewind->task, REJOIN_CUT);
    return 0;
}

/* --- files that must survive the rewind --- */

static int rewind_save_own_files(struct rewind *rewind, struct err *err)
{
    struct own_files files;

    aside_put_back(rewind->config->data_directory); /* pg_rewind would remove them there */
    own_files_find(rewind->config, &files);
    if (files.obstacle[0])
        return err_set(err, ERR_REJOIN, "%s", files.obstacle);
    return preserve_files_save(rewind->config, rewind->what->token, err);
}

/* From here on the data directory is marked as unfinished. */
static int rewind_mark(struct rewind *rewind, struct err *err)
{
    int failed = rewind_again_note(rewind, err);
    if (failed)
        return failed;
    rejoin_say(rewind->task, REJOIN_CHANGES);
    failed = preserve_files_begin(rewind->config, "rewind", rewind->what->token, false, &rewind->saved_confs, err);
    return failed ? failed : preserve_files_clear_way(rewind->config, rewind->saved_confs, err);
}

/* --- after pg_rewind --- */

static int rewind_restore_own_files(struct rewind *rewind, struct err *err)
{
    const bool foreign = rewind->what->conf.upstream < 0 && !rewind->failure.code;
    int failed = foreign ? foreign_copy_clean(rewind->config, false, err) : 0;

    if (!failed)
        failed = preserve_files_restore(rewind->config, rewind->saved_confs, err);
    return failed || !rewind->failure.code ? failed : err_set(err, rewind->failure.code, "%s", rewind->failure.text);
}

/* If no rewind was needed, the WAL may still differ from the primary's under the same timeline number. So the server
 * gets no upstream yet: its WAL is compared with the primary's before it follows. */
static int rewind_make_standby(struct rewind *rewind, struct err *err)
{
    const struct pg_config *config = rewind->config;
    struct pg_conf conf = rewind->what->conf;
    uint64_t written = 0;

    if (rewind->fork != REWIND_FORK_FOUND)
        conf.upstream = 0;
    int failed = rewind->fork == REWIND_FORK_FOUND ? 0 : settings_file_remove_stand_in(config, err);
    if (!failed)
        failed = signal_files_make_standby(config->data_directory, err);
    if (!failed)
        failed = settings_file_strip_auto_conf(config, err);
    if (!failed)
        failed = settings_file_write(config, &conf, &written, err);
    if (!failed)
        rejoin_say(rewind->task, REJOIN_WRITTEN "%" PRIu64, written);
    return failed;
}

/* Such a file keeps the server from following, and pg_rewind leaves it alone if the WAL has not diverged. */
static int rewind_drop_histories(struct rewind *rewind, struct err *err)
{
    struct control control;
    int failed = control_read(rewind->config->data_directory, &control, err);

    return failed ? failed : history_drop_damaged(rewind->config->data_directory, control.timeline, err);
}

static int rewind_cut_kept(struct rewind *rewind, struct err *err)
{
    int failed = rewound_cut_marked(rewind->config->data_directory, rewind->fork_at, err);

    return failed || rewind->what->conf.upstream >= 0 ? failed : foreign_timeline_drop_undone(rewind->config, err);
}

static int rewind_clear_mark(struct rewind *rewind, struct err *err)
{
    rewound_note_end(rewind->config);
    return unfinished_clear(rewind->config, err);
}

/* --- the rewind --- */

/* Names a step, and runs it. Does nothing once the rewind has failed, or is left to a clone or to the daemon. */
static void step(struct rewind *rewind, const char *name, int (*run)(struct rewind *rewind, struct err *err))
{
    if (rewind->failed || rewind->whole || rewind->crashed)
        return;
    rejoin_step(rewind->task, name);
    rewind->failed = run(rewind, rewind->err);
}

static void rewind_steps(struct rewind *rewind)
{
    if (!rewind->task->order.recovered) {
        step(rewind, "checking the data directory", rewind_check_directory);
        if (rewind->again) {
            step(rewind, "restoring the WAL that the last rewind has removed", preserve_wal_restore);
            step(rewind, "finding what the last rewind has changed", rewind_again_find_changes);
            step(rewind, "comparing the changed files with the source", rewind_compare_changed);
            step(rewind, "undoing the last rewind", rewind_again_undo);
        }
        step(rewind, "writing the settings file", rewind_write_settings);
        if (rewind_whole_may_pay(rewind))
            step(rewind, "asking the source whether a base backup is faster", rewind_whole_ask);
        if (rewind->whole_pays) {
            step(rewind, "saving the diverged WAL before a base backup", save_diverged_wal);
            step(rewind, "continuing with a base backup", rewind_whole);
        }
        rewind->crashed = rewind->unclean; /* pg/actions/rewind.c has the steps between the two runs */
    }
    if (rewind->fork == REWIND_FORK_UNKNOWN) {
        step(rewind, "asking for restore_command", rewind_ask_restore_command);
        step(rewind, "looking for a checkpoint on the newest timeline", rewind_find_checkpoint);
        if (rewind->lacks_checkpoint && rewind->what->conf.upstream == UPSTREAM_SOURCE)
            step(rewind, "checking that pg_rewind can work", rewind_check_possible);
        if (rewind->lacks_checkpoint)
            step(rewind, "writing the missing checkpoint", rewind_write_checkpoint);
        if (rewind->what->twin != TWIN_NO && !rewind->again) {
            step(rewind, "leaving the timeline whose number the primary has too", rewind_twin_leave);
            step(rewind, "telling the two histories apart", rewind_twin_mark);
        }
        step(rewind, "finding the fork", rewind_find_fork);
    }
    if (rewind->lacks_checkpoint) {
        step(rewind, "writing the checkpoint that pg_rewind misses", rewind_write_checkpoint);
        step(rewind, "finding the fork again", rewind_find_fork);
    }
    if (rewind->fork == REWIND_FORK_UNAPPLIED) {
        step(rewind, "saving the diverged WAL", save_diverged_wal);
        step(rewind, "cutting off WAL that was not applied", rewind_cut_wal);
    }
    if (rewind->fork == REWIND_FORK_FOUND) {
        step(rewind, "comparing the state of data checksums", rewind_checksums_check);
        step(rewind, "comparing its data with the source", rewind_compare);
    }
    if (rewind->fork == REWIND_FORK_FOUND && !rewind->again) { /* else all was saved before the first one */
        step(rewind, "removing what an earlier rewind has saved", rewind_again_clear);
        step(rewind, "saving the diverged WAL", save_diverged_wal);
        step(rewind, "saving WAL for another rewind", rewind_again_save_wal);
        if (rewind->saves)
            step(rewind, "saving the diverged WAL for another rewind", rewind_again_link_wal);
        if (rewind->saves)
            step(rewind, "noting when the data files were changed", rewind_again_save_files);
    }
    if (rewind->fork == REWIND_FORK_FOUND) {
        step(rewind, "saving the WAL that the server starts from", preserve_wal_save);
        step(rewind, "checking the free disk space", rewind_room_check);
        step(rewind, "saving this node's own files", rewind_save_own_files);
        step(rewind, "writing what is saved to disk", rewind_again_sync);
        step(rewind, "marking the data directory as unfinished", rewind_mark);
        step(rewind, "running pg_rewind", rewind_copy);
        step(rewind, "restoring this node's own files", rewind_restore_own_files);
        step(rewind, "restoring the WAL that the server starts from", preserve_wal_restore);
        step(rewind, "cutting off diverged WAL that pg_rewind has kept", rewind_cut_kept);
    }
    if (rewind->fork != REWIND_FORK_FOUND)
        step(rewind, "removing damaged history files", rewind_drop_histories);
    step(rewind, "making the server a standby", rewind_make_standby);
    if (rewind->fork == REWIND_FORK_FOUND)
        step(rewind, "clearing the mark", rewind_clear_mark);
}

int rewind_run(struct rejoin_task *task, struct err *err)
{
    struct pg_action *what = &task->order.what;
    AUTO(rewind) rewind = { .task = task, .config = &task->order.config, .what = what, .err = err };

    assert(what->kind == ACT_REWIND && err);
    buf_init(&rewind.conninfo, SETTINGS_CONNINFO_MAX);
    rewind.failed = conninfo_for_program(what->source_conninfo, "", rewind.config->passfile, &rewind.conninfo,
                                         rewind.password, err);
    rewind_steps(&rewind);
    if (rewind.failed)
        return rewind.failed;
    if (rewind.whole) {
        what->discard = true;
        what->once = false;
        int failed = rejoin_clone(task, err);
        if (failed && rewind.whole_pays) /* the next try uses pg_rewind, which gives up less */
            task->giving_up.loss.state = LOSS_UNEXAMINED;
        return failed;
    }
    if (rewind.crashed)
        rejoin_say(task, REJOIN_CRASHED);
    return 0;
}
