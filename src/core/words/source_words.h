/* source_words.h - how status and the page describe a source and the lag behind it. A negative number is not known. */
#ifndef RAFTMGR_CORE_WORDS_SOURCE_WORDS_H
#define RAFTMGR_CORE_WORDS_SOURCE_WORDS_H

#include "base/text.h"

/* "db1:5432, timeline 3; last answer 1.2 s ago". The host is empty, and the timeline 0, if they are not known. */
struct label source_words_contact(bool archive, const char *host, int64_t timeline, int64_t contact_ms);

/* "16 kB, 2.0 s", or "unknown". */
struct label source_words_lag(int64_t bytes, int64_t ms);

#endif
