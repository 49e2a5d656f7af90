/* rights.c - see rights.h. */
#include "pg/connections/rights.h"

#include "base/text.h"
#include "pg/connections/rights_functions.h"

#define ROLE "$role"
#define DATABASE "$database"
#define INHERITED "$inherited"
#define GIVE_ALL "rmctl primary register --force --superuser postgres"

/* Conditions on the row `me` of pg_roles. A predefined role that this version does not have is not missed. */
#define NO_MEMBER(name)                                                                                                \
    "EXISTS (SELECT FROM pg_roles AS g WHERE g.rolname = '" name "' AND NOT pg_has_role(me.oid, g.oid, 'USAGE'))"
#define NO_CALL(function) "NOT has_function_privilege(me.oid, '" function "', 'EXECUTE')"
#define NO_DATABASE(what) "NOT has_database_privilege(me.oid, current_database(), '" what "')"
#define NO_SELECT(view) "NOT has_table_privilege(me.oid, '" view "', 'SELECT')"
#define BEFORE(version) "current_setting('server_version_num')::int < " version

#define LIST "pg_ls_dir(text,bool,bool)"
#define STAT "pg_stat_file(text,bool)"
#define READ_FILE "pg_read_binary_file(text)"
#define READ_PART "pg_read_binary_file(text,int8,int8,bool)"
#define QUIET(setting) "ALTER ROLE " ROLE " IN DATABASE " DATABASE " SET " setting

enum right_weight {
    WEIGHT_NEEDED, /* a failover, a switchover or a rewind would fail */
    WEIGHT_USEFUL, /* a feature does not work */
    WEIGHT_SILENT, /* it is given, and status does not miss it */
};

/* clang-format off */
static const struct right_row {
    enum right_weight weight;
    const char *without; /* "role repmgr ..." */
    const char *lacks;
    const char *statement;
    const char *summary; /* NULL: the statement */
} right_rows[RIGHT_COUNT] = {
    [RIGHT_INHERIT] = { WEIGHT_NEEDED, "cannot use the rights of other roles",
        BEFORE("160000") " AND NOT me.rolinherit AND " NO_MEMBER("pg_monitor"),
        "ALTER ROLE " ROLE " INHERIT", NULL },
    [RIGHT_REPLICATION] = { WEIGHT_NEEDED, "cannot keep replication slots",
        "NOT me.rolreplication",
        "ALTER ROLE " ROLE " REPLICATION", NULL },
    [RIGHT_MONITOR] = { WEIGHT_NEEDED, "cannot see the standbys and the settings",
        NO_MEMBER("pg_monitor"),
        "GRANT pg_monitor TO " ROLE INHERITED, NULL },
    [RIGHT_CHECKPOINT] = { WEIGHT_NEEDED, "cannot write the checkpoint that follows a promotion",
        NO_MEMBER("pg_checkpoint") " AND NOT " RIGHTS_MAY_CALL("me.oid", "checkpoint"),
        "GRANT pg_checkpoint TO " ROLE INHERITED, NULL },
    [RIGHT_CHECKPOINT_FUNCTION] = { WEIGHT_NEEDED, "cannot write the checkpoint that follows a promotion",
        BEFORE("150000") " AND NOT " RIGHTS_MAY_CALL("me.oid", "checkpoint"),
        RIGHTS_CHECKPOINT_FUNCTION, "CREATE FUNCTION raftmgr.checkpoint(), for " ROLE " alone" },
    /* Version 0.2 made it in PL/pgSQL. */
    [RIGHT_CHECKPOINT_IN_SQL] = { WEIGHT_SILENT, "",
        "EXISTS (SELECT FROM pg_proc AS p JOIN pg_language AS l ON l.oid = prolang WHERE lanname = 'plpgsql'"
        " AND proname = 'checkpoint' AND pronamespace = to_regnamespace('raftmgr'))",
        RIGHTS_CHECKPOINT_FUNCTION, "CREATE FUNCTION raftmgr.checkpoint(), for " ROLE " alone" },
    [RIGHT_REWIND] = { WEIGHT_NEEDED, "cannot run pg_rewind",
        NO_CALL(LIST) " OR " NO_CALL(STAT) " OR " NO_CALL(READ_FILE) " OR " NO_CALL(READ_PART),
        "GRANT EXECUTE ON FUNCTION " LIST ", " STAT ", " READ_FILE ", " READ_PART " TO " ROLE, NULL },
    [RIGHT_REWIND_TABLE] = { WEIGHT_NEEDED, "cannot run pg_rewind",
        BEFORE("140000") " AND " NO_DATABASE("TEMPORARY"),
        "GRANT TEMPORARY ON DATABASE " DATABASE " TO " ROLE, NULL },
    /* Its arguments depend on the version. Every role has this right, unless it was taken away. */
    [RIGHT_TEST_COMMIT] = { WEIGHT_NEEDED, "cannot test whether commits hang",
        "EXISTS (SELECT FROM pg_proc AS p WHERE proname = 'pg_logical_emit_message'"
        " AND proargtypes[2] = 'text'::regtype AND NOT has_function_privilege(me.oid, p.oid, 'EXECUTE'))",
        "DO $do$ BEGIN EXECUTE (SELECT format('GRANT EXECUTE ON FUNCTION %s TO ', oid::regprocedure) FROM pg_proc"
        " WHERE proname = 'pg_logical_emit_message' AND pronamespace = 'pg_catalog'::regnamespace"
        " AND proargtypes[2] = 'text'::regtype) || $name$" ROLE "$name$; END $do$",
        "GRANT EXECUTE ON FUNCTION pg_logical_emit_message TO " ROLE },
    [RIGHT_MAKE_SCHEMA] = { WEIGHT_NEEDED, "cannot make the schema repmgr",
        "to_regnamespace('repmgr') IS NULL AND " NO_DATABASE("CREATE"),
        "GRANT CREATE ON DATABASE " DATABASE " TO " ROLE, NULL },
    [RIGHT_USE_SCHEMA] = { WEIGHT_NEEDED, "cannot write the tables of the schema repmgr",
        "EXISTS (SELECT FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = relnamespace,"
        " unnest('{SELECT,INSERT,UPDATE,DELETE}'::text[]) AS what WHERE nspname = 'repmgr'"
        " AND relname IN ('nodes', 'events', 'monitoring_history', 'voting_term')"
        " AND NOT (has_schema_privilege(me.oid, n.oid, 'USAGE') AND has_table_privilege(me.oid, c.oid, what)))",
        "GRANT USAGE ON SCHEMA repmgr TO " ROLE "; GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA repmgr"
        " TO " ROLE, NULL },
    [RIGHT_FILE_VIEWS] = { WEIGHT_USEFUL, "cannot check the configuration",
        NO_SELECT("pg_file_settings") " OR " NO_SELECT("pg_hba_file_rules")
        " OR " NO_CALL("pg_show_all_file_settings()") " OR " NO_CALL("pg_hba_file_rules()"),
        "GRANT SELECT ON pg_file_settings, pg_hba_file_rules TO " ROLE
        "; GRANT EXECUTE ON FUNCTION pg_show_all_file_settings, pg_hba_file_rules TO " ROLE, NULL },
    [RIGHT_SUBSCRIPTIONS] = { WEIGHT_SILENT, "",
        "NOT has_column_privilege(me.oid, 'pg_subscription', 'subsynccommit', 'SELECT')",
        "GRANT SELECT (subsynccommit) ON pg_subscription TO " ROLE, NULL },
    /* A clone that needs it says so. */
    [RIGHT_CONFIGURATION_FUNCTION] = { WEIGHT_SILENT, "",
        "NOT " RIGHTS_MAY_CALL("me.oid", "read_configuration"),
        RIGHTS_CONFIGURATION_FUNCTION, "CREATE FUNCTION raftmgr.read_configuration(text), for " ROLE " alone" },
    [RIGHT_RESERVED] = { WEIGHT_SILENT, "",
        NO_MEMBER("pg_use_reserved_connections"),
        "GRANT pg_use_reserved_connections TO " ROLE INHERITED, NULL },
    /* Only a superuser can do this within a session: CONN_QUIET_SQL. */
    [RIGHT_QUIET] = { WEIGHT_USEFUL, "fills the server's log with its queries",
        "(SELECT count(DISTINCT c) FROM pg_db_role_setting, unnest(setconfig) AS c WHERE setrole = me.oid"
        " AND setdatabase IN (SELECT oid FROM pg_database WHERE datname = current_database()) AND c IN"
        " ('log_statement=none', 'log_duration=off', 'log_min_duration_statement=-1', 'log_min_duration_sample=-1',"
        " 'log_transaction_sample_rate=0')) < 5",
        QUIET("log_statement = none") "; " QUIET("log_duration = off") "; " QUIET("log_min_duration_statement = -1")
        "; " QUIET("log_min_duration_sample = -1") "; " QUIET("log_transaction_sample_rate = 0"),
        QUIET("log_statement = none") ", and likewise for durations" },
};
/* clang-format on */

enum { COLUMN_ROLE, COLUMN_DATABASE, COLUMN_FLOODS, COLUMN_AUDITED, COLUMN_INHERITS, COLUMN_RIGHTS };

void rights_query(const char *role, struct buf *ret_sql)
{
    buf_add(ret_sql,
            "SELECT quote_ident(me.rolname), quote_ident(current_database())"
            ", current_setting('log_statement') = 'all' OR current_setting('log_duration')::bool"
            " OR current_setting('log_min_duration_statement') = '0', coalesce(current_setting('pgaudit.log', true) "
            "~* '(^|[, ])(all|read)(?!.*-(all|read))', false), NOT " BEFORE("160000"));
    for (size_t i = 0; i < RIGHT_COUNT; i++) {
        buf_print(ret_sql, ", NOT me.rolsuper AND (%s)", right_rows[i].lacks);
    }
    buf_print(ret_sql, " FROM pg_roles AS me WHERE me.rolname = %s", role);
    buf_put_u8(ret_sql, 0);
    assert(!ret_sql->failed);
}

bool rights_read(const PGresult *rows, struct rights *ret)
{
    *ret = (struct rights){ 0 };
    if (!rows || PQntuples(rows) != 1 || PQnfields(rows) != COLUMN_RIGHTS + RIGHT_COUNT)
        return false;
    (void)text_copy(ret->role, sizeof ret->role, PQgetvalue(rows, 0, COLUMN_ROLE));
    (void)text_copy(ret->database, sizeof ret->database, PQgetvalue(rows, 0, COLUMN_DATABASE));
    ret->floods_log = PQgetvalue(rows, 0, COLUMN_FLOODS)[0] == 't';
    ret->floods_audit = PQgetvalue(rows, 0, COLUMN_AUDITED)[0] == 't';
    ret->grant_inherits = PQgetvalue(rows, 0, COLUMN_INHERITS)[0] == 't';
    for (int i = 0; i < RIGHT_COUNT; i++)
        ret->lacks[i] = PQgetvalue(rows, 0, COLUMN_RIGHTS + i)[0] == 't';
    return true;
}

static void rights_fill_in(const struct rights *rights, const char *text, struct buf *ret)
{
    while (*text) {
        bool role = strncmp(text, ROLE, strlen(ROLE)) == 0;
        if (role || strncmp(text, DATABASE, strlen(DATABASE)) == 0) {
            buf_add(ret, role ? rights->role : rights->database);
            text += strlen(role ? ROLE : DATABASE);
        } else if (strncmp(text, INHERITED, strlen(INHERITED)) == 0) {
            buf_add(ret, rights->grant_inherits ? " WITH INHERIT TRUE" : "");
            text += strlen(INHERITED);
        } else {
            buf_put(ret, text++, 1);
        }
    }
    buf_put_u8(ret, 0);
    assert(!ret->failed);
}

void rights_statement(const struct rights *rights, enum right right, struct buf *ret_sql)
{
    rights_fill_in(rights, right_rows[right].statement, ret_sql);
}

void rights_summary(const struct rights *rights, enum right right, char ret[TEXT_SIZE])
{
    const struct right_row *row = &right_rows[right];
    AUTO(buf) text = { .max = RIGHTS_SQL_MAX };

    rights_fill_in(rights, row->summary ? row->summary : row->statement, &text);
    (void)text_print(ret, TEXT_SIZE, "%s", (const char *)text.bytes);
}

/* A statement is named only if it can be copied as it stands. */
static void rights_tell_one(const struct rights *rights, enum right right, char ret[TEXT_SIZE])
{
    const struct right_row *row = &right_rows[right];
    AUTO(buf) sql = { .max = RIGHTS_SQL_MAX };

    rights_statement(rights, right, &sql);
    if (snprintf(ret, TEXT_SIZE, "role %s %s. As a superuser, in database %s: %s", rights->role, row->without,
                 rights->database, (const char *)sql.bytes) >= TEXT_SIZE)
        (void)text_print(ret, TEXT_SIZE, "role %s %s. On the primary, run \"" GIVE_ALL "\"", rights->role,
                         row->without);
}

void rights_tell(const struct rights *rights, struct lacking_rights *ret)
{
    ret->count = 0;
    for (enum right right = 0; right < RIGHT_COUNT && ret->count < ARRAY_LEN(ret->list); right++) {
        if (!rights->lacks[right] || right_rows[right].weight == WEIGHT_SILENT ||
            (right == RIGHT_QUIET && !rights->floods_log))
            continue;
        ret->list[ret->count].needed = right_rows[right].weight == WEIGHT_NEEDED;
        rights_tell_one(rights, right, ret->list[ret->count++].text);
    }
    /* No right that raftmgr gives itself: what is audited is the operator's decision. */
    if (rights->floods_audit && ret->count < ARRAY_LEN(ret->list)) {
        ret->list[ret->count].needed = false;
        (void)text_print(ret->list[ret->count++].text, TEXT_SIZE,
                         "role %s fills the audit log with its queries. As a superuser, in database %s: ALTER ROLE %s "
                         "SET pgaudit.log = none",
                         rights->role, rights->database, rights->role);
    }
}

bool rights_is_superuser(const PGconn *connection)
{
    const char *value = PQparameterStatus(connection, "is_superuser");

    return value && strcmp(value, "on") == 0;
}

/* The function also serves a server that was upgraded from a version without pg_checkpoint. */
const char *rights_checkpoint_question(void)
{
    return "SELECT FROM pg_roles AS me WHERE rolname = current_user AND NOT rolsuper"
           " AND (" BEFORE("150000") " OR " NO_MEMBER("pg_checkpoint") ") AND " RIGHTS_MAY_CALL("me.oid", "checkpoint");
}

const char *rights_checkpoint_sql(const PGresult *answer)
{
    return answer && PQntuples(answer) > 0 ? "SET statement_timeout = 0; SELECT raftmgr.checkpoint()"
                                           : "SET statement_timeout = 0; CHECKPOINT";
}
