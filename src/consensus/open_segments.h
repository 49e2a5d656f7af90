/* open_segments.h - reads the entries of a segment file without libraft. */
#ifndef RAFTMGR_CONSENSUS_OPEN_SEGMENTS_H
#define RAFTMGR_CONSENSUS_OPEN_SEGMENTS_H

#include "base/buf.h"
#include "base/err.h"

/* Calls `each` for the entries of an open or closed segment, up to its first bad batch. */
[[nodiscard]] int segment_read_entries(const char *path, void (*each)(void *ctx, unsigned type, struct cursor entry),
                                       void *ctx, struct err *err);

#endif
