/* saved_wal.c - see saved_wal.h. */
#include "pg/files/saved_wal.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/memory.h"
#include "base/tree.h"
#include "pg/files/restore_filter.h"
#include "pg/files/wal.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/file.h>
#include <sys/stat.h>

#define SAVED_BYTES_MAX (UINT64_C(64) << 20) /* the copy is held in memory */
#define SPARE_SEGMENTS 4                     /* stay free for the server */
#define CHUNK_BYTES 131072
#define REST_MAX_MS 1000

static struct path saved_wal_folder(const char *data_directory)
{
    return path_of("%s/pg_wal/raftmgr-saved", data_directory);
}

static struct path saved_wal_prefix(struct directory_id directory)
{
    return text_of("%016" PRIx64 "-", directory.no);
}

int saved_wal_drop(const char *data_directory, struct err *err)
{
    const struct path folder = saved_wal_folder(data_directory);

    return file_exists(folder.text) ? tree_remove(folder.text, 0, err) : 0;
}

static struct path saved_wal_path(const struct segments *segments, struct directory_id directory, struct lsn end)
{
    return path_of("%s/%s%s", saved_wal_folder(segments->data_directory).text, saved_wal_prefix(directory).text,
                   path_name(segment_path(segments, end.at).text));
}

bool saved_wal_exists(const char *data_directory)
{
    return file_exists(saved_wal_folder(data_directory).text);
}

bool saved_wal_reaches(const struct segments *segments, struct directory_id directory, struct lsn end)
{
    const int64_t bytes = (int64_t)(end.at % segments->bytes);

    return bytes == 0 || file_size(saved_wal_path(segments, directory, end).text) >= bytes;
}

/* A lock on pg_wal itself would hold up the server's calls of restore_command (worker/archive_get.c). */
int saved_wal_lock(const char *data_directory)
{
    int lock = open(path_of("%s/pg_wal/archive_status", data_directory).text, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (lock >= 0)
        (void)flock(lock, LOCK_EX); /* not every file system locks a directory */
    return lock;
}

/*
 * Writes the file in small flushed pieces, and leaves the disk idle for half of the time. A failover flushes the Raft
 * log and the server's files, and each of those flushes would otherwise queue behind the whole copy.
 */
static int saved_wal_write_gently(const char *path, const uint8_t *bytes, size_t size, unsigned mode, struct err *err)
{
    int failed = 0;

    for (size_t at = 0; at < size && !failed; at += CHUNK_BYTES) {
        const int64_t begun_us = clock_boot_us();
        failed = file_write(path, bytes + at, size - at < CHUNK_BYTES ? size - at : CHUNK_BYTES,
                            (at == 0 ? mode : FILE_APPEND) | FILE_SYNC, err);
        const int64_t took_ms = (clock_boot_us() - begun_us) / 1000;
        (void)poll(NULL, 0, (int)(took_ms < REST_MAX_MS ? took_ms : REST_MAX_MS));
    }
    return failed;
}

static int saved_wal_store(const char *data_directory, const char *copy, const uint8_t *bytes, size_t size,
                           struct err *err)
{
    const struct path draft = path_of("%s" FILE_DRAFT, copy);
    struct stat data;

    const unsigned mode = stat(data_directory, &data) == 0 ? data.st_mode & 0750 : 0700;
    int failed = saved_wal_drop(data_directory, err);
    if (!failed)
        failed = file_make_directory(saved_wal_folder(data_directory).text, mode | FILE_EXACT | FILE_SYNC, err);
    if (failed)
        return failed;
    return file_commit(draft.text, copy, saved_wal_write_gently(draft.text, bytes, size, mode & 0640, err), err);
}

/* The WAL is read into memory first, so a WAL receiver that starts during the slow part cannot change the copy. */
int saved_wal_write(const struct segments *segments, struct directory_id directory, struct lsn end, struct err *err)
{
    const struct path segment = segment_path(segments, end.at);
    const uint64_t size = end.at % segments->bytes;

    /* An earlier process may have made the copy, and the segment may have been overwritten since. */
    if (saved_wal_reaches(segments, directory, end))
        return 0;
    if (size > SAVED_BYTES_MAX)
        return err_set(err, ERR_TOO_BIG, "'%s' has more than %" PRIu64 " MB of WAL, which is the limit for a copy",
                       segment.text, SAVED_BYTES_MAX >> 20);
    if (file_room(segment.text, 0) < size + SPARE_SEGMENTS * segments->bytes)
        return err_set(err, ERR_NO_SPACE, "the disk of '%s' is too full for a copy", segment.text);
    uint8_t *bytes = memory_new(size);
    int failed = file_read_at(segment.text, 0, bytes, size, err);
    const int lock = saved_wal_lock(segments->data_directory);
    if (!failed && !saved_wal_reaches(segments, directory, end))
        failed =
            saved_wal_store(segments->data_directory, saved_wal_path(segments, directory, end).text, bytes, size, err);
    file_close(&lock);
    free(bytes);
    return failed;
}

/* A damaged copy is not put back, because the difference may then be an operator's repair of the segment. */
static int saved_wal_put_back(const char *copy, const char *segment, struct err *err)
{
    static uint8_t saved[CHUNK_BYTES];
    static uint8_t present[CHUNK_BYTES];
    const int64_t size = restore_filter_was_overwritten(segment, copy) ? file_size(copy) : 0;
    int failed = 0;

    for (int64_t at = 0; at < size && !failed; at += CHUNK_BYTES) {
        const size_t length = (size_t)(size - at < CHUNK_BYTES ? size - at : CHUNK_BYTES);
        if (file_read_at(copy, (uint64_t)at, saved, length, NULL) == 0 &&
            file_read_at(segment, (uint64_t)at, present, length, NULL) == 0 && memcmp(saved, present, length) != 0)
            failed = file_write_at(segment, (uint64_t)at, saved, length, err);
    }
    return failed;
}

int saved_wal_restore(const char *data_directory, struct directory_id directory, struct err *err)
{
    const struct path prefix = saved_wal_prefix(directory);
    const size_t length = strlen(prefix.text);
    AUTO(folder) files = folder_of(saved_wal_folder(data_directory).text);

    while (folder_next(&files))
        if (strncmp(files.name, prefix.text, length) == 0 && wal_file_is_segment(files.name + length))
            return saved_wal_put_back(files.path.text,
                                      path_of("%s/pg_wal/%s", data_directory, files.name + length).text, err);
    return 0;
}
