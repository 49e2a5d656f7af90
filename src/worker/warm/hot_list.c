/* hot_list.c - see hot_list.h. */
#include "worker/warm/hot_list.h"

#include <search.h>
#include <stdlib.h>

#include "base/memory.h"

#define BLOCKS_MIN 64
#define FILE_OVERHEAD_BYTES 128

static int compare_names(const void *left, const void *right)
{
    return memcmp(left, right, sizeof(struct relation_file));
}

static void free_file(void *file)
{
    free(((struct hot_file *)file)->heats);
    free(file);
}

void hot_list_release(struct hot_list *list)
{
    tdestroy(list->index, free_file);
    *list = (struct hot_list){ 0 };
}

/* Adds the file if it is new. NULL: the list is full. */
static struct hot_file *hot_list_find(struct hot_list *list, const struct relation_file *name)
{
    if (list->recent && compare_names(list->recent, name) == 0)
        return list->recent;
    struct hot_file *const *found = (struct hot_file *const *)tfind(name, &list->index, compare_names);
    if (found)
        return list->recent = *found;
    if (list->bytes >= HOT_LIST_BYTES_MAX)
        return NULL;
    struct hot_file *file = memory_new(sizeof *file);
    file->name = *name;
    if (!tsearch(file, &list->index, compare_names))
        abort();
    *(list->last ? &list->last->next : &list->first) = file;
    list->bytes += FILE_OVERHEAD_BYTES;
    return list->recent = list->last = file;
}

static bool hot_list_grow(struct hot_list *list, struct hot_file *file, uint32_t blocks)
{
    uint32_t room = file->blocks ? file->blocks : BLOCKS_MIN;

    if (blocks <= file->blocks)
        return true;
    if (blocks > RELATION_BLOCKS_MAX || list->bytes >= HOT_LIST_BYTES_MAX)
        return false;
    while (room < blocks)
        room *= 2;
    uint8_t *heats = memory_new(room / HEATS_A_BYTE);
    if (file->heats)
        memcpy(heats, file->heats, file->blocks / HEATS_A_BYTE);
    free(file->heats);
    list->bytes += (room - file->blocks) / HEATS_A_BYTE;
    file->heats = heats;
    file->blocks = room;
    return true;
}

void hot_list_add(struct hot_list *list, const struct relation_file *name, uint32_t block, enum heat heat)
{
    struct hot_file *file =
        name->fork < RELATION_FORKS && block < RELATION_BLOCKS_MAX ? hot_list_find(list, name) : NULL;

    if (file && hot_list_grow(list, file, block + 1) && hot_file_get(file, block) < heat)
        hot_file_set(file, block, heat);
}

void hot_file_encode(const struct hot_file *file, struct buf *ret)
{
    buf_put_u32(ret, file->name.space);
    buf_put_u32(ret, file->name.database);
    buf_put_u32(ret, file->name.relation);
    buf_put_u32(ret, file->name.fork);
    buf_put_u32(ret, file->name.segment);
    if (file->heats)
        buf_put(ret, file->heats, file->blocks / HEATS_A_BYTE);
}

bool hot_list_decode(struct hot_list *list, struct cursor *from)
{
    struct relation_file name;

    name.space = cursor_u32(from);
    name.database = cursor_u32(from);
    name.relation = cursor_u32(from);
    name.fork = cursor_u32(from);
    name.segment = cursor_u32(from);
    const size_t bytes = from->length - from->at;
    if (from->failed || name.fork >= RELATION_FORKS || bytes > RELATION_BLOCKS_MAX / HEATS_A_BYTE)
        return false;
    struct hot_file *file = hot_list_find(list, &name);
    if (file && file->heats)
        return false;
    if (file && bytes > 0 && hot_list_grow(list, file, (uint32_t)bytes * HEATS_A_BYTE))
        cursor_get(from, file->heats, bytes);
    return true;
}
