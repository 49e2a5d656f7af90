/*
 * report_memory.h - clears, copies and compares a report.
 *
 * A report ends with its lists of slots and of problems. These functions skip the unused rows, which are most of it.
 */
#ifndef RAFTMGR_CORE_MESSAGES_REPORT_MEMORY_H
#define RAFTMGR_CORE_MESSAGES_REPORT_MEMORY_H

#include "core/messages/report.h"

void report_clear(struct report *report);
void report_copy(struct report *to, const struct report *from);
/* Returns whether both have the same bytes, so false does not prove that they differ in a value. */
bool report_is_same(const struct report *one, const struct report *other);

#endif
