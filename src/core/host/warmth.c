/* warmth.c - see warmth.h. */
#include "core/host/warmth.h"

#define SECOND_US INT64_C(1000000)
#define RESERVE_BYTES (32 * WARM_MB)
#define RESERVE_SHARE 8 /* of all memory, for WAL and whatever else passes through the page cache */

#define SOON_US (5 * SECOND_US)
#define BUSY_US (60 * SECOND_US)
#define IDLE_US (300 * SECOND_US)
#define SMALL_US (3600 * SECOND_US)
#define REFRESH_US (20 * SECOND_US)
#define LIST_SHARE 250    /* lists take one such part of a core, */
#define REFRESH_SHARE 400 /* and so does the protection of cached pages */
#define READING_SHARE 20  /* lists, while much is missing */
#define NOTABLE_BYTES (16 * WARM_MB)
#define NEW_WAL_BYTES (32 * WARM_MB)

#define WARM_PERCENT 98
#define ANSWER_US (2 * SECOND_US)
#define STALL_US (10 * SECOND_US)

static uint64_t least(uint64_t left, uint64_t right)
{
    return left < right ? left : right;
}

static int64_t most(int64_t left, int64_t right)
{
    return left > right ? left : right;
}

static uint64_t less(uint64_t from, uint64_t taken)
{
    return from - least(from, taken);
}

uint64_t warmth_capacity(const struct warm_memory *memory, uint64_t warm_bytes, bool has_readers)
{
    const uint64_t reserve = RESERVE_BYTES + less(memory->total_bytes / RESERVE_SHARE, RESERVE_BYTES);
    /* A page is charged to the group that has read it first, which may be that of a clone or a backup. */
    const uint64_t lent = less(warm_bytes, memory->own_bytes);
    const uint64_t capacity = less(least(memory->available_bytes, memory->unclaimed_bytes + lent), reserve);

    return has_readers ? least(capacity / 2, less(memory->spare_bytes, reserve)) : capacity;
}

/*
 * Pages move between the primary's buffers and its page cache all the time. A standby that always took the best ones
 * would never stop reading. So what it has counts first, and only the most used pages displace others.
 */
struct warm_quota warmth_share(const struct warm_count *count, uint64_t capacity_bytes)
{
    struct warm_quota quota = { 0 };
    uint64_t room = capacity_bytes;

    for (int heat = HEAT_OFTEN; heat > HEAT_NONE; heat--) {
        quota.keep_bytes[heat] = least(count->warm_bytes[heat], room);
        room -= quota.keep_bytes[heat];
        if (heat == HEAT_OFTEN && count->hot_bytes[heat] <= capacity_bytes) {
            quota.read_bytes[heat] = count->hot_bytes[heat] - count->warm_bytes[heat];
            room -= quota.read_bytes[heat];
        }
    }
    for (int heat = HEAT_OFTEN; heat > HEAT_NONE; heat--) {
        const uint64_t more = least(count->hot_bytes[heat] - count->warm_bytes[heat] - quota.read_bytes[heat], room);
        quota.read_bytes[heat] += more;
        room -= more;
    }
    return quota;
}

/*
 * A disk with a quota is fast until the quota is used up, and then also holds up the flushes of WAL. So the rates are
 * fixed parts of a common cloud disk's 3,000 requests and 125 MB a second. A slower or busier disk gets longer pauses.
 */
int64_t warmth_pause_us(enum warm_pace pace, uint32_t requests, uint64_t bytes, int64_t took_us)
{
    static const struct {
        int64_t requests, bytes, idle_share;
    } paces[] = {
        [PACE_BESIDE_READERS] = { 120, 5 * WARM_MB, 24 },
        [PACE_USUAL] = { 1000, 40 * WARM_MB, 3 },
        [PACE_HURRIED] = { 2000, 80 * WARM_MB, 1 },
    };
    const int64_t allowed_us =
        most(requests * SECOND_US / paces[pace].requests, (int64_t)bytes * SECOND_US / paces[pace].bytes);

    return most(allowed_us - took_us, (int64_t)least((uint64_t)(took_us * paces[pace].idle_share), SOON_US));
}

/*
 * The primary replaces its pages as fast as the standby reads them, as when its data is far larger than its memory.
 * A primary that is still filling its cache only adds pages, so the standby gains what it reads.
 */
static bool warmth_is_futile(const struct warm_schedule *schedule, uint64_t missing_bytes, uint64_t had_bytes)
{
    const uint64_t gain_bytes = schedule->read_bytes / 4;

    return schedule->read_bytes >= 4 * NOTABLE_BYTES && missing_bytes + gain_bytes > schedule->missing_bytes &&
           had_bytes < schedule->had_bytes + gain_bytes;
}

static int64_t warmth_interval_us(const struct warm_schedule *schedule, const struct warm_round *round, bool futile)
{
    if (round->state == WARM_SMALL)
        return SMALL_US;
    if (futile)
        return IDLE_US;
    if (round->state == WARM_READING)
        return 0;
    if (round->read_bytes >= NOTABLE_BYTES)
        return SOON_US;
    return (int64_t)least((uint64_t)most(2 * schedule->interval_us, SOON_US), round->busy ? BUSY_US : IDLE_US);
}

void warmth_schedule(struct warm_schedule *schedule, const struct warm_round *round, uint64_t wal_at, uint32_t standbys,
                     int64_t now_us)
{
    const uint64_t missing_bytes = less(round->hot_bytes, round->warm_bytes) + round->read_bytes;
    const uint64_t had_bytes = less(round->warm_bytes, round->read_bytes);
    const bool futile = round->read_bytes >= NOTABLE_BYTES && warmth_is_futile(schedule, missing_bytes, had_bytes);
    const int64_t cost_us = most((int64_t)round->own_us, (int64_t)round->primary_us * standbys);
    const int64_t rest_us = cost_us * (round->state == WARM_READING ? READING_SHARE : LIST_SHARE);
    const int64_t interval_us = warmth_interval_us(schedule, round, futile);
    const bool awaits_wal = round->state == WARM_SMALL || (warm_is_measured(round->state) && !round->busy && !futile);

    schedule->due_us = now_us + most(interval_us, rest_us);
    schedule->early_us = awaits_wal ? now_us + most(SOON_US, rest_us) : schedule->due_us;
    schedule->interval_us = round->state == WARM_SMALL ? 0 : interval_us;
    if (round->refresh_us > 0)
        schedule->refresh_us = now_us + most(REFRESH_US, (int64_t)round->refresh_us * REFRESH_SHARE);
    schedule->wal_at = wal_at;
    schedule->missing_bytes = missing_bytes;
    schedule->had_bytes = had_bytes;
    schedule->read_bytes = round->read_bytes;
}

bool warmth_is_due(const struct warm_schedule *schedule, uint64_t wal_at, int64_t now_us)
{
    return now_us >= schedule->due_us ||
           (now_us >= schedule->early_us && less(wal_at, schedule->wal_at) >= NEW_WAL_BYTES);
}

void warmth_report(const struct warm_round *round, struct warm_report *report)
{
    report->state = round->state;
    report->busy = round->busy;
    report->percent = round->hot_bytes ? (uint32_t)least(round->warm_bytes * 100 / round->hot_bytes, 100) : 100;
    report->due_mb = (uint32_t)least(round->due_bytes / WARM_MB, WARM_DUE_MB_MAX);
}

bool warmth_is_cold(const struct warm_report *target)
{
    return target->state == WARM_READING && target->busy && target->percent < WARM_PERCENT &&
           target->due_mb * WARM_MB >= NOTABLE_BYTES;
}

enum warm_verdict warmth_judge(struct warm_wait *wait, const struct warm_report *primary,
                               const struct warm_report *target, int64_t limit_us, int64_t now_us)
{
    if (limit_us <= 0 || primary->state == WARM_OFF ||
        (target->state != WARM_UNKNOWN && !warm_is_measured(target->state)))
        return WARM_GO;
    if (wait->begun_us == 0)
        wait->begun_us = wait->moved_us = now_us;
    if (target->due_mb != wait->due_mb)
        wait->moved_us = now_us;
    wait->due_mb = target->due_mb;
    const bool late = now_us - wait->begun_us >= limit_us || now_us - wait->moved_us >= STALL_US;
    if (!target->hurried && !warmth_is_cold(target))
        return !late && now_us - wait->begun_us < ANSWER_US ? WARM_ASK : WARM_GO;
    if (target->state == WARM_UNKNOWN)
        return !late && target->busy ? WARM_ASK : WARM_GO;
    if (!warmth_is_cold(target))
        return WARM_GO;
    return late ? WARM_LATE : WARM_WAIT;
}

const char *warmth_state_name(enum warm_state state)
{
    static const char *const names[] = {
        [WARM_SMALL] = "unneeded",  [WARM_FAILED] = "failed",    [WARM_YIELDS] = "replaying",
        [WARM_READING] = "reading", [WARM_FULL] = "memory_full", [WARM_DONE] = "warm",
    };

    return names[state];
}
