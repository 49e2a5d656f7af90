/*
 * wal_limit.h - how much WAL a server keeps for others: as much as its file system takes, less a reserve.
 *
 * The limit is the WAL that is there, plus the free room, less the reserve. So it does not change while WAL piles up or
 * is removed, only when other files take or free room. The temporary files of queries count as free room.
 */
#ifndef RAFTMGR_CORE_WAL_WAL_LIMIT_H
#define RAFTMGR_CORE_WAL_WAL_LIMIT_H

#include "core/wal/wal_status.h"

/* The room that stays free: WAL is written until a checkpoint has removed what was given up. */
uint64_t wal_limit_reserve(const struct wal_room *room);
/* So much is kept however little room is left. Giving it up would cost a clone, and free hardly anything. */
uint64_t wal_limit_least(const struct wal_room *room);
/* UINT64_MAX while the room is not known. */
uint64_t wal_limit(const struct wal_room *room);
/* A slot at `from` holds more than the limit, and more than the server needs itself. */
bool wal_limit_is_passed(const struct wal_room *room, struct lsn from, struct lsn end);
/* The free room is near the reserve. */
bool wal_limit_is_near(const struct wal_room *room);
/* Half of the reserve is gone: the disk is about to fill. */
bool wal_limit_is_pressing(const struct wal_room *room);

/*
 * The value for max_slot_wal_keep_size, by which PostgreSQL holds all slots to the limit, also without raftmgrd. It is
 * a little lower than the limit, and stays at `present` (negative: none) while that is near enough. 0: not known.
 */
uint64_t wal_limit_setting(const struct wal_room *room, int64_t present);

/* A server without any room neither starts nor ends a checkpoint, so it cannot remove WAL itself. */
bool wal_limit_is_stuck(const struct wal_room *room);
/* The position before which raftmgrd removes the segments in its place; 0: none. */
struct lsn wal_limit_rescue(const struct wal_room *room, struct lsn end);

#endif
