/*
 * slot_rows.h - the sizes and the order of the lists of slots: a server's, a report's, and the one in the log.
 *
 * Each list has a row for every logical slot, so no decision depends on which slots were listed first. The lists are
 * compared in every turn, so a long one is sorted by name, and is searched by bisection.
 */
#ifndef RAFTMGR_CORE_WAL_SLOT_ROWS_H
#define RAFTMGR_CORE_WAL_SLOT_ROWS_H

#include "core/types.h"

#define LOGICAL_SLOTS_MAX 512
#define FEW_SLOTS 48 /* format 7 lists so many in the log, in any order */

/* Returns the row with this name, or NULL. Each row begins with its name. More than FEW_SLOTS rows must be sorted. */
const void *slot_rows_find(const void *rows, uint32_t count, size_t row_size, const char *name);

#endif
