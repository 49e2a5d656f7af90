/*
 * source_order.h - what raftmgrd and raftmgr-worker tell each other about a look at the source (core/wal/source.h).
 *
 * The worker reads the order from its standard input, and writes the look to its standard output. Both are lines
 * "name=value" (core/data/fields.h). No command line has them, because they may contain a password.
 */
#ifndef RAFTMGR_PG_FILES_SOURCE_ORDER_H
#define RAFTMGR_PG_FILES_SOURCE_ORDER_H

#include "base/buf.h"
#include "core/wal/source.h"
#include "pg/files/config.h"

#define SOURCE_OPTION "--look-at-source"
#define SOURCE_ORDER_BYTES_MAX 16384

struct source_order {
    struct pg_config config; /* only the data directory, conninfo, passfile and replication_user */
    struct source_question question;
};

void source_order_write(const struct source_order *order, struct buf *ret);
void source_look_write(const struct source_look *look, struct buf *ret);

/* Each takes one line over. ERR_USAGE: it is not known. */
int source_order_read(struct source_order *order, const char *line);
int source_look_read(struct source_look *look, const char *line);

/* The user for replication connections to the source. "": the user of `conninfo`, which is not this node's own role. */
const char *source_replication_user(const struct pg_config *config, const char *conninfo);

#endif
