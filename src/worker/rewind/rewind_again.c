/*
 * rewind_again.c - makes a rewind repeatable, from any source. See rewind.h.
 *
 * pg_rewind reads in the node's own WAL which pages it has to replace, and while it works, it replaces this WAL too.
 * After an interruption nothing says which pages are new. The same holds for a rewound server whose source is lost
 * before the server has all the WAL that it needs.
 *
 * So the WAL and the control file are saved before a rewind, and the time at which each relation file was last changed.
 * Before the next rewind the saved files are put back, and relation files that have changed since are removed.
 * pg_rewind copies missing files whole, and files that belong to no relation in any case. So it finds the data as the
 * first time.
 *
 * The segments before the fork may be too many for the state directory. The next rewind then reads those in pg_wal.
 * They are the same on every server, so pg_rewind can only have removed or shortened them, and it fails if it finds
 * that.
 *
 * After a power cut a changed file may have its old time. But if it has its old size too, pg_rewind has only written
 * pages that the saved WAL names, and it copies these again for the same fork or an earlier one. So all that is saved
 * is on disk before pg_rewind begins. The times of files that a server has changed count only until the host boots.
 */
#include "base/tree.h"
#include "pg/files/changed_files.h"
#include "pg/files/data_directory.h"
#include "pg/files/preserve_files.h"
#include "pg/files/rewound.h"
#include "worker/rewind/rewind.h"

static int rewind_again_copy_control(const struct pg_config *config, const char *from, const char *to, struct err *err)
{
    return file_copy(from, to, data_directory_file_mode(config->data_directory) | FILE_SYNC, err);
}

/* --- before a rewind: what another one would need. The rewind goes on without what cannot be saved. --- */

void rewind_again_remove(const struct pg_config *config)
{
    rewound_forget(config);
    preserve_wal_remove(config);
    (void)tree_remove(rewound_saved_path(config, "").text, 0, NULL);
}

int rewind_again_clear(struct rewind *rewind, struct err *err)
{
    (void)err;
    assert(!rewind->again);
    rewind_again_remove(rewind->config);
    return 0;
}

/* The segments from which the server starts, up to the fork. The later ones are among the diverged WAL. */
int rewind_again_save_wal(struct rewind *rewind, struct err *err)
{
    const struct pg_config *config = rewind->config;
    const struct path saved = rewound_saved_path(config, "/wal");
    uint64_t segment_bytes = 1;

    (void)err;
    rewind->saves = file_make_directory(rewound_saved_path(config, "").text, 0700 | FILE_NEW, NULL) == 0 &&
                    file_make_directory(saved.text, 0700, NULL) == 0 &&
                    wal_segment_bytes(config->data_directory, &segment_bytes, NULL) == 0;
    if (!rewind->saves)
        return 0;
    struct lsn redo =
        wal_read_redo(config->data_directory, rewind->checkpoint_timeline, rewind->checkpoint_at, segment_bytes);
    /* A segment that is copied in part must not replace a whole one later. */
    rewind->saves = preserve_wal_copy(rewind, redo.at != 0 ? redo : rewind->checkpoint_at, saved.text, NULL) == 0 ||
                    tree_remove(saved.text, 0, NULL) == 0;
    return 0;
}

/* The diverged WAL has just been copied to the same file system, and nothing changes it: a second name is enough. */
int rewind_again_link_wal(struct rewind *rewind, struct err *err)
{
    (void)err;
    rewind->saves = tree_copy(save_diverged_wal_path(rewind).text, rewound_saved_path(rewind->config, "/wal").text,
                              FILE_LINK, NULL, NULL) == 0;
    return 0;
}

int rewind_again_save_files(struct rewind *rewind, struct err *err)
{
    const struct pg_config *config = rewind->config;

    (void)err;
    if (rewind_again_copy_control(config, control_path(config->data_directory).text,
                                  rewound_saved_path(config, "/pg_control").text, NULL) == 0 &&
        changed_files_list(config->data_directory, rewound_saved_path(config, "/files").text, NULL) == 0)
        rewound_remember(config);
    return 0;
}

int rewind_again_sync(struct rewind *rewind, struct err *err)
{
    return file_sync(rewind->config->state_directory, FILE_SYSTEM, err);
}

int rewind_again_note(const struct rewind *rewind, struct err *err)
{
    struct rewound_note note;

    (void)rewound_read(rewind->config, &note);
    if (!rewind->again)
        note.fork.at = rewound_times_hold(rewind->config) ? rewind->fork_at.at : 0;
    else if (lsn_cmp(rewind->fork_at, note.fork) < 0)
        note.fork = rewind->fork_at;
    return rewound_write(rewind->config, &(struct rewound_note){ .fork = note.fork }, err);
}

/* --- before the next one: the data directory as it was --- */

bool rewind_again_is_safe(const struct rewind *rewind, struct lsn fork)
{
    struct rewound_note note;

    (void)rewound_read(rewind->config, &note);
    return !note.whole && (rewound_times_hold(rewind->config) ||
                           (rewind->interrupted && note.fork.at != 0 && lsn_cmp(fork, note.fork) <= 0));
}

int rewind_again_find_changes(struct rewind *rewind, struct err *err)
{
    return changed_files_list(rewind->config->data_directory, rewound_saved_path(rewind->config, "/files.now").text,
                              err);
}

int rewind_again_undo(struct rewind *rewind, struct err *err)
{
    const struct pg_config *config = rewind->config;

    assert(rewind->again && rewind->fork == REWIND_FORK_UNKNOWN);
    rejoin_say(rewind->task, REJOIN_CHANGES);
    /* After a rewind that has ended, the server may have run. */
    int failed = rewind->interrupted ? 0 : rewound_write(config, &(struct rewound_note){ 0 }, err);
    if (!failed)
        failed = preserve_files_begin(config, "rewind", rewind->what->token, true, &rewind->saved_confs, err);
    if (!failed)
        failed = preserve_files_restore(config, rewind->saved_confs, err);
    if (!failed)
        failed = changed_files_remove(rewound_saved_path(config, "/files").text,
                                      rewound_saved_path(config, "/files.now").text, err);
    if (!failed)
        failed = tree_copy(rewound_saved_path(config, "/wal").text, path_of("%s/pg_wal", config->data_directory).text,
                           data_directory_file_mode(config->data_directory) | TREE_INSIDE, NULL, err);
    return failed ? failed
                  : rewind_again_copy_control(config, rewound_saved_path(config, "/pg_control").text,
                                              control_path(config->data_directory).text, err);
}
