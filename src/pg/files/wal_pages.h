/*
 * wal_pages.h - reads the pages of one timeline's segment files, and finds the last whole record in them.
 *
 * A primary flushes and sends WAL by pages. So each position that PostgreSQL calls flushed or received may lie within a
 * record. If the primary dies then, the rest never comes: the record is torn, and the next timeline begins before it.
 */
#ifndef RAFTMGR_PG_FILES_WAL_PAGES_H
#define RAFTMGR_PG_FILES_WAL_PAGES_H

#include "base/path.h"
#include "core/types.h"
#include "pg/files/formats.h"

struct segments {
    const char *data_directory;
    struct timeline timeline;
    uint64_t bytes; /* of each */
};

/* The file that has the byte at this position. */
struct path segment_path(const struct segments *segments, uint64_t at);
/* The page that begins at this position. ERR_NOT_FOUND: there is no such segment. */
int page_read(const struct segments *segments, uint64_t at, uint8_t ret_page[PAGE_BYTES], struct err *err);

/* A flushed position is the end of a whole record, unless it is at the boundary between two pages. */
static inline bool page_flush_is_whole(struct lsn flushed)
{
    return flushed.at % PAGE_BYTES > PAGE_HEADER_FIRST_BYTES;
}

/* Any other page is empty, or has the content of a segment that was used before. */
bool page_is_at(const uint8_t *page, uint64_t at);
/* Its last record may be the one that fills the segment up with zeroes. first: it is the first page of its segment. */
bool page_may_switch(const uint8_t *page, bool first);

/*
 * The end of the last whole record before `till`. A record ends at `from`, and all bytes between the two are said to be
 * WAL. It reads a few pages, however far apart they are. 0: the files do not have WAL up to `till`.
 */
struct lsn wal_pages_whole_end(const struct segments *segments, struct lsn from, struct lsn till);

/*
 * Returns where the last record begins that may contain the byte at `at`, or 0 if the pages do not show that. The
 * caller verifies the record. The zeroes after a switch belong to the switch record.
 */
struct lsn wal_pages_record_start(const struct segments *segments, uint64_t at);

/*
 * The last whole record ends at `end`. If the next one is there up to a multiple of `unit`, which is the size of a page
 * or of a segment, and goes on behind it: that position. Otherwise 0.
 */
struct lsn wal_pages_torn_end(const struct segments *segments, struct lsn end, uint64_t unit);

#endif
