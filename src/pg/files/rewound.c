/* rewound.c - reads the label that pg_rewind leaves, and cuts the WAL off. See rewound.h. */
#include "pg/files/rewound.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "base/file.h"
#include "base/our_file.h"
#include "base/path.h"
#include "base/state_file.h"
#include "base/text.h"
#include "pg/files/unfinished.h"

#define LABEL_BYTES_MAX 4096
#define MARKED_AT_S 1 /* the time of the last change of a marked segment */

/* PostgreSQL renames the label at the first start, and then notes the position in the control file. */
static bool rewound_has_label(const char *data_directory)
{
    AUTO(buf) label = { 0 };

    return file_read_text(path_of("%s/backup_label", data_directory).text, LABEL_BYTES_MAX, &label, NULL) == 0 &&
           strstr((const char *)label.bytes, "BACKUP METHOD: pg_rewind\n") != NULL;
}

bool rewound_needs_wal(const char *data_directory, const struct control *control)
{
    return control->minimum.at != 0 && (control->backup_end.at != 0 || rewound_has_label(data_directory));
}

static struct path rewound_note_path(const struct pg_config *config)
{
    return our_file_path(OUR_FILE_REWIND, config->state_directory);
}

bool rewound_read(const struct pg_config *config, struct rewound_note *ret)
{
    uint64_t whole = 0;
    AUTO(buf) text = { 0 };

    *ret = (struct rewound_note){ 0 };
    if (state_file_read(rewound_note_path(config).text, &text, NULL) < 0)
        return false;
    (void)state_file_number(&text, "fork", &ret->fork.at);
    (void)state_file_number(&text, "minimum", &ret->minimum.at);
    ret->whole = state_file_number(&text, "whole", &whole) && whole != 0;
    return true;
}

int rewound_write(const struct pg_config *config, const struct rewound_note *note, struct err *err)
{
    const struct label text =
        label_of("fork %" PRIx64 "\nminimum %" PRIx64 "\nwhole %d\n", note->fork.at, note->minimum.at, note->whole);
    return state_file_write(rewound_note_path(config).text, text.text, NULL, err);
}

bool rewound_is_interrupted(const struct pg_config *config)
{
    char what[UNFINISHED_WHAT_SIZE];
    struct token token;
    struct rewound_note note;

    return unfinished_read(config, what, &token) &&
           (strcmp(what, "rewind") == 0 || (rewound_read(config, &note) && note.whole));
}

/* Releases up to 0.2 note the minimum here. */
static struct path rewound_end_path(const struct pg_config *config)
{
    return our_file_numbered(OUR_FILE_REWOUND, config->runtime_directory, config->node_id);
}

void rewound_note_end(const struct pg_config *config)
{
    struct control control;
    struct rewound_note note;

    if (control_read(config->data_directory, &control, NULL) < 0)
        return;
    (void)rewound_read(config, &note);
    note.minimum = control.minimum;
    (void)rewound_write(config, &note, NULL); /* it counts only if the source is lost now */
}

void rewound_forget_end(const struct pg_config *config)
{
    (void)file_drop(rewound_end_path(config).text, NULL); /* usually it does not exist */
    if (file_exists(rewound_note_path(config).text))
        (void)file_remove(rewound_note_path(config).text, NULL);
}

bool rewound_lacks_wal(const struct pg_config *config, const struct control *control)
{
    char text[32];
    struct rewound_note note;

    if (rewound_needs_wal(config->data_directory, control))
        return true;
    if (lsn_cmp(control->minimum, control->checkpoint) <= 0)
        return false;
    if (!rewound_read(config, &note) && file_read_start(AT_FDCWD, rewound_end_path(config).text, text, sizeof text) > 0)
        (void)sscanf(text, "%" SCNx64, &note.minimum.at);
    return note.minimum.at == control->minimum.at;
}

/* Everything from the position to the end of its segment becomes zeroes: for PostgreSQL, WAL ends there. */
static int rewound_cut_segment(const char *path, off_t at, off_t size, struct err *err)
{
    return file_fill(path, (uint64_t)at, (uint64_t)size, FILE_SYNC | FILE_SPARSE, err);
}

/* What happens to the segment file with the position, at its offset `at`, or to a later one (`at` is negative). */
typedef int (*segment_fn)(const char *path, off_t at, off_t size, struct err *err);

/* Segments are compared by their position: by the name behind the timeline. */
static int rewound_each_from(const char *data_directory, struct lsn from, segment_fn visit, struct err *err)
{
    uint64_t segment_bytes = 1;
    AUTO(folder) wal = { 0 };

    int failed = wal_segment_bytes(data_directory, &segment_bytes, err);
    if (failed)
        return failed;
    failed = folder_open(&wal, path_of("%s/pg_wal", data_directory).text, err);
    while (!failed && folder_next(&wal)) {
        int order = wal_file_is_segment(wal.name)
                        ? strcmp(wal.name + 8, wal_file_name((struct timeline){ 0 }, from, segment_bytes).text + 8)
                        : -1;
        if (order >= 0)
            failed =
                visit(wal.path.text, order == 0 ? (off_t)(from.at % segment_bytes) : -1, (off_t)segment_bytes, err);
    }
    return failed;
}

static int rewound_cut_file(const char *path, off_t at, off_t size, struct err *err)
{
    return at >= 0 ? rewound_cut_segment(path, at, size, err) : file_remove(path, err);
}

int rewound_cut_wal_at(const char *data_directory, struct lsn from, struct err *err)
{
    return rewound_each_from(data_directory, from, rewound_cut_file, err);
}

static int rewound_mark_file(const char *path, off_t at, off_t size, struct err *err)
{
    (void)size;
    return at >= 0 ? file_set_time(path, MARKED_AT_S, err) : 0;
}

int rewound_mark_fork(const char *data_directory, struct lsn fork, struct err *err)
{
    return rewound_each_from(data_directory, fork, rewound_mark_file, err);
}

static int rewound_cut_if_marked(const char *path, off_t at, off_t size, struct err *err)
{
    struct stat file;

    return at >= 0 && stat(path, &file) == 0 && file.st_mtime == MARKED_AT_S ? rewound_cut_segment(path, at, size, err)
                                                                             : 0;
}

int rewound_cut_marked(const char *data_directory, struct lsn fork, struct err *err)
{
    return rewound_each_from(data_directory, fork, rewound_cut_if_marked, err);
}

int rewound_cut_wal(const char *data_directory, const struct control *control, struct err *err)
{
    return rewound_needs_wal(data_directory, control) ? rewound_cut_wal_at(data_directory, control->minimum, err) : 0;
}

struct path rewound_saved_path(const struct pg_config *config, const char *name)
{
    return path_of("%s/rewind-again%s", config->state_directory, name);
}

static struct path rewound_mark_path(const struct pg_config *config)
{
    return our_file_numbered(OUR_FILE_REWIND_BOOT, config->runtime_directory, config->node_id);
}

bool rewound_times_hold(const struct pg_config *config)
{
    return file_exists(rewound_mark_path(config).text);
}

void rewound_remember(const struct pg_config *config)
{
    (void)state_file_write(rewound_mark_path(config).text, "", NULL, NULL); /* without it the rewind cannot be undone */
}

void rewound_forget(const struct pg_config *config)
{
    (void)file_drop(rewound_mark_path(config).text, NULL); /* usually it does not exist */
    rewound_forget_end(config);
}
