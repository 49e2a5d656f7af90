/* own_slots.c - see own_slots.h. */
#include "pg/actions/own_slots.h"

#include "pg/files/wal_records.h"

void own_slots_drop_sql(const char *state_directory, char ret_sql[OWN_SLOTS_SQL_SIZE])
{
    struct shared_slots shared;

    wal_records_read_slots(state_directory, &shared);
    (void)text_copy(ret_sql, OWN_SLOTS_SQL_SIZE,
                    "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_type = 'physical'"
                    " AND NOT active AND (slot_name IN ('" REWIND_SLOT "', '" ARCHIVE_SLOT "', 'raftmgr_kept')"
                    " OR (pg_is_in_recovery() AND (" OWN_SLOTS_OF_A_NODE " OR slot_name IN ('");
    for (uint32_t i = 0; i < shared.count; i++) {
        (void)text_append(ret_sql, OWN_SLOTS_SQL_SIZE, "','");
        (void)text_append(ret_sql, OWN_SLOTS_SQL_SIZE, shared.names[i]);
    }
    (void)text_append(ret_sql, OWN_SLOTS_SQL_SIZE, "'))))");
}
