/* bridge.c - see bridge.h. */
#include "pg/files/bridge.h"

#include <poll.h>
#include <sys/inotify.h>
#include <unistd.h>

#include "base/file.h"
#include "base/path.h"
#include "core/wal/history.h"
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
    return file_rename(draft.text, path, FILE_SYNC, err);
}

int bridge_write(struct bridge *bridge, const char *data_directory, struct timeline own, struct timeline reserved,
                 struct lsn end, struct err *err)
{
    char row[64];
    AUTO(buf) text = { .max = HISTORY_BYTES_MAX };

    assert(own.no + 1 < reserved.no);
    struct path path = history_path(data_directory, own);
    int failed = own.no == 1 ? 0 : file_read(path.text, &text, err);
    for (uint32_t no = own.no + 1; no < reserved.no && !failed; no++) {
        int length = snprintf(row, sizeof row, "%s%" PRIu32 "\t" LSN_FORMAT HISTORY_RESERVED,
                              text.length > 0 ? "\n" : "", no - 1, LSN_PARTS(end));
        buf_put(&text, row, (size_t)length);
        path = history_path(data_directory, (struct timeline){ no });
        if (text.failed)
            failed = err_set(err, ERR_TOO_BIG, "the history of timeline %" PRIu32 " is too long", own.no);
        else if (no + 1 < reserved.no)
            failed = data_directory_write(data_directory, path.text, text.bytes, text.length, err);
        else
            failed = bridge_write_newest(bridge, data_directory, path.text, &text, err);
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
static int bridge_copy(const char *data_directory, const char *source, const char *name, uint64_t length, uint64_t size,
                       struct err *err)
{
    const struct path draft = path_of(DRAFT, data_directory);
    const struct path note = path_of("%s/pg_wal/archive_status/%s.done", data_directory, name);

    int failed = file_copy_part(source, draft.text, length, data_directory_file_mode(data_directory), NULL, err);
    if (!failed)
        failed = file_fill(draft.text, length, size, FILE_SYNC, err);
    if (!failed)
        failed = data_directory_write(data_directory, note.text, "", 0, err);
    return file_commit(draft.text, path_of("%s/pg_wal/%s", data_directory, name).text, failed, err);
}

/* The segment in which this row ends, by the newest timeline that begins in it. */
static struct path bridge_find_segment(const char *data_directory, const struct history *history,
                                       struct timeline timeline, uint32_t row, uint64_t segment_bytes)
{
    struct lsn end = history->rows[row].end;

    while (row < history->count && history->rows[row].end.at / segment_bytes == end.at / segment_bytes)
        row++;
    return path_of(
        "%s/pg_wal/%s", data_directory,
        wal_file_name(row < history->count ? history->rows[row].timeline : timeline, end, segment_bytes).text);
}

/* The timelines after this row end where it ends. history_parse() leaves some out if they are many. */
static int bridge_copy_after(const char *data_directory, const struct history *history, struct timeline timeline,
                             uint32_t row, uint64_t segment_bytes, struct err *err)
{
    struct lsn end = history->rows[row].end;
    struct timeline last = history->rows[row + 1].timeline;
    const struct path source = bridge_find_segment(data_directory, history, timeline, row, segment_bytes);
    int failed = 0;

    if (!file_exists(source.text))
        return 0;
    struct timeline at = { history->rows[row].timeline.no + 1 };
    for (at = history_may_bridge(history->rows[row].timeline, last) ? at : last; at.no <= last.no && !failed; at.no++) {
        if (!wal_exists(data_directory, at, end, segment_bytes))
            failed = bridge_copy(data_directory, source.text, wal_file_name(at, end, segment_bytes).text,
                                 end.at % segment_bytes, segment_bytes, err);
    }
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
