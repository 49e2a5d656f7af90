/*
 * run_marker.h - a file that exists only until PostgreSQL is started again, in whatever way (G3.24).
 *
 * Suppose that a primary is found stopped, and without the WAL that raftmgrd saw last. It may only
 * have kept running during a pause. Or somebody has run pg_resetwal or reverted a snapshot, and has then worked in
 * single-user mode, which leaves no trace of its own. The marker of the watched server rules out the second case.
 *
 * It lies in a directory of pg_replslot whose name ends with ".tmp". Before it writes any WAL, each start durably
 * removes such a directory as the remains of a slot (StartupReplicationSlots()). PostgreSQL does not document that, so
 * the live test marker-ends-at-each-start checks it. Backups and pg_rewind leave out all of pg_replslot. The name
 * begins with a dot, so that the marker stays if an operator deletes the slots with a wildcard to free a full disk.
 */
#ifndef RAFTMGR_PG_FILES_RUN_MARKER_H
#define RAFTMGR_PG_FILES_RUN_MARKER_H

#include "base/err.h"

/* The work on one marker. It begins as all zeroes. */
struct run_marking {
    int64_t server_us;      /* postmaster_started_us of the server */
    int64_t prepared_at_us; /* when the directory was made for it; 0: it was not */
};

/*
 * Takes the next step for a server that has answered a query which began at `asked_at_us`. Returns true once its marker
 * is durable. After false, call it again with a later answer. It waits for the disk.
 */
bool run_marker_advance(struct run_marking *marking, const char *data_directory, int64_t server_us,
                        int64_t asked_at_us);
/* Returns true if nothing was started in this directory after that server. False proves nothing. */
bool run_marker_exists(const char *data_directory, int64_t server_us);

#endif
