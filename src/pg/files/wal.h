/*
 * wal.h - the state of the write-ahead log, read from the data directory without a server: timeline histories
 * and segment files. Small reads that do not block for long.
 */
#ifndef RAFTMGR_PG_FILES_WAL_H
#define RAFTMGR_PG_FILES_WAL_H

#include "base/path.h"
#include "core/wal/history.h"
#include "core/wal/wal_files.h"
#include "pg/files/control.h"

#define HISTORY_RESERVED "\treserved\n" /* the end of each row that raftmgr writes */

/* The position after `length` bytes of a record that begins at `at`. Skips the page headers in between. */
uint64_t wal_record_end(uint64_t at, uint64_t length, uint64_t segment_bytes);

/* The end of the WAL record that begins at `at`, read from its segment file: where the next record may begin. */
int wal_read_record_end(const char *data_directory, struct timeline timeline, struct lsn at, uint64_t segment_bytes,
                        struct lsn *ret_end, struct err *err);

/* The stamp (struct history_row) of the timeline that begins at `at`, from a segment file of `timeline`. The WAL is
 * valid up to `end`. 0: the record is not there. */
uint64_t wal_read_stamp(const char *data_directory, struct timeline timeline, struct lsn at, struct lsn end,
                        uint64_t segment_bytes);

/* The redo position of the checkpoint whose record begins at `at`. 0: it cannot be read. */
struct lsn wal_read_redo(const char *data_directory, struct timeline timeline, struct lsn at, uint64_t segment_bytes);

/* The end of the latest checkpoint's record, where new WAL begins. It is read from the segment file itself. */
int control_end(const char *data_directory, const struct control *control, struct lsn *ret_end, struct err *err);

/* Reads pg_wal/XXXXXXXX.history; timeline 1 has none and an empty history. ERR_NOT_FOUND, ERR_CORRUPT. */
int history_read(const char *data_directory, struct timeline timeline, struct history *ret, struct err *err);
/* Returns all rows of a file that history_read() has accepted, or none if it is unreadable. `storage` keeps them. */
struct history_rows history_read_whole(const char *data_directory, struct timeline timeline, struct buf *storage);

/* Gives the rows of `timeline`'s history their stamps, as far as pg_wal has the records before `end`. Rows that end
 * before *from are left out; it moves behind each row that another call need not try again. */
void history_read_stamps(const char *data_directory, struct history *history, struct timeline timeline, struct lsn end,
                         struct lsn *from);

/* Makes placeholder histories ("1<tab>0/28<tab>reserved"), durably, for the numbers between own and reserved that have
 * no history. The server then promotes to `reserved` (R9). ERR_REFUSED when that number cannot be next. */
int history_reserve(const char *data_directory, struct timeline own, struct timeline reserved, struct err *err);

/* Makes the missing histories from `first` to below `own`, durably. Those of own's ancestors are beginnings of its
 * history, byte for byte. The other numbers get placeholders. */
int history_recall(const char *data_directory, struct timeline first, struct timeline own, struct err *err);

/* In the history file of this timeline, each row that ends at `at` ends one byte later from now on. */
int history_move_ends(const char *data_directory, struct timeline timeline, struct lsn at, struct err *err);

/* The path of a history file. */
struct path history_path(const char *data_directory, struct timeline timeline);

/* Removes placeholders and bridges (bridge.h) that no real history follows. A standby does not start when its newest
 * history is a placeholder: "requested timeline is not a child of this server's history". Only while no server runs. */
int history_clean(const char *data_directory, struct timeline own, struct err *err);
/* True if the file is missing, empty, cut within a line, or no history. */
bool history_is_lost(const char *data_directory, struct timeline timeline);
/* Writes such a file again, from the history of its parent. True if it has done so. */
bool history_restore(const char *data_directory, struct timeline timeline, struct timeline parent, struct lsn begin);
/* Removes the damaged history files of timelines after `own`. A WAL receiver fetches only those that are missing. */
int history_drop_damaged(const char *data_directory, struct timeline own, struct err *err);

/* True when pg_wal has a history file for this timeline. */
bool history_exists(const char *data_directory, struct timeline timeline);

/* The segment file that holds the byte at `at`. */
struct path wal_path(const char *data_directory, struct timeline timeline, struct lsn at, uint64_t segment_bytes);

/* The size of a segment file, from the first one that is found in pg_wal. */
int wal_segment_bytes(const char *data_directory, uint64_t *ret, struct err *err);

/* True when there is a segment file of this timeline for the byte at `at`. */
bool wal_exists(const char *data_directory, struct timeline timeline, struct lsn at, uint64_t segment_bytes);

/* True when WAL was written to this segment of pg_wal. PostgreSQL also prepares segments for later WAL: they are empty,
 * or have the content of an old segment. True as well for a file that cannot be read. */
bool wal_is_written(const char *data_directory, const char *name, uint64_t segment_bytes);

/* The newest timeline of a standby's WAL that ends at `end` and is known to follow `known`. A newer timeline counts
 * when its history exists, all numbers between have a history (PostgreSQL looks for newer ones in that way), it
 * descends from the known one, forked before `end`, and has a segment file at `end`. A segment file alone proves
 * nothing: pg_rewind leaves files of undone timelines in pg_wal. */
struct timeline history_follow(const char *data_directory, struct timeline known, struct lsn end,
                               uint64_t segment_bytes);

/* The timeline of a primary whose newest checkpoint is on `known`: a promotion has led to a newer one when its history
 * descends from `known` and its first segment file is there. */
struct timeline history_promoted(const char *data_directory, struct timeline known);

#endif
