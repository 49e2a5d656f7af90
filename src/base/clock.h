/*
 * clock.h - the only file that reads a clock.
 *
 * Every interval of the protocol is measured on CLOCK_BOOTTIME, which continues while the host is suspended
 * (clock_gettime(2)). The wall clock is for output to people, and for the ends of invitations and certificates.
 */
#ifndef RAFTMGR_CLOCK_H
#define RAFTMGR_CLOCK_H

#include "base/base.h"
#include "base/text.h"

/* Microseconds since boot, suspend included. Never goes back within one boot. */
int64_t clock_boot_us(void);

/* Microseconds since 1970 on the wall clock: for log lines, history and events only. */
int64_t clock_wall_us(void);

/* "2026-01-31 12:34:56.789+00" (UTC) for a wall moment. */
struct label clock_wall_text(int64_t wall_us);

/* The same in the time zone of this process (TZ), without fractions and zone: "2026-01-31 13:34:56". Size at least 32.
 */
void clock_local_text(int64_t wall_us, char *text, size_t size);

#endif
