/* volume.c - see volume.h. */
#include "core/data/volume.h"

/*
 * The stamp advances before the record does, so it may be ahead by one. A copy into an existing directory leaves two
 * stamps. In the original directory that was a restore, and in another one it was the second pass of a move.
 */
static enum volume_fault volume_judge_stamp(const struct volume_record *record, const struct volume_found *found)
{
    uint64_t count = found->birth == record->birth ? found->lowest : found->highest;

    if (count < record->count)
        return VOLUME_OLDER;
    return count > record->count + 1 ? VOLUME_NEWER : VOLUME_OK;
}

/*
 * Returns whether a tablespace is a complete copy that has left out the stamp. A backup leaves it out too, but its
 * files are older than the recorded ones. If the last checkpoint is not recorded, that comparison misses the latest
 * changes, so the copy itself must be new. After a crash, the files at the old path may be what replay has written to a
 * bare mount point.
 */
static bool volume_is_moved(const struct volume_record *record, const struct volume_found *found,
                            struct volume_context context)
{
    if (context.same_server || record->files.filled == 0 || found->files.filled < record->files.filled ||
        found->files.changed_ns < record->files.changed_ns)
        return false;
    return found->relinked || (!context.crashed && (!context.checkpointed || found->is_new));
}

/*
 * A missing stamp proves nothing, because a cleanup, a move or a failed DROP TABLESPACE may remove it. So the content
 * decides. WAL that ends too early is left to the high-water mark.
 */
static enum volume_fault volume_judge_unstamped(const struct volume_record *record, const struct volume_found *found,
                                                struct volume_context context)
{
    bool same = found->birth == record->birth;

    if (found->foreign && (record->count != 0 || !same))
        return VOLUME_FOREIGN;
    if (record->count == 0 || record->data_born == 0 || found->has_checkpoint || (same && found->has_survivor))
        return VOLUME_OK;
    return volume_is_moved(record, found, context) ? VOLUME_OK : VOLUME_UNSTAMPED;
}

/* A tablespace that had no relation at the last checkpoint may be missing: recovery repeats all later changes. */
static enum volume_fault volume_judge_absent(const struct volume_record *record, struct volume_context context)
{
    if (record->data_born != 0)
        return VOLUME_MISSING;
    bool was_empty = record->id != 0 && record->files.filled + record->files.empty == 0;
    return was_empty && (!context.checkpointed || record->birth == 0) ? VOLUME_OK : VOLUME_VACANT;
}

enum volume_fault volume_judge(const struct volume_record *record, const struct volume_found *found,
                               struct volume_context context)
{
    if (found->unlinked)
        return found->highest != 0 && found->data_born != 0 ? VOLUME_UNLINKED : VOLUME_OK;
    if (found->unreadable)
        return VOLUME_UNREADABLE;
    if (found->birth == 0)
        return volume_judge_absent(record, context);
    if (record->id == 0 || record->birth == 0)
        return VOLUME_OK;
    enum volume_fault fault =
        found->highest != 0 ? volume_judge_stamp(record, found) : volume_judge_unstamped(record, found, context);
    if (fault != VOLUME_OK || found->birth == record->birth)
        return fault;
    /* An empty tablespace can be moved at any time, and the replay of CREATE TABLESPACE makes it again with a new link.
     * Otherwise it may have received data since the record was written. */
    if (record->data_born == 0 && (found->data_born == 0 || found->relinked || found->link_born != record->link_born))
        return VOLUME_OK;
    if (context.same_server)
        return VOLUME_EXCHANGED;
    bool unproved = context.crashed && context.checkpointed && !found->relinked && !found->has_checkpoint;
    return unproved ? VOLUME_UNPROVED : VOLUME_OK;
}

const char *volume_fault_text(enum volume_fault fault)
{
    static const char *const texts[] = {
        [VOLUME_OK] = "is complete",
        [VOLUME_UNREADABLE] = "cannot be read",
        [VOLUME_VACANT] = "is missing or empty",
        [VOLUME_MISSING] = "is missing or empty",
        [VOLUME_UNLINKED] = "has lost its link in pg_tblspc",
        [VOLUME_UNSTAMPED] = "was emptied or replaced",
        [VOLUME_FOREIGN] = "belongs to other data",
        [VOLUME_OLDER] = "is an older copy",
        [VOLUME_NEWER] = "is newer than the data directory",
        [VOLUME_EXCHANGED] = "was replaced",
        [VOLUME_UNPROVED] = "may be an older copy",
    };

    assert((size_t)fault < ARRAY_LEN(texts));
    return texts[fault];
}
