/* source.h - one look at the source of a standby cluster. It only gathers facts: core/wal/source.h says what they mean.
 */
#ifndef RAFTMGR_WORKER_SOURCE_SOURCE_H
#define RAFTMGR_WORKER_SOURCE_SOURCE_H

#include "pg/connections/source_hosts.h"
#include "pg/files/source_order.h"

/* look.c: reads the order, takes the look, and prints it. Returns the exit status. */
int source_main(void);

/* compare.c: reads the host's history, and compares its WAL with this node's. False: a query has failed. */
bool source_compare(const struct source_order *order, struct source_host *host);

/* slots.c: creates the slot, unless the host has a valid one. False: the query has failed. */
bool source_make_slot(const struct source_host *host, const char *slot);

/* Keeps the slots on the hosts other than `best` from holding WAL and dead rows, and fills in look->idle_slot. */
void source_tend_slots(const struct source_question *question, const struct source_hosts *hosts,
                       const struct source_host *best, struct source_look *look);

/* Creates the slots for question->reserves on all hosts, because any of them may be promoted. */
void source_reserve_slots(const struct source_question *question, const struct source_hosts *hosts,
                          struct source_look *look);

/* archive.c: finds out whether the archive has WAL that this node lacks. */
void source_ask_archive(const struct source_order *order, struct source_look *look);

/* The timeline in the name of the file that has this byte. A new timeline begins with a copy of the fork's segment. */
static inline struct timeline source_file_timeline(struct history_rows history, struct timeline newest, uint64_t at,
                                                   uint64_t segment_bytes)
{
    const struct history_row *row = history_find_row(history, (struct lsn){ at - at % segment_bytes + segment_bytes });

    return row ? row->timeline : newest;
}

#endif
