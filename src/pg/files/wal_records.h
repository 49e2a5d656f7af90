/*
 * wal_records.h - two files in the state directory: `archive` says how far WAL is archived, and `slots` names the slots
 * of other programs that are shared with other nodes. A file that is missing or cannot be read says nothing.
 */
#ifndef RAFTMGR_PG_FILES_WAL_RECORDS_H
#define RAFTMGR_PG_FILES_WAL_RECORDS_H

#include "base/err.h"
#include "core/wal/slot_plan.h"

struct shared_slots {
    uint32_t count;
    char names[SLOT_ORDERS_MAX][NAME_SIZE];
};

struct archive_record wal_records_read_archive(const char *state_directory);
/* Does nothing if the file says so already. */
int wal_records_write_archive(const char *state_directory, const struct archive_record *record, struct err *err);

/* The names have only the letters that PostgreSQL allows for slots. */
void wal_records_read_slots(const char *state_directory, struct shared_slots *ret);
int wal_records_write_slots(const char *state_directory, const struct shared_slots *slots, struct err *err);
bool wal_records_has_slot(const struct shared_slots *slots, const char *name);

#endif
