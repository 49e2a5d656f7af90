/* source.c - what the sources of backups share: their list, their programs, and the room for the copy. */
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/shell.h"
#include "base/text.h"
#include "base/tree.h"
#include "pg/connections/environment.h"
#include "pg/files/data_place.h"
#include "pg/files/settings_file.h"
#include "worker/restore/parts.h"

#define SPARE_BYTES (128 * UINT64_C(1048576)) /* for the running server */
#define WATCH_MS 10                           /* a fast disk takes that spare room in a fraction of a second */
#define CHILDREN_SIZE 4096

void source_add(struct restore *restore, const struct backup *backup)
{
    size_t at = 0;

    while (at < restore->backup_count && restore->backups[at].ended_us > backup->ended_us)
        at++;
    struct backup *backups = realloc(restore->backups, ++restore->backup_count * sizeof *backups);
    assert(backups); /* out of memory */
    restore->backups = backups;
    memmove(&restore->backups[at + 1], &restore->backups[at], (restore->backup_count - 1 - at) * sizeof *backup);
    restore->backups[at] = *backup;
}

/* -- programs -- */

struct copying {
    const struct restore *restore;
    uint64_t free_before;
    uint64_t copied_before;
    int64_t look_at_us, tell_at_us;
    struct err full;
};

/* The progress so far. One backup may be copied in several steps, such as one for each tar file. */
static struct {
    struct label backup;
    uint64_t bytes;
} told;

uint64_t source_room(const char *directory)
{
    uint64_t left = file_room(directory, 0);

    return left > SPARE_BYTES ? left - SPARE_BYTES : 0;
}

int source_check_full(const struct places *places, struct err *err)
{
    AUTO(folder) spaces = { 0 };
    const char *path =
        places->wal.text[0] && file_room(places->wal.text, 0) < SPARE_BYTES / 2 ? places->wal.text : places->data.text;

    (void)folder_open(&spaces, path_of("%s/pg_tblspc", places->data.text).text, NULL);
    for (; path; path = folder_next(&spaces) ? spaces.path.text : NULL)
        if (file_exists(path) && file_room(path, 0) < SPARE_BYTES / 2)
            return err_set(err, ERR_NO_SPACE, "the copy has nearly filled the disk of '%s': free some space there",
                           path_brief(path, 120).text);
    return 0;
}

/* The program may be a script, or work with several processes. No server is a child of this process meanwhile. */
static void source_end_programs(void)
{
    char left[CHILDREN_SIZE];
    char children[CHILDREN_SIZE];

    (void)text_print(left, sizeof left, "%d ", (int)getpid());
    for (char *at = left; strtol(at, NULL, 10) > 1;) {
        pid_t pid = (pid_t)strtol(at, &at, 10);
        const struct path list = path_of("/proc/%d/task/%d/children", (int)pid, (int)pid);
        ssize_t length = file_read_start(AT_FDCWD, list.text, children, sizeof children);
        if (length > 0 && strlen(left) + (size_t)length + 1 < sizeof left) /* no number is cut */
            (void)text_append(left, sizeof left, children);
        if (pid != getpid())
            (void)kill(pid, SIGKILL);
    }
}

static int source_watch_copy(void *ctx, struct err *err)
{
    struct copying *copying = ctx;
    const struct backup *backup = &copying->restore->copy.backup;
    uint64_t left = file_room(copying->restore->places.data.text, 0);
    uint64_t copied = left < copying->free_before ? copying->free_before - left : 0; /* others may write there too */
    char whole[NAME_SIZE] = "";

    int failed = source_check_full(&copying->restore->places, err);
    if (failed || clock_boot_us() < copying->tell_at_us)
        return failed;
    copying->tell_at_us = clock_boot_us() + SECOND_US;
    copied += copying->copied_before;
    copied = copied > told.bytes ? copied : told.bytes; /* or it would fall when another program frees space */
    told.bytes = copied;
    if (backup->bytes)
        (void)text_print(whole, sizeof whole, " of %" PRIu64 " MB", backup->bytes >> 20);
    work_progress("copying %s: about %" PRIu64 " MB%s", backup->name,
                  (backup->bytes && copied > backup->bytes ? backup->bytes : copied) >> 20, whole);
    return 0;
}

static void source_watch_program(void *ctx)
{
    if (source_watch_copy(ctx, &((struct copying *)ctx)->full) < 0)
        source_end_programs();
}

static struct copying source_begin_copying(const struct restore *restore)
{
    const struct label backup = label_of("%s", restore->copy.backup.name);

    if (strcmp(backup.text, told.backup.text) != 0)
        told.bytes = 0;
    told.backup = backup;
    return (struct copying){ restore, file_room(restore->places.data.text, 0), .copied_before = told.bytes,
                             .tell_at_us = clock_boot_us() + SECOND_US };
}

/* Most files are small, and a look costs more than their copy. */
static int source_watch_files(void *ctx, struct err *err)
{
    struct copying *copying = ctx;
    int64_t now_us = clock_boot_us();

    if (now_us < copying->look_at_us)
        return 0;
    copying->look_at_us = now_us + WATCH_MS * INT64_C(1000);
    return source_watch_copy(ctx, err);
}

int source_copy(const struct restore *restore, const char *from, const char *to, struct err *err)
{
    struct copying copying = source_begin_copying(restore);

    return tree_copy(from, to, TREE_INSIDE, &(struct file_watch){ source_watch_files, &copying }, err);
}

static int source_run_program(const struct restore *restore, const char *const *argv, bool discreet, struct buf *output,
                              struct err *err)
{
    struct copying copying = source_begin_copying(restore);
    AUTO(environment) environment;

    environment_of_program(&environment, settings_file_environment_path(&restore->work->config).text);
    environment_put(&environment, "LC_ALL=C");
    const struct program run = { .argv = argv,
                                 .env = (const char *const *)environment.pairs,
                                 .output = output,
                                 .discreet = discreet,
                                 .tick = output ? NULL : source_watch_program,
                                 .ctx = &copying,
                                 .tick_ms = output ? 0 : WATCH_MS,
                                 .name = strcmp(argv[0], "sh") == 0 && argv[1] && strcmp(argv[1], "-c") == 0 && argv[2]
                                             ? argv[3]
                                             : NULL };
    int failed = work_run(restore->work, &run, err);
    return failed && copying.full.code != ERR_OK ? err_set(err, ERR_NO_SPACE, "%s", copying.full.text) : failed;
}

int source_run(const struct restore *restore, const char *const *argv, struct buf *output, struct err *err)
{
    return source_run_program(restore, argv, false, output, err);
}

int source_run_command(const struct restore *restore, const char *const *argv, struct buf *output, struct err *err)
{
    return source_run_program(restore, argv, true, output, err);
}

/* As the candidate, it is an ordinary victim when memory runs out. */
int source_run_check(const struct restore *restore, const char *const *argv, struct buf *output, struct err *err)
{
    const char *const shell[] = { "sh", "-c", "echo 0 >/proc/self/oom_score_adj; exec \"$@\" 2>&1", path_name(argv[0]),
                                  NULL };
    struct words words = { .count = 0 };

    int failed = source_add_words(&words, shell, err);
    if (!failed)
        failed = source_add_words(&words, argv, err);
    return failed ? failed : source_run(restore, words.items, output, err);
}

int source_add_words(struct words *words, const char *const *more, struct err *err)
{
    int failed = 0;

    for (; *more && !failed; more++)
        failed = words_add(words, *more, err);
    return failed;
}

void source_join_words(const struct words *words, const char *rest, char *ret, size_t size)
{
    bool fits = true;

    ret[0] = '\0';
    for (size_t i = 0; i < words->count && fits; i++)
        fits = shell_append(ret, size, words->items[i]) && text_append(ret, size, " ");
    if (!text_append(ret, size, rest) || !fits)
        ret[0] = '\0';
}

/* -- places -- */

/* No source says how large each tablespace is. So all file systems of the node's data count together. */
int source_check_room(const struct work *work, const struct places *places, uint64_t bytes, struct err *err)
{
    uint64_t room = data_place_room(places->data.text, work->config.data_directory, false);

    if (room >= bytes + SPARE_BYTES)
        return 0;
    return err_set(err, ERR_NO_SPACE,
                   "the restored copy needs %" PRIu64 " MB beside the present data, and %" PRIu64
                   " MB are free: free some space in '%s'",
                   (bytes + SPARE_BYTES) >> 20, room >> 20, path_brief(path_parent(places->data.text).text, 80).text);
}

int source_link_tablespace(struct restore *restore, uint32_t oid, const char *hint, struct path *ret, struct err *err)
{
    const struct path link = path_of("%s/pg_tblspc/%" PRIu32, restore->places.data.text, oid);
    int failed = places_tablespace(restore->work, &restore->places, oid, hint, ret, err);

    return failed ? failed : file_symlink(ret->text, link.text, FILE_SYNC, err);
}

int source_lacks_backups(const struct restore *restore, const struct err *err)
{
    if (restore->work->order.wish.drill)
        work_refuse(restore->work, "%s", err->text);
    return -ERR_REFUSED;
}
