/* wal_files.c - see wal_files.h. */
#include "core/wal/wal_files.h"

#include <stdlib.h>

#include "core/wal/history.h"

#define HEX_DIGITS "0123456789ABCDEF"
#define NUMBER_DIGITS 8

bool wal_file_is_pending(const struct wal_file *file)
{
    return file->notes[NOTE_READY] || file->notes[NOTE_QUEUED] || file->notes[NOTE_ASIDE];
}

struct wal_name wal_file_name(struct timeline timeline, struct lsn at, uint64_t segment_bytes)
{
    struct wal_name name;

    assert(segment_bytes != 0);
    (void)snprintf(name.text, sizeof name.text, "%08" PRIX32 "%08" PRIX32 "%08" PRIX32, timeline.no,
                   (uint32_t)(at.at >> 32), (uint32_t)((uint32_t)at.at / segment_bytes));
    return name;
}

struct history_rows wal_file_history(const struct pg_status *pg)
{
    const struct history_rows listed = { pg->history.rows, pg->history.count };
    struct history_rows whole = pg->whole_history ? *pg->whole_history : (struct history_rows){ 0 };

    /* The observer may have read the history of a later timeline already. */
    while (whole.count > 0 && whole.rows[whole.count - 1].timeline.no >= pg->timeline.no)
        whole.count--;
    if (whole.count == 0 || listed.count == 0)
        return listed;
    return whole.rows[whole.count - 1].timeline.no == listed.rows[listed.count - 1].timeline.no ? whole : listed;
}

struct timeline wal_file_timeline_at(const struct pg_status *pg, struct lsn end)
{
    const struct history_row *row = history_find_row(wal_file_history(pg), end);

    return row ? row->timeline : pg->timeline;
}

/* A segment in which a timeline ends goes by the next one, whose first file has all of it. */
struct wal_name wal_file_name_segment(const struct pg_status *pg, struct lsn at)
{
    uint64_t segment_bytes = pg->wal.room.segment_bytes;

    return wal_file_name(wal_file_timeline_at(pg, (struct lsn){ at.at + segment_bytes }), at, segment_bytes);
}

struct wal_name wal_file_name_history(struct timeline timeline)
{
    struct wal_name name;

    (void)snprintf(name.text, sizeof name.text, "%08" PRIX32 ".history", timeline.no);
    return name;
}

bool wal_file_is_past_fork(const struct pg_status *pg, const char *name)
{
    struct lsn at;

    if (!wal_file_is_segment(name) || !wal_file_position(name, pg->wal.room.segment_bytes, &at))
        return false;
    const struct history_rows history = wal_file_history(pg);
    const struct timeline timeline = wal_file_timeline(name);
    for (size_t i = history.count; i-- > 0 && history.rows[i].timeline.no >= timeline.no;)
        if (history.rows[i].timeline.no == timeline.no)
            return at.at >= history.rows[i].end.at;
    return false;
}

bool wal_file_is_history(const char *name)
{
    return strspn(name, HEX_DIGITS) == NUMBER_DIGITS && strcmp(name + NUMBER_DIGITS, ".history") == 0;
}

bool wal_file_is_segment(const char *name)
{
    return strspn(name, HEX_DIGITS) == WAL_NAME_SIZE - 1 && name[WAL_NAME_SIZE - 1] == '\0';
}

static uint32_t wal_file_number(const char *name, size_t index)
{
    char digits[NUMBER_DIGITS + 1] = "";

    memcpy(digits, name + index * NUMBER_DIGITS, NUMBER_DIGITS);
    return (uint32_t)strtoul(digits, NULL, 16);
}

struct timeline wal_file_timeline(const char *name)
{
    return (struct timeline){ strspn(name, HEX_DIGITS) >= NUMBER_DIGITS ? wal_file_number(name, 0) : 0 };
}

bool wal_file_position(const char *name, uint64_t segment_bytes, struct lsn *ret_at)
{
    if (strspn(name, HEX_DIGITS) != WAL_NAME_SIZE - 1)
        return false;
    ret_at->at = ((uint64_t)wal_file_number(name, 1) << 32) + wal_file_number(name, 2) * segment_bytes;
    return true;
}
