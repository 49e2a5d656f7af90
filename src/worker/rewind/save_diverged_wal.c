/*
 * save_diverged_wal.c - saves the WAL that a rewind is about to remove, for inspection. See rewind.h.
 *
 * Files that an earlier attempt has saved are written again: a partly copied segment looks newer than its source.
 */
#include "worker/rewind/rewind.h"

struct path save_diverged_wal_path(const struct rewind *rewind)
{
    return path_of("%s/diverged/%" PRIu64, rewind->config->state_directory, rewind->what->token.no);
}

/*
 * True for history files and for segments at or after the fork. Where little is written, many older timelines have
 * ended in the segment of the fork. Their copies of it are left out.
 */
static bool save_diverged_wal_wants(const struct rewind *rewind, const char *name, uint64_t segment_bytes)
{
    size_t length = strlen(name);

    bool is_history = length > 8 && strcmp(name + length - 8, ".history") == 0;
    return (is_history ||
            (wal_file_is_segment(name) && wal_file_timeline(name).no >= rewind->shared_timeline.no &&
             strcmp(name + 8, wal_file_name((struct timeline){ 0 }, rewind->fork_at, segment_bytes).text + 8) >= 0)) &&
           wal_is_written(rewind->config->data_directory, name, segment_bytes);
}

int save_diverged_wal(struct rewind *rewind, struct err *err)
{
    const struct path saved = save_diverged_wal_path(rewind);
    const struct path wal = path_of("%s/pg_wal", rewind->config->data_directory);
    uint64_t segment_bytes = 1;
    uint64_t bytes = 0; /* that they need, beside what an earlier attempt has saved. History files are small */

    assert(rewind->fork_at.at != 0);
    int failed = file_make_directory(saved.text, 0700 | FILE_PARENTS, err);
    if (!failed)
        failed = wal_segment_bytes(rewind->config->data_directory, &segment_bytes, err);
    for (AUTO(folder) folder = folder_of(wal.text); !failed && folder_next(&folder);)
        if (strlen(folder.name) == WAL_NAME_SIZE - 1 && save_diverged_wal_wants(rewind, folder.name, segment_bytes) &&
            !file_exists(path_of("%s/%s", saved.text, folder.name).text))
            bytes += segment_bytes;
    if (!failed && !rewind_has_room(saved.text, bytes))
        return err_set(err, ERR_NO_SPACE, "%" PRIu64 " MB are needed in '%s' to save the diverged WAL",
                       (bytes + REWIND_SPARE_BYTES) >> 20, saved.text);
    AUTO(folder) folder = folder_of(wal.text);
    while (!failed && folder_next(&folder))
        if (save_diverged_wal_wants(rewind, folder.name, segment_bytes))
            failed = file_copy(folder.path.text, path_of("%s/%s", saved.text, folder.name).text, FILE_TIMES, err);
    failed = folder_end(&folder, failed, err);
    return failed ? failed : file_sync(saved.text, FILE_SYSTEM, err);
}
