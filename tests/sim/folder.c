/* folder.c - lists of WAL files, for pg_wal and for the archives. See disk.h. */
#include "world.h"

uint64_t segment_of(uint64_t at)
{
    return at - at % SEGMENT_BYTES;
}

struct file *folder_find(struct folder *folder, uint32_t timeline, uint64_t at)
{
    for (uint32_t i = folder->count; i-- > 0;)
        if (folder->files[i].at == at && folder->files[i].timeline == timeline)
            return &folder->files[i];
    return NULL;
}

struct file *folder_enter(struct folder *folder, uint32_t timeline, uint64_t at)
{
    struct file *file = folder_find(folder, timeline, at);

    if (file)
        return file;
    assert(folder->count < FILES_MAX);
    file = &folder->files[folder->count++];
    *file = (struct file){ .timeline = timeline, .at = at };
    return file;
}

struct file *folder_find_name(struct folder *folder, const char *name)
{
    struct lsn at = { 0 };

    if (!wal_file_is_history(name) && !wal_file_is_segment(name))
        return NULL;
    (void)wal_file_position(name, SEGMENT_BYTES, &at);
    return folder_find(folder, wal_file_timeline(name).no, at.at);
}

void folder_tidy(struct folder *folder)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < folder->count; i++)
        if (folder->files[i].there || memchr(folder->files[i].notes, true, sizeof folder->files[i].notes))
            folder->files[kept++] = folder->files[i];
    folder->count = kept;
}

void file_name(const struct file *file, char ret_name[WAL_NAME_SIZE])
{
    if (file->at == 0)
        (void)text_copy(ret_name, WAL_NAME_SIZE, wal_file_name_history((struct timeline){ file->timeline }).text);
    else
        (void)text_copy(
            ret_name, WAL_NAME_SIZE,
            wal_file_name((struct timeline){ file->timeline }, (struct lsn){ file->at }, SEGMENT_BYTES).text);
}

struct file file_of_segment(const struct world *world, struct wal wal, uint64_t at)
{
    struct wal content = { wal.branch, at + SEGMENT_BYTES };

    assert(content.end <= wal.end);
    while (world->branches[content.branch].parent >= 0 && world->branches[content.branch].fork >= content.end)
        content.branch = world->branches[content.branch].parent;
    return (struct file){ world->branches[content.branch].timeline, at, content, .there = true };
}
