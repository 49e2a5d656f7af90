/* slot_rows.c - see slot_rows.h. */
#include "core/wal/slot_rows.h"

const void *slot_rows_find(const void *rows, uint32_t count, size_t row_size, const char *name)
{
    const bool sorted = count > FEW_SLOTS;
    uint32_t from = 0;

    while (from < count) {
        const uint32_t at = sorted ? from + (count - from) / 2 : from;
        const char *row = (const char *)rows + at * row_size;
        const int order = strcmp(name, row);
        if (order == 0)
            return row;
        if (sorted && order < 0)
            count = at;
        else
            from = at + 1;
    }
    return NULL;
}
