/*
 * preserve_wal.c - keeps the WAL from which a rewound server starts. See rewind.h.
 *
 * The server starts at the redo position of the last common checkpoint, before the fork. pg_rewind makes pg_wal equal
 * to the source's, and removes segments that the source no longer has. From PostgreSQL 14 on it keeps those from the
 * checkpoint's own record on. The redo position may be in an earlier segment. Without it the server would wait for that
 * WAL for ever. So these segments get a second name in the state directory, or are copied there if it is on another
 * file system. After the rewind, the missing segments are put back.
 */
#include "base/our_file.h"
#include "base/tree.h"
#include "worker/rewind/rewind.h"

typedef int (*give_fn)(const char *from, const char *to, unsigned how, struct err *err);

static struct path preserve_wal_directory(const struct pg_config *config)
{
    return our_file_path(OUR_FILE_REWIND_WAL, config->state_directory);
}

/* Links or copies the segments that end in this range. *ret_bytes gets their sizes added,
 * also without `give`. */
static int preserve_wal_each(const struct rewind *rewind, struct wal_range range, give_fn give, const char *to,
                             uint64_t *ret_bytes, struct err *err)
{
    struct lsn at;
    uint64_t segment_bytes = 1;
    AUTO(folder) wal = folder_of(path_of("%s/pg_wal", rewind->config->data_directory).text);

    int failed = wal_segment_bytes(rewind->config->data_directory, &segment_bytes, err);
    while (!failed && folder_next(&wal)) {
        if (!wal_file_is_segment(wal.name) || !wal_file_position(wal.name, segment_bytes, &at) ||
            at.at + segment_bytes <= range.from.at || at.at + segment_bytes > range.to.at)
            continue;
        *ret_bytes += segment_bytes;
        failed = give ? give(wal.path.text, path_of("%s/%s", to, wal.name).text, 0, err) : 0;
    }
    return folder_end(&wal, failed, err);
}

int preserve_wal_copy(const struct rewind *rewind, struct lsn from, const char *to, struct err *err)
{
    const struct wal_range range = { from, rewind->fork_at };
    uint64_t bytes = 0;

    int failed = preserve_wal_each(rewind, range, NULL, to, &bytes, err);
    if (failed || !rewind_has_room(rewind->config->state_directory, bytes))
        return failed;
    failed = file_make_directory(to, 0700, err);
    return failed ? failed : preserve_wal_each(rewind, range, file_copy, to, &bytes, err);
}

void preserve_wal_remove(const struct pg_config *config)
{
    (void)tree_remove(preserve_wal_directory(config).text, 0, NULL);
}

/* There is no room for all segments. The rewind must not go on without those that the archive lacks (G8.5). */
static int preserve_wal_copy_unarchived(const struct rewind *rewind, const char *to, struct err *err)
{
    struct wal_range range = rewind->what->unarchived;
    uint64_t bytes = 0;

    if (range.to.at > rewind->fork_at.at)
        range.to = rewind->fork_at;
    int failed = preserve_wal_each(rewind, range, NULL, to, &bytes, err);
    if (failed || bytes == 0)
        return failed;
    if (!rewind_has_room(rewind->config->state_directory, bytes))
        return err_set(err, ERR_NO_SPACE, "%" PRIu64 " MB are needed in '%s' to save WAL that the archive lacks",
                       (bytes + REWIND_SPARE_BYTES) >> 20, rewind->config->state_directory);
    failed = file_make_directory(to, 0700, err);
    return failed ? failed : preserve_wal_each(rewind, range, file_copy, to, &bytes, err);
}

int preserve_wal_save(struct rewind *rewind, struct err *err)
{
    const struct path saved = preserve_wal_directory(rewind->config);
    uint64_t bytes = 0;

    assert(rewind->fork == REWIND_FORK_FOUND);
    preserve_wal_remove(rewind->config);
    int failed = file_make_directory(saved.text, 0700 | FILE_NEW, err);
    if (failed || preserve_wal_each(rewind, (struct wal_range){ .to = rewind->fork_at }, file_link, saved.text, &bytes,
                                    NULL) == 0)
        return failed;
    preserve_wal_remove(rewind->config);
    failed = preserve_wal_copy(rewind, (struct lsn){ 0 }, saved.text, err);
    return failed || file_exists(saved.text) ? failed : preserve_wal_copy_unarchived(rewind, saved.text, err);
}

/* The saved segments go only when pg_wal has them on disk: the two may be on different file systems. */
int preserve_wal_restore(struct rewind *rewind, struct err *err)
{
    const struct path wal = path_of("%s/pg_wal", rewind->config->data_directory);
    AUTO(folder) saved = folder_of(preserve_wal_directory(rewind->config).text);
    bool missing = rewind->again; /* an earlier try may have died before its sync */
    int failed = 0;

    while (!failed && folder_next(&saved)) {
        const struct path place = path_of("%s/%s", wal.text, saved.name);
        if (file_size(place.text) >= file_size(saved.path.text))
            continue;
        missing = true;
        failed = file_copy(saved.path.text, place.text, FILE_LINK | FILE_TIMES, err);
    }
    if (!failed && missing)
        failed = file_sync(wal.text, FILE_SYSTEM, err);
    if (!failed)
        preserve_wal_remove(rewind->config);
    return failed;
}
