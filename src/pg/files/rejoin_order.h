/*
 * rejoin_order.h - what raftmgrd and raftmgr-worker tell each other about a rewind, a clone, or a removal of old data.
 *
 * The worker's standard input has the order, as words (core/data/fields.h) that each end with a zero. It has the
 * daemon's settings, since raftmgr.conf may have changed. Its standard output has the lines below.
 */
#ifndef RAFTMGR_PG_FILES_REJOIN_ORDER_H
#define RAFTMGR_PG_FILES_REJOIN_ORDER_H

#include "base/buf.h"
#include "core/server/instance.h"
#include "pg/files/config.h"

#define REJOIN_OPTION "--action"
#define REJOIN_ORDER_BYTES_MAX 65536

#define REJOIN_STEP "step="         /* and the name of the step that begins */
#define REJOIN_PROGRESS "progress=" /* enum copy_wait, the bytes that are done, and all bytes */
#define REJOIN_GROWS "grows"        /* a copy that reports no progress takes more room */
#define REJOIN_CHANGES "changes"    /* it is about to change the data */
#define REJOIN_UNLOCKS "unlocks"    /* it is about to remove standby.signal, */
#define REJOIN_LOCKED "locked"      /* and has made it again */
#define REJOIN_CUT "cut"            /* the WAL has another end now */
#define REJOIN_WRITTEN "written="   /* the number of the settings file that it has written */
#define REJOIN_CRASHED "crashed"    /* the rewind goes on when the daemon has recovered the server */
#define REJOIN_BACKUP "backup="     /* 1: the copy is not of the source */
#define REJOIN_DAMAGED "damaged"    /* the source has a page with a wrong checksum */
#define REJOIN_LOSS "loss="         /* the result of a comparison: enum data_loss_state, the code, and the text */
#define REJOIN_END "end="           /* the last line: enum err_code, and the error */

struct rejoin_order {
    struct pg_config config; /* with the directory of the programs that the daemon has found */
    struct pg_action what;   /* START_STANDBY: what a rewind has saved is removed */
    struct history history;  /* of this node's server */
    bool recovered;          /* the second part of a rewind, after REJOIN_CRASHED */
};

void rejoin_order_write(const struct rejoin_order *order, struct buf *ret);
/* *ret must be zeroed. ERR_USAGE: the order is not whole, or is that of a later release. */
int rejoin_order_read(const char *words, size_t length, struct rejoin_order *ret, struct err *err);

#endif
