/* report_memory.c - see report_memory.h. */
#include "core/messages/report_memory.h"

static size_t report_head_size(const struct report *report)
{
    return offsetof(struct report, wal.slots) + report->wal.slot_count * sizeof report->wal.slots[0];
}

static size_t report_problems_size(const struct report *report)
{
    return offsetof(struct problems, list) + report->problems.count * sizeof report->problems.list[0];
}

void report_clear(struct report *report)
{
    _Static_assert(offsetof(struct report, wal.slots) + sizeof report->wal.slots == offsetof(struct report, problems) &&
                       sizeof *report - offsetof(struct report, problems) - sizeof report->problems < sizeof(uint64_t),
                   "the two lists end a report");
    memset(report, 0, offsetof(struct report, wal.slots));
    memset(&report->problems, 0, offsetof(struct problems, list));
}

void report_copy(struct report *to, const struct report *from)
{
    memcpy(to, from, report_head_size(from));
    memcpy(&to->problems, &from->problems, report_problems_size(from));
}

bool report_is_same(const struct report *one, const struct report *other)
{
    return memcmp(one, other, report_head_size(one)) == 0 &&
           memcmp(&one->problems, &other->problems, report_problems_size(one)) == 0;
}
