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

static inline void memory_release_text(char *const *text)
{
    free(*text);
}

/* A text from memory_new() that is freed at the end of its scope. */
#define AUTO_TEXT __attribute__((cleanup(memory_release_text))) char *

#endif
