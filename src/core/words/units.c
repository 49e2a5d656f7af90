/* units.c - durations, sizes and positions for people. See units.h. */
#include "core/words/units.h"

#include <stdlib.h>

#define HEX_DIGITS "0123456789ABCDEFabcdef"

struct label duration_text(int64_t ms)
{
    int64_t s = ms / 1000;

    if (ms < 1000)
        return label_of("%" PRId64 " ms", ms);
    if (s < 60)
        return label_of("%" PRId64 ".%" PRId64 " s", s, ms % 1000 / 100);
    if (s < 3600)
        return label_of("%" PRId64 " min %" PRId64 " s", s / 60, s % 60);
    if (s < 86400)
        return label_of("%" PRId64 " h %" PRId64 " min", s / 3600, s % 3600 / 60);
    return label_of("%" PRId64 " d %" PRId64 " h", s / 86400, s % 86400 / 3600);
}

struct label bytes_text(int64_t bytes)
{
    static const char *const units[] = { "kB", "MB", "GB", "TB" };
    double value = (double)bytes;
    size_t unit = 0;

    if (bytes < 1024)
        return label_of("%" PRId64 " B", bytes);
    for (value /= 1024; value >= 1024 && unit + 1 < ARRAY_LEN(units); unit++)
        value /= 1024;
    return label_of(value < 10 ? "%.1f %s" : "%.0f %s", value, units[unit]);
}

/* PostgreSQL counts in halves of a unit, so that it rounds once. It changes the unit at 10239.5 of the smaller one. */
struct label size_pretty(uint64_t bytes)
{
    static const char *const units[] = { "bytes", "kB", "MB", "GB", "TB" };
    uint64_t halves = 2 * bytes;
    size_t unit = 0;

    for (; halves >= 2 * 10240 - 1 && unit + 1 < ARRAY_LEN(units); unit++)
        halves /= 1024;
    return label_of("%" PRIu64 " %s", (halves + 1) / 2, units[unit]);
}

struct label lsn_to_text(struct lsn at)
{
    return label_of(LSN_FORMAT, LSN_PARTS(at));
}

bool lsn_from_text(const char *text, struct lsn *ret_at)
{
    size_t high = strspn(text, HEX_DIGITS);
    size_t low = text[high] == '/' ? strspn(text + high + 1, HEX_DIGITS) : 0;

    if (high < 1 || high > 8 || low < 1 || low > 8 || text[high + 1 + low] != '\0')
        return false;
    ret_at->at = (uint64_t)strtoul(text, NULL, 16) << 32 | strtoul(text + high + 1, NULL, 16);
    return true;
}

struct lsn lsn_behind(const char *text, const char *phrase)
{
    const char *at = text ? strstr(text, phrase) : NULL;
    char *low;
    uint64_t high = strtoull(at ? at + strlen(phrase) : "", &low, 16);

    return (struct lsn){ *low == '/' ? high << 32 | strtoull(low + 1, NULL, 16) : 0 };
}
