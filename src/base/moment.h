/* moment.h - a time of the wall clock, as people write it. */
#ifndef RAFTMGR_BASE_MOMENT_H
#define RAFTMGR_BASE_MOMENT_H

#include "base/err.h"
#include "base/text.h"

#define MOMENT_TEXT_SIZE 48

/*
 * Reads "2026-01-31 03:00", with or without seconds, and with "T" in place of the blank. "Z", "UTC" or an offset such
 * as
 * "+01:00" may follow; otherwise the time is in the zone of this process. A time without a date is the next such time
 * after now_us. ERR_USAGE also for a day that does not exist, and for a local time that a change of the clocks skips or
 * repeats.
 */
int moment_read(const char *text, int64_t now_us, int64_t *ret_us, struct err *err);

/* The same for a time that has passed, with its fraction of a second. Without a date it is the last such time. */
int moment_read_past(const char *text, int64_t now_us, int64_t *ret_us, struct err *err);
/* The text begins as a date or a time does, whether it is a valid one or not. */
bool moment_is_meant(const char *text);

/* "2026-01-31 02:00:00.250000 UTC". Returns `text`. */
const char *moment_exact_text(int64_t wall_us, char text[MOMENT_TEXT_SIZE]);
/* "2026-01-31 02:00:00 UTC", which moment_read() takes. */
struct label moment_text(int64_t wall_us);

#endif
