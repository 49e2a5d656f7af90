/*
 * pages.h - brings blocks into the page cache, and keeps them there.
 *
 * Linux evicts a page that was used once, such as WAL that has been replayed, before one that was used again. So a page
 * that is to stay is used twice. The bytes are sent to /dev/null, which copies nothing.
 */
#ifndef RAFTMGR_WORKER_WARM_PAGES_H
#define RAFTMGR_WORKER_WARM_PAGES_H

#include "worker/warm/hot_list.h"

/* A place in the blocks of one heat of a file. */
struct pages {
    const struct relations *relations;
    struct hot_file *file;
    enum heat heat;
    uint32_t block;
    uint64_t quota_bytes; /* that may still be taken */
};

struct pages_batch {
    uint32_t requests; /* 0: no block is left */
    uint32_t first_block;
    uint64_t bytes;
    bool complete; /* false: the file is gone or shorter, or cannot be read */
};

/*
 * Reads the next few runs of blocks side by side, and waits for them. stays: they are marked as used twice.
 * all_fit: neighbors of any heat may be read with them.
 */
struct pages_batch pages_read(struct pages *pages, bool stays, bool all_fit);
/* Marks the remaining blocks as used. They should be cached. */
void pages_refresh(struct pages *pages);

#endif
