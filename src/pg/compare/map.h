/* map.h - a hash table from four numbers to values of one size. Nothing is removed from it. */
#ifndef RAFTMGR_PG_COMPARE_MAP_H
#define RAFTMGR_PG_COMPARE_MAP_H

#include "base/base.h"

struct map_key {
    uint32_t space, database, file, block;
};

struct map {
    size_t value_bytes; /* the only field that the owner sets */
    uint32_t count, room;
    struct map_key *keys;
    uint8_t *values;
    uint32_t *slots; /* twice `room`; each has a row's number plus 1, or 0 */
};

void map_release(struct map *map);
/* Returns NULL if the key is not there. A value stays in its place until the next map_add(). */
void *map_find(const struct map *map, struct map_key key);
/* Returns the value of the key. A new one is zeroed, and its row is the last. */
void *map_add(struct map *map, struct map_key key);

static inline void *map_row(const struct map *map, uint32_t row)
{
    return map->values + row * map->value_bytes;
}

#endif
