/*
 * slot_orders.c - see slot_orders.h.
 *
 * SQL can only move a slot forward, and cannot take its xmin: a copy of the slot has it too. A standby can do both by
 * its messages. So for SLOT_PLACE raftmgrd streams through the slot for a moment, and sends these messages. The slot
 * exists all the time, so it keeps its WAL wherever raftmgrd is interrupted.
 */
#include "pg/actions/slot_orders.h"

#include <signal.h>
#include <stdlib.h>

#include "base/path.h"
#include "base/text.h"
#include "pg/actions/feedback.h"
#include "pg/connections/postmaster.h"
#include "pg/connections/rights.h"
#include "pg/files/limit_file.h"

#define SQL_SIZE 1024
#define OBJECT_IN_USE "55006"
#define UNDEFINED_OBJECT "42704"
#define INSUFFICIENT_PRIVILEGE "42501"

#define UNUSED_SLOT " FROM pg_replication_slots WHERE slot_name = '%s' AND slot_type = 'physical' AND NOT active"
/* Since the order was given, nobody can have made a failover slot on a standby, nor any logical one before version 16.
 * With pg_failover_slots, no name of a slot of the primary is free for another use.
 */
#define DROP_ANY_SQL                                                                                                   \
    "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots AS s WHERE slot_name = '%s' AND NOT active"  \
    " AND (slot_type = 'physical' OR (pg_is_in_recovery() AND (current_setting('server_version_num')::int < 160000"    \
    " OR (current_setting('pg_failover_slots.version', true) IS NOT NULL AND NOT to_jsonb(s) ? 'failover')"            \
    " OR to_jsonb(s) @> '{\"failover\": true, \"synced\": false}')))"
/* The slot's catalog_xmin with its epoch. It lies within 2^31 of the newest transaction ID. */
#define CATALOG_XMIN_SQL                                                                                               \
    "SELECT x + (catalog_xmin::text::bigint - x)::bit(32)::int"                                                        \
    " FROM pg_replication_slots, txid_snapshot_xmax(txid_current_snapshot()) AS x WHERE slot_name = '%s'"
#define DISCARD_SQL                                                                                                    \
    "SELECT active_pid, CASE WHEN NOT active THEN pg_drop_replication_slot(slot_name) END FROM pg_replication_slots"   \
    " WHERE slot_name = '%s' AND slot_type = 'logical' AND NOT pg_is_in_recovery()"
#define DROP_SQL "SELECT pg_drop_replication_slot(slot_name)" UNUSED_SLOT
#define MAKE_SQL                                                                                                       \
    "SELECT pg_create_physical_replication_slot('%s', %s)"                                                             \
    " WHERE NOT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = '%s')"
#define ADVANCE_SQL                                                                                                    \
    "SELECT pg_replication_slot_advance(slot_name, '" LSN_FORMAT "')" UNUSED_SLOT " AND restart_lsn < '" LSN_FORMAT "'"
#define OPERATOR_SQL                                                                                                   \
    "SELECT FROM pg_file_settings WHERE lower(name) = 'max_slot_wal_keep_size'"                                        \
    " AND sourcefile NOT LIKE '%/" LIMIT_FILE "'"

/* The messages of a standby: "Streaming Replication Protocol" in PostgreSQL's manual. */
#define STATUS_BYTES 34 /* 'r'; written, flushed, applied; a time; a flag */
#define STATUS_FLUSHED 9

static const struct slot_order *slot_orders_present(const struct action *action)
{
    const struct slot_work *work = action->state;

    return &action->what.slot_plan.orders[work->next - 1];
}

/* Goes to the next order of one step; NULL: it has none left. */
static const struct slot_order *slot_orders_next(struct action *action, bool placing)
{
    const struct slot_plan *plan = &action->what.slot_plan;
    struct slot_work *work = action->state;

    while (work->next < plan->count) {
        const struct slot_order *order = &plan->orders[work->next++];
        assert(slot_name_is_valid(order->name));
        if (order->deed != SLOT_KEEP && order->deed != SLOT_CONFIRM && (order->deed == SLOT_PLACE) == placing)
            return order;
    }
    work->next = 0;
    return NULL;
}

static struct err *slot_orders_first_failure(struct action *action)
{
    struct slot_work *work = action->state;

    return work->failure.code ? NULL : &work->failure;
}

int slot_orders_answered(struct action *action, const struct conn_answer *answer, struct err *err)
{
    if (!answer->problem[0])
        return 0;
    if (!conn_is_idle(action->conn))
        return err_set(err, ERR_DB_QUERY, "%s", answer->problem);
    (void)err_set(slot_orders_first_failure(action), ERR_DB_QUERY, "%s", answer->problem);
    return 0;
}

bool slot_orders_is_outdated(const struct conn_answer *answer)
{
    return strcmp(answer->sqlstate, OBJECT_IN_USE) == 0 || strcmp(answer->sqlstate, UNDEFINED_OBJECT) == 0;
}

/* An outdated order does not apply any more. */
static int slot_orders_judge(struct action *action, const struct conn_answer *answer, struct err *err)
{
    return slot_orders_is_outdated(answer) ? 0 : slot_orders_answered(action, answer, err);
}

/* --- notes --- */

static void slot_orders_note_shared(struct action *action)
{
    const struct slot_plan *plan = &action->what.slot_plan;
    struct shared_slots *noted = &action->probe->wal_watch.shared;
    struct shared_slots wanted = { 0 };
    bool same = true;

    for (uint32_t i = 0; i < plan->count; i++) {
        if (!plan->orders[i].shared)
            continue;
        (void)text_copy(wanted.names[wanted.count++], NAME_SIZE, plan->orders[i].name);
        same = same && wal_records_has_slot(noted, plan->orders[i].name);
    }
    if ((!same || wanted.count != noted->count) &&
        wal_records_write_slots(action->config->state_directory, &wanted, slot_orders_first_failure(action)) == 0)
        *noted = wanted;
}

int slot_orders_note(struct action *action, struct err *err)
{
    const struct slot_plan *plan = &action->what.slot_plan;

    (void)err;
    if (plan->complete)
        slot_orders_note_shared(action);
    if (plan->saves_record)
        (void)wal_records_write_archive(action->config->state_directory, &plan->record,
                                        slot_orders_first_failure(action));
    return 0;
}

/* --- orders in SQL --- */

static int slot_orders_ran(struct action *action, const struct conn_answer *answer, struct err *err)
{
    int failed = slot_orders_judge(action, answer, err);

    return failed ? failed : slot_orders_run(action, err);
}

/* A slot that is in use cannot be dropped. Its consumer goes now, and the next order drops it. */
static int slot_orders_discarded(struct action *action, const struct conn_answer *answer, struct err *err)
{
    if (answer->rows && PQntuples(answer->rows) == 1 && !PQgetisnull(answer->rows, 0, 0))
        postmaster_end_child(action->probe->postmaster.pid, (pid_t)strtol(PQgetvalue(answer->rows, 0, 0), NULL, 10));
    return slot_orders_ran(action, answer, err);
}

int slot_orders_run(struct action *action, struct err *err)
{
    const struct slot_order *order = slot_orders_next(action, false);
    char sql[SQL_SIZE];

    (void)err;
    if (!order)
        return 0;
    if (order->deed == SLOT_DISCARD)
        return action_query(action, text_of(DISCARD_SQL, order->name).text, slot_orders_discarded);
    if (order->deed == SLOT_ADVANCE)
        (void)snprintf(sql, sizeof sql, ADVANCE_SQL, LSN_PARTS(order->to), order->name, LSN_PARTS(order->to));
    else if (order->deed == SLOT_DROP && order->to.at != 0) /* unless somebody has advanced it since the order */
        (void)snprintf(sql, sizeof sql, DROP_SQL " AND restart_lsn <= '" LSN_FORMAT "'", order->name,
                       LSN_PARTS(order->to));
    else if (order->deed == SLOT_DROP)
        (void)snprintf(sql, sizeof sql, DROP_ANY_SQL, order->name);
    else
        (void)snprintf(sql, sizeof sql, DROP_SQL "; " MAKE_SQL, order->name, order->name,
                       order->deed == SLOT_RENEW ? "true" : "false", order->name);
    return action_query(action, sql, slot_orders_ran);
}

/* --- PostgreSQL's own limit --- */

bool slot_orders_have_limit(const struct action *action)
{
    return action->what.slot_plan.keep_bytes != 0;
}

/* Without the right to see the operator's files, raftmgr sets no value: it might hide the operator's. */
static int slot_orders_write_limit(struct action *action, const struct conn_answer *answer, struct err *err)
{
    if (answer->problem[0] && strcmp(answer->sqlstate, INSUFFICIENT_PRIVILEGE) != 0)
        return slot_orders_answered(action, answer, err);
    uint64_t bytes = answer->rows && PQntuples(answer->rows) == 0 ? action->what.slot_plan.keep_bytes : 0;
    if (limit_file_limit_slots(action->config->data_directory, bytes, slot_orders_first_failure(action)) > 0)
        (void)probe_signal_postmaster(action->probe, SIGHUP);
    return 0;
}

bool slot_orders_keep_all(const struct action *action)
{
    return action->what.slot_plan.complete && action->what.slot_plan.keeps_wal;
}

bool slot_orders_suffice(const struct action *action)
{
    return action->what.slot_plan.complete && !action->what.slot_plan.keeps_wal;
}

int slot_orders_set_keeping(struct action *action, struct err *err)
{
    (void)err;
    if (limit_file_keep_all(action->config->data_directory, action->what.slot_plan.keeps_wal,
                            slot_orders_first_failure(action)) > 0)
        (void)probe_signal_postmaster(action->probe, SIGHUP);
    return 0;
}

int slot_orders_set_limit(struct action *action, struct err *err)
{
    (void)err;
    return action_query(action, OPERATOR_SQL, slot_orders_write_limit);
}

/* --- orders by the messages of a standby --- */

bool slot_orders_place_any(const struct action *action)
{
    return slot_plan_has(&action->what.slot_plan, SLOT_PLACE);
}

int slot_orders_connect(struct action *action, struct err *err)
{
    (void)err;
    return action_connect_walsender(action, action_needs_connection);
}

static int slot_orders_placed(struct action *action, const struct conn_answer *answer, struct err *err)
{
    int failed = slot_orders_judge(action, answer, err);

    return failed ? failed : slot_orders_place(action, err);
}

/* The stream begins at the server's end of WAL, so that nothing has to be sent. */
static int slot_orders_stream(struct action *action, const struct conn_answer *answer, struct err *err)
{
    const struct slot_order *order = slot_orders_present(action);
    const struct slot_work *work = action->state;
    struct conn_message messages[] = { feedback_message(work->catalog_xmin), { STATUS_BYTES, { 'r' } } };
    char command[SQL_SIZE];

    if (answer->problem[0] || PQntuples(answer->rows) != 1 || PQnfields(answer->rows) < 3)
        return slot_orders_placed(action, answer, err);
    for (unsigned i = 0; i < sizeof order->to.at; i++)
        messages[1].bytes[STATUS_FLUSHED + i] = (uint8_t)(order->to.at >> (56 - 8 * i));
    conn_set_messages(action->conn, messages, ARRAY_LEN(messages));
    (void)snprintf(command, sizeof command, "START_REPLICATION SLOT \"%s\" PHYSICAL %.20s", order->name,
                   PQgetvalue(answer->rows, 0, 2));
    return action_query(action, command, slot_orders_placed);
}

static int slot_orders_made(struct action *action, const struct conn_answer *answer, struct err *err)
{
    struct slot_work *work = action->state;
    bool keeps = slot_orders_present(action)->keeps_catalog && answer->rows && PQntuples(answer->rows) == 1;

    work->catalog_xmin = keeps ? strtoull(PQgetvalue(answer->rows, 0, 0), NULL, 10) : 0;
    return answer->problem[0] ? slot_orders_placed(action, answer, err)
                              : action_query(action, "IDENTIFY_SYSTEM", slot_orders_stream);
}

int slot_orders_place(struct action *action, struct err *err)
{
    const struct slot_order *order = slot_orders_next(action, true);

    (void)err;
    if (!order)
        return 0;
    if (order->keeps_catalog)
        return action_query(action, text_of(CATALOG_XMIN_SQL, order->name).text, slot_orders_made);
    const struct path sql =
        text_of(DROP_SQL " AND wal_status = 'lost'; " MAKE_SQL, order->name, order->name, "true", order->name);
    return action_query(action, sql.text, slot_orders_made);
}

/* --- the end --- */

bool slot_orders_want_checkpoint(const struct action *action)
{
    return action->what.slot_plan.checkpoint;
}

/* It may take minutes, and other actions must not wait for it. */
static int slot_orders_send_checkpoint(struct action *action, const struct conn_answer *answer, struct err *err)
{
    (void)err;
    conn_drop_after(action->conn, rights_checkpoint_sql(answer->rows));
    action->conn = NULL;
    return 0;
}

int slot_orders_checkpoint(struct action *action, struct err *err)
{
    (void)err;
    return action_query(action, rights_checkpoint_question(), slot_orders_send_checkpoint);
}

int slot_orders_end(struct action *action, struct err *err)
{
    const struct slot_work *work = action->state;

    return work->failure.code ? err_set(err, work->failure.code, "%s", work->failure.text) : 0;
}
