/* wal_walk.h - reads the records of a copy's WAL one after the other, along its history. */
#ifndef RAFTMGR_PG_COMPARE_WAL_WALK_H
#define RAFTMGR_PG_COMPARE_WAL_WALK_H

#include "base/buf.h"
#include "pg/compare/side.h"
#include "pg/files/formats_data.h"

/* A page of a main fork that a record names. */
struct reference {
    struct relation relation;
    uint32_t block;
    bool has_image;
    bool is_first; /* INFO_HEAP_BEGINS_PAGE concerns only that one */
};

struct wal_entry {
    uint64_t start;
    uint64_t previous;
    uint32_t xid;
    uint8_t manager, info;
    uint32_t reference_count;
    struct reference references[REFERENCE_ID_MAX + 1];
    struct cursor data; /* valid until the next step */
};

struct wal_walk {
    struct side *side;
    uint64_t next;     /* where the next record begins */
    uint64_t previous; /* where the last one has begun; 0: not known */
    struct buf record;
    uint8_t *chunk;
    uint64_t chunk_at;
    size_t chunk_length;
};

void wal_walk_release(struct wal_walk *walk);
/* Returns where a record begins that follows this end of another one. */
uint64_t wal_walk_start(const struct side *side, uint64_t end);
/* False: the WAL ends here, is missing or is damaged. A later call reads the place anew. */
bool wal_walk_next(struct wal_walk *walk, struct wal_entry *ret_entry);

#endif
