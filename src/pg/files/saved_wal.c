/* saved_wal.c - see saved_wal.h. */
#include "pg/files/saved_wal.h"

#include "base/file.h"
#include "base/tree.h"
#include "pg/files/restore_filter.h"
#include "pg/files/wal.h"

#include <sys/stat.h>

#define SAVED_BYTES_MAX (UINT64_C(64) << 20) /* the event loop waits for the copy */
#define SPARE_SEGMENTS 4                     /* stay free for the server */
#define CHUNK_BYTES 131072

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

int saved_wal_write(const struct segments *segments, struct directory_id directory, struct lsn end, struct err *err)
{
    const struct path folder = saved_wal_folder(segments->data_directory);
    const struct path segment = segment_path(segments, end.at);
    const struct path copy = path_of("%s/%s%s", folder.text, saved_wal_prefix(directory).text, path_name(segment.text));
    const uint64_t bytes = end.at % segments->bytes;
    struct stat data;

    /* An earlier daemon may have made the copy, and the segment may have been overwritten since. */
    if (bytes == 0 || file_size(copy.text) >= (int64_t)bytes)
        return 0;
    if (bytes > SAVED_BYTES_MAX || file_room(segment.text, 0) < bytes + SPARE_SEGMENTS * segments->bytes)
        return err_set(err, ERR_NO_SPACE, "'%s' is too large for a copy, or its disk is nearly full", segment.text);
    const unsigned mode = stat(segments->data_directory, &data) == 0 ? data.st_mode & 0750 : 0700;
    int failed = saved_wal_drop(segments->data_directory, err);
    if (!failed)
        failed = file_make_directory(folder.text, mode | FILE_EXACT | FILE_SYNC, err);
    return failed ? failed : file_copy_part(segment.text, copy.text, bytes, FILE_SYNC, NULL, err);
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
