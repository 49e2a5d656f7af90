/*
 * warm.h - keeps the primary's hot pages in a standby's page cache. See docs/decisions/0035-a-warm-successor.md.
 *
 * The standby's worker sends WARM_MAGIC through a relay. The primary's answers whether it has clients (u8), and then
 * with a frame of parcel_stream.h: DATA for each file of the list (hot_list.h), SIZE with its processor time in
 * microseconds (u64), and END.
 *
 * Neither opens a file for writing, or keeps one open while it waits.
 */
#ifndef RAFTMGR_WORKER_WARM_WARM_H
#define RAFTMGR_WORKER_WARM_WARM_H

#include "base/err.h"
#include "pg/files/config.h"

#define WARM_MAGIC 0x314d5257U /* "WRM1" */
#define WARM_ANSWER_IDLE 0
#define WARM_ANSWER_BUSY 1

/* On a standby: one round, by the order on standard input. Returns the exit status. */
int warm_main(void);
/* On the primary: answers a standby. */
int warm_serve(const struct pg_config *config, int fd, struct err *err);

#endif
