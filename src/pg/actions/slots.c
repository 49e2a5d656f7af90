/*
 * slots.c - ACT_SLOTS: the replication slots of the cluster's other nodes, on primary and standbys alike.
 *
 * They are named repmgr_slot_<node id>, as repmgr names them. If a node was admitted anew, its slot has another number
 * after that (member_slot()). On a standby the slots wait for its promotion.
 *
 * A slot that is not listed may belong to a clone whose node joins in a moment, so it stays. But the former slots of a
 * node that was admitted anew are dropped before the new slot is made. So the node's former server can no longer stream
 * when the new server can. The new slot keeps the WAL that the former slots kept.
 *
 * How slots are moved and given up is decided in core/node/care/slots.c. A statement that fails does not stop the
 * others.
 *
 * The slot of a removed node is dropped once, and its walsender ended.
 *
 * The action also ends a walsender that uses a member's name without its slot.
 *
 * Nothing here uses PL/pgSQL: between an update of its package and its restart, a server may be unable to load it.
 */
#include "base/buf.h"
#include "base/path.h"
#include "core/wal/source.h"
#include "pg/actions/fetch_wal.h"
#include "pg/actions/logical_orders.h"
#include "pg/actions/procedures.h"
#include "pg/actions/slot_orders.h"
#include "pg/connections/postmaster.h"

#include <stdlib.h>

#define SQL_MAX 8192
#define NAMES "@" /* in a statement: see slots_query() */
#define DROP_TRIES 500
#define DROP_EVERY_MS 2 /* a standby whose walsender has ended connects again at once */

/*
 * The slot for this node's own rewind. pg_rewind begins at the last checkpoint before the fork. If an isolated primary
 * stops in good order, its last checkpoint would remove that WAL. So the slot follows a checkpoint only when all other
 * nodes have received it, or when it holds more WAL than a checkpoint may. The nodes of a standby cluster count too.
 */
#define REWIND_NAME "'" REWIND_SLOT "'"
#define REWIND_MAKE_SQL                                                                                                \
    "SELECT pg_create_physical_replication_slot(" REWIND_NAME ", true) WHERE NOT pg_is_in_recovery()"                  \
    " AND NOT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = " REWIND_NAME ")"                             \
    " AND (SELECT count(*) FROM pg_replication_slots) + 1 < current_setting('max_replication_slots')::int; "
#define REWIND_FOLLOW_SQL                                                                                              \
    "SELECT pg_replication_slot_advance(slot_name, redo_lsn) FROM pg_replication_slots AS s, pg_control_checkpoint()"  \
    " WHERE slot_name = " REWIND_NAME " AND restart_lsn < redo_lsn AND NOT active AND wal_status <> 'lost'"            \
    " AND (redo_lsn - restart_lsn > pg_size_bytes(current_setting('max_wal_size'))"                                    \
    "  OR NOT EXISTS (SELECT FROM pg_replication_slots AS o WHERE o.slot_name ~ "                                      \
    "'^repmgr_slot_|^" SOURCE_SLOT_START "[a-z0-9]+_[0-9]+$'"                                                          \
    "   AND o.restart_lsn <= checkpoint_lsn))"

/*
 * No client streams through raftmgr's own slots, so idle_replication_slot_timeout (PostgreSQL 18) would invalidate them
 * just when they have to stand still. An advance to the same position counts as a use.
 */
#define KEEP_IN_USE_SQL                                                                                                \
    " UNION ALL SELECT pg_replication_slot_advance(slot_name, restart_lsn) FROM pg_replication_slots"                  \
    " WHERE current_setting('idle_replication_slot_timeout', true) <> '0' AND NOT active AND wal_status <> 'lost'"     \
    " AND slot_name IN (" REWIND_NAME ", '" ARCHIVE_SLOT "')"                                                          \
    " AND (NOT pg_is_in_recovery() OR restart_lsn <= pg_last_wal_replay_lsn())"

/* Slots of nodes that were admitted anew. Base backups through a former slot go on: they acknowledge nothing. */
#define ANEW_PATTERN "'^repmgr_slot_[0-9]+_[0-9]+$'"
#define FORMER_SLOTS                                                                                                   \
    " FROM pg_replication_slots WHERE slot_type = 'physical' AND NOT temporary AND slot_name <> " NAMES                \
    " AND slot_name ~ ('^' || substring(" NAMES " from '^repmgr_slot_[0-9]+') || '(_[0-9]+)?$')"                       \
    " AND (active_pid IS NULL OR active_pid NOT IN (SELECT pid FROM pg_stat_replication"                               \
    " WHERE application_name = 'pg_basebackup'))"
#define NO_SLOT(name) "NOT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = " name ")"

/* clang-format off */
/* A temporary copy holds the WAL between the former slots and the new one. Any error of the session drops it. */
#define KEPT "'raftmgr_kept'"
#define KEEP_SQL                                                                                                       \
    "SELECT pg_copy_physical_replication_slot(slot_name, " KEPT ", true) FROM (SELECT slot_name" FORMER_SLOTS          \
    " AND restart_lsn IS NOT NULL AND wal_status <> 'lost' ORDER BY restart_lsn LIMIT 1) AS oldest"                    \
    " WHERE " NO_SLOT(KEPT)
#define UNKEEP_SQL "SELECT pg_drop_replication_slot(" KEPT ") WHERE NOT " NO_SLOT(KEPT)

/* These two give no row when the work is done. Otherwise they name the processes that use the slots. */
#define REPLACE_SQL                                                                                                    \
    "SELECT pg_drop_replication_slot(slot_name)" FORMER_SLOTS " AND NOT active;"                                       \
    "SELECT CASE WHEN " NO_SLOT(KEPT) " THEN pg_create_physical_replication_slot(" NAMES ", true)"                     \
    " ELSE pg_copy_physical_replication_slot(" KEPT ", " NAMES ", false) END"                                          \
    " WHERE " NO_SLOT(NAMES) " AND NOT EXISTS (SELECT" FORMER_SLOTS ");"                                               \
    "SELECT active_pid" FORMER_SLOTS " UNION ALL SELECT 0 WHERE " NO_SLOT(NAMES)
#define REMOVE_SQL                                                                                                     \
    "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name IN (" NAMES ")"              \
    " AND NOT active; SELECT active_pid FROM pg_replication_slots WHERE slot_name IN (" NAMES ")"
/* clang-format on */

/* 'a','b' or, for an empty list, '' which is not the name of any slot. */
static void slots_put_names(struct action *action, struct buf *sql, char (*names)[NAME_SIZE], uint32_t count)
{
    for (uint32_t i = 0; i < count && i < MEMBERS_MAX; i++) {
        char *quoted = PQescapeLiteral(conn_pq(action->conn), names[i], strlen(names[i]));
        assert(quoted);
        if (i > 0)
            buf_add(sql, ",");
        buf_add(sql, quoted);
        PQfreemem(quoted);
    }
    if (count == 0)
        buf_add(sql, "''");
}

/* Runs a query with the names in place of each NAMES. */
static int slots_query(struct action *action, const char *text, char (*names)[NAME_SIZE], uint32_t count,
                       answer_fn answered)
{
    AUTO(buf) sql = { .max = SQL_MAX };

    for (; *text; text++) {
        if (*text == NAMES[0])
            slots_put_names(action, &sql, names, count);
        else
            buf_put(&sql, text, 1);
    }
    buf_put_u8(&sql, 0);
    assert(!sql.failed);
    return action_query(action, (const char *)sql.bytes, answered);
}

/* pg_terminate_backend() would refuse a superuser's connection to any other role. */
static int slots_end_found(struct action *action, const struct conn_answer *answer, struct err *err)
{
    for (int i = 0; answer->rows && i < PQntuples(answer->rows); i++)
        postmaster_end_child(action->probe->postmaster.pid, (pid_t)strtol(PQgetvalue(answer->rows, i, 0), NULL, 10));
    return slot_orders_answered(action, answer, err);
}

static int slots_make(struct action *action, struct err *err)
{
    (void)err;
    return slots_query(action,
                       "SELECT pg_create_physical_replication_slot(n, true) FROM unnest(ARRAY[" NAMES
                       "]::name[]) AS n WHERE n <> '' AND n !~ " ANEW_PATTERN
                       " AND n NOT IN (SELECT slot_name FROM pg_replication_slots)",
                       action->what.slots, action->what.slot_count, slot_orders_answered);
}

/* Without other nodes or a standby cluster it is not made, but a slot from before must not hold WAL for ever. */
static int slots_keep_for_rewind(struct action *action, struct err *err)
{
    const struct slot_plan *plan = &action->what.slot_plan;
    bool needed = action->what.slot_count > 0;

    (void)err;
    for (uint32_t i = 0; i < plan->count; i++)
        needed = needed || source_is_slot(plan->orders[i].name);
    return action_query(action, needed ? REWIND_MAKE_SQL REWIND_FOLLOW_SQL KEEP_IN_USE_SQL : REWIND_FOLLOW_SQL,
                        slot_orders_answered);
}

/* Ends the walsenders that have kept slots from being dropped. STEP_WAITS: `again` is called when they may be gone. */
static int slots_await_unused(struct action *action, const struct conn_answer *answer, step_fn again, struct err *err)
{
    static const struct conn_answer in_use = { .problem = "a replication slot that has to go stays in use" };
    struct slot_work *work = action->state;
    bool left = answer->rows ? PQntuples(answer->rows) > 0 : slot_orders_is_outdated(answer);

    if (left && ++work->tries < DROP_TRIES) {
        if (answer->rows)
            (void)slots_end_found(action, answer, err);
        return action_later(action, DROP_EVERY_MS, again);
    }
    work->tries = 0;
    return slot_orders_answered(action, left ? &in_use : answer, err);
}

static int slots_replace_former(struct action *action, struct err *err);

static int slots_replace_next(struct action *action, const struct conn_answer *answer, struct err *err)
{
    struct slot_work *work = action->state;
    int failed = slot_orders_answered(action, answer, err);

    work->replaced++;
    return failed ? failed : slots_replace_former(action, err);
}

static int slots_replaced(struct action *action, const struct conn_answer *answer, struct err *err)
{
    int result = slots_await_unused(action, answer, slots_replace_former, err);

    return result != 0 ? result : action_query(action, UNKEEP_SQL, slots_replace_next);
}

/* The former slots have to go, also if there is no room for the copy. */
static int slots_kept(struct action *action, const struct conn_answer *answer, struct err *err)
{
    const struct slot_work *work = action->state;

    if (!conn_is_idle(action->conn))
        return err_set(err, ERR_DB_QUERY, "%s", answer->problem);
    return slots_query(action, REPLACE_SQL, &action->what.slots[work->replaced], 1, slots_replaced);
}

static int slots_replace_former(struct action *action, struct err *err)
{
    struct slot_work *work = action->state;

    (void)err;
    for (; work->replaced < action->what.slot_count && work->replaced < MEMBERS_MAX; work->replaced++) {
        const char *name = action->what.slots[work->replaced];
        if (strchr(name + strcspn(name, "0123456789"), '_'))
            return slots_query(action, KEEP_SQL, &action->what.slots[work->replaced], 1, slots_kept);
    }
    return 0;
}

static bool slots_any_removed(const struct action *action)
{
    return action->what.dropped_count > 0;
}

static int slots_drop_removed(struct action *action, struct err *err);

static int slots_dropped(struct action *action, const struct conn_answer *answer, struct err *err)
{
    return slots_await_unused(action, answer, slots_drop_removed, err);
}

static int slots_drop_removed(struct action *action, struct err *err)
{
    (void)err;
    return slots_query(action, REMOVE_SQL, action->what.dropped, action->what.dropped_count, slots_dropped);
}

static bool slots_copies_lag(const struct action *action)
{
    return action->what.slot_plan.copies_lag != 0;
}

static int slots_wake_copier(struct action *action, struct err *err)
{
    (void)err;
    postmaster_wake_slot_copier(action->probe->postmaster.pid);
    return 0;
}

static bool slots_has_foreign_walsender(const struct action *action)
{
    return action->what.foreign_walsender.pid != 0;
}

static int slots_end_foreign_walsender(struct action *action, struct err *err)
{
    const struct connection_id *foreign = &action->what.foreign_walsender;

    (void)err;
    const struct path sql = text_of("SELECT pid FROM pg_stat_replication WHERE pid = %" PRId32
                                    " AND (extract(epoch FROM backend_start) * 1000000)::bigint = %" PRId64,
                                    foreign->pid, foreign->started_us);
    return action_query(action, sql.text, slots_end_found);
}

static const struct step slots_steps[] = {
    { "noting shared slots and archived WAL", slot_orders_note, ALWAYS },
    { "raising wal_keep_size", slot_orders_set_keeping, slot_orders_keep_all },
    { "connecting", action_connect_once, ALWAYS },
    { "releasing WAL", slot_orders_run, ALWAYS },
    { "making the slots", slots_make, ALWAYS },
    { "keeping WAL for a rewind of this node", slots_keep_for_rewind, ALWAYS },
    { "replacing the former slots of nodes that were admitted again", slots_replace_former, ALWAYS },
    { "dropping the slots of removed nodes", slots_drop_removed, slots_any_removed },
    { "waking the process that copies logical slots", slots_wake_copier, slots_copies_lag },
    { "ending a foreign walsender", slots_end_foreign_walsender, slots_has_foreign_walsender },
    { "setting max_slot_wal_keep_size", slot_orders_set_limit, slot_orders_have_limit },
    { "connecting for replication", slot_orders_connect, slot_orders_place_any },
    { "placing slots", slot_orders_place, slot_orders_place_any },
    { "resetting wal_keep_size", slot_orders_set_keeping, slot_orders_suffice },
    { "beginning a checkpoint", slot_orders_checkpoint, slot_orders_want_checkpoint },
    { "connecting to advance logical slots", action_connect_once, logical_orders_confirm_any },
    { "advancing logical slots to their copies", logical_orders_confirm, logical_orders_confirm_any },
    { "fetching WAL that is not archived", fetch_wal, fetch_wal_is_wanted },
    { "reporting a failure", slot_orders_end, ALWAYS },
};

const struct procedure slots_procedure = { slots_steps, ARRAY_LEN(slots_steps), sizeof(struct slot_work), NULL };
