/* losses.c - names what an upgrade does not carry over, and refuses it unless the operator has accepted that. */
#include "worker/upgrade/parts.h"

#include "base/text.h"

#define SLOTS_MOVE_MAJOR 17 /* from an old server of this version on, pg_upgrade keeps slots and subscriptions */
#define NAMES_SIZE 120

/* A sequence counts if it has been used. */
static const char unlogged_sql[] =
    "SELECT format('%I.%s', current_database(), oid::regclass) FROM pg_class"
    " WHERE CASE WHEN relpersistence <> 'u' OR relkind NOT IN ('r', 'S') THEN false"
    "  ELSE query_to_xml(format('SELECT 1 AS one FROM ONLY %s %s LIMIT 1', oid::regclass,"
    "   CASE relkind WHEN 'S' THEN 'WHERE is_called' END), false, true, '')::text <> '' END ORDER BY 1";
/* The same by size, for a server that was built without XML. */
static const char unlogged_size_sql[] =
    "SELECT format('%I.%s', current_database(), oid::regclass) FROM pg_class"
    " WHERE relpersistence = 'u' AND relkind IN ('r', 'S') AND pg_relation_size(oid) > 0 ORDER BY 1";

struct losses {
    char unlogged[NAMES_SIZE];
    char slots[NAMES_SIZE];
    char moved_slots[NAMES_SIZE];
    char subscriptions[NAMES_SIZE];
};

static void losses_add(char *names, const char *name)
{
    if (!strstr(names, "..."))
        (void)text_copy(names, NAMES_SIZE, path_of("%s%s%s", names, names[0] ? ", " : "", name).text);
}

static int losses_visit(void *ctx, PGconn *database, struct err *err)
{
    struct losses *losses = ctx;
    AUTO_ROWS rows = client_query(database, unlogged_sql, 0, NULL, "", NULL);

    rows = rows ? rows : client_query(database, unlogged_size_sql, 0, NULL, "could not list unlogged tables", err);
    for (int i = 0; i < PQntuples(rows); i++)
        losses_add(losses->unlogged, PQgetvalue(rows, i, 0));
    return rows ? 0 : -ERR_DB_QUERY;
}

/*
 * pg_upgrade fails at a slot whose consumer has not confirmed all WAL. A clean stop waits for a consumer that is
 * connected, so such a slot moves, and any other is left behind.
 */
static int losses_find_replication(struct upgrade *upgrade, const struct local_login *old, struct losses *losses,
                                   struct err *err)
{
    bool moves = upgrade->old_major >= SLOTS_MOVE_MAJOR;
    AUTO_CONNECTION server = login_connect(old, "template1", err);
    AUTO_ROWS rows = !server
                         ? NULL
                         : client_query(server,
                                        "SELECT slot_name, true, active_pid IN (SELECT pid FROM pg_stat_replication)"
                                        " FROM pg_replication_slots WHERE slot_type = 'logical' AND NOT temporary"
                                        " UNION ALL SELECT subname, false, false FROM pg_subscription ORDER BY 1",
                                        0, NULL, "could not list the logical slots", err);
    int failed = rows ? 0 : -ERR_DB_QUERY;

    for (int i = 0; !failed && i < PQntuples(rows); i++) {
        const char *name = PQgetvalue(rows, i, 0);
        bool is_slot = value_is_true(rows, i, 1);
        bool kept = moves && value_is_true(rows, i, 2);
        if (is_slot)
            losses_add(kept ? losses->moved_slots : losses->slots, name);
        else if (!moves)
            losses_add(losses->subscriptions, name);
        if (is_slot && moves && !kept)
            failed = words_add(&upgrade->plan.left_slots, name, err);
    }
    return failed;
}

int losses_check(struct upgrade *upgrade, const struct local_login *old, struct err *err)
{
    struct losses losses = { 0 };
    struct work *work = upgrade->work;
    bool moves = upgrade->old_major >= SLOTS_MOVE_MAJOR;
    const struct {
        const char *names, *loss, *remedy;
    } kinds[] = {
        { losses.unlogged, "unlogged tables are emptied", "make them logged" },
        { losses.slots, moves ? "logical slots without a consumer are lost" : "logical slots are lost",
          moves ? "start their consumers, drop them" : "drop them" },
        { losses.subscriptions, "subscriptions are disabled and lose their position", "drop them" },
    };

    int failed = login_visit_databases(old, losses_visit, &losses, err);
    if (!failed)
        failed = losses_find_replication(upgrade, old, &losses, err);
    if (failed)
        return failed;
    if (losses.moved_slots[0])
        work_note(work, "These logical slots move along, if their consumers stay connected: %s", losses.moved_slots);
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        if (!kinds[i].names[0])
            continue;
        work_note(work, "These %s: %s", kinds[i].loss, kinds[i].names);
        if (!failed && !work->order.wish.force)
            failed = err_set(err, ERR_REFUSED, "these %s: %s; %s, or accept that with --force", kinds[i].loss,
                             kinds[i].names, kinds[i].remedy);
    }
    return failed;
}
