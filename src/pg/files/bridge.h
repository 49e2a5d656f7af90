/*
 * bridge.h - timelines of zero length, which lead from a server's own timeline over skipped numbers (decision 13).
 *
 * pg_receivewal fetches the history file of each timeline that it streams, and of no other. A restore stops at the
 * first number without such a file. So each skipped number becomes a row of the next history, and is streamed like any
 * other. PostgreSQL writes such rows itself when a standby is promoted that has read a history file, but none of its
 * WAL.
 */
#ifndef RAFTMGR_PG_FILES_BRIDGE_H
#define RAFTMGR_PG_FILES_BRIDGE_H

#include "base/err.h"
#include "core/types.h"

/* Zeroed before its first use. */
struct bridge {
    bool watched;
    int watch; /* of the newest history file, by inotify */
};

/* Writes the history files between `own` and `reserved`, durably. Each timeline from `own` on ends at `end`. */
int bridge_write(struct bridge *bridge, const char *data_directory, struct timeline own, struct timeline reserved,
                 struct lsn end, struct err *err);
/* A process has opened the newest of them. If that was the startup process, the next promotion goes on from it. */
bool bridge_is_read(const struct bridge *bridge);
void bridge_release(struct bridge *bridge);

/*
 * A walsender reads the last segment of a timeline from the file of the next one, and a timeline of zero length has
 * none. This makes them, as copies, for all such rows of `timeline`'s history whose segment is still in pg_wal. The
 * archiver does not get them. It waits for the disk, so it is for a thread beside the loop.
 */
int bridge_copy_segments(const char *data_directory, struct timeline timeline, struct err *err);

#endif
