/* wal_tail.c - see wal_tail.h. */
#include "pg/files/wal_tail.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>

#include "base/file.h"
#include "base/our_file.h"
#include "base/path.h"
#include "pg/files/data_directory.h"
#include "pg/files/wal.h"
#include "pg/files/wal_pages.h"

static bool page_is_empty(const uint8_t *bytes, size_t length)
{
    return length == 0 || (bytes[0] == 0 && memcmp(bytes, bytes + 1, length - 1) == 0);
}

static bool segment_is_followed(const struct segments *segments, uint64_t at)
{
    uint8_t page[PAGE_BYTES];
    uint64_t next = at - at % segments->bytes + segments->bytes;

    return page_read(segments, next, page, NULL) == 0 && page_is_at(page, next);
}

/* The zeroes behind a switch belong to the tail: the archive compares whole segments. */
int wal_tail_read(const char *data_directory, struct timeline timeline, struct lsn from, struct buf *ret_pages,
                  struct err *err)
{
    struct segments segments = { data_directory, timeline, 0 };
    uint8_t page[PAGE_BYTES];
    bool switched = false;
    int failed = wal_segment_bytes(data_directory, &segments.bytes, err);

    for (uint64_t at = from.at - from.at % PAGE_BYTES; !failed; at += PAGE_BYTES) {
        bool first = at % segments.bytes == 0;
        failed = page_read(&segments, at, page, err);
        if (failed)
            return failed == -ERR_NOT_FOUND && first && at >= from.at ? TAIL_WHOLE : failed;
        if (page_is_at(page, at))
            switched = page_may_switch(page, first);
        else if (!first && (switched || segment_is_followed(&segments, at)))
            switched = true;
        else
            return TAIL_WHOLE;
        if (ret_pages->length + PAGE_BYTES > ret_pages->max)
            return TAIL_CUT;
        buf_put(ret_pages, page, PAGE_BYTES);
        if (ret_pages->failed)
            failed = err_set(err, ERR_MEMORY, "out of memory");
    }
    return failed;
}

static struct path note_path(const struct pg_config *config)
{
    return our_file_numbered(OUR_FILE_TAIL, config->runtime_directory, config->node_id);
}

/* It need not outlast a boot, since the server does not. */
static int note_write(const struct pg_config *config, pid_t postmaster, struct err *err)
{
    const struct path line = text_of("%10d\n", (int)postmaster);

    return file_write(note_path(config).text, line.text, strlen(line.text), 0600, err);
}

bool wal_tail_is_hidden(const struct pg_config *config, pid_t postmaster)
{
    char text[16];

    return postmaster != 0 && file_read_start(AT_FDCWD, note_path(config).text, text, sizeof text) > 0 &&
           strtol(text, NULL, 10) == postmaster;
}

/* The segment gets its name with its full size. PostgreSQL removes a file of the first name after a crash. */
static int segment_make(const struct segments *segments, const char *path, struct err *err)
{
    const struct path fresh = path_of("%s/pg_wal/xlogtemp.raftmgr", segments->data_directory);

    (void)file_drop(fresh.text, NULL);
    int failed = file_fill(fresh.text, 0, segments->bytes,
                           data_directory_file_mode(segments->data_directory) | FILE_NEW | FILE_SYNC, err);
    if (!failed && (failed = file_rename(fresh.text, path, FILE_NEW, err)) < 0 && errno == EEXIST)
        failed = 0;
    (void)file_drop(fresh.text, NULL);
    return failed ? failed : file_sync_parent(path, err);
}

static int segment_write(const struct segments *segments, uint64_t at, const uint8_t *bytes, size_t length,
                         struct err *err)
{
    const struct path path = segment_path(segments, at);
    int failed = file_exists(path.text) ? 0 : segment_make(segments, path.text, err);

    return failed ? failed : file_write_at(path.text, at % segments->bytes, bytes, length, err);
}

/* The first page begins with what this node has of it, and each page is at its place in this timeline, or empty. */
static int tail_check(const struct segments *segments, struct lsn from, const uint8_t *pages, size_t length,
                      struct err *err)
{
    uint8_t own[PAGE_BYTES];
    size_t known = from.at % PAGE_BYTES;
    uint64_t start = from.at - known;
    int failed = known > 0 ? page_read(segments, start, own, err) : 0;

    if (failed)
        return failed;
    if (known > 0 && memcmp(own, pages, known) != 0)
        return err_set(err, ERR_REFUSED, "its WAL differs from this node's");
    for (size_t at = 0; at < length; at += PAGE_BYTES) {
        bool placed = page_is_at(pages + at, start + at);
        if (placed && !page_is_known(pages + at))
            return err_set(err, ERR_REFUSED, "its WAL is of a version of PostgreSQL that this raftmgr does not know");
        if (placed ? u32_at(pages + at, PAGE_TIMELINE) > segments->timeline.no : (start + at) % segments->bytes == 0)
            return err_set(err, ERR_REFUSED, "its WAL is of another timeline or position");
    }
    return 0;
}

/* Segment by segment, each synced: wherever this ends, the WAL has no hole. */
int wal_tail_add(const struct pg_config *config, pid_t postmaster, const struct tail_wish *wish,
                 const struct cursor *pages, uint64_t *ret_bytes, struct err *err)
{
    struct segments segments = { config->data_directory, wish->timeline, 0 };
    size_t length = pages->length - pages->length % PAGE_BYTES;
    size_t known = wish->from.at % PAGE_BYTES;

    *ret_bytes = 0;
    if (length == 0)
        return 0;
    int failed = wal_segment_bytes(config->data_directory, &segments.bytes, err);
    if (!failed)
        failed = tail_check(&segments, wish->from, pages->bytes, length, err);
    if (failed || (length == PAGE_BYTES && page_is_empty(pages->bytes + known, length - known)))
        return failed;
    failed = note_write(config, postmaster, err);
    while (!failed && known + *ret_bytes < length) {
        uint64_t at = wish->from.at + *ret_bytes;
        uint64_t room = segments.bytes - at % segments.bytes;
        uint64_t left = length - known - *ret_bytes;
        size_t part = left < room ? left : room;
        failed = segment_write(&segments, at, pages->bytes + known + *ret_bytes, part, err);
        *ret_bytes += failed ? 0 : part;
    }
    return failed;
}
