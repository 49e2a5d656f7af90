/*
 * election_mark.h - the text by which an elected primary says in its WAL that the earlier timeline was given up.
 *
 * A restore on new hosts has only the archive. A history file does not show whether its timeline comes from a failover
 * or from a copy that was promoted for a test. So the primary writes this logical decoding message before its first
 * checkpoint. Archives keep it for years, so the text must not change.
 */
#ifndef RAFTMGR_PG_FILES_ELECTION_MARK_H
#define RAFTMGR_PG_FILES_ELECTION_MARK_H

#include "core/types.h"

/* The argument is the position at which the new timeline begins. */
#define ELECTION_MARK "[raftmgr elected at " LSN_FORMAT "]"

#endif
