/* hot_list.h - the primary's hot pages: for each file that has some, the heat of each block. */
#ifndef RAFTMGR_WORKER_WARM_HOT_LIST_H
#define RAFTMGR_WORKER_WARM_HOT_LIST_H

#include "base/buf.h"
#include "core/host/warmth.h"
#include "worker/warm/relations.h"

#define HOT_LIST_BYTES_MAX (64U << 20) /* enough for files of 2 TB. What comes later is left out */
#define HEATS_A_BYTE 4

struct hot_file {
    struct relation_file name; /* first, because it is the key */
    uint32_t blocks;           /* for which there is room */
    uint8_t *heats;
    struct hot_file *next;
};

/* It begins zeroed. */
struct hot_list {
    struct hot_file *first, *last;
    struct hot_file *recent;
    void *index; /* of tsearch() */
    size_t bytes;
};

void hot_list_release(struct hot_list *list);
/* Raises the heat of a block. */
void hot_list_add(struct hot_list *list, const struct relation_file *name, uint32_t block, enum heat heat);

/* The name as five numbers (u32), and the heats, with the first block in the lowest bits. */
void hot_file_encode(const struct hot_file *file, struct buf *ret);
/* False: these bytes are no file, or the list has it already. */
bool hot_list_decode(struct hot_list *list, struct cursor *from);

static inline enum heat hot_file_get(const struct hot_file *file, uint32_t block)
{
    return (enum heat)(file->heats[block / HEATS_A_BYTE] >> block % HEATS_A_BYTE * 2 & HEAT_OFTEN);
}

static inline void hot_file_set(struct hot_file *file, uint32_t block, enum heat heat)
{
    file->heats[block / HEATS_A_BYTE] ^= (uint8_t)((hot_file_get(file, block) ^ heat) << block % HEATS_A_BYTE * 2);
}

#endif
