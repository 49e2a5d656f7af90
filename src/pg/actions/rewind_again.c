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
#include <dirent.h>
#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "pg/actions/file_list.h"
#include "pg/actions/rewind.h"
#include "pg/files/changed_files.h"
#include "pg/files/file_tree.h"
#include "pg/files/rewound.h"

#define CONTROL_BYTES_MAX 16384
#define AGAIN_PATH_SIZE (FILE_PATH_SIZE + 32)

static void rewind_again_path(const struct action *action, const char *name, char *path)
{
    (void)snprintf(path, AGAIN_PATH_SIZE, "%s/rewind-again%s", action->config->state_directory, name);
}

static int rewind_again_copy_control(const struct action *action, const char *from, const char *to, struct err *err)
{
    AUTO(buf) bytes;

    buf_init(&bytes, CONTROL_BYTES_MAX);
    int failed = file_read(from, &bytes, err);
    return failed ? failed : data_directory_write(action->config->data_directory, to, bytes.bytes, bytes.length, err);
}

/* Lists the relation files and when each was last changed. pg_rewind never replaces a PG_VERSION either, not even one
 * that it has left empty. */
static int rewind_again_list_files(struct action *action, const char *list, program_fn fn)
{
    char base[FILE_PATH_SIZE];
    char global[FILE_PATH_SIZE];
    char tablespaces[FILE_PATH_SIZE];
    char path[AGAIN_PATH_SIZE];
    const char *const argv[] = { "find",
                                 "-L",
                                 base,
                                 global,
                                 tablespaces,
                                 "-type",
                                 "f",
                                 "(",
                                 "-name",
                                 "[0-9]*",
                                 "-o",
                                 "-name",
                                 "PG_VERSION",
                                 ")",
                                 "-fprintf",
                                 path,
                                 CHANGED_FILES_FORMAT,
                                 NULL };

    (void)snprintf(base, sizeof base, "%s/base", action->config->data_directory);
    (void)snprintf(global, sizeof global, "%s/global", action->config->data_directory);
    (void)snprintf(tablespaces, sizeof tablespaces, "%s/pg_tblspc", action->config->data_directory);
    rewind_again_path(action, list, path);
    return action_run(action, argv, NULL, fn);
}

/* --- before a rewind: what another one would need. The rewind goes on without what cannot be saved. --- */

static int rewind_again_cleared(struct action *action, const struct child_end *end, struct err *err)
{
    (void)action;
    (void)end; /* what is left takes room, but does not count */
    (void)err;
    return 0;
}

bool rewind_again_exists(const struct action *action)
{
    char path[AGAIN_PATH_SIZE];

    rewind_again_path(action, "", path);
    return file_exists(path);
}

int rewind_again_clear(struct action *action, struct err *err)
{
    char path[AGAIN_PATH_SIZE];
    const char *const argv[] = { "rm", "-rf", "--", path, NULL };

    (void)err;
    rewound_forget(action->config);
    preserve_wal_remove(action->config);
    rewind_again_path(action, "", path);
    return file_exists(path) ? action_run(action, argv, NULL, rewind_again_cleared) : 0;
}

/* Adds the segments from which the server starts, up to the fork. The later ones are among the diverged WAL. */
static void rewind_again_add_wal(const struct action *action, struct file_list *files, const char *wal,
                                 uint64_t segment_bytes)
{
    const struct rewind *rewind = action->state;
    struct lsn redo = wal_read_redo(action->config->data_directory, rewind->checkpoint_timeline, rewind->checkpoint_at,
                                    segment_bytes);
    char first[WAL_NAME_SIZE];
    char last[WAL_NAME_SIZE];
    struct timeline timeline;
    uint64_t high;
    uint64_t low;
    struct dirent *entry;
    DIR *directory = opendir(wal);

    wal_name((struct timeline){ 0 }, redo.at != 0 ? redo : rewind->checkpoint_at, segment_bytes, first);
    wal_name((struct timeline){ 0 }, rewind->fork_at, segment_bytes, last);
    while (directory && (entry = readdir(directory)) != NULL && files->count < FILE_LIST_MAX)
        if (wal_name_parse(entry->d_name, &timeline, &high, &low) && strcmp(entry->d_name + 8, first + 8) >= 0 &&
            strcmp(entry->d_name + 8, last + 8) < 0)
            file_list_add(files, wal, entry->d_name);
    if (directory)
        (void)closedir(directory);
}

static int rewind_again_saved(struct action *action, const struct child_end *end, struct err *err)
{
    struct rewind *rewind = action->state;

    (void)err;
    rewind->saves = rewind->saves && !end->problem[0];
    return 0;
}

/* A segment that is copied in part must not replace a whole one later. */
static int rewind_again_saved_wal(struct action *action, const struct child_end *end, struct err *err)
{
    struct rewind *rewind = action->state;
    char path[AGAIN_PATH_SIZE];

    (void)err;
    rewind_again_path(action, "/wal", path);
    rewind->saves = !end->problem[0] || file_tree_remove(path, NULL) == 0;
    return 0;
}

int rewind_again_save_wal(struct action *action, struct err *err)
{
    static const char *const copy[] = { "cp", "--reflink=auto", NULL };
    struct rewind *rewind = action->state;
    struct file_list files = { 0 };
    char wal[FILE_PATH_SIZE];
    char to[AGAIN_PATH_SIZE];
    uint64_t segment_bytes = 1;

    (void)err;
    rewind_again_path(action, "", to);
    rewind->saves = mkdir(to, 0700) == 0;
    rewind_again_path(action, "/wal", to);
    rewind->saves = rewind->saves && mkdir(to, 0700) == 0 &&
                    wal_segment_bytes(action->config->data_directory, &segment_bytes, NULL) == 0;
    if (!rewind->saves)
        return 0;
    (void)snprintf(wal, sizeof wal, "%s/pg_wal", action->config->data_directory);
    rewind_again_add_wal(action, &files, wal, segment_bytes);
    if (files.count > 0 && rewind_has_room(to, files.count * segment_bytes))
        return file_list_run(action, &files, copy, to, rewind_again_saved_wal);
    file_list_release(&files);
    return 0;
}

/* The diverged WAL has just been copied to the same file system, and nothing changes it: a second name is enough. */
int rewind_again_link_wal(struct action *action, struct err *err)
{
    char from[AGAIN_PATH_SIZE];
    char to[AGAIN_PATH_SIZE];
    const char *const argv[] = { "cp", "--recursive", "--link", "--no-target-directory", "--", from, to, NULL };

    (void)err;
    (void)snprintf(from, sizeof from, "%s/diverged/%" PRIu64, action->config->state_directory, action->what.token.no);
    rewind_again_path(action, "/wal", to);
    return action_run(action, argv, NULL, rewind_again_saved);
}

static int rewind_again_listed(struct action *action, const struct child_end *end, struct err *err)
{
    (void)err;
    if (!end->problem[0])
        rewound_remember(action->config);
    return 0;
}

int rewind_again_save_files(struct action *action, struct err *err)
{
    char control[FILE_PATH_SIZE];
    char saved[AGAIN_PATH_SIZE];

    (void)err;
    (void)snprintf(control, sizeof control, "%s/global/pg_control", action->config->data_directory);
    rewind_again_path(action, "/pg_control", saved);
    if (rewind_again_copy_control(action, control, saved, NULL) < 0)
        return 0;
    return rewind_again_list_files(action, "/files", rewind_again_listed);
}

int rewind_again_sync(struct action *action, struct err *err)
{
    (void)err;
    return file_list_sync(action, action->config->state_directory);
}

int rewind_again_note(const struct action *action, struct err *err)
{
    const struct rewind *rewind = action->state;
    struct rewound_note note;

    (void)rewound_read(action->config, &note);
    if (!rewind->again)
        note.fork.at = rewound_times_hold(action->config) ? rewind->fork_at.at : 0;
    else if (lsn_cmp(rewind->fork_at, note.fork) < 0)
        note.fork = rewind->fork_at;
    return rewound_write(action->config, &(struct rewound_note){ .fork = note.fork }, err);
}

/* --- before the next one: the data directory as it was --- */

bool rewind_again_is_safe(const struct action *action, struct lsn fork)
{
    const struct rewind *rewind = action->state;
    struct rewound_note note;

    (void)rewound_read(action->config, &note);
    return !note.whole && (rewound_times_hold(action->config) ||
                           (rewind->interrupted && note.fork.at != 0 && lsn_cmp(fork, note.fork) <= 0));
}

static int rewind_again_found(struct action *action, const struct child_end *end, struct err *err)
{
    (void)action;
    return end->problem[0] ? err_set(err, ERR_SYSTEM, "%s", end->problem) : 0;
}

int rewind_again_find_changes(struct action *action, struct err *err)
{
    (void)err;
    return rewind_again_list_files(action, "/files.now", rewind_again_found);
}

static int rewind_again_restored(struct action *action, const struct child_end *end, struct err *err)
{
    char control[FILE_PATH_SIZE];
    char saved[AGAIN_PATH_SIZE];

    int failed = file_list_check(end, err);
    (void)snprintf(control, sizeof control, "%s/global/pg_control", action->config->data_directory);
    rewind_again_path(action, "/pg_control", saved);
    return failed ? failed : rewind_again_copy_control(action, saved, control, err);
}

int rewind_again_undo(struct action *action, struct err *err)
{
    struct rewind *rewind = action->state;
    const struct pg_config *config = action->config;
    char before[AGAIN_PATH_SIZE];
    char now[AGAIN_PATH_SIZE];
    char wal[FILE_PATH_SIZE];
    const char *const argv[] = { "cp", "--recursive", "--reflink=auto", "--", before, wal, NULL };

    action->changed = true;
    /* After a rewind that has ended, the server may have run. */
    int failed = rewind->interrupted ? 0 : rewound_write(config, &(struct rewound_note){ 0 }, err);
    if (!failed)
        failed = preserve_files_begin(config, "rewind", action->what.token, true, &rewind->saved_confs, err);
    if (!failed)
        failed = preserve_files_restore(config, rewind->saved_confs, err);
    rewind_again_path(action, "/files", before);
    rewind_again_path(action, "/files.now", now);
    if (!failed)
        failed = changed_files_remove(before, now, err);
    if (failed)
        return failed;
    rewind_again_path(action, "/wal/.", before);
    (void)snprintf(wal, sizeof wal, "%s/pg_wal/", config->data_directory);
    return action_run(action, argv, NULL, rewind_again_restored);
}
