/*
 * status_query.c - everything that a status needs from the server, in one statement. See status_query.h.
 *
 * The order matters in one place: the statement reads whether startup waits for WAL before it reads the positions. So
 * the positions are never older than that.
 *
 * From PostgreSQL 19 on, received_tli is NULL until the WAL receiver has received something.
 *
 * The walsenders come from the functions behind pg_stat_replication and pg_replication_slots. The views would also read
 * pg_authid and pg_database, and would wait for locks on them. A view can be locked itself, and a blocked query keeps a
 * lost standby synchronous. So the regular query uses no view at all.
 *
 * Walsenders are sorted by importance, so that foreign connections cannot displace a member's, however many there are.
 * Logical ones come last, because there may be hundreds. They also have a list of their own, which has no limit.
 */
#include "pg/status/status_query.h"

#include <stdlib.h>
#include <unistd.h>

#include "core/log/cluster.h"
#include "fence/protocol.h"
#include "pg/files/fence_module.h"
#include "pg/files/wal_pages.h"
#include "pg/status/client_errors.h"
#include "pg/status/failure_lines.h"
#include "pg/status/wal_watch.h"

#define STATUS_NAME "raftmgr_status"
#define US "* 1000000)::bigint"
#define SLOT_PATTERN "^repmgr_slot_[0-9]+(_[0-9]+)?$"

/*
 * Most of the statement's time is the start of its plan, and a scan of one of these functions is slow to start. So each
 * is scanned once, at its first use. The outer SELECT keeps EXECUTE from copying the expressions of all columns.
 */
#define STATUS_BEGIN                                                                                                   \
    "WITH activity AS MATERIALIZED (SELECT pid, usesysid, application_name, backend_type, backend_start, state_change" \
    ", backend_xid, xact_start, backend_xmin, client_addr, wait_event_type, wait_event"                                \
    ", backend_type = 'walsender' AND query LIKE 'COPY %' AS copies"                                                   \
    " FROM pg_stat_get_activity(NULL))"                                                                                \
    ", senders AS MATERIALIZED (SELECT * FROM pg_stat_get_wal_senders())"                                              \
    ", slots AS MATERIALIZED (SELECT * FROM pg_get_replication_slots()) SELECT * FROM ("
#define STATUS_END " FROM pg_is_in_recovery() AS r) AS status"
#define STATUS_SQL                                                                                                     \
    "SELECT CASE WHEN r THEN (SELECT concat_ws(' ', pid, wait_event) FROM activity"                                    \
    " WHERE backend_type = 'startup') END"                                                                             \
    ", r, (extract(epoch FROM pg_postmaster_start_time()) " US                                                         \
    ", CASE WHEN r THEN pg_last_wal_receive_lsn() ELSE pg_current_wal_flush_lsn() END - '0/0'"                         \
    ", CASE WHEN r THEN pg_last_wal_replay_lsn() - '0/0' END"                                                          \
    ", CASE WHEN NOT r THEN pg_walfile_name(pg_current_wal_insert_lsn()) END"                                          \
    ", r AND pg_is_wal_replay_paused()"                                                                                \
    ", CASE WHEN r AND pg_is_wal_replay_paused() THEN (SELECT string_agg(setting, ' ' ORDER BY name)"                  \
    "  FROM pg_show_all_settings() WHERE name IN " PARAMETERS_SQL ") END"                                              \
    ", CASE WHEN r AND pg_last_wal_receive_lsn() > pg_last_wal_replay_lsn()"                                           \
    "  THEN (extract(epoch FROM clock_timestamp() - pg_last_xact_replay_timestamp()) " US " END"                       \
    ", (SELECT concat_ws(' ', pid, coalesce(received_tli, 0), status) FROM pg_stat_get_wal_receiver()"                 \
    " WHERE pid IS NOT NULL)"                                                                                          \
    ", pg_size_bytes(current_setting('wal_segment_size'))"                                                             \
    ", current_setting('data_checksums') = 'on' OR current_setting('wal_log_hints') = 'on'"                            \
    ", current_setting('recovery_end_command') <> ''"                                                                  \
    ", current_setting('raftmgr.written', true), current_setting('synchronous_standby_names')"                         \
    ", CASE WHEN pg_has_role('pg_read_all_settings', 'usage') THEN current_setting('primary_conninfo') END"            \
    ", current_setting('primary_slot_name')"                                                                           \
    ", (SELECT string_agg(concat_ws(E'\\t', application_name, pid, coalesce((extract(epoch FROM backend_start) " US    \
    ", 0), (w.state = 'streaming')::int, coalesce(sync_priority, 0), coalesce(flush_lsn - '0/0', 0)"                   \
    ", coalesce(replay_lsn - '0/0', 0), coalesce((extract(epoch FROM reply_time) " US ", 0)"                           \
    ", coalesce((extract(epoch FROM replay_lag) " US ", 0), coalesce(slot_name, '-'), coalesce(host(client_addr), '')" \
    ", coalesce((wait_event_type = 'IO')::int, 0), slot_type), E'\\n'"                                                 \
    " ORDER BY coalesce(sync_priority, 0) = 0, coalesce(slot_name, '') !~ '" SLOT_PATTERN "'"                          \
    ", slot_type IS NOT DISTINCT FROM 'logical', application_name, pid)"                                               \
    " FROM activity JOIN senders w USING (pid)"                                                                        \
    " LEFT JOIN slots ON active_pid = pid WHERE w.state IS NOT NULL AND usesysid IS NOT NULL)"
/* A value for raftmgrd's role or database says nothing about clients. */
#define STATUS_READ_ONLY                                                                                               \
    "CASE WHEN NOT r AND current_setting('default_transaction_read_only')::boolean THEN (SELECT source NOT IN"         \
    " ('database', 'user', 'database user') FROM pg_show_all_settings()"                                               \
    " WHERE name = 'default_transaction_read_only') END"
/* Clients can write if another role or database turns it off. Only a new session asks, because its login has just read
 * this catalog without waiting for a lock. */
#define STATUS_WRITERS                                                                                                 \
    "EXISTS (SELECT FROM pg_db_role_setting, unnest(setconfig) AS c"                                                   \
    " WHERE c ~* '^default_transaction_read_only=(of|f|n|0)')"
/* "slots walsenders" of struct standby_room. Copies and trial connections end by themselves, so they do not count. */
#define STATUS_ROOM                                                                                                    \
    "CASE WHEN r THEN concat(current_setting('max_replication_slots')::int - (SELECT count(*)"                         \
    " FROM slots WHERE NOT temporary AND slot_name !~ '" SLOT_PATTERN "'), ' '"                                        \
    ", current_setting('max_wal_senders')::int - (SELECT count(*) FROM senders"                                        \
    " LEFT JOIN slots ON active_pid = pid WHERE state = 'streaming'"                                                   \
    " AND temporary IS NOT TRUE AND coalesce(slot_name, '') !~ '" SLOT_PATTERN "')) END"
/* Six columns. The first is NULL if the fence module is not in force. */
#define STATUS_MODULE                                                                                                  \
    "CASE WHEN current_setting('" FENCE_STATE_SETTING "', true) = '" FENCE_ON "' || pg_backend_pid()"                  \
    " THEN current_setting('" FENCE_REFUSED_SETTING "') END"                                                           \
    ", current_setting('" FENCE_OUTPUT_SETTING "', true), current_setting('" FENCE_DISMISSES_SETTING "', true) = 'on'" \
    ", current_setting('" FENCE_REVISION_SETTING "', true), current_setting('" FENCE_ERRORS_SETTING "', true)"         \
    ", current_setting('" FENCE_FAILURES_SETTING "', true)"
/* The base backups that the server sends. The parameters are phase, total and sent bytes. */
#define STATUS_BACKUPS                                                                                                 \
    "(SELECT string_agg(concat_ws(E'\\t', pid, param1, greatest(param2, 0), param3"                                    \
    ", greatest((extract(epoch FROM clock_timestamp() - backend_start) " US ", 0), coalesce(host(client_addr), '')"    \
    ", application_name), E'\\n' ORDER BY pid) FROM pg_stat_get_progress_info('BASEBACKUP')"                           \
    " JOIN activity USING (pid) WHERE param1 IS NOT NULL)"
#define BACKUP_PHASE_CHECKPOINT 1
/*
 * Tells the oldest commit that waits for a standby from later ones. All transactions of one query string have the same
 * xact_start, without track_activities there is none, and COMMIT PREPARED has no transaction ID.
 */
#define STATUS_WAITING                                                                                                 \
    "CASE WHEN NOT r THEN (SELECT coalesce((extract(epoch FROM min(xact_start)) " US ", min(pid))"                     \
    " + coalesce(min(backend_xid::text::bigint), 0) FROM activity WHERE wait_event = 'SyncRep') END"
/* Three columns: only reserved connections are left, a client has just been active, a commit waits for a standby. */
#define STATUS_CLIENTS                                                                                                 \
    "CASE WHEN NOT r THEN (SELECT count(*) >= current_setting('max_connections')::int"                                 \
    " - current_setting('superuser_reserved_connections')::int"                                                        \
    " - coalesce(current_setting('reserved_connections', true)::int, 0)"                                               \
    " FROM activity WHERE backend_type = 'client backend') END"                                                        \
    ", NOT r AND " CLIENT_ACTIVE_SQL("activity", "1 s") ", " STATUS_WAITING
#define STATUS_LOCKS "(SELECT count(*) FROM activity WHERE " LOCK_WAITER_SQL ")"
#define STATUS_LOADED "(extract(epoch FROM pg_conf_load_time()) * 1e6)::bigint, current_setting('ssl')::boolean"
#define STATUS_SUMMARIZER                                                                                              \
    "CASE WHEN current_setting('summarize_wal', true) = 'on' THEN (SELECT coalesce(wait_event, '')"                    \
    " FROM activity WHERE backend_type = 'walsummarizer' LIMIT 1) END"
#define STATUS_XID "pg_snapshot_xmax(pg_current_snapshot())"
/* hba_file and the parameters may be on raftmgrd's command line. Then they differ from the files, which is no reason
 * for a restart (hba.h, parameters.h). */
#define STATUS_PENDING                                                                                                 \
    "SELECT string_agg(name, ' ' ORDER BY name) FROM pg_settings WHERE pending_restart"                                \
    " AND setting !~ '/raftmgr\\.pg_hba\\.conf$' AND NOT (source = 'command line' AND name IN " PARAMETERS_SQL ")"

enum {
    COLUMN_STARTUP,
    COLUMN_RECOVERY,
    COLUMN_STARTED,
    COLUMN_POSITION,
    COLUMN_REPLAYED,
    COLUMN_WALFILE,
    COLUMN_PAUSED,
    COLUMN_PARAMETERS,
    COLUMN_LAG,
    COLUMN_RECEIVER,
    COLUMN_SEGMENT,
    COLUMN_REWIND,
    COLUMN_END_COMMAND,
    COLUMN_WRITTEN,
    COLUMN_SYNC,
    COLUMN_CONNINFO,
    COLUMN_SLOT,
    COLUMN_WALSENDERS,
    COLUMN_ROOM,
    COLUMN_READ_ONLY,
    COLUMN_WRITERS,
    COLUMN_MODULE,
    COLUMN_MODULE_OUTPUT,
    COLUMN_MODULE_DISMISSES,
    COLUMN_MODULE_REVISION,
    COLUMN_MODULE_ERRORS,
    COLUMN_MODULE_FAILURES,
    COLUMN_XID,
    COLUMN_BACKUPS,
    COLUMN_FULL,
    COLUMN_CLIENT_ACTIVE,
    COLUMN_COMMIT_WAITS,
    COLUMN_LOADED,
    COLUMN_SSL,
    COLUMN_SUMMARIZER,
    COLUMN_LOCKS,
    COLUMN_PENDING,
    COLUMN_WAL,
};

void status_query_write(const struct daemon_name *name, enum status_form form, char ret_sql[STATUS_QUERY_SIZE])
{
    const bool full = form == STATUS_FULL;
    int length = 0;

    if (name)
        length = snprintf(ret_sql, STATUS_QUERY_SIZE,
                          "SET lock_timeout = '500ms'; SET application_name = '" DAEMON_NAME_FORMAT "'; ", getpid(),
                          name->node_id, name->upstream, name->paused ? " paused" : "");
    const size_t room = STATUS_QUERY_SIZE - (size_t)length;
    if (form == STATUS_EXECUTE) {
        (void)text_copy(ret_sql + length, room, "EXECUTE " STATUS_NAME);
        return;
    }
    length +=
        snprintf(ret_sql + length, room, "%s%s%s%s%s%s%s", full ? "" : "DEALLOCATE ALL; PREPARE " STATUS_NAME " AS ",
                 STATUS_BEGIN STATUS_SQL ", " STATUS_ROOM ", " STATUS_READ_ONLY ", ", full ? STATUS_WRITERS : "NULL",
                 ", " STATUS_MODULE ", " STATUS_XID ", " STATUS_BACKUPS ", " STATUS_CLIENTS ", " STATUS_LOADED
                 ", " STATUS_SUMMARIZER ", " STATUS_LOCKS,
                 full ? ", (" STATUS_PENDING ")" : ", NULL", ", " WAL_WATCH_SQL STATUS_END,
                 full ? "" : "; EXECUTE " STATUS_NAME);
    assert(length < STATUS_QUERY_SIZE);
}

static const char *status_query_text(const PGresult *rows, int column)
{
    return PQgetvalue(rows, 0, column); /* empty for NULL */
}

static uint64_t status_query_number(const PGresult *rows, int column)
{
    return strtoull(status_query_text(rows, column), NULL, 10);
}

static bool status_query_truth(const PGresult *rows, int column)
{
    return status_query_text(rows, column)[0] == 't';
}

/* The next tab-separated field of a line, terminated; false at the line's end. */
static bool status_query_next_field(const char **at, char *text, size_t size)
{
    size_t length = strcspn(*at, "\t\n");

    (void)snprintf(text, size, "%.*s", (int)length, *at);
    *at += length;
    if (**at == '\t')
        (*at)++;
    return length > 0;
}

static uint64_t status_query_next_number(const char **at)
{
    char text[32];

    (void)status_query_next_field(at, text, sizeof text);
    return strtoull(text, NULL, 10);
}

/* The node of a slot: "repmgr_slot_<node id>", or with another number after it. -1: not the slot of a node; "-" means
 * no slot. */
static int32_t status_query_slot_node(const char **at, char slot[NAME_SIZE], uint64_t *ret_no)
{
    int32_t node_id;
    int length = 0;

    *ret_no = 0;
    if (!status_query_next_field(at, slot, NAME_SIZE))
        return 0;
    if (sscanf(slot, "repmgr_slot_%" SCNd32 "%n", &node_id, &length) != 1)
        return -1;
    if (slot[length] && (sscanf(slot + length, "_%" SCNu64 "%n", ret_no, &length) != 1 || *ret_no == 0))
        return -1;
    return strcmp(slot, member_slot(&(struct member){ .node_id = node_id, .slot_no = *ret_no }).text) == 0 ? node_id
                                                                                                           : -1;
}

uint32_t status_query_parse_walsenders(const char *text, struct walsender_status *ret, uint32_t max)
{
    uint32_t count = 0;

    while (*text && count < max) {
        struct walsender_status *walsender = &ret[count++];
        *walsender = (struct walsender_status){ 0 };
        (void)status_query_next_field(&text, walsender->name, sizeof walsender->name);
        walsender->pid = (int32_t)status_query_next_number(&text);
        walsender->started_us = (int64_t)status_query_next_number(&text);
        walsender->streaming = status_query_next_number(&text) != 0;
        walsender->synchronous = status_query_next_number(&text) > 0;
        walsender->flushed.at = status_query_next_number(&text);
        walsender->replayed.at = status_query_next_number(&text);
        walsender->whole = page_flush_is_whole(walsender->flushed) ? walsender->flushed : walsender->replayed;
        walsender->replied_us = (int64_t)status_query_next_number(&text);
        walsender->lag_us = (int64_t)status_query_next_number(&text);
        walsender->slot_node = status_query_slot_node(&text, walsender->slot, &walsender->slot_no);
        if (strcmp(walsender->slot, "-") == 0)
            walsender->slot[0] = '\0';
        (void)status_query_next_field(&text, walsender->address, sizeof walsender->address);
        walsender->reads = status_query_next_number(&text) != 0;
        text += strcspn(text, "\n");
        text += *text == '\n';
    }
    return count;
}

bool status_query_lacks_walsender(const struct status_answer *answer, const struct walsender_status *before,
                                  uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        bool found = false;
        for (uint32_t j = 0; j < answer->walsender_count; j++)
            found = found || answer->walsenders[j].pid == before[i].pid;
        if (!found)
            return true;
    }
    return false;
}

void status_query_parse_decoders(const char *text, struct buf *ret_decoders)
{
    static const char ending[] = "\tlogical";

    buf_release(ret_decoders);
    buf_init(ret_decoders, SIZE_MAX / 2);
    for (size_t length; *text; text += length + (text[length] == '\n')) {
        struct walsender_status sender = { 0 };
        length = strcspn(text, "\n");
        if (length < strlen(ending) || memcmp(text + length - strlen(ending), ending, strlen(ending)) != 0)
            continue;
        (void)status_query_parse_walsenders(text, &sender, 1);
        struct decoder decoder = { .pid = sender.pid, .drains = sender.streaming };
        (void)text_copy(decoder.slot, sizeof decoder.slot, sender.slot);
        buf_put(ret_decoders, &decoder, sizeof decoder);
    }
}

void status_query_list_decoders(const PGresult *rows, struct buf *ret_decoders)
{
    status_query_parse_decoders(status_query_text(rows, COLUMN_WALSENDERS), ret_decoders);
}

uint32_t status_query_parse_backups(const char *text, struct copy_status *copy)
{
    while (*text && copy->backup_count < BACKUPS_MAX) {
        struct sent_backup *backup = &copy->backups[copy->backup_count++];
        backup->pid = (int32_t)status_query_next_number(&text);
        if (status_query_next_number(&text) <= BACKUP_PHASE_CHECKPOINT)
            backup->progress.wait = COPY_WAITS_CHECKPOINT;
        (void)text_copy(backup->progress.step, sizeof backup->progress.step, "copying");
        backup->progress.total_bytes = status_query_next_number(&text);
        backup->progress.done_bytes = status_query_next_number(&text);
        backup->progress.since_us = (int64_t)status_query_next_number(&text);
        (void)status_query_next_field(&text, backup->address, sizeof backup->address);
        (void)status_query_next_field(&text, backup->name, sizeof backup->name);
        text += strcspn(text, "\n");
        text += *text == '\n';
    }
    uint32_t unlisted = *text != '\0';
    for (; *text; text++)
        unlisted += *text == '\n';
    return unlisted;
}

/* Parses "pid wait_event" of the startup process. Without the right to see it, the wait event is missing. */
static void status_query_parse_startup(const char *text, struct status_answer *answer)
{
    char wait_event[64] = "";

    if (sscanf(text, "%" SCNd32 " %63s", &answer->startup, wait_event) < 1)
        return;
    answer->waiting =
        strcmp(wait_event, "RecoveryWalStream") == 0 || strcmp(wait_event, "RecoveryRetrieveRetryInterval") == 0;
    answer->delayed = strcmp(wait_event, "RecoveryApplyDelay") == 0;
    answer->blocked = strncmp(wait_event, "RecoveryConflict", strlen("RecoveryConflict")) == 0 ||
                      strcmp(wait_event, "relation") == 0 || strcmp(wait_event, "BufferPin") == 0 ||
                      strcmp(wait_event, "BufferCleanup") == 0;
}

static void status_query_parse_receiver(const char *text, struct status_answer *answer)
{
    char status[32] = "";
    int pid = 0;

    if (sscanf(text, "%d %" SCNu32 " %31s", &pid, &answer->receiver_timeline.no, status) < 1)
        return;
    answer->receiver = pid > 0;
    answer->receiver_streaming = strcmp(status, "streaming") == 0;
}

bool status_query_parse(const PGresult *rows, struct status_answer *ret)
{
    struct status_answer answer = { 0 };

    if (PQntuples(rows) != 1 || PQnfields(rows) <= COLUMN_WAL)
        return false;
    answer.in_recovery = status_query_truth(rows, COLUMN_RECOVERY);
    answer.postmaster_started_us = (int64_t)status_query_number(rows, COLUMN_STARTED);
    if (answer.in_recovery) {
        status_query_parse_startup(status_query_text(rows, COLUMN_STARTUP), &answer);
        answer.received.at = status_query_number(rows, COLUMN_POSITION);
        answer.replayed.at = status_query_number(rows, COLUMN_REPLAYED);
        answer.replay_paused = status_query_truth(rows, COLUMN_PAUSED);
        parameters_parse(status_query_text(rows, COLUMN_PARAMETERS), &answer.parameters);
        answer.replay_lag_us = (int64_t)status_query_number(rows, COLUMN_LAG);
        status_query_parse_receiver(status_query_text(rows, COLUMN_RECEIVER), &answer);
    } else {
        answer.flushed.at = status_query_number(rows, COLUMN_POSITION);
        if (sscanf(status_query_text(rows, COLUMN_WALFILE), "%8" SCNx32, &answer.inserting.no) != 1)
            return false;
    }
    answer.segment_bytes = status_query_number(rows, COLUMN_SEGMENT);
    answer.next_xid = status_query_number(rows, COLUMN_XID);
    answer.has_writers = status_query_truth(rows, COLUMN_WRITERS);
    answer.read_only = status_query_truth(rows, COLUMN_READ_ONLY);
    answer.full = status_query_truth(rows, COLUMN_FULL);
    answer.client_active = status_query_truth(rows, COLUMN_CLIENT_ACTIVE);
    answer.lock_waiters = (uint32_t)status_query_number(rows, COLUMN_LOCKS);
    answer.waiting_commit = status_query_number(rows, COLUMN_COMMIT_WAITS);
    answer.loaded_us = (int64_t)status_query_number(rows, COLUMN_LOADED);
    answer.loaded_s = (answer.loaded_us + 500000) / 1000000;
    answer.ssl = status_query_truth(rows, COLUMN_SSL);
    answer.summarizer_failed = strcmp(status_query_text(rows, COLUMN_SUMMARIZER), "WalSummarizerError") == 0;
    answer.summarizer_busy = !PQgetisnull(rows, 0, COLUMN_SUMMARIZER) &&
                             strcmp(status_query_text(rows, COLUMN_SUMMARIZER), "WalSummarizerWal") != 0;
    const bool has_module = !PQgetisnull(rows, 0, COLUMN_MODULE);
    /* A module that cannot dismiss clients counts as none, so that its server is stopped at the end of the lease. */
    answer.module_on = has_module && status_query_truth(rows, COLUMN_MODULE_DISMISSES);
    fence_module_parse_refused(status_query_text(rows, COLUMN_MODULE), &answer.refused);
    answer.module_output = fence_module_parse_output(status_query_text(rows, COLUMN_MODULE_OUTPUT));
    const long revision = strtol(status_query_text(rows, COLUMN_MODULE_REVISION), NULL, 10);
    answer.module_outdated = has_module && revision < FENCE_REVISION;
    answer.module_counts = answer.module_on && revision >= FENCE_ERRORS_REVISION;
    if (answer.module_counts)
        client_errors_parse(status_query_text(rows, COLUMN_MODULE_ERRORS), &answer.client_errors);
    /* To an earlier module this is a name like any other, which a role's settings could define. */
    if (answer.module_on && revision >= FENCE_FAILURES_REVISION)
        failure_lines_parse(status_query_text(rows, COLUMN_MODULE_FAILURES), &answer.failures);
    answer.has_end_command = status_query_truth(rows, COLUMN_END_COMMAND);
    answer.can_rewind = status_query_truth(rows, COLUMN_REWIND);
    answer.room.known = sscanf(status_query_text(rows, COLUMN_ROOM), "%" SCNd32 " %" SCNd32, &answer.room.slots,
                               &answer.room.walsenders) == 2;
    answer.conf_written = status_query_number(rows, COLUMN_WRITTEN);
    (void)text_copy(answer.sync_names, sizeof answer.sync_names, status_query_text(rows, COLUMN_SYNC));
    answer.upstream_known = !PQgetisnull(rows, 0, COLUMN_CONNINFO);
    (void)text_copy(answer.primary_conninfo, sizeof answer.primary_conninfo, status_query_text(rows, COLUMN_CONNINFO));
    (void)text_copy(answer.primary_slot_name, sizeof answer.primary_slot_name, status_query_text(rows, COLUMN_SLOT));
    (void)text_copy(answer.pending_restart, sizeof answer.pending_restart, status_query_text(rows, COLUMN_PENDING));
    wal_watch_parse(status_query_text(rows, COLUMN_WAL), &answer.wal);
    answer.wal.room.segment_bytes = answer.segment_bytes;
    answer.walsender_count =
        status_query_parse_walsenders(status_query_text(rows, COLUMN_WALSENDERS), answer.walsenders, MEMBERS_MAX);
    answer.unlisted_backups = status_query_parse_backups(status_query_text(rows, COLUMN_BACKUPS), &answer.copy);
    *ret = answer;
    return true;
}
