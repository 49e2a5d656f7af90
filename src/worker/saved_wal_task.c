/* saved_wal_task.c - see saved_wal_task.h. */
#include "worker/saved_wal_task.h"

#include <stdlib.h>

#include "base/file.h"
#include "pg/files/wal.h"

/* Puts the copy back under a running server. Fails without a copy, because a restart is then not known to be safe. */
static int saved_wal_task_mend(const struct segments *segments, struct directory_id directory, struct lsn end,
                               struct err *err)
{
    const int lock = saved_wal_lock(segments->data_directory);

    int failed = saved_wal_restore(segments->data_directory, directory, err);
    file_close(&lock);
    if (!failed && !saved_wal_reaches(segments, directory, end))
        return err_set(err, ERR_NOT_FOUND, "the WAL up to " LSN_FORMAT " was not saved", LSN_PARTS(end));
    return failed;
}

static int saved_wal_task_run(char *const words[SAVED_WAL_WORDS], struct err *err)
{
    const char *task = words[0];
    struct segments segments = { words[1], { (uint32_t)strtoul(words[3], NULL, 10) }, 0 };
    const struct directory_id directory = { strtoull(words[2], NULL, 10) };
    const struct lsn end = { strtoull(words[4], NULL, 10) };
    struct control control;

    if (strcmp(task, "drop") == 0)
        return saved_wal_drop(segments.data_directory, err);
    if (strcmp(task, "restore") == 0)
        return saved_wal_restore(segments.data_directory, directory, err);
    if (control_read_whole(segments.data_directory, &control, NULL) == 0)
        segments.bytes = control.segment_bytes;
    int failed = segments.bytes != 0 ? 0 : wal_segment_bytes(segments.data_directory, &segments.bytes, err);
    if (failed)
        return failed;
    if (strcmp(task, "write") == 0)
        return saved_wal_write(&segments, directory, end, err);
    if (strcmp(task, "mend") == 0)
        return saved_wal_task_mend(&segments, directory, end, err);
    return err_set(err, ERR_USAGE, "there is no task '%s' for saved WAL", task);
}

int saved_wal_task_main(char *const words[SAVED_WAL_WORDS])
{
    struct err err = { 0 };

    if (saved_wal_task_run(words, &err) == 0)
        return 0;
    (void)fprintf(stderr, "ERROR: %s\n", err.text);
    return err_exit_status(err.code);
}
