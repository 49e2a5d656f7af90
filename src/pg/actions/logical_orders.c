/* logical_orders.c - see logical_orders.h. */
#include "pg/actions/logical_orders.h"

#include "base/buf.h"
#include "base/clock.h"
#include "base/path.h"
#include "pg/files/slot_file.h"

#define MARKING_US 50000
#define CONFIRM_SQL_MAX (SLOT_ORDERS_MAX * (NAME_SIZE + 32) + 1024)
/*
 * The conditions are checked again for each slot just before it moves, because its consumer may have come back. The
 * last one keeps a second session from starting while an earlier one is still at work.
 */
#define CONFIRM_BEGIN_SQL                                                                                              \
    "SET statement_timeout = 0; SET client_connection_check_interval = 0;"                                             \
    " SELECT (SELECT pg_replication_slot_advance(slot_name, wanted.lsn::pg_lsn) FROM pg_replication_slots"             \
    " WHERE slot_name = wanted.name AND synced AND NOT active AND invalidation_reason IS NULL"                         \
    " AND confirmed_flush_lsn < wanted.lsn::pg_lsn) FROM (VALUES "
#define CONFIRM_END_SQL                                                                                                \
    ") AS wanted (name, lsn) WHERE NOT pg_is_in_recovery()"                                                            \
    " AND NOT EXISTS (SELECT FROM pg_replication_slots JOIN pg_stat_get_activity(NULL) AS a ON a.pid = active_pid"     \
    " WHERE plugin IS NOT NULL AND a.application_name = 'raftmgr')"

bool logical_orders_mark_any(const struct action *action)
{
    return action->what.slot_plan.count > 0 || action->what.slot_plan.others != SLOT_KEEP;
}

static enum slot_deed logical_orders_find_mark(const struct slot_plan *plan, const char *name)
{
    for (const struct slot_order *order = plan->orders; order < plan->orders + plan->count; order++)
        if (strcmp(order->name, name) == 0)
            return order->deed;
    return plan->others;
}

/*
 * A failure does not prevent the start. The running standby then drops the slot, and gets a new copy. Each mark needs
 * two syncs, so the step lets the loop run in between, and then skips the slots that have their mark.
 */
int logical_orders_mark(struct action *action, struct err *err)
{
    const char *data_directory = action->config->data_directory;
    const int64_t pause_at_us = clock_boot_us() + MARKING_US;
    const struct lsn marks_to = action->what.slot_plan.marks_to;
    struct slot_file file;

    (void)err;
    for (AUTO(folder) slots = folder_of(path_of("%s/pg_replslot", data_directory).text); folder_next(&slots);) {
        const enum slot_deed mark = logical_orders_find_mark(&action->what.slot_plan, slots.name);
        if (mark == SLOT_KEEP || !slot_file_read(data_directory, slots.name, &file) || !file.fails_over ||
            !file.lasts || file.is_synced == (mark == SLOT_MARK_COPY))
            continue;
        if (marks_to.at != 0 && file.restart.at > marks_to.at)
            continue;
        file.is_synced = mark == SLOT_MARK_COPY;
        if (slot_file_write(data_directory, slots.name, &file, NULL) == 0 && clock_boot_us() >= pause_at_us)
            return action_later(action, 1, logical_orders_mark);
    }
    return 0;
}

bool logical_orders_confirm_any(const struct action *action)
{
    return slot_plan_has(&action->what.slot_plan, SLOT_CONFIRM);
}

/*
 * PostgreSQL reads the WAL that a slot passes, which may take minutes for many slots. Other actions must not wait for
 * that, so the answer is not awaited. A slot that has not moved gets its order again, and its standby reports it.
 */
int logical_orders_confirm(struct action *action, struct err *err)
{
    const struct slot_plan *plan = &action->what.slot_plan;
    AUTO(buf) sql = { .max = CONFIRM_SQL_MAX };
    const char *comma = "";

    buf_add(&sql, CONFIRM_BEGIN_SQL);
    for (const struct slot_order *order = plan->orders; order < plan->orders + plan->count; order++) {
        if (order->deed != SLOT_CONFIRM)
            continue;
        assert(slot_name_is_valid(order->name));
        buf_print(&sql, "%s('%s', '" LSN_FORMAT "')", comma, order->name, LSN_PARTS(order->to));
        comma = ", ";
    }
    buf_add(&sql, CONFIRM_END_SQL);
    buf_put_u8(&sql, 0);
    if (sql.failed)
        return err_set(err, ERR_TOO_BIG, "the statement that advances logical slots is too long");
    conn_drop_after(action->conn, (const char *)sql.bytes);
    action->conn = NULL;
    return 0;
}
