/*
 * peek.c - reads a Raft log without opening it: no lock is taken, and no file changes.
 *
 * libraft's own loading closes the open segments and removes files, so it cannot be used beside a running daemon.
 * This file follows the same order: the newest snapshot, the closed segments FIRST-LAST, and then the open ones.
 */
#include <stdlib.h>

#include "base/file.h"
#include "consensus/envelope.h"
#include "consensus/open_segments.h"
#include "consensus/private.h"
#include "consensus/wire.h"

#define OPEN_PREFIX "open-"
#define SNAPSHOT_PREFIX "snapshot-"

struct peek {
    const char *directory;
    consensus_logged_fn *logged;
    void *ctx;
    uint64_t told;  /* the index up to which the caller has the log */
    uint64_t index; /* of the next entry in the segment that is being read */
    int failed;
    struct err *err;
};

/* Reads a name that is PREFIX and `count` numbers with dashes between them. */
static bool peek_read_name(const char *name, const char *prefix, uint64_t *ret_numbers, size_t count)
{
    if (strncmp(name, prefix, strlen(prefix)) != 0)
        return false;
    const char *at = name + strlen(prefix);
    for (size_t i = 0; i < count; i++) {
        char *end = NULL;
        ret_numbers[i] = strtoull(at, &end, 10);
        if (end == at || *end != (i + 1 < count ? '-' : '\0'))
            return false;
        at = end + 1;
    }
    return true;
}

/* A snapshot is named by its term, index and time. It counts once its file .meta exists. */
static int peek_read_snapshot(struct peek *peek)
{
    AUTO(buf) bytes = { .max = CONSENSUS_SNAPSHOT_BYTES_MAX };
    AUTO(buf) state = { .max = CONSENSUS_STATE_BYTES_MAX };
    struct path newest = { 0 };
    uint64_t numbers[3];

    for (AUTO(folder) files = folder_of(peek->directory); folder_next(&files);) {
        if (!peek_read_name(files.name, SNAPSHOT_PREFIX, numbers, ARRAY_LEN(numbers)) || numbers[1] <= peek->told ||
            !file_exists(path_of("%s.meta", files.path.text).text))
            continue;
        peek->told = numbers[1];
        newest = files.path;
    }
    if (peek->told == 0)
        return 0;
    int failed = file_read(newest.text, &bytes, peek->err);
    failed = failed ? failed : snapshot_decode(&state, bytes.bytes, bytes.length, peek->err);
    if (!failed)
        peek->logged(peek->ctx, state.bytes, state.length, true);
    return failed;
}

static void peek_take_entry(void *ctx, unsigned type, struct cursor entry)
{
    struct peek *peek = ctx;
    const uint8_t *bytes = NULL;
    size_t length = 0;

    if (peek->index++ <= peek->told || peek->failed)
        return;
    peek->told++;
    if (type != RAFT_COMMAND)
        return;
    peek->failed = entry_decode(entry.bytes, wire_find_copy(type, entry, NULL), &bytes, &length, peek->err);
    if (!peek->failed && length > 0)
        peek->logged(peek->ctx, bytes, length, false);
}

/* Finds the segment with the lowest first number above *number, and replaces that number. */
static bool peek_find_segment(const struct peek *peek, bool open, uint64_t *number, struct path *ret_path)
{
    uint64_t lowest = UINT64_MAX;
    uint64_t numbers[2];

    for (AUTO(folder) files = folder_of(peek->directory); folder_next(&files);) {
        if (!peek_read_name(files.name, open ? OPEN_PREFIX : "", numbers, open ? 1 : 2) || numbers[0] <= *number ||
            numbers[0] >= lowest)
            continue;
        lowest = numbers[0];
        *ret_path = files.path;
    }
    *number = lowest;
    return lowest != UINT64_MAX;
}

int consensus_peek(const char *directory, consensus_logged_fn *logged, void *ctx, struct err *err)
{
    struct peek peek = { .directory = directory, .logged = logged, .ctx = ctx, .err = err };
    struct path path;
    int failed = peek_read_snapshot(&peek);

    peek.index = peek.told + 1;
    for (uint64_t first = 0; !failed && peek_find_segment(&peek, false, &first, &path);) {
        if (first > peek.told + 1)
            return err_set(err, ERR_CORRUPT, "the Raft log in '%s' lacks entry %" PRIu64, directory, peek.told + 1);
        peek.index = first;
        failed = segment_read_entries(path.text, peek_take_entry, &peek, err);
    }
    for (uint64_t number = 0; !failed && peek_find_segment(&peek, true, &number, &path);)
        failed = segment_read_entries(path.text, peek_take_entry, &peek, err);
    return failed ? failed : peek.failed;
}
