/*
 * differences.c - names what the old server has and the new one would not. Each such difference is a refusal, unless
 * the operator has accepted its kind (core/data/losses.def).
 *
 * CHECK asks the running server. The maker asks the same again at the seal, when nothing can change any more.
 */
#include "worker/upgrade/parts.h"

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

/* A program that only stores WAL replays none. Of a standby that is away, only its feedback is left. */
static const char outside_sql[] =
    "SELECT coalesce(slot_name, application_name) FROM pg_replication_slots s"
    " FULL JOIN (SELECT r.*, datname FROM pg_stat_replication r JOIN pg_stat_activity USING (pid)) r ON pid = "
    "active_pid"
    " WHERE database IS NULL AND datname IS NULL AND (replay_lsn IS NOT NULL OR s.xmin IS NOT NULL)"
    " AND coalesce(slot_name, '') !~ '^(repmgr_slot_|raftmgr_|pg_conflict_detection)'"
    " AND (slot_name IS NOT NULL OR application_name <> 'raftmgr') ORDER BY 1";
static const char idle_sql[] = "SELECT slot_name FROM pg_replication_slots WHERE slot_type = 'physical' AND NOT active"
                               " AND xmin IS NULL AND slot_name !~ '^(repmgr_slot_|raftmgr_)' ORDER BY 1";

static const struct {
    enum loss kind;
    const char *sql, *loss, *remedy;
} of_cluster[] = {
    { LOSS_SUBSCRIPTIONS,
      "SELECT subname FROM pg_subscription WHERE current_setting('server_version_num')::int < 170000 ORDER BY 1",
      "subscriptions are disabled and lose their position and their tables (each discards all rows until ALTER "
      "SUBSCRIPTION ... REFRESH PUBLICATION, so stop the publisher's writes before you enable it)",
      "drop them" },
    { LOSS_ORIGINS,
      "SELECT roname FROM pg_replication_origin WHERE NOT EXISTS (SELECT FROM pg_subscription s"
      " WHERE roname ~ ('^pg_' || s.oid || '(_[0-9]+)?$')) ORDER BY 1",
      "replication origins are lost, with their positions", "drop them" },
    { LOSS_COMMIT_TIMESTAMPS, "SELECT 'track_commit_timestamp' WHERE current_setting('track_commit_timestamp')::bool",
      "commit timestamps of all present rows are lost", "turn that off" },
};

struct differences {
    struct names unlogged;
    struct stale stale;
};

static int differences_visit(void *ctx, PGconn *database, struct err *err)
{
    struct differences *found = ctx;

    int failed = stale_take(&found->stale, database, err);
    if (failed || names_ask(&found->unlogged, database, unlogged_sql, NULL) == 0)
        return failed;
    return names_ask(&found->unlogged, database, unlogged_size_sql, err);
}

int differences_of_primary(struct upgrade *upgrade, const struct local_login *old, struct err *err)
{
    struct differences found = { 0 };
    int jobs = upgrade->work->order.task == WORK_MAKE ? login_jobs(&upgrade->plan) : 1; /* clients need the rest */
    AUTO_CONNECTION server = login_connect(old, "template1", err);

    int failed =
        server ? login_ask_databases(old, stale_sql(upgrade), jobs, differences_visit, &found, err) : -ERR_DB_CONN;
    differences_tell(upgrade, LOSS_UNLOGGED, "unlogged tables are emptied", &found.unlogged, "make them logged");
    if (!failed)
        failed = slots_judge(upgrade, old, server, err);
    for (size_t i = 0; i < ARRAY_LEN(of_cluster) && !failed; i++) {
        struct names names = { 0 };
        failed = names_ask(&names, server, of_cluster[i].sql, err);
        differences_tell(upgrade, of_cluster[i].kind, of_cluster[i].loss, &names, of_cluster[i].remedy);
    }
    stale_judge(upgrade, &found.stale);
    return failed;
}

int differences_of_followers(struct upgrade *upgrade, PGconn *old, struct err *err)
{
    struct names outside = { 0 };
    struct names idle = { 0 };

    int failed = names_ask(&outside, old, outside_sql, err);
    differences_tell(upgrade, LOSS_OUTSIDE_STANDBYS, "standbys outside the cluster stream no more, and need a new copy",
                     &outside, "stop them and drop their slots");
    if (!failed && upgrade->work->order.maker)
        failed = names_ask(&idle, old, idle_sql, err);
    if (idle.text[0])
        work_note(upgrade->work,
                  "These unused physical slots are recreated, and no standby of the old version can use them: %s",
                  idle.text);
    return failed;
}
