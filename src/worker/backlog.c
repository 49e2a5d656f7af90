/*
 * backlog.c - see backlog.h.
 *
 * The former primary owes its backlog. A standby has copies of it, with notes that may be out of date. It steps in only
 * if the archive is seen to lack a file, or if nobody has seen the primary stop.
 */
#include "worker/backlog.h"

#include <stdlib.h>

#include "base/file.h"
#include "base/shell.h"
#include "pg/connections/environment.h"
#include "pg/files/archive_notes.h"
#include "pg/files/archive_reader.h"
#include "pg/files/settings_file.h"
#include "pg/files/wal.h"
#include "worker/layout.h"

#define FILES_BYTES_MAX (64U << 20)
/* timeout makes a process group. So a command ends its file although the task is canceled, and leaves no half one. */
#define LIMITED "timeout", "--kill-after=5s", "--verbose", "600s", "/bin/sh", "-c"

struct waiting {
    char name[NAME_SIZE];
    enum archive_note note;
};

struct backlog {
    const struct work *work;
    const char *directory;
    struct pg_config config; /* whose settings count, and in whose data directory the commands run */
    struct archive_reader reader;
    struct environment environment;
    struct buf files; /* struct waiting */
    bool was_primary;
    bool upgraded; /* pg_upgrade has run a server there, whose WAL is nobody's */
};

static void backlog_release(struct backlog *backlog)
{
    environment_release(&backlog->environment);
    buf_release(&backlog->files);
}

static void backlog_add(void *ctx, const char *name, enum archive_note note)
{
    struct backlog *backlog = ctx;
    struct waiting waiting = { .note = note };

    (void)text_copy(waiting.name, sizeof waiting.name, name);
    if (note != NOTE_DOUBTED && file_exists(path_of("%s/pg_wal/%s", backlog->directory, name).text))
        buf_put(&backlog->files, &waiting, sizeof waiting);
}

static int backlog_compare(const void *left, const void *right)
{
    return strcmp(((const struct waiting *)left)->name, ((const struct waiting *)right)->name);
}

static int backlog_run(const struct backlog *backlog, const char *const *argv, int *ret_status, struct err *err)
{
    struct program run = { .argv = argv,
                           .env = (const char *const *)backlog->environment.pairs,
                           .directory = backlog->config.data_directory,
                           .discreet = true };

    run.ret_status = ret_status;
    return work_run(backlog->work, &run, err);
}

/* Only an equal copy proves that the archive has the file. ret_status: that of the script. */
static bool backlog_is_archived(const struct backlog *backlog, const char *name, int *ret_status)
{
    const char *script = archive_compare_script;
    static struct archive_file file;
    const struct path own = path_of("%s/pg_wal/%s", backlog->directory, name);
    const struct path copy = path_of("%s/backlog-proof", backlog->work->home.text);
    const char *argv[16 + ARCHIVE_PATHS_MAX] = { LIMITED, script, "sh", ".", own.text, copy.text, file.restore };
    size_t count = 0;

    archive_reader_find(&backlog->reader, name, copy.text, &file);
    while (argv[count])
        count++;
    for (size_t i = 0; i < file.path_count; i++)
        argv[count++] = file.paths[i];
    return backlog_run(backlog, argv, ret_status, NULL) == 0;
}

/* An archive may refuse a file that it has: the archiver was ended before it could note that. */
static int backlog_hand_over(const struct backlog *backlog, const char *name, struct err *err)
{
    const char *text = backlog->reader.archive_command;
    bool in_place = strcmp(backlog->directory, backlog->config.data_directory) == 0;
    const struct path path = path_of("%s%spg_wal/%s", in_place ? "" : backlog->directory, in_place ? "" : "/", name);
    char command[ARCHIVE_COMMAND_SIZE];
    const char *const argv[] = { LIMITED, command, NULL };
    int proof = 0;

    if (!backlog->was_primary && backlog_is_archived(backlog, name, NULL))
        return 0;
    int failed;
    if (backlog->reader.archive_too_long || !archive_reader_fill(text, strlen(text), name, path.text, command))
        failed = err_set(err, ERR_TOO_BIG, "archive_command is too long for raftmgr");
    else if (backlog->reader.has_library || !text[0])
        failed = err_set(err, ERR_CONFIG, "there is no archive_command");
    else
        failed = backlog_run(backlog, argv, NULL, err);
    if (!failed || backlog_is_archived(backlog, name, &proof))
        return 0;
    if (proof == ARCHIVE_DIFFERS)
        return err_set(err, ERR_COMMAND,
                       "the archive lacks %s of the old data, and has a wrong copy. Run \"rmctl archive repair "
                       "DIRECTORY --take-out %s\"",
                       name, shell_word(name).text);
    const struct err cause = *err;
    const char *words = strstr(cause.text, "failed: ");
    return err_set(err, ERR_COMMAND, "the archive lacks %s of the old data: %.80s. Repair that%s%s%s", name,
                   words ? words + strlen("failed: ") : cause.text, in_place ? "" : ", or remove it from ",
                   in_place ? "" : backlog->directory, in_place ? "" : "/pg_wal");
}

/* A shutdown ends the segment before its checkpoint. So the segment of the seal has no commit. */
static bool backlog_is_beyond_seal(const struct backlog *backlog, const char *name)
{
    const struct wal_point *seal = &backlog->work->order.seal;
    uint64_t segment_bytes = 0;
    struct lsn at;

    return backlog->upgraded && wal_file_is_segment(name) && wal_file_timeline(name).no == seal->timeline.no &&
           wal_segment_bytes(backlog->directory, &segment_bytes, NULL) == 0 &&
           wal_file_position(name, segment_bytes, &at) && at.at + segment_bytes >= seal->lsn.at;
}

/* False: this directory owes nothing. */
static bool backlog_open(struct backlog *backlog)
{
    const struct work *work = backlog->work;
    const struct path renamed = path_of("%s/global/pg_control.old", backlog->directory);
    struct control control = { 0 };

    if (control_read(backlog->directory, &control, NULL) < 0)
        (void)control_read_file(renamed.text, &control, NULL);
    backlog->upgraded = file_size(renamed.text) > 0 || work->order.task == WORK_MAKE;
    backlog->was_primary = control_was_primary(&control);
    /* Without its copy of an upgrade or a restore, a node has its settings only in the old directory. */
    bool has_data = file_exists(path_of("%s/PG_VERSION", work->config.data_directory).text);
    backlog->config = has_data ? work->config : layout_view(work, backlog->directory, work->config.config_directory);
    archive_reader_read(&backlog->reader, &backlog->config, "", "");
    environment_of_server(&backlog->environment, settings_file_environment_path(&backlog->config).text,
                          backlog->config.data_directory);

    /* Tools do not show WAL of another system, and an upgrade has waited for the primary's backlog. */
    bool readable = (backlog->reader.restore_command[0] || strstr(backlog->reader.archive_command, "/%f")) &&
                    control.system_identifier == work->order.made.system_identifier;
    bool owes = backlog->was_primary || readable || work->order.seal.lsn.at == 0;
    return owes && work_setting_is_on(&backlog->config, "archive_mode");
}

int backlog_archive(const struct work *work, const char *directory, struct err *err)
{
    AUTO(backlog) backlog = { .work = work, .directory = directory, .files.max = FILES_BYTES_MAX };

    (void)archive_notes_each(directory, backlog_add, &backlog);
    if (backlog.files.failed)
        return err_set(err, ERR_TOO_BIG, "too many files in '%s' wait for the archive", directory);
    struct waiting *files = (struct waiting *)(void *)backlog.files.bytes;
    size_t count = backlog.files.length / sizeof *files;
    if (count == 0 || !backlog_open(&backlog) || (work->order.task == WORK_SETTLE && !backlog.was_primary))
        return 0;
    qsort(files, count, sizeof *files, backlog_compare);
    int failed = 0;
    for (size_t i = 0; i < count && !failed; i++) {
        bool owed = !backlog_is_beyond_seal(&backlog, files[i].name);
        if (owed) {
            work_progress("archiving the last WAL of the old data (files left: %zu)", count - i);
            failed = backlog_hand_over(&backlog, files[i].name, err);
        }
        /* Until the commit, the old server may go on from its WAL beyond the seal. */
        if (!failed && (owed || work->order.task != WORK_MAKE))
            failed = archive_notes_change(directory, files[i].name, files[i].note, NOTE_DONE, err);
    }
    return failed ? failed : archive_notes_sync(directory, err);
}
