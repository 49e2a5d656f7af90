/* wal_lookup.h - finds and verifies the record at a position of the WAL, by reading a few pages
 * (core/wal/wal_record.h). */
#ifndef RAFTMGR_PG_FILES_WAL_LOOKUP_H
#define RAFTMGR_PG_FILES_WAL_LOOKUP_H

#include "core/wal/wal_record.h"
#include "pg/files/wal_pages.h"

/* Checks the header of the segment that contains this byte. Recovery reads nothing of a segment without it. */
enum lookup_result wal_lookup_segment(const struct segments *segments, uint64_t at);

/* Looks for the record that contains the last byte before `end`. */
struct wal_lookup wal_lookup_record(const struct segments *segments, struct lsn end);

/*
 * Returns whether one of the first records between `from` and `end` shows that no transaction was running, and none
 * has ended between `confirmed` and that record. Logical decoding from `from` then skips no unconfirmed commit.
 * `history` is that of the segments' timeline. It knows the records of PostgreSQL 13 to 16.
 */
bool wal_lookup_idle(const struct segments *segments, const struct history *history, struct lsn from,
                     struct lsn confirmed, struct lsn end);

#endif
