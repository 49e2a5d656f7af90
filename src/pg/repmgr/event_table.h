/*
 * event_table.h - reads the table repmgr.events, for rmctl. It blocks for a few seconds at most.
 *
 * Other programs write into this table too. So the texts that are handed out are printable ASCII, and names contain
 * neither commas nor quotes: a row cannot control a terminal, or add a field to CSV.
 */
#ifndef RAFTMGR_PG_EVENT_TABLE_H
#define RAFTMGR_PG_EVENT_TABLE_H

#include "base/err.h"
#include "core/types.h"

#define EVENT_TABLE_ROWS_MAX 100000
#define EVENT_TABLE_DETAILS_SIZE 1024

/* Which rows to read. 0 and "" select all. */
struct event_table_filter {
    int32_t limit;
    int32_t node_id;
    const char *node_name;
    const char *event;
};

/* Longer texts are cut. */
struct event_table_row {
    int32_t node_id;
    bool successful;
    int64_t at_us;
    char node_name[NAME_SIZE]; /* "": the node is not in repmgr.nodes */
    char event[NAME_SIZE];
    char details[EVENT_TABLE_DETAILS_SIZE];
};

typedef void (*event_table_row_fn)(void *ctx, const struct event_table_row *row);

/* Calls take() for each row, the newest first, for EVENT_TABLE_ROWS_MAX rows at most. Returns their number. passfile
 * "": libpq's default. ERR_DB_CONN, ERR_DB_QUERY: take() was not called. */
int event_table_read(const char *conninfo, const char *passfile, const struct event_table_filter *filter,
                     event_table_row_fn take, void *ctx, struct err *err);

#endif
