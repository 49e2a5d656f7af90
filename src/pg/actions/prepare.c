/* prepare.c - a role, a database, some settings and a rule for other hosts. See prepare.h. */
#include <stdlib.h>

#include "base/file.h"
#include "base/path.h"
#include "pg/actions/grant.h"
#include "pg/actions/prepare.h"
#include "pg/connections/client.h"
#include "pg/files/hba.h"
#include "pg/files/hba_match.h"
#include "pg/files/settings_file.h"
#include "pg/files/settings_text.h"

#define HBA_RULE "%s %s,replication %s samenet %s\n"
#define HBA_NOTE "# Added by rmctl "
#define HBA_NOTE_END ": raftmgr connects from the other hosts of the cluster.\n"
#define HBA_RULE_MAX 256
#define GIVE_DATABASE "ALTER DATABASE " PREPARE_ROLE " OWNER TO " PREPARE_ROLE

/* Settings that other nodes need, and when they are changed. listen_addresses stays if an operator has chosen it. */
static const struct {
    const char *wrong; /* an SQL condition */
    const char *change;
} prepare_settings[] = {
    { "current_setting('listen_addresses') IN ('', 'localhost')", "ALTER SYSTEM SET listen_addresses = '*'" },
    { "current_setting('wal_level') = 'minimal'", "ALTER SYSTEM SET wal_level = replica" },
    { "current_setting('wal_log_hints') = 'off' AND current_setting('data_checksums') = 'off'",
      "ALTER SYSTEM SET wal_log_hints = on" },
};

static PGconn *prepare_connect(int port, const char *user, const char *dbname, struct err *err)
{
    char number[16];
    const char *const keys[] = { "port", "user", "dbname", "options", NULL };
    const char *const values[] = { number, user, dbname, "-c search_path= -c client_min_messages=error", NULL };

    (void)snprintf(number, sizeof number, "%d", port);
    return client_connect(keys, values, "PostgreSQL", err);
}

/* Runs a statement. ret_number, if not NULL, gets the first column of the first row. */
static int prepare_run(PGconn *connection, const char *sql, unsigned *ret_number, struct err *err)
{
    AUTO_ROWS rows = client_query(connection, sql, 0, NULL, "PostgreSQL refused a command", err);

    if (ret_number && rows && PQntuples(rows) > 0)
        (void)sscanf(PQgetvalue(rows, 0, 0), "%u", ret_number);
    return rows ? 0 : -(int)ERR_DB_QUERY;
}

static int prepare_check_setting(PGconn *connection, size_t i, bool *ret_wrong, struct err *err)
{
    unsigned count = 0;

    int failed =
        prepare_run(connection, text_of("SELECT count(*) WHERE %s", prepare_settings[i].wrong).text, &count, err);
    *ret_wrong = count > 0;
    return failed;
}

static int prepare_read_paths(PGconn *connection, struct prepare_facts *ret, struct err *err)
{
    char *const paths[] = { ret->config_file, ret->hba_file, ret->data_directory };
    AUTO_ROWS rows = client_query(
        connection,
        "SELECT current_setting('config_file'), current_setting('hba_file'), current_setting('data_directory')", 0,
        NULL, "PostgreSQL refused a command", err);

    for (int i = 0; rows && i < (int)ARRAY_LEN(paths); i++)
        (void)text_copy(paths[i], PATH_SIZE, PQgetvalue(rows, 0, i));
    return rows ? 0 : -(int)ERR_DB_QUERY;
}

/* Only a server without checksums is measured, because that looks at each file. */
static int prepare_read_checksums(PGconn *connection, struct prepare_facts *ret, struct err *err)
{
    unsigned count = 0;

    int failed = prepare_run(connection, "SELECT count(*) WHERE current_setting('data_checksums') = 'on'", &count, err);
    ret->has_checksums = count > 0;
    if (failed || ret->has_checksums)
        return failed;
    failed = prepare_run(connection, "SELECT (sum(pg_database_size(oid)) / 1048576)::int FROM pg_database",
                         &ret->data_mb, err);
    return failed ? failed
                  : prepare_run(connection,
                                "SELECT (SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'walsender' AND "
                                "datid IS NULL) + count(*) FROM pg_replication_slots WHERE slot_type = 'physical'",
                                &ret->standbys, err);
}

int prepare_read(int port, const char *user, struct prepare_facts *ret, struct err *err)
{
    unsigned roles = 0;
    unsigned standby = 0;
    unsigned tls = 0;
    AUTO_CONNECTION connection = prepare_connect(port, user, "postgres", err);

    *ret = (struct prepare_facts){ 0 };
    if (!connection)
        return -(int)ERR_DB_CONN;
    int failed =
        prepare_run(connection, "SELECT count(*) FROM pg_roles WHERE rolname = '" PREPARE_ROLE "'", &roles, err);
    if (!failed)
        failed = prepare_run(connection,
                             "SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'client backend' AND pid <> "
                             "pg_backend_pid()",
                             &ret->clients, err);
    if (!failed)
        failed = prepare_run(connection,
                             "SELECT count(*) FROM pg_database WHERE NOT datistemplate AND datname NOT IN ('postgres', "
                             "'" PREPARE_ROLE "')",
                             &ret->databases, err);
    for (size_t i = 0; i < ARRAY_LEN(prepare_settings) && !failed; i++) {
        bool wrong = false;
        failed = prepare_check_setting(connection, i, &wrong, err);
        ret->needs_restart = ret->needs_restart || wrong;
    }
    if (!failed)
        failed = prepare_run(connection, "SELECT count(*) WHERE pg_is_in_recovery()", &standby, err);
    if (!failed)
        failed = prepare_run(connection, "SELECT count(*) WHERE current_setting('ssl')::bool", &tls, err);
    ret->has_tls = tls > 0;
    if (!failed)
        failed = prepare_read_checksums(connection, ret, err);
    ret->is_standby = standby > 0;
    ret->has_role = roles > 0;
    return failed ? failed : prepare_read_paths(connection, ret, err);
}

static int prepare_change(PGconn *connection, const char *sql, prepare_told_fn *told, struct err *err)
{
    int failed = prepare_run(connection, sql, NULL, err);

    if (!failed)
        told(sql);
    return failed;
}

/* The role and its rights come in one transaction: after an interruption, a role that exists is left as it is. Rights
 * on functions belong to a database, so this one is made before. owns: it is to be the role's. */
static int prepare_role(int port, const char *user, const char *password, bool owns, prepare_told_fn *told,
                        struct err *err)
{
    struct rights given = { 0 };
    char sql[512];
    AUTO_CONNECTION connection = prepare_connect(port, user, PREPARE_ROLE, err);

    if (!connection)
        return -(int)ERR_DB_CONN;
    char *hash = PQencryptPasswordConn(connection, password, PREPARE_ROLE, "scram-sha-256");
    if (!hash)
        return client_set_error(err, ERR_DB_QUERY, "could not hash a password", PQerrorMessage(connection));
    /* The hash is printable text without quotes (RFC 5803). */
    (void)snprintf(sql, sizeof sql, "CREATE ROLE " PREPARE_ROLE " LOGIN PASSWORD '%s'%s", hash,
                   owns ? "; " GIVE_DATABASE : "");
    PQfreemem(hash);
    int failed = grant_in_session(connection, PREPARE_ROLE, sql, &given, err);
    if (failed)
        return failed;
    told("CREATE ROLE " PREPARE_ROLE " LOGIN, with a password");
    if (owns)
        told(GIVE_DATABASE);
    grant_tell(&given, told);
    return 0;
}

int prepare_account(int port, const char *user, const char *password, prepare_told_fn *told, struct err *err)
{
    unsigned roles = 0;
    unsigned count = 0;
    AUTO_CONNECTION connection = prepare_connect(port, user, "postgres", err);

    if (!connection)
        return -(int)ERR_DB_CONN;
    int failed =
        prepare_run(connection, "SELECT count(*) FROM pg_roles WHERE rolname = '" PREPARE_ROLE "'", &roles, err);
    if (!failed)
        failed =
            prepare_run(connection, "SELECT count(*) FROM pg_database WHERE datname = '" PREPARE_ROLE "'", &count, err);
    if (!failed && !count)
        failed = prepare_change(connection,
                                roles ? "CREATE DATABASE " PREPARE_ROLE " OWNER " PREPARE_ROLE
                                      : "CREATE DATABASE " PREPARE_ROLE,
                                told, err);
    if (!failed && !roles)
        failed = prepare_role(port, user, password, !count, told, err);
    return failed;
}

int prepare_server(int port, const char *user, const char *password, prepare_told_fn *told, struct err *err)
{
    int failed = prepare_account(port, user, password, told, err);
    AUTO_CONNECTION connection = failed ? NULL : prepare_connect(port, user, "postgres", err);

    if (!connection)
        return failed ? failed : -(int)ERR_DB_CONN;
    for (size_t i = 0; i < ARRAY_LEN(prepare_settings) && !failed; i++) {
        bool wrong = false;
        failed = prepare_check_setting(connection, i, &wrong, err);
        if (wrong)
            failed = prepare_change(connection, prepare_settings[i].change, told, err);
    }
    return failed;
}

/*
 * pg_settings shows a session's own value, or its role's, in place of the command line's. So each `-c` is read from
 * postmaster.opts, which has each word in double quotes. The options of an earlier raftmgrd are not the operator's.
 * ALTER SYSTEM wants each item of these lists as a value of its own, and cannot write an empty list.
 * A value that the files have too, as under Patroni, is left there: ALTER SYSTEM would override later edits.
 */
static const char prepare_options_sql[] =
    "WITH words AS (SELECT n, word, lag(word) OVER (ORDER BY n) AS before FROM unnest(string_to_array(substring("
    "  pg_read_file('postmaster.opts'), ' \"(.*)\"'), '\" \"')) WITH ORDINALITY AS w (word, n)),"
    " given AS (SELECT n, lower(replace(pair[1], '-', '_')) AS name, pair[2] AS value FROM words, regexp_match("
    "  CASE before WHEN '-c' THEN '-c' ELSE '' END || word, '^-[-c]([^=]+)=(.*)') AS pair WHERE pair IS NOT NULL"
    "  AND pair[1] !~* '^(data.directory|(config|hba|hosts|ident).file)$'),"
    " shown AS (SELECT 1000000, lower(name), setting FROM pg_settings WHERE source = 'command line'"
    "  OR name = 'port' AND source = 'environment variable' OR name IN ('hba_file', 'hosts_file', 'ident_file')"
    "  AND setting <> current_setting('data_directory') || '/pg_hosts.conf'"
    "  AND setting <> regexp_replace(current_setting('config_file'), '[^/]*$', 'pg_' || replace(name, '_file', "
    "'.conf'))"
    "  AND name NOT IN (SELECT f.name FROM pg_file_settings f))"
    " SELECT name, 'ALTER SYSTEM SET ' || CASE WHEN name ~ '[.]' THEN quote_ident(name) ELSE name "
    "END || ' = ' || CASE"
    "  WHEN name !~ '(_libraries|_directories|_tablespaces|^search_path)$' THEN quote_literal(value)"
    "  ELSE (SELECT string_agg(quote_literal(CASE WHEN item[1] IS NOT NULL THEN replace(item[1], '\"\"', '\"')"
    "   WHEN name ~ '(_tablespaces|_path)$' THEN lower(trim(item[2])) ELSE trim(item[2]) END), ', ')"
    "   FROM regexp_matches(value, '\"((?:[^\"]|\"\")*)\"|([^,\" ][^,]*)', 'g') AS item) END"
    " FROM (SELECT DISTINCT ON (name) * FROM (TABLE given UNION ALL TABLE shown) AS u ORDER BY name, n DESC) AS o"
    " WHERE current_setting('config_file') ~ '/postgresql[.]conf$' AND value IS DISTINCT FROM"
    "  (SELECT f.setting FROM pg_file_settings f WHERE lower(f.name) = o.name ORDER BY f.seqno DESC LIMIT 1)"
    " ORDER BY name";

int prepare_keep_options(int port, const char *user, prepare_told_fn *told, prepare_told_fn *lost, struct err *err)
{
    AUTO_CONNECTION connection = prepare_connect(port, user, "postgres", err);

    if (!connection)
        return -(int)ERR_DB_CONN;
    AUTO_ROWS rows = client_query(connection, prepare_options_sql, 0, NULL, "PostgreSQL refused a command", err);
    int failed = rows ? 0 : -(int)ERR_DB_QUERY;
    for (int i = 0; !failed && i < PQntuples(rows); i++)
        if (PQgetisnull(rows, i, 1))
            lost(PQgetvalue(rows, i, 0));
        else
            failed = prepare_change(connection, PQgetvalue(rows, i, 1), told, err);
    return failed;
}

int prepare_rights(int port, const char *user, prepare_told_fn *told, struct err *err)
{
    struct rights given = { 0 };
    AUTO_CONNECTION connection = prepare_connect(port, user, PREPARE_ROLE, err);

    int failed = connection ? grant_in_session(connection, PREPARE_ROLE, NULL, &given, err) : -(int)ERR_DB_CONN;
    if (!failed)
        grant_tell(&given, told);
    return failed;
}

bool prepare_is_plain(const char *name)
{
    return name[0] && !name[strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-")];
}

/* A rule in a comment does not count. */
static bool prepare_has_rule(const char *text, const char *rule)
{
    for (const char *at = text; (at = strstr(at, rule)) != NULL; at++)
        if (at == text || at[-1] == '\n')
            return true;
    return false;
}

/* Adds the rules, unless the file has them or their equivalent. */
static int prepare_add_rules(const char *path, const char *command, const char *rules, const char *equivalent,
                             struct err *err)
{
    AUTO(buf) old;
    AUTO(buf) text = { .max = SETTINGS_BYTES_MAX + HBA_RULE_MAX + strlen(rules) };

    int failed = file_read_text(path, SETTINGS_BYTES_MAX, &old, err);
    if (failed)
        return failed;
    if (prepare_has_rule((const char *)old.bytes, rules) || prepare_has_rule((const char *)old.bytes, equivalent))
        return 0;
    buf_print(&text, HBA_NOTE "%s" HBA_NOTE_END, command);
    buf_add(&text, rules);
    buf_put(&text, old.bytes, strlen((const char *)old.bytes));
    failed = settings_file_replace(path, &text, err);
    return failed ? failed : 1;
}

int prepare_hba(const char *path, const struct prepare_rule *rule, struct err *err)
{
    AUTO(buf) rules = { .max = SETTINGS_BYTES_MAX };

    (void)hba_read(path, &rules, NULL); /* prepare_add_rules() reports a file that cannot be read */
    buf_put_u8(&rules, 0);
    const char *text = rules.failed ? "" : (const char *)rules.bytes;
    const char *kind = hba_demands_tls(text, true, rule->has_tls) ? "hostssl" : "host";
    return prepare_add_rules(path, "init", text_of(HBA_RULE, kind, rule->dbname, rule->role, rule->method).text,
                             text_of(HBA_RULE, kind, rule->dbname, rule->role, "scram-sha-256").text, err);
}

bool prepare_hba_follow_tls(const char *path, const char *rules)
{
    static const char plain[] = HBA_NOTE "init" HBA_NOTE_END "host ";
    AUTO(buf) old = { 0 };
    AUTO(buf) text = { .max = SETTINGS_BYTES_MAX + HBA_RULE_MAX };

    if (!hba_demands_tls(rules, true, true) || file_read_text(path, SETTINGS_BYTES_MAX, &old, NULL) < 0)
        return false;
    const char *before = (const char *)old.bytes;
    const char *rule = strstr(before, plain);
    if (!rule)
        return false;
    const char *rest = rule + strlen(plain) - 1;
    buf_put(&text, before, (size_t)(rest - before));
    buf_print(&text, "ssl%s", rest);
    return settings_file_swap(path, before, &text, NULL) == 0;
}

int prepare_hba_rules(const char *path, const char *command, const char *rules, struct err *err)
{
    return prepare_add_rules(path, command, rules, rules, err);
}
