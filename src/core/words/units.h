/* units.h - durations, sizes and tokens for people. */
#ifndef RAFTMGR_CORE_WORDS_UNITS_H
#define RAFTMGR_CORE_WORDS_UNITS_H

#include "base/text.h"
#include "core/types.h"

#define LSN_TEXT_SIZE 18

/* "250 ms", "3.4 s", "2 min 5 s", "1 h 2 min", "3 d 4 h". */
struct label duration_text(int64_t ms);
/* "0 B", "12 kB", "1.4 MB". */
struct label bytes_text(int64_t bytes);
/* As PostgreSQL's pg_size_pretty(): "10239 bytes", "10 kB". */
struct label size_pretty(uint64_t bytes);
/* A position in the WAL as PostgreSQL writes it: "1/5A000000". */
struct label lsn_to_text(struct lsn at);
/* False: the text is anything else. */
bool lsn_from_text(const char *text, struct lsn *ret_at);
/* The position behind the first `phrase` in a text, which may be empty. 0: there is none, or the text is NULL. */
struct lsn lsn_behind(const char *text, const char *phrase);

#endif
