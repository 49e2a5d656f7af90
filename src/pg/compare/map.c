/* map.c - see map.h. */
#include "pg/compare/map.h"

#include <stdlib.h>

#define FIRST_ROOM 64
#define MIXER UINT64_C(0x9E3779B97F4A7C15)

void map_release(struct map *map)
{
    free(map->keys);
    free(map->values);
    free(map->slots);
    *map = (struct map){ .value_bytes = map->value_bytes };
}

/* Returns the slot of the key, or the free one where it belongs. */
static uint32_t *map_find_slot(const struct map *map, struct map_key key)
{
    const size_t mask = (size_t)map->room * 2 - 1;
    const uint64_t mixed = ((uint64_t)key.space << 32 | key.database) * MIXER + ((uint64_t)key.file << 32 | key.block);
    size_t at = (size_t)(((mixed ^ mixed >> 29) * MIXER) >> 32) & mask;

    while (map->slots[at] != 0 && memcmp(&map->keys[map->slots[at] - 1], &key, sizeof key) != 0)
        at = (at + 1) & mask;
    return &map->slots[at];
}

void *map_find(const struct map *map, struct map_key key)
{
    const uint32_t slot = map->count > 0 ? *map_find_slot(map, key) : 0;

    return slot != 0 ? map_row(map, slot - 1) : NULL;
}

static void map_grow(struct map *map)
{
    map->room = map->room ? map->room * 2 : FIRST_ROOM;
    assert(map->room > map->count);
    map->keys = reallocarray(map->keys, map->room, sizeof *map->keys);
    map->values = reallocarray(map->values, map->room, map->value_bytes);
    free(map->slots);
    map->slots = calloc((size_t)map->room * 2, sizeof *map->slots);
    assert(map->keys && map->values && map->slots);
    for (uint32_t row = 0; row < map->count; row++)
        *map_find_slot(map, map->keys[row]) = row + 1;
}

void *map_add(struct map *map, struct map_key key)
{
    if (map->count == map->room)
        map_grow(map);
    uint32_t *slot = map_find_slot(map, key);
    if (*slot == 0) {
        map->keys[map->count] = key;
        memset(map_row(map, map->count), 0, map->value_bytes);
        *slot = ++map->count;
    }
    return map_row(map, *slot - 1);
}
