/*
 * streak.c - counts failures that follow each other without a success, and prints those that go on.
 *
 * As in errors.c, nothing takes a lock. Two processes that fail at once may miscount by one, or mix their texts.
 */
#include "fence/streak.h"

#include <time.h>

#define US_PER_S INT64_C(1000000)
#define LASTS_MIN_US (60 * US_PER_S)
#define LASTS_MAX_US (FENCE_ERRORS_QUIET_S * US_PER_S)
#define LASTS_GAPS 3

/* A success need not be visible. So a streak also ends when its next failure is long overdue. */
static bool streak_lasts(const struct fence_streak *streak, int64 now_us)
{
    const int64 count = streak->count;
    const int64 last_us = streak->last_us;

    if (count < FENCE_STREAK_MIN)
        return count > 0 && now_us - last_us < LASTS_MAX_US;
    const int64 gaps_us = LASTS_GAPS * (last_us - streak->first_us) / (count - 1);
    return now_us - last_us < Min(Max(gaps_us, LASTS_MIN_US), LASTS_MAX_US);
}

void fence_streak_add(struct fence_streak *streak, const struct fence_error *error, bool is_fault)
{
    const int64 now_us = fence_now_us();

    if (!streak_lasts(streak, now_us)) {
        streak->count = streak->faults = 0;
        streak->first_us = now_us;
        streak->first_s = time(NULL);
    }
    if (is_fault || streak->faults == 0) {
        (void)snprintf(streak->format, sizeof streak->format, "%s", fence_is_plain(error->format) ? error->format : "");
        streak->code = error->code;
        streak->os_error = error->os_error;
    }
    streak->last_us = now_us;
    streak->faults += is_fault;
    streak->count++;
}

bool fence_streak_goes_on(const struct fence_streak *streak, int64 now_us)
{
    return streak->count >= FENCE_STREAK_MIN && streak_lasts(streak, now_us);
}

void fence_streak_print(struct fence_lines *lines, char kind, const struct fence_streak *streak, const char *who,
                        const char *database)
{
    char who_hex[2 * NAMEDATALEN];
    char database_hex[2 * NAMEDATALEN];

    if (lines->count++ >= FENCE_FAILURES_LISTED)
        return;
    fence_write_hex(who, who_hex);
    fence_write_hex(database, database_hex);
    lines->used +=
        snprintf(lines->text + lines->used, FENCE_STREAK_LINE_BYTES, "%c\t%lld\t%lld\t%d\t%s\t%s\t%s\t%.*s\n", kind,
                 (long long)streak->count, (long long)streak->first_s, streak->os_error, unpack_sql_state(streak->code),
                 who_hex, database_hex, FENCE_FORMAT_SIZE - 1, streak->format);
}
