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
 * How slots are moved and given up is decided in core/node/slots.c. A statement that fails does not stop the others.
 *
 * The slot of a removed node is dropped once, and its walsender ended.
 *
 * A standby drops the logical failover slots that it had as the primary. It gets copies of the new primary's.
 *
 * The action also ends a walsender that uses a member's name without its slot.
 */
#include "base/buf.h"
#include "pg/actions/common_steps.h"
#include "pg/actions/fetch_wal.h"
#include "pg/actions/procedures.h"
#include "pg/actions/slot_orders.h"
#include "pg/connections/postmaster.h"

#include <stdlib.h>

#define SQL_MAX 8192

/*
 * The slot for this node's own rewind. pg_rewind begins at the last checkpoint before the fork. If an isolated primary
 * stops in good order, its last checkpoint would remove that WAL. So the slot follows a checkpoint only when all other
 * nodes have received it, or when it holds more WAL than a checkpoint may.
 */
#define REWIND_NAME "'" REWIND_SLOT "'"
#define REWIND_MAKE_SQL                                                                                                \
    "SELECT pg_create_physical_replication_slot(" REWIND_NAME ", true) WHERE NOT pg_is_in_recovery()"                  \
    " AND NOT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = " REWIND_NAME ")"                             \
    " AND (SELECT count(*) FROM pg_replication_slots) + 1 < current_setting('max_replication_slots')::int; "
#define REWIND_FOLLOW_SQL                                                                                              \
    "SELECT pg_replication_slot_advance(slot_name, redo_lsn) FROM pg_replication_slots AS s, pg_control_checkpoint()"  \
    " WHERE slot_name = " REWIND_NAME " AND restart_lsn < redo_lsn AND NOT active"                                     \
    " AND (redo_lsn - restart_lsn > pg_size_bytes(current_setting('max_wal_size'))"                                    \
    "  OR NOT EXISTS (SELECT FROM pg_replication_slots AS o WHERE o.slot_name ~ '^repmgr_slot_'"                       \
    "   AND o.restart_lsn <= checkpoint_lsn))"

/*
 * A walsender may still use the slot. That of a superuser refuses pg_terminate_backend(), so the step before has sent
 * it a signal. The pauses are short, because its standby connects again at once.
 */
#define HOLDERS_SQL "SELECT active_pid FROM pg_replication_slots, unnest(ARRAY["
#define DROP_SQL(slot)                                                                                                 \
    " FOR i IN 1..500 LOOP BEGIN"                                                                                      \
    "  PERFORM pg_drop_replication_slot(" slot ");"                                                                    \
    "  EXIT;"                                                                                                          \
    "  EXCEPTION WHEN undefined_object THEN EXIT; WHEN object_in_use THEN"                                             \
    "   IF i = 500 THEN RAISE; END IF;"                                                                                \
    "   BEGIN PERFORM pg_terminate_backend(active_pid) FROM pg_replication_slots"                                      \
    "    WHERE slot_name = " slot " AND active_pid IS NOT NULL;"                                                       \
    "   EXCEPTION WHEN insufficient_privilege THEN NULL; END;"                                                         \
    "   PERFORM pg_sleep(0.002);"                                                                                      \
    " END; END LOOP;"

/* Slots of nodes that were admitted anew. Base backups through a former slot go on: they acknowledge nothing. */
#define ANEW_PATTERN "'^repmgr_slot_[0-9]+_[0-9]+$'"
#define FORMER_OF_N                                                                                                    \
    "slot_type = 'physical' AND NOT temporary"                                                                         \
    " AND slot_name <> n AND slot_name ~ ('^' || substring(n from '^repmgr_slot_[0-9]+') || '(_[0-9]+)?$')"            \
    " AND (active_pid IS NULL OR active_pid NOT IN (SELECT pid FROM pg_stat_replication"                               \
    " WHERE application_name = 'pg_basebackup'))"
#define ANEW_SQL                                                                                                       \
    "]::name[] LOOP"                                                                                                   \
    " CONTINUE WHEN n !~ " ANEW_PATTERN ";"                                                                            \
    " kept := false;"                                                                                                  \
    " FOR f IN SELECT slot_name, restart_lsn FROM pg_replication_slots WHERE " FORMER_OF_N                             \
    " ORDER BY restart_lsn LOOP"                                                                                       \
    "  IF NOT kept AND f.restart_lsn IS NOT NULL THEN BEGIN"                                                           \
    "   PERFORM pg_copy_physical_replication_slot(f.slot_name, 'raftmgr_kept', true);"                                 \
    "   kept := true;"                                                                                                 \
    "   EXCEPTION WHEN OTHERS THEN RAISE NOTICE 'slot %: %', f.slot_name, SQLERRM;"                                    \
    "  END; END IF;" DROP_SQL(                                                                                         \
        "f.slot_name") " END LOOP;"                                                                                    \
                       " IF NOT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = n) THEN"                    \
                       "  IF kept THEN PERFORM pg_copy_physical_replication_slot('raftmgr_kept', n, false);"           \
                       "  ELSE PERFORM pg_create_physical_replication_slot(n, true); END IF;"                          \
                       " END IF;"                                                                                      \
                       " IF kept THEN PERFORM pg_drop_replication_slot('raftmgr_kept'); END IF;"                       \
                       " END LOOP; END $raftmgr$"

/*
 * A logical slot that this standby had as the primary. Its name is taken then, and the slot of the new primary could
 * not be copied. Clients cannot create slots with `failover` on a standby, so it is never theirs.
 */
#define FORMER_SQL                                                                                                     \
    "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE pg_is_in_recovery()"                   \
    " AND failover AND NOT synced AND NOT active"

static void slots_put(struct buf *sql, const char *text)
{
    buf_put(sql, text, strlen(text));
}

/* 'a','b' or, for an empty list, '' which is not the name of any slot. */
static void slots_put_names(struct action *action, struct buf *sql, char (*names)[NAME_SIZE], uint32_t count)
{
    for (uint32_t i = 0; i < count && i < MEMBERS_MAX; i++) {
        char *quoted = PQescapeLiteral(conn_pq(action->conn), names[i], strlen(names[i]));
        assert(quoted);
        if (i > 0)
            slots_put(sql, ",");
        slots_put(sql, quoted);
        PQfreemem(quoted);
    }
    if (count == 0)
        slots_put(sql, "''");
}

/* Runs a statement with the names in its middle. */
static int slots_query(struct action *action, const char *before, char (*names)[NAME_SIZE], uint32_t count,
                       const char *after, answer_fn answered)
{
    AUTO(buf) sql;

    buf_init(&sql, SQL_MAX);
    slots_put(&sql, before);
    slots_put_names(action, &sql, names, count);
    slots_put(&sql, after);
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
    return slots_query(action, "SELECT pg_create_physical_replication_slot(n, true) FROM unnest(ARRAY[",
                       action->what.slots, action->what.slot_count,
                       "]::name[]) AS n WHERE n <> '' AND n !~ " ANEW_PATTERN
                       " AND n NOT IN (SELECT slot_name FROM pg_replication_slots)",
                       slot_orders_answered);
}

/* Without other nodes it is not made, but a slot from before must not hold WAL for ever. */
static int slots_keep_for_rewind(struct action *action, struct err *err)
{
    (void)err;
    return action_query(action, action->what.slot_count > 0 ? REWIND_MAKE_SQL REWIND_FOLLOW_SQL : REWIND_FOLLOW_SQL,
                        slot_orders_answered);
}

static bool slots_any_anew(const struct action *action)
{
    const struct pg_action *what = &action->what;

    for (uint32_t i = 0; i < what->slot_count && i < MEMBERS_MAX; i++)
        if (strchr(what->slots[i] + strcspn(what->slots[i], "0123456789"), '_'))
            return true;
    return false;
}

static int slots_end_former(struct action *action, struct err *err)
{
    (void)err;
    return slots_query(action, HOLDERS_SQL, action->what.slots, action->what.slot_count,
                       "]::name[]) AS n WHERE active AND n ~ " ANEW_PATTERN " AND " FORMER_OF_N, slots_end_found);
}

static int slots_replace_former(struct action *action, struct err *err)
{
    (void)err;
    return slots_query(action, "DO $raftmgr$ DECLARE n name; f record; kept boolean; BEGIN FOREACH n IN ARRAY ARRAY[",
                       action->what.slots, action->what.slot_count, ANEW_SQL, slot_orders_answered);
}

static bool slots_any_removed(const struct action *action)
{
    return action->what.dropped_count > 0;
}

static int slots_end_removed(struct action *action, struct err *err)
{
    (void)err;
    return slots_query(action, HOLDERS_SQL, action->what.dropped, action->what.dropped_count,
                       "]::name[]) AS n WHERE active AND slot_name = n", slots_end_found);
}

static int slots_drop_removed(struct action *action, struct err *err)
{
    (void)err;
    return slots_query(action, "DO $raftmgr$ DECLARE n name; BEGIN FOREACH n IN ARRAY ARRAY[", action->what.dropped,
                       action->what.dropped_count, "]::name[] LOOP" DROP_SQL("n") " END LOOP; END $raftmgr$",
                       slot_orders_answered);
}

/* While the new primary has no such slots, the former ones stay: they may be the last ones. */
static bool slots_are_copied(const struct action *action)
{
    return action->probe->status.conf.copy_slots;
}

static int slots_drop_former_logical(struct action *action, struct err *err)
{
    (void)err;
    return action_query(action, FORMER_SQL, slot_orders_answered);
}

static bool slots_has_foreign_walsender(const struct action *action)
{
    return action->what.foreign_walsender.pid != 0;
}

static int slots_end_foreign_walsender(struct action *action, struct err *err)
{
    const struct connection_id *foreign = &action->what.foreign_walsender;
    char sql[256];

    (void)err;
    (void)snprintf(sql, sizeof sql,
                   "SELECT pid FROM pg_stat_replication WHERE pid = %" PRId32
                   " AND (extract(epoch FROM backend_start) * 1000000)::bigint = %" PRId64,
                   foreign->pid, foreign->started_us);
    return action_query(action, sql, slots_end_found);
}

static const struct step slots_steps[] = {
    { "noting shared slots and archived WAL", slot_orders_note, ALWAYS },
    { "connecting", step_connect, ALWAYS },
    { "releasing WAL", slot_orders_run, ALWAYS },
    { "making the slots", slots_make, ALWAYS },
    { "keeping WAL for a rewind of this node", slots_keep_for_rewind, ALWAYS },
    { "ending the former walsenders of nodes that were admitted anew", slots_end_former, slots_any_anew },
    { "replacing the former slots of nodes that were admitted anew", slots_replace_former, slots_any_anew },
    { "ending the walsenders of removed nodes", slots_end_removed, slots_any_removed },
    { "dropping the slots of removed nodes", slots_drop_removed, slots_any_removed },
    { "dropping logical slots from this node's time as the primary", slots_drop_former_logical, slots_are_copied },
    { "ending a foreign walsender", slots_end_foreign_walsender, slots_has_foreign_walsender },
    { "setting max_slot_wal_keep_size", slot_orders_set_limit, slot_orders_have_limit },
    { "connecting for replication", slot_orders_connect, slot_orders_place_any },
    { "placing slots", slot_orders_place, slot_orders_place_any },
    { "beginning a checkpoint", slot_orders_checkpoint, slot_orders_want_checkpoint },
    { "fetching WAL that is not archived", fetch_wal, fetch_wal_is_wanted },
    { "reporting a failure", slot_orders_end, ALWAYS },
};

const struct procedure slots_procedure = { slots_steps, ARRAY_LEN(slots_steps), sizeof(struct slot_work), NULL };
