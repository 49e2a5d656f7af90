/* units.h - durations, sizes and tokens for people. */
#ifndef RAFTMGR_CORE_UNITS_H
#define RAFTMGR_CORE_UNITS_H

#include "core/types.h"

#define LSN_TEXT_SIZE 18

/* "250 ms", "3.4 s", "2 min 5 s", "1 h 2 min", "3 d 4 h". */
void duration_text(int64_t ms, char *text, size_t size);
/* "0 B", "12 kB", "1.4 MB". */
void bytes_text(int64_t bytes, char *text, size_t size);
/* As PostgreSQL's pg_size_pretty(): "10239 bytes", "10 kB". */
void size_pretty(uint64_t bytes, char *text, size_t size);
/* A position in the WAL as PostgreSQL writes it: "1/5A000000". Returns `text`. */
const char *lsn_to_text(struct lsn at, char text[LSN_TEXT_SIZE]);
/* False: the text is anything else. */
bool lsn_from_text(const char *text, struct lsn *ret_at);

#endif
