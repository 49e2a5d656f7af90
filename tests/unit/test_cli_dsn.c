/*
 * test_cli_dsn.c - rmctl dsn. Clients and scripts use the string as it is, so each format must be exact, and libpq must
 * accept its own.
 */
#include "cli/show/dsn.h"

#include "decoded.h"
#include "pg/connections/conninfo.h"
#include "unit.h"

#define MEMBER(id, kind, conninfo, more)                                                                               \
    "{\"node_id\":" id ",\"kind\":\"" kind "\",\"registered\":true,\"conninfo\":\"" conninfo "\"" more "}"
#define TWO                                                                                                            \
    "[" MEMBER("1", "data", "host=db1 user=repmgr dbname=repmgr", "") "," MEMBER(                                      \
        "2", "data", "host=db2 port=5432 user=repmgr", "") "," MEMBER("3", "witness", "host=db1", "") "]"
#define OTHER_PORTS                                                                                                    \
    "[" MEMBER("1", "data", "host=db1 port=5433",                                                                      \
               "") "," MEMBER("2", "data", "hostaddr=fd00::2",                                                         \
                              "") ","                                                                                  \
                                  "{\"node_id\":3,\"kind\":\"data\",\"registered\":false,\"conninfo\":\"host=db3\"}]"
#define DELAYED                                                                                                        \
    "[" MEMBER("1", "data", "host=db1", "") "," MEMBER("2", "data", "host=db2", ",\"apply_delay_ms\":3600000") "]"
#define DRAINED                                                                                                        \
    "[" MEMBER("1", "data", "host=db1", ",\"role\":\"primary\",\"noloadbalance\":true") "," MEMBER(                    \
        "2", "data", "host=db2", ",\"noloadbalance\":true") "]"
#define LIMITS " connect_timeout=2 keepalives_idle=1 keepalives_interval=1 tcp_user_timeout=1000"
#define URI "postgresql://db1:5432,db2:5432/?target_session_attrs=read-write"

static const struct row {
    const char *members;
    struct options options;
    const char *text; /* NULL: refused */
} rows[] = {
    { TWO, { 0 }, "host=db1,db2 port=5432 target_session_attrs=read-write" LIMITS },
    { TWO,
      { .username = "app", .dbname = "it's" },
      "host=db1,db2 port=5432 user=app dbname='it\\'s' target_session_attrs=read-write" LIMITS },
    { OTHER_PORTS, { 0 }, "host=db1,fd00::2 port=5433,5432 target_session_attrs=read-write" LIMITS },
    { DELAYED, { 0 }, "host=db1,db2 port=5432 target_session_attrs=read-write" LIMITS },
    { DELAYED, { .read_only = true }, "host=db1 port=5432 target_session_attrs=prefer-standby" LIMITS },
    { DRAINED, { 0 }, "host=db1,db2 port=5432 target_session_attrs=read-write" LIMITS },
    { DRAINED, { .read_only = true }, "host=db1 port=5432 target_session_attrs=prefer-standby" LIMITS },
    { TWO,
      { .host = "10.0.0.100" },
      "host=10.0.0.100 port=5432 target_session_attrs=read-write connect_timeout=2 keepalives_idle=1 "
      "keepalives_interval=1 tcp_user_timeout=30000" },
    { OTHER_PORTS,
      { .host = "db", .port = "5000", .silence_s = 1 },
      "host=db port=5000 target_session_attrs=read-write" LIMITS },
    { TWO, { .host = "fd00::9", .uri = true }, "postgresql://[fd00::9]:5432/?target_session_attrs=read-write" },
    { OTHER_PORTS, { .host = "db" }, NULL },
    { TWO, { .host = "10.0.0.100/24" }, NULL },
    { TWO, { .host = "db", .port = "70000" }, NULL },
    { TWO, { .port = "5000" }, NULL },
    { TWO, { .uri = true }, URI },
    { TWO, { .driver = "asyncpg" }, URI },
    { TWO, { .driver = "pgx" }, URI "&connect_timeout=2" },
    { OTHER_PORTS,
      { .driver = "pgx" },
      "host=db1,fd00::2 port=5433,5432 target_session_attrs=read-write connect_timeout=2" },
    { TWO,
      { .driver = "libpq", .uri = true, .silence_s = 30 },
      URI "&connect_timeout=2&keepalives_idle=15&keepalives_interval=1&tcp_user_timeout=30000" },
    { TWO, { .driver = "node-postgres" }, "host=db1,db2 port=5432 target_session_attrs=read-write" LIMITS },
    { OTHER_PORTS,
      { .driver = "Npgsql", .username = "app", .dbname = "a;\"b" },
      "Host=db1:5433,[fd00::2]:5432;Username=app;Database=\"a;\"\"b\";Target Session Attributes=read-write;"
      "Host Recheck Seconds=1;Timeout=2;Tcp Keepalive=true;Tcp Keepalive Interval=1;Tcp Keepalive Time=1" },
    { OTHER_PORTS,
      { .uri = true, .read_only = true, .username = "a@b", .dbname = "x/y" },
      "postgresql://a%40b@db1:5433,[fd00::2]:5432/x%2Fy?target_session_attrs=prefer-standby" },
    { TWO,
      { .jdbc = true, .username = "app", .dbname = "app" },
      "jdbc:postgresql://db1:5432,db2:5432/app?user=app&targetServerType=primary&connectTimeout=2"
      "&hostRecheckSeconds=1&tcpKeepAlive=true&sslResponseTimeout=2000" },
    { TWO,
      { .jdbc = true, .read_only = true },
      "jdbc:postgresql://db1:5432,db2:5432/?targetServerType=preferSecondary&loadBalanceHosts=true&connectTimeout=2"
      "&hostRecheckSeconds=1&tcpKeepAlive=true&sslResponseTimeout=2000" },
    { "[" MEMBER("1", "witness", "", "") "]", { 0 }, NULL },
};

static json_t *status_with(const char *members, int failure_timeout_ms)
{
    return json_pack("{s:o,s:{s:i}}", "members", json_loads(members, 0, NULL), "cluster", "failure_timeout_ms",
                     failure_timeout_ms);
}

static void timeouts_follow_the_cluster(void)
{
    static const struct {
        int failure_timeout_ms;
        const char *text;
        struct options options;
    } cases[] = {
        { 200, LIMITS, { 0 } },
        { 7500, " connect_timeout=2 keepalives_idle=4 keepalives_interval=1 tcp_user_timeout=7100", { 0 } },
        { 7500, " connect_timeout=8 keepalives_idle=1 keepalives_interval=1 tcp_user_timeout=30000", { .host = "db" } },
        { 7500, " connect_timeout=8 ", { .silence_s = 30 } },
        { 7500, ";Timeout=8;", { .driver = "npgsql" } },
        /* an older daemon */
        { 0, " connect_timeout=2 keepalives_idle=3 keepalives_interval=1 tcp_user_timeout=5000", { 0 } },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        json_t *status = status_with(TWO, cases[i].failure_timeout_ms);
        AUTO(buf) text;

        buf_init(&text, 4096);
        CU_ASSERT_EQUAL(dsn_make(decoded(status), &cases[i].options, &text, NULL), 0);
        CU_ASSERT(strstr((const char *)text.bytes, cases[i].text) != NULL);
        json_decref(status);
    }
}

static void each_format(void)
{
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct row *row = &rows[i];
        json_t *status = status_with(row->members, 1000);
        struct conninfo_facts facts;
        struct err err = { .text = "" };
        AUTO(buf) text;

        buf_init(&text, 4096);
        int refusal = row->options.host || row->options.port ? -ERR_USAGE : -ERR_CONFIG;
        CU_ASSERT_EQUAL(dsn_make(decoded(status), &row->options, &text, &err), row->text ? 0 : refusal);
        if (row->text) {
            CU_ASSERT_STRING_EQUAL((const char *)text.bytes, row->text);
            if (!row->options.jdbc && row->text[0] != 'H')
                CU_ASSERT_EQUAL(conninfo_read(row->text, &facts, &err), 0);
        }
        json_decref(status);
    }
}

static const struct unit_test tests[] = {
    { "each format is exact", each_format },
    { "timeouts follow the cluster", timeouts_follow_the_cluster },
};

const struct unit_suite suite_cli_dsn = UNIT_SUITE("cli_dsn", tests);
