/*
 * format.h - the number that says how commands, snapshots and messages are written, and which rules apply.
 *
 * The first byte of each encoding is its format, and it is read by that. The cluster writes its log in the format that
 * it has agreed on (`cluster->format`), which FORMAT raises once every member can read the next one. All changes of one
 * release share one number. docs/internals/formats.md lists the formats.
 *
 * What a released format writes, and what its commands do, never changes:
 *
 *   a new field      goes behind `if (walk->format >= 2)`. It is zero after reading an older format.
 *   a new enum value raises the limit of its WALK_ENUM() from that format on. Older formats get another value.
 *   a new command    gets the next number in commands.def. It is refused until its format is agreed.
 *   a changed rule   asks `cluster->format >= 2`, also if it corrects a mistake: each start applies old entries again.
 */
#ifndef RAFTMGR_CORE_LOG_FORMAT_H
#define RAFTMGR_CORE_LOG_FORMAT_H

#include "base/base.h"

#define FORMAT_OLDEST 1u /* that this program reads and writes */
#define FORMAT_NEWEST 8u
#define FORMAT_OPERABLE 7U /* the oldest format in which a daemon decides, and of messages */

#define SHARED_RULES_FORMAT 2u /* from here on, the shared parameters hold rules of pg_hba.conf */
#define SHARED_ROOM_FORMAT 4u  /* and may be longer than SHARED_TEXT_SIZE_OLD */
#define SLOTS_FORMAT 8u        /* it makes room for more logical slots */

/*
 * With the setting `format_max`, releases up to 0.9.0 could hold a cluster at its format. It can only be removed now.
 * It is kept among the shared parameters, under a name that never reaches PostgreSQL.
 */
#define FORMAT_MAX_SETTING "format_max"
#define FORMAT_MAX_PARAMETER "raftmgr.format_max"

/* Whether the cluster was founded in format 0 (format0.h). */
enum origin {
    ORIGIN_LATER = 0,
    ORIGIN_FORMAT0_OPEN = 1,   /* its log is still read as format 0; `format` is 1 meanwhile */
    ORIGIN_FORMAT0_CLOSED = 2, /* FORMAT has ended that */
};

/* A value that names no format is written in the newest one. */
static inline uint32_t format_or_newest(uint32_t format)
{
    return format != 0 ? format : FORMAT_NEWEST;
}

/* The format of these encoded bytes; 0: there are none. */
static inline uint32_t format_of(const uint8_t *bytes, size_t length)
{
    return length > 0 ? bytes[0] : 0;
}

#endif
