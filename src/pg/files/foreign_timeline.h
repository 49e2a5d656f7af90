/*
 * foreign_timeline.h - a timeline in the archive that no primary of the cluster has begun.
 *
 * A restored copy that keeps its archive_command puts its history file there. A standby with restore_command takes that
 * for the newest timeline, and ends with "not a child of this server's history". If that history lacks the standby's
 * timeline altogether, it searches for its checkpoint for ever. So it is started without the archive. A note in the
 * runtime directory says so, until the next start or the next token.
 */
#ifndef RAFTMGR_PG_FILES_FOREIGN_TIMELINE_H
#define RAFTMGR_PG_FILES_FOREIGN_TIMELINE_H

#include "pg/files/config.h"

/* The first timeline from `least` on whose history has come into pg_wal since that moment of the wall clock, and lacks
 * the server's own timeline; otherwise 0. */
struct timeline foreign_timeline_unrelated(const struct pg_config *config, struct timeline least, int64_t since_us);
/*
 * After a failed start: removes the history files beyond the primary's timeline from pg_wal, and makes the note. False:
 * there are none, or the server has WAL of such a timeline.
 */
bool foreign_timeline_leave(const struct pg_config *config, struct timeline primary, struct token token);
/* The first of these timelines, if the note is about this token; otherwise 0. */
struct timeline foreign_timeline_noted(const struct pg_config *config, struct token token);
void foreign_timeline_forget(const struct pg_config *config);

/*
 * Removes the history files of timelines that are newer than all WAL of the stopped server. One that forks before the
 * server's end would keep it from starting, and the server fetches any other one again.
 */
int foreign_timeline_drop_unused(const struct pg_config *config, struct err *err);

/*
 * After a rewind onto a lower timeline, as at the end of a drill: removes the segments of the higher ones. Beside a
 * later placeholder with the same number, they would look like the server's own WAL.
 */
int foreign_timeline_drop_undone(const struct pg_config *config, struct err *err);

#endif
