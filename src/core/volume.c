/* volume.c - see volume.h. */
#include "core/volume.h"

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

/* A DROP TABLESPACE that fails may have removed the stamp. It leaves the database directory that made it fail. */
static enum volume_fault volume_judge_unstamped(const struct volume_record *record, const struct volume_found *found)
{
    bool same = found->birth == record->birth;

    if (found->foreign && (record->count != 0 || !same))
        return VOLUME_FOREIGN;
    return record->count == 0 || record->data_born == 0 || (same && found->has_survivor) ? VOLUME_OK : VOLUME_UNSTAMPED;
}

enum volume_fault volume_judge(const struct volume_record *record, const struct volume_found *found,
                               struct volume_context context)
{
    if (found->unlinked)
        return found->highest != 0 && found->data_born != 0 ? VOLUME_UNLINKED : VOLUME_OK;
    if (found->unreadable)
        return VOLUME_UNREADABLE;
    if (found->birth == 0)
        return record->data_born != 0 ? VOLUME_MISSING : VOLUME_VACANT;
    if (record->id == 0)
        return VOLUME_OK;
    enum volume_fault fault =
        found->highest != 0 ? volume_judge_stamp(record, found) : volume_judge_unstamped(record, found);
    if (fault != VOLUME_OK || found->birth == record->birth)
        return fault;
    /* An empty tablespace can be moved at any time. But it may have received data since the record was written. */
    if (record->data_born == 0 && found->relinked)
        return VOLUME_OK;
    if (context.same_server && (record->data_born != 0 || found->data_born != 0))
        return VOLUME_EXCHANGED;
    return context.crash_checkpoint && !found->relinked ? VOLUME_UNPROVED : VOLUME_OK;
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
