/* wal_watch.h - keeps pg_status.wal up to date: from the status query, and from the files in pg_wal. */
#ifndef RAFTMGR_PG_STATUS_WAL_WATCH_H
#define RAFTMGR_PG_STATUS_WAL_WATCH_H

#include "core/server/instance.h"
#include "pg/files/config.h"
#include "pg/files/wal_records.h"

/*
 * A column of the status query, which defines `activity` and `slots`: a line of settings, and one for each slot.
 * raftmgrd's own use of a slot does not count.
 * Before PostgreSQL 17 there are no columns `failover` and `synced`, and these names find the outer row. The extension
 * pg_failover_slots copies the slots that its list of names matches. raftmgr empties that list to pause it.
 * A subscription copies a table's rows in one transaction, in a session that it names after the table's slot.
 * Its connection string may set another name. But each session that copies has one idle slot, so if their numbers
 * agree, each idle slot has such a session.
 */
#define WAL_WATCH_FILTER "current_setting('pg_failover_slots.synchronize_slot_names')"
#define WAL_WATCH_IDLE_TABLE "NOT active AND slot_name LIKE 'pg%sync%'"
#define WAL_WATCH_SNAPSHOTS " FROM activity WHERE backend_xmin IS NOT NULL"
#define WAL_WATCH_SQL                                                                                                  \
    "concat_ws(' ', current_setting('archive_mode'), pg_size_bytes(current_setting('max_wal_size'))"                   \
    ", pg_size_bytes(current_setting('max_slot_wal_keep_size')), current_setting('max_replication_slots')"             \
    ", CASE WHEN current_setting('idle_replication_slot_timeout', true) <> '0' THEN 'EXPIRE' END"                      \
    ", CASE WHEN current_setting('sync_replication_slots', true) = 'off' THEN 'NOSYNC' END)"                           \
    " || coalesce((SELECT (SELECT string_agg(concat_ws(' ', E'\\n', slot_name, coalesce(restart_lsn - '0/0', 0)"       \
    ", concat('-', CASE WHEN plugin IS NOT NULL THEN concat('l'"                                                       \
    "  , CASE WHEN failover THEN 'f' END"                                                                              \
    "  , CASE WHEN synced THEN 's' END"                                                                                \
    "  , CASE WHEN " WAL_WATCH_IDLE_TABLE " AND (slot_name::text IN (SELECT application_name" WAL_WATCH_SNAPSHOTS ")"  \
    "   OR (SELECT count(*)" WAL_WATCH_SNAPSHOTS " AND backend_type = 'walsender' AND copies)"                         \
    "   = (SELECT count(*) FROM slots WHERE " WAL_WATCH_IDLE_TABLE ")) THEN 't' END"                                   \
    "  , CASE WHEN current_setting('pg_failover_slots.version', true) IS NULL OR failover IS NOT NULL THEN ''"         \
    "   WHEN " WAL_WATCH_FILTER " ~ ('^$|plugin:' || plugin) OR slot_name LIKE ANY (string_to_array("                  \
    "    regexp_replace(" WAL_WATCH_FILTER ", 'name(_like)?:|[ \"]', '', 'g'), ',')) THEN 'e' END) END"                \
    " , CASE WHEN active AND (plugin IS NOT NULL OR EXISTS (SELECT FROM activity AS a"                                 \
    "  WHERE a.pid = active_pid AND a.backend_type = 'walsender' AND a.application_name <> 'raftmgr')) THEN 'a' END"   \
    " , CASE WHEN wal_status = 'lost' THEN 'i' END"                                                                    \
    " , CASE WHEN xmin IS NOT NULL THEN 'x' WHEN catalog_xmin IS NOT NULL THEN 'c' END)"                               \
    ", coalesce(confirmed_flush_lsn - '0/0', 0)), ''"                                                                  \
    " ORDER BY CASE WHEN plugin IS NOT NULL THEN 2 WHEN slot_name !~ '^(repmgr_slot|raftmgr)_' THEN 1 ELSE 0 END"      \
    ", slot_name)"                                                                                                     \
    " FROM slots WHERE NOT temporary)"                                                                                 \
    " FROM (VALUES (NULL::bool, NULL::bool)) AS older (failover, synced)), '')"

struct wal_watch {
    bool begun; /* the file in the state directory has been read */
    struct shared_slots shared;
    struct shared_slots decodable;   /* the logical slots that skip no commit (actions/promote_slots.c), */
    struct timeline decodable_on;    /* after the promotion to this timeline */
    int64_t server_started_us;       /* of the server whose slots the status shows */
    int64_t looked_at_us;            /* at pg_wal */
    struct temporary_sum *temporary; /* the background job that adds up the temporary files of queries, */
    uint64_t usable_bytes;           /* and by its last result, the room for WAL without them */
};

/* Reads the column into the settings and the slots of *ret. */
void wal_watch_parse(const char *text, struct wal_status *ret);
/* Takes these from an answer of the server. Everything else in *pg has to be of the same answer. */
void wal_watch_answer(struct wal_watch *watch, const struct pg_config *config, const struct wal_status *answer,
                      struct pg_status *pg);
/* Looks at the files, with or without a server. */
void wal_watch_files(struct wal_watch *watch, const struct pg_config *config, struct pg_status *pg);

#endif
