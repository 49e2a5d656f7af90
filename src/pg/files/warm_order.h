/*
 * warm_order.h - what raftmgrd and raftmgr-worker tell each other about a round of warming (core/host/warmth.h).
 *
 * The worker reads the order from its standard input, and writes the state of the round to its standard output whenever
 * that has changed. Both are lines "name=value" (core/data/fields.h), and an empty line ends each state.
 */
#ifndef RAFTMGR_PG_FILES_WARM_ORDER_H
#define RAFTMGR_PG_FILES_WARM_ORDER_H

#include "base/buf.h"
#include "core/host/warmth.h"
#include "pg/files/config.h"

#define WARM_OPTION "--keep-warm"
#define WARM_ORDER_BYTES_MAX 16384

struct warm_order {
    struct pg_config config; /* only the node, its directories, conninfo and passfile */
    int32_t primary_id;
    bool hurried;   /* a switchover waits */
    bool refreshes; /* cached pages are marked as used again */
};

void warm_order_write(const struct warm_order *order, struct buf *ret);
void warm_round_write(const struct warm_round *round, struct buf *ret);

/* Each takes one line over. ERR_USAGE: it is not known. */
int warm_order_read(struct warm_order *order, const char *line);
int warm_round_read(struct warm_round *round, const char *line);

#endif
