/* memory.h - zeroed memory, or the end of the process: that is safe, since a daemon may die at any moment. */
#ifndef RAFTMGR_BASE_MEMORY_H
#define RAFTMGR_BASE_MEMORY_H

#include <stdlib.h>

static inline void *memory_new(size_t size)
{
    void *memory = calloc(1, size);

    if (!memory)
        abort();
    return memory;
}

#endif
