/* bridge.c - see bridge.h. */
#include "pg/files/bridge.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/inotify.h>
#include <sys/sendfile.h>
#include <unistd.h>

#include "base/file.h"
#include "base/path.h"
#include "core/history.h"
#include "pg/files/data_directory.h"
#include "pg/files/wal.h"

#define DRAFT "%s/pg_wal/raftmgr-bridge.tmp"

/* The watch is on the file before it has its name, so no reader is missed. */
static int bridge_write_newest(struct bridge *bridge, const char *data_directory, const char *path,
                               const struct buf *text, struct err *err)
{
    const struct path draft = path_of(DRAFT, data_directory);
    int failed = data_directory_write(data_directory, draft.text, text->bytes, text->length, err);
    if (failed)
        return failed;
    bridge->watch = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
    bridge->watched = bridge->watch >= 0;
    if (bridge->watched && inotify_add_watch(bridge->watch, draft.text, IN_OPEN) < 0)
        bridge_release(bridge);
    if (rename(draft.text, path) < 0)
        return err_set_errno(err, errno, "could not rename file '%s'", draft.text);
    return file_sync_parent(path, err);
}

int bridge_write(struct bridge *bridge, const char *data_directory, struct timeline own, struct timeline reserved,
                 struct lsn end, struct err *err)
{
    char path[HISTORY_PATH_SIZE];
    char row[64];
    AUTO(buf) text;

    assert(own.no + 1 < reserved.no);
    buf_init(&text, HISTORY_BYTES_MAX);
    history_path(data_directory, own, path);
    int failed = own.no == 1 ? 0 : file_read(path, &text, err);
    for (uint32_t no = own.no + 1; no < reserved.no && !failed; no++) {
        int length = snprintf(row, sizeof row, "%s%" PRIu32 "\t%" PRIX32 "/%" PRIX32 HISTORY_RESERVED,
                              text.length > 0 ? "\n" : "", no - 1, (uint32_t)(end.at >> 32), (uint32_t)end.at);
        buf_put(&text, row, (size_t)length);
        history_path(data_directory, (struct timeline){ no }, path);
        if (text.failed)
            failed = err_set(err, ERR_TOO_BIG, "the history of timeline %" PRIu32 " is too long", own.no);
        else if (no + 1 < reserved.no)
            failed = data_directory_write(data_directory, path, text.bytes, text.length, err);
        else
            failed = bridge_write_newest(bridge, data_directory, path, &text, err);
    }
    return failed;
}

bool bridge_is_read(const struct bridge *bridge)
{
    struct pollfd watch = { .fd = bridge->watch, .events = POLLIN };

    return bridge->watched && poll(&watch, 1, 0) > 0;
}

void bridge_release(struct bridge *bridge)
{
    if (bridge->watched)
        (void)close(bridge->watch);
    bridge->watched = false;
}

/* --- segments --- */

/* The first `length` bytes, and zeroes up to `size`. */
static bool bridge_fill(int to, int from, off_t length, off_t size)
{
    for (off_t at = 0; at < length;)
        if (sendfile(to, from, &at, (size_t)(length - at)) <= 0)
            return false;
    errno = posix_fallocate(to, 0, size);
    return errno == 0 && fsync(to) == 0;
}

static int bridge_copy(const char *data_directory, int source, const char *name, off_t length, off_t size,
                       struct err *err)
{
    char path[FILE_PATH_SIZE];

    const struct path draft = path_of(DRAFT, data_directory);
    int copy = data_directory_open(data_directory, draft.text, O_TRUNC);
    if (copy < 0)
        return err_set_errno(err, errno, "could not make file '%s'", draft.text);
    int failed =
        bridge_fill(copy, source, length, size) ? 0 : err_set_errno(err, errno, "could not write '%s'", draft.text);
    (void)close(copy);
    (void)snprintf(path, sizeof path, "%s/pg_wal/archive_status/%s.done", data_directory, name);
    if (!failed)
        failed = data_directory_write(data_directory, path, "", 0, err);
    (void)snprintf(path, sizeof path, "%s/pg_wal/%s", data_directory, name);
    if (!failed && rename(draft.text, path) < 0)
        failed = err_set_errno(err, errno, "could not rename file '%s'", draft.text);
    if (failed)
        (void)unlink(draft.text);
    return failed ? failed : file_sync_parent(path, err);
}

/* Opens the segment in which this row ends, by the newest timeline that begins in it. -1: it is gone. */
static int bridge_open_segment(const char *data_directory, const struct history *history, struct timeline timeline,
                               uint32_t row, uint64_t segment_bytes)
{
    struct lsn end = history->rows[row].end;
    char name[WAL_NAME_SIZE];

    while (row < history->count && history->rows[row].end.at / segment_bytes == end.at / segment_bytes)
        row++;
    wal_name(row < history->count ? history->rows[row].timeline : timeline, end, segment_bytes, name);
    return open(path_of("%s/pg_wal/%s", data_directory, name).text, O_RDONLY | O_CLOEXEC);
}

/* The timelines after this row end where it ends. history_parse() leaves some out if they are many. */
static int bridge_copy_after(const char *data_directory, const struct history *history, struct timeline timeline,
                             uint32_t row, uint64_t segment_bytes, struct err *err)
{
    struct lsn end = history->rows[row].end;
    struct timeline last = history->rows[row + 1].timeline;
    char name[WAL_NAME_SIZE];
    int source = bridge_open_segment(data_directory, history, timeline, row, segment_bytes);
    int failed = 0;

    if (source < 0)
        return 0;
    struct timeline at = { history->rows[row].timeline.no + 1 };
    for (at = history_may_bridge(history->rows[row].timeline, last) ? at : last; at.no <= last.no && !failed; at.no++) {
        wal_name(at, end, segment_bytes, name);
        if (!wal_exists(data_directory, at, end, segment_bytes))
            failed =
                bridge_copy(data_directory, source, name, (off_t)(end.at % segment_bytes), (off_t)segment_bytes, err);
    }
    (void)close(source);
    return failed;
}

int bridge_copy_segments(const char *data_directory, struct timeline timeline, struct err *err)
{
    struct history history = { 0 };
    uint64_t segment_bytes = 1;

    int failed = history_read(data_directory, timeline, &history, err);
    if (!failed)
        failed = wal_segment_bytes(data_directory, &segment_bytes, err);
    for (uint32_t i = 0; i + 1 < history.count && !failed; i++)
        if (lsn_cmp(history.rows[i].end, history.rows[i + 1].end) == 0 && history.rows[i].end.at % segment_bytes != 0)
            failed = bridge_copy_after(data_directory, &history, timeline, i, segment_bytes, err);
    return failed;
}
