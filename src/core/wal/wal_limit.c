/* wal_limit.c - see wal_limit.h. */
#include "core/wal/wal_limit.h"

#define RESERVE_CHECKPOINTS 2 /* of max_wal_size: until the next checkpoint begins, and until it ends */
#define RESERVE_SEGMENTS 8    /* in addition */
#define RESERVE_SHARE 4       /* but at most this part of the file system */
#define RESCUE_SEGMENTS 2     /* a promotion needs a new segment, and a history file */
#define MEGABYTE (UINT64_C(1) << 20)

static uint64_t wal_limit_smaller(uint64_t left, uint64_t right)
{
    return left < right ? left : right;
}

uint64_t wal_limit_reserve(const struct wal_room *room)
{
    return wal_limit_smaller(RESERVE_CHECKPOINTS * room->checkpoint_bytes + RESERVE_SEGMENTS * room->segment_bytes,
                             room->total_bytes / RESERVE_SHARE);
}

uint64_t wal_limit_least(const struct wal_room *room)
{
    return wal_limit_smaller(room->checkpoint_bytes, wal_limit_reserve(room));
}

uint64_t wal_limit(const struct wal_room *room)
{
    uint64_t usable = room->wal_bytes + room->free_bytes + room->passing_bytes;
    uint64_t reserve = wal_limit_reserve(room);
    uint64_t least = wal_limit_least(room);

    if (room->total_bytes == 0)
        return UINT64_MAX;
    return usable > reserve + least ? usable - reserve : least;
}

bool wal_limit_is_passed(const struct wal_room *room, struct lsn from, struct lsn end)
{
    return from.at != 0 && from.at < wal_segment_of(room, room->redo).at && end.at > from.at &&
           end.at - from.at > wal_limit(room);
}

bool wal_limit_is_near(const struct wal_room *room)
{
    return room->total_bytes != 0 && room->free_bytes < 2 * wal_limit_reserve(room);
}

bool wal_limit_is_pressing(const struct wal_room *room)
{
    return room->total_bytes != 0 && room->free_bytes + room->passing_bytes < wal_limit_reserve(room) / 2;
}

uint64_t wal_limit_setting(const struct wal_room *room, int64_t present)
{
    uint64_t limit = wal_limit(room);
    uint64_t least = wal_limit_least(room);
    uint64_t wanted = limit - limit / 16;

    if (room->total_bytes == 0)
        return 0;
    if (present >= 0 && (uint64_t)present <= limit && (uint64_t)present >= limit - limit / 8)
        return (uint64_t)present;
    wanted = wanted > least ? wanted : least;
    return wanted - wanted % MEGABYTE;
}

bool wal_limit_is_stuck(const struct wal_room *room)
{
    return room->total_bytes != 0 && room->free_bytes < RESCUE_SEGMENTS * room->segment_bytes;
}

struct lsn wal_limit_rescue(const struct wal_room *room, struct lsn end)
{
    uint64_t limit = wal_limit(room);
    uint64_t least = wal_limit_least(room);

    if (!wal_limit_is_stuck(room) || room->wal_bytes <= limit || end.at <= least)
        return (struct lsn){ 0 };
    /* Doubted segments may lie far before all others. They stay, so the room has to come from those. */
    uint64_t first = lsn_max(room->oldest, room->whole_from).at;
    uint64_t before = wal_limit_smaller(first + (room->wal_bytes - limit), end.at - least);
    struct lsn segment = wal_segment_of(room, (struct lsn){ wal_limit_smaller(before, room->redo.at) });
    return segment.at > room->oldest.at ? segment : (struct lsn){ 0 };
}
