/* recovery.h - the way of an unpacked backup to its target, and the judgement of where it has ended. See parts.h. */
#ifndef RAFTMGR_WORKER_RESTORE_RECOVERY_H
#define RAFTMGR_WORKER_RESTORE_RECOVERY_H

#include "worker/restore/parts.h"

/* -- branches.c -- */

/* ERR_NOT_FOUND: neither the archive nor this node has its history. `ret` has no ancestors then. */
int branches_read(const struct restore *restore, struct timeline timeline, struct descent *ret, struct err *err);
/* Where the descent leaves this timeline. UINT64_MAX: it is its last one. 0: it is none of them. */
struct lsn branches_end_of(const struct descent *descent, struct timeline timeline);
bool branches_contain(const struct descent *descent, struct wal_point point);
/* Of the record that ends there. */
struct timeline branches_timeline_at(const struct descent *descent, struct lsn end);
/* The file that has the byte at `at` and the rest of its segment, on the copy's way. Size WAL_NAME_SIZE. */
struct wal_name branches_name_segment(const struct restore *restore, struct lsn at);
/* The newest timeline that follows `from` in the archive without a gap. ret_real: the newest that has had a primary. */
struct timeline branches_newest(const struct restore *restore, struct timeline from, struct timeline *ret_real);
/* The candidate's restore_command reads `descent` from the scratch folder. */
int branches_save(const struct restore *restore, struct err *err);
void branches_load(struct restore *restore);
/* ERR_REFUSED if the archive or the backups show a history beside `descent`. */
int branches_check_single(const struct restore *restore, struct err *err);
/* That refusal, for this point of the other history. */
int branches_refuse(const struct restore *restore, struct wal_point other, struct err *err);

/* -- screen.c -- */

/* Keeps the segment in this file from leading the candidate into a tablespace of the running server, or too far. */
int screen_segment(struct restore *restore, const char *name, const char *path, struct err *err);
/* Returns when the last transaction ended in this file of a segment; 0: it has none. */
int64_t screen_find_last_commit(const char *name, const char *path);
/* Where screen_segment() has ended the WAL for a target's time; 0: nowhere. */
struct lsn screen_read_end(const struct restore *restore);
/* Before each start of the candidate. */
void screen_begin(const struct restore *restore);
/* Removes the links that were made for records behind the base. True: a record in the base's segment was changed. */
bool screen_settle(const struct restore *restore, bool remove);

/* -- reach.c -- */

/* Zeroed whenever the replay gets on. */
struct patience {
    int64_t since_us, asked_us, hole_us;
    unsigned hole_looks;
    char archived[TEXT_SIZE]; /* the last file of the primary's archiver */
};

/*
 * Has the primary commit something, and end its segment: PostgreSQL stops at a time only when it meets a later commit.
 * Returns the position; 0: there is no primary. needs_archive: the node's own WAL cannot stand in.
 */
struct lsn reach_mark_present(const struct work *work, bool needs_archive);
/* The replay waits before `present`. False: that WAL will not come. */
bool reach_awaits(const struct restore *restore, struct patience *patience);
/* The WAL has ended before the server has met a target. Sets `shortfall`. ERR_NOT_FOUND: there is no such target. */
int reach_judge_end(struct restore *restore, struct lsn replayed, struct err *err);
/* The same for a backup of a system that the cluster has never had. */
void reach_judge_system(struct restore *restore);

/* -- replay.c, notes.c, inspect.c, drill.c -- */

/* Brings the candidate to the target. ERR_STALE: it is beyond it. ERR_NOT_FOUND: its WAL ends before it. */
int replay_to_target(struct restore *restore, struct err *err);
void notes_write(struct restore *restore);
/* state: PREPARED_BYTES of the data of its record. */
void inspect_note_prepared(const struct restore *restore, struct lsn at, uint32_t xid, const uint8_t *state);
void inspect_prepared(struct restore *restore, PGconn *session);
/* The error is about the first database that is damaged. All else becomes notes. */
int inspect_databases(struct restore *restore, struct err *err);
/* The copy is of no use afterwards. */
int drill_check(struct restore *restore, struct err *err);

#endif
