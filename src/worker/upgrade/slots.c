/*
 * slots.c - the logical slots in an upgrade.
 *
 * A slot goes on in the new version if its consumer has confirmed all changes at the seal. From an old version 17 on,
 * pg_upgrade moves it. Before that, it is made anew here. Each candidate gets these slots, since each may become the
 * first primary. The others drop them afterwards, unless they keep a copy of them as before.
 */
#include "worker/upgrade/parts.h"

#include "base/file.h"
#include "base/text.h"
#include "base/tree.h"
#include "pg/files/drained.h"
#include "pg/files/slot_file.h"

#define STANDBY_SLOTS_MAJOR 16
#define SLOTS_MOVE_MAJOR 17
#define ANY_WAL_LEVEL_MAJOR 19

enum { SLOT_NAME, SLOT_DATABASE, SLOT_PLUGIN, SLOT_TWO_PHASE, SLOT_USABLE, SLOT_CONSUMED, SLOT_DRAINED };

/* A walsender ends at wal_sender_timeout too. */
static const char slots_sql[] =
    "SELECT slot_name, database, plugin, coalesce(j->>'two_phase', 'false'),"
    " wal_status IS DISTINCT FROM 'lost' AND j->>'invalidation_reason' IS NULL,"
    " active_pid IN (SELECT pid FROM pg_stat_replication), slot_name = ANY (string_to_array($1, ','))"
    "  AND (SELECT setting = '0' OR setting::bigint * 500 > $2::bigint FROM pg_settings WHERE name = "
    "'wal_sender_timeout')"
    " FROM pg_replication_slots s, to_jsonb(s) j WHERE slot_type = 'logical' AND NOT temporary ORDER BY 1";
/* No client can have made a slot that is so old. */
static const char spare_sql[] =
    "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots s WHERE pg_is_in_recovery()"
    " AND slot_type = 'logical' AND NOT active AND confirmed_flush_lsn - '0/0' <= $1::numeric"
    " AND to_jsonb(s)->>'synced' IS DISTINCT FROM 'true'";

/* False: this is no lasting logical slot. */
static bool slots_read(const char *data, const char *name, struct slot_file *ret)
{
    return slot_file_read(data, name, ret) && ret->is_logical && ret->lasts;
}

/* --- the maker --- */

/* If the server cannot tell, pg_upgrade does. */
static bool slots_has_caught_up(const struct local_login *old, const char *database, const char *name)
{
    AUTO_CONNECTION session = login_connect(old, database, NULL);
    AUTO_ROWS rows =
        session ? client_query(session, "SELECT binary_upgrade_logical_slot_has_caught_up($1)", 1, &name, "", NULL)
                : NULL;

    return !rows || value_is_true(rows, 0, 0);
}

int slots_judge(struct upgrade *upgrade, const struct local_login *old, PGconn *server, struct err *err)
{
    struct work *work = upgrade->work;
    bool sealed = work->order.task == WORK_MAKE;
    bool moves = upgrade->old_major >= SLOTS_MOVE_MAJOR;
    struct names lost = { 0 };
    struct names moved = { 0 };
    AUTO(drained) drained = { 0 };

    drained_read(work->config.state_directory, work->order.seal.lsn, &drained);
    const struct path took = text_of("%" PRId64, drained.took_us);
    const char *const values[] = { drained.slots.bytes ? (const char *)drained.slots.bytes : "", took.text };
    PGresult *rows = upgrade->slots =
        client_query(server, slots_sql, 2, values, "could not list the logical slots", err);
    buf_init(&upgrade->slots_go_on, (size_t)PQntuples(rows));
    for (int i = 0; i < PQntuples(rows); i++) {
        const char *name = PQgetvalue(rows, i, SLOT_NAME);
        bool goes_on = moves && value_is_true(rows, i, SLOT_CONSUMED);
        if (sealed && value_is_true(rows, i, SLOT_USABLE))
            goes_on = moves ? slots_has_caught_up(old, PQgetvalue(rows, i, SLOT_DATABASE), name)
                            : value_is_true(rows, i, SLOT_DRAINED);
        /* One that is made anew counts as accepted, since its consumer cannot be asked. */
        goes_on = goes_on && (moves || loss_is_accepted(&work->order.wish, LOSS_SLOTS));
        names_add(goes_on ? &moved : &lost, name);
        buf_put_u8(&upgrade->slots_go_on, goes_on);
    }
    if (moved.text[0] && !sealed)
        work_note(work, "These logical slots move along, if their consumers stay connected: %s", moved.text);
    if (!moves && sealed)
        upgrade->plan.told[LOSS_SLOTS] = 0; /* CHECK could not know which ones */
    const char *loss =
        sealed  ? "logical slots are lost, since their consumers had not confirmed all changes"
        : moves ? "logical slots without a consumer are lost"
                : "logical slots are lost, and recreated only if their consumers confirm all changes at the stop";
    differences_tell(upgrade, LOSS_SLOTS, loss, &lost, moves ? "start their consumers, drop them" : "drop them");
    if (upgrade->slots_go_on.failed)
        return err_set(err, ERR_TOO_BIG, "could not list the logical slots: out of memory");
    return rows ? 0 : -ERR_DB_QUERY;
}

static bool slots_is_left(const struct upgrade *upgrade, int row)
{
    return !upgrade->slots_go_on.bytes[row];
}

/* Without a database the slot is a physical one. That still holds its WAL and its rows of the catalog. */
int slots_hide(const struct upgrade *upgrade, const char *kept, struct err *err)
{
    int failed = 0;

    for (int i = 0; !failed && upgrade->old_major >= SLOTS_MOVE_MAJOR && i < PQntuples(upgrade->slots); i++) {
        const char *name = PQgetvalue(upgrade->slots, i, SLOT_NAME);
        struct slot_file state;
        if (!slots_is_left(upgrade, i) || !slots_read(upgrade->old_data, name, &state))
            continue;
        failed = file_replace(path_of("%s/%s", kept, name).text, state.bytes, state.length, 0600, err);
        state.is_logical = false;
        if (!failed)
            failed = slot_file_write(upgrade->old_data, name, &state, err);
    }
    return failed;
}

/* The new version may lack the plugin. The comparison names that slot then. */
static int slots_make_anew(const struct upgrade *upgrade, struct err *err)
{
    const PGresult *rows = upgrade->slots;
    struct local_login fresh;

    int failed = private_start(upgrade, PRIVATE_NEW, &fresh, err);
    for (int i = 0; !failed && i < PQntuples(rows); i++) {
        const char *const values[] = { PQgetvalue(rows, i, SLOT_NAME), PQgetvalue(rows, i, SLOT_PLUGIN),
                                       PQgetvalue(rows, i, SLOT_TWO_PHASE) };
        AUTO_CONNECTION session =
            slots_is_left(upgrade, i) ? NULL : login_connect(&fresh, PQgetvalue(rows, i, SLOT_DATABASE), NULL);
        if (session)
            PQclear(client_query(session, "SELECT pg_create_logical_replication_slot($1, $2, false, $3)", 3, values, "",
                                 NULL));
    }
    return failed ? failed : private_stop(upgrade, PRIVATE_NEW, err);
}

int slots_complete(struct upgrade *upgrade, struct err *err)
{
    bool anew = upgrade->old_major < SLOTS_MOVE_MAJOR && PQntuples(upgrade->slots) > 0 &&
                memchr(upgrade->slots_go_on.bytes, true, upgrade->slots_go_on.length);
    struct names there = { 0 };
    struct names missing = { 0 };

    int failed = anew ? slots_make_anew(upgrade, err) : 0;
    for (int i = 0; !failed && i < PQntuples(upgrade->slots); i++) {
        const char *name = PQgetvalue(upgrade->slots, i, SLOT_NAME);
        if (!slots_is_left(upgrade, i))
            names_add(file_exists(slot_file_path(upgrade->places.data.text, name).text) ? &there : &missing, name);
    }
    if (anew && there.text[0])
        work_note(upgrade->work, "These logical slots are recreated, and miss no change: %s", there.text);
    differences_tell(upgrade, LOSS_SLOTS, "logical slots are missing in the new version", &missing,
                     "install their plugins");
    return failed;
}

/* --- the standbys --- */

/* A slot with `failover` is the primary's, and an invalid one is lost already. */
void slots_judge_standby(struct upgrade *upgrade)
{
    struct names own = { 0 };

    if (upgrade->old_major < STANDBY_SLOTS_MAJOR)
        return;
    for (AUTO(folder) slots = folder_of(path_of("%s/pg_replslot", upgrade->old_data).text); folder_next(&slots);) {
        struct slot_file state;
        if (slots_read(upgrade->old_data, slots.name, &state) && !state.is_invalid && !state.fails_over)
            names_add(&own, slots.name);
    }
    differences_tell(upgrade, LOSS_STANDBY_SLOTS, "logical slots of a standby are lost", &own, "drop them");
}

int slots_adopt(const struct upgrade *upgrade, bool late, struct err *err)
{
    const char *data = upgrade->places.data.text;
    bool decodes = upgrade->places.major >= ANY_WAL_LEVEL_MAJOR ||
                   text_is_same(work_setting(&upgrade->work->config, "wal_level").text, "logical");
    int failed = 0;

    for (AUTO(folder) slots = folder_of(path_of("%s/pg_replslot", data).text); !failed && folder_next(&slots);) {
        struct slot_file before;
        struct slot_file state;
        if (late || !decodes) {
            failed = tree_remove(slots.path.text, 0, err);
        } else if (slots_read(upgrade->old_data, slots.name, &before) && before.is_synced &&
                   slots_read(data, slots.name, &state) && state.fails_over) {
            state.is_synced = true;
            failed = slot_file_write(data, slots.name, &state, err);
        }
    }
    return failed;
}

int slots_drop_spare(const struct work *work, struct err *err)
{
    const struct path base = text_of("%" PRIu64, work->order.made.base.lsn.at);
    const char *const values[] = { base.text };
    struct local_login login;
    bool any = false;

    for (AUTO(folder) slots = folder_of(path_of("%s/pg_replslot", work->config.data_directory).text);
         folder_next(&slots);) {
        struct slot_file state;
        any = slots_read(work->config.data_directory, slots.name, &state) || any;
    }
    int failed = any ? login_find(work, &login, err) : 0;
    if (failed || !any)
        return failed;
    AUTO_CONNECTION server = login_connect(&login, "template1", err);
    AUTO_ROWS rows = server ? client_query(server, spare_sql, 1, values, "could not drop a spare slot", err) : NULL;
    return rows ? 0 : -ERR_DB_QUERY;
}
