/*
 * wal_tail.h - reads the tail (core/wal/tail.h) from the old primary's segment files, and adds it to the elected
 * node's.
 *
 * A tail is whole pages as they are on the disk, from the page in which the elected node's WAL ends. Nobody looks for
 * its last good record: both servers then have the same bytes, so their recoveries end at the same position.
 *
 * The request: TAIL_MAGIC and the timeline (u32), the position and the system identifier (u64).
 * The answer: enum tail_answer (u8), a length (u32), and so many bytes.
 */
#ifndef RAFTMGR_PG_FILES_WAL_TAIL_H
#define RAFTMGR_PG_FILES_WAL_TAIL_H

#include <sys/types.h>

#include "base/buf.h"
#include "base/err.h"
#include "core/wal/tail.h"
#include "pg/files/config.h"

#define TAIL_MAGIC 0x314C4154U /* "TAL1" */
#define TAIL_REQUEST_BYTES 24
#define TAIL_HEADER_BYTES 5

enum tail_answer {
    TAIL_WHOLE = 1,
    TAIL_CUT = 2,    /* at TAIL_BYTES_MAX */
    TAIL_FAILED = 3, /* the bytes are a text that says why */
};

/* Appends pages to *ret_pages. Returns TAIL_WHOLE, TAIL_CUT if the buffer is full, or a negative code. */
int wal_tail_read(const char *data_directory, struct timeline timeline, struct lsn from, struct buf *ret_pages,
                  struct err *err);

/*
 * Adds what the whole pages among these bytes have behind wish->from, durably. No byte before that position is written.
 * `postmaster` is the running standby. ERR_REFUSED: the pages do not continue this WAL, and nothing was changed.
 */
int wal_tail_add(const struct pg_config *config, pid_t postmaster, const struct tail_wish *wish,
                 const struct cursor *pages, uint64_t *ret_bytes, struct err *err);

/* A tail was added since this server has started. So it may have more WAL than it says. */
bool wal_tail_is_hidden(const struct pg_config *config, pid_t postmaster);

#endif
