/*
 * drained.h - the logical slots whose consumers have taken all changes, in the stop for an upgrade.
 *
 * Before PostgreSQL 17 a shutdown does not save how far a slot is confirmed. But a logical walsender ends by itself
 * only when its consumer has confirmed everything, or is lost. raftmgrd sees that, and tells raftmgr-worker by this
 * note.
 */
#ifndef RAFTMGR_PG_FILES_DRAINED_H
#define RAFTMGR_PG_FILES_DRAINED_H

#include "base/buf.h"
#include "core/types.h"

#define DRAINED_BYTES_MAX 1000000 /* within the limit of a state file: 15,000 names of the greatest length */

struct drained {
    struct lsn end;   /* of the shutdown checkpoint */
    int64_t took_us;  /* until the last of these walsenders had ended */
    struct buf slots; /* a terminated text with each name after a comma; it may have no bytes when read */
};

/* Without the note no slot counts as drained, so a failure is no error. */
void drained_write(const char *state_directory, const struct drained *drained);
void drained_release(struct drained *drained);
/* No slots, unless the note is about the shutdown that has ended at `end`. The caller releases *ret. */
void drained_read(const char *state_directory, struct lsn end, struct drained *ret);

#endif
