/*
 * dsn.c - rmctl dsn. See dsn.h.
 *
 * The parameters make a client find the primary, and give up a lost host within seconds. Without them, TCP waits for
 * minutes. Each format has only parameters that its drivers know: many drivers send other parameters to the server,
 * which then refuses the connection.
 */
#include "cli/show/dsn.h"

#include "base/text.h"
#include "cli/control.h"
#include "cli/say.h"
#include "core/problems/problem_table.h"
#include "core/types.h"
#include "pg/connections/conninfo.h"

#define DSN_BYTES_MAX 8192
#define PORT_DEFAULT "5432"
#define SILENCE_MIN_MS 1000     /* TCP repeats the first packet of a connection after a second */
#define SILENCE_UNKNOWN_MS 5000 /* the status does not name failure_timeout */
/* An address is absent for up to stall_timeout without a failover. After one, its new host resets the session. */
#define SILENCE_ONE_HOST_MS 30000
#define RETRANSMIT_MS 400 /* Linux counts tcp_user_timeout from the first retransmission, which comes this late */
#define CONNECT_MIN_S 2   /* libpq takes no less */

#define KEEPALIVE_PAIRS 3 /* the last words of libpq's string */

struct dsn {
    const struct options *options;
    int64_t silence_ms; /* after so long without a packet, a host counts as lost */
    int64_t connect_s;  /* for a login at each host */
    bool limits_pool;   /* the driver applies connect_s to the wait for a pooled connection too */
    size_t count;
    struct conninfo_facts servers[MEMBERS_MAX];
};

static bool dsn_is_stale(const struct status *status, const struct status_member *member)
{
    EACH (problem, status->named_problems)
        if (problem->node_id == member->node_id &&
            text_is_same(problem->name, problem_row(PROBLEM_STANDBY_STALE)->name))
            return true;
    return false;
}

/*
 * For reads, a delayed or stale standby is left out because it shows old data, and a drained one because the operator
 * wants that. The primary stays despite noloadbalance, since it serves the reads when no standby answers.
 */
static bool dsn_wants(const struct status *status, const struct status_member *member, const struct options *options)
{
    bool offers_reads =
        member->apply_delay_ms == 0 && !dsn_is_stale(status, member) && (!member->noloadbalance || member->is_primary);

    return member->registered && member->is_data && (offers_reads || !options->read_only);
}

static int dsn_find_servers(const struct status *status, const struct options *options, struct dsn *ret,
                            struct err *err)
{

    for (size_t i = 0; i < status->members.count && ret->count < MEMBERS_MAX; i++) {
        const struct status_member *member = &status->members.at[i];
        struct conninfo_facts *server = &ret->servers[ret->count];
        if (!dsn_wants(status, member, options))
            continue;
        int failed = conninfo_read(member->conninfo, server, err);
        if (failed)
            return failed;
        if (!server->host[0])
            (void)text_copy(server->host, sizeof server->host, server->hostaddr);
        if (!server->port[0])
            (void)text_copy(server->port, sizeof server->port, PORT_DEFAULT);
        ret->count++;
    }
    return ret->count ? 0 : err_set(err, ERR_CONFIG, "no PostgreSQL node is registered");
}

/* libpq takes a single port for all hosts. */
static bool dsn_has_one_port(const struct dsn *dsn)
{
    for (size_t i = 1; i < dsn->count; i++)
        if (strcmp(dsn->servers[i].port, dsn->servers[0].port) != 0)
            return false;
    return true;
}

/* Replaces the nodes by the address of --host, which leads to one of them. */
static int dsn_take_host(struct dsn *dsn, struct err *err)
{
    const struct options *options = dsn->options;
    struct conninfo_facts *server = &dsn->servers[0];
    long port = options->port ? strtol(options->port, NULL, 10) : 0;

    if (!options->host)
        return options->port ? err_set(err, ERR_USAGE, "--port needs --host") : 0;
    if (!options->host[0] || strpbrk(options->host, ",/ \t\n") ||
        !text_copy(server->host, sizeof server->host, options->host))
        return err_set(err, ERR_USAGE, "--host needs one host name or IP address without a prefix length, not '%s'",
                       options->host);
    if (!options->port && !dsn_has_one_port(dsn))
        return err_set(err, ERR_USAGE, "the nodes use different ports, so specify one with --port");
    if (options->port && (options->port[strspn(options->port, "0123456789")] || port < 1 || port > UINT16_MAX ||
                          !text_copy(server->port, sizeof server->port, options->port)))
        return err_set(err, ERR_USAGE, "--port needs a number from 1 to 65535, not '%s'", options->port);
    dsn->count = 1;
    return 0;
}

/*
 * Makes a session give a host up when the cluster does. A new connection gives up much sooner if it has another host to
 * try, because it waits for the lost one each time, for as long as that stays down. With --give-up-after the user
 * has asked for patience, which slow logins need too.
 */
static void dsn_find_timeouts(const struct status *status, struct dsn *dsn)
{
    const int64_t failure_ms = status->cluster.failure_timeout_ms;

    dsn->silence_ms = failure_ms ? failure_ms - RETRANSMIT_MS : SILENCE_UNKNOWN_MS;
    if (dsn->silence_ms < SILENCE_MIN_MS)
        dsn->silence_ms = SILENCE_MIN_MS;
    if (dsn->options->host && dsn->silence_ms < SILENCE_ONE_HOST_MS)
        dsn->silence_ms = SILENCE_ONE_HOST_MS;
    if (dsn->options->silence_s)
        dsn->silence_ms = dsn->options->silence_s * INT64_C(1000);
    dsn->connect_s = (failure_ms + 999) / 1000;
    if (dsn->connect_s < CONNECT_MIN_S || (dsn->count > 1 && !dsn->options->silence_s && !dsn->limits_pool))
        dsn->connect_s = CONNECT_MIN_S;
}

/* Probes begin after this time, and follow each second. */
static int64_t dsn_idle_s(const struct dsn *dsn)
{
    return (dsn->silence_ms + 1999) / 2000;
}

/* The new host of a virtual IP resets a session at its next probe, so these begin early. tcp_user_timeout keeps the
 * session open however many of them are lost. */
static int64_t dsn_libpq_idle_s(const struct dsn *dsn)
{
    return dsn->options->host ? 1 : dsn_idle_s(dsn);
}

static const char *dsn_target(const struct dsn *dsn)
{
    return dsn->options->read_only ? "prefer-standby" : "read-write";
}

/* -- libpq -------------------------------------------------------------------------------------------------------- */

static int dsn_put_conninfo(const struct dsn *dsn, bool keepalives, struct buf *ret, struct err *err)
{
    char hosts[MEMBERS_MAX * ADDRESS_SIZE] = "";
    char ports[MEMBERS_MAX * sizeof dsn->servers[0].port] = "";

    for (size_t i = 0; i < dsn->count; i++) {
        size_t used = strlen(hosts);
        (void)snprintf(hosts + used, sizeof hosts - used, "%s%s", i ? "," : "", dsn->servers[i].host);
        used = strlen(ports);
        if (i == 0 || !dsn_has_one_port(dsn))
            (void)snprintf(ports + used, sizeof ports - used, "%s%s", i ? "," : "", dsn->servers[i].port);
    }
    const struct label connect = label_of("%" PRId64, dsn->connect_s);
    const struct label idle = label_of("%" PRId64, dsn_libpq_idle_s(dsn));
    const struct label silence = label_of("%" PRId64, dsn->silence_ms);
    const struct conninfo_pair pairs[] = {
        { "host", hosts },
        { "port", ports },
        { "user", dsn->options->username },
        { "dbname", dsn->options->dbname },
        { "target_session_attrs", dsn_target(dsn) },
        { "connect_timeout", connect.text },
        { "keepalives_idle", idle.text },
        { "keepalives_interval", "1" },
        { "tcp_user_timeout", silence.text },
    };
    return conninfo_change("", pairs, ARRAY_LEN(pairs) - (keepalives ? 0 : KEEPALIVE_PAIRS), ret, err);
}

/* -- URIs --------------------------------------------------------------------------------------------------------- */

static void dsn_put_encoded(struct buf *ret, const char *text)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._~";
    char code[4];

    for (; *text; text++) {
        (void)snprintf(code, sizeof code, strchr(plain, *text) ? "%c" : "%%%02X", (unsigned char)*text);
        buf_add(ret, code);
    }
}

static void dsn_put_number(struct buf *ret, const char *before, int64_t number)
{
    const struct label text = label_of("%" PRId64, number);
    buf_add(ret, before);
    buf_add(ret, text.text);
}

/* "db1:5432,[fd00::2]:5432" */
static void dsn_put_servers(const struct dsn *dsn, struct buf *ret)
{
    for (size_t i = 0; i < dsn->count; i++) {
        const struct conninfo_facts *server = &dsn->servers[i];
        bool ipv6 = strchr(server->host, ':') != NULL;
        buf_add(ret, i ? "," : "");
        buf_add(ret, ipv6 ? "[" : "");
        buf_add(ret, server->host);
        buf_add(ret, ipv6 ? "]:" : ":");
        buf_add(ret, server->port);
    }
}

static void dsn_put_database(const struct dsn *dsn, struct buf *ret)
{
    buf_add(ret, "/");
    dsn_put_encoded(ret, dsn->options->dbname ? dsn->options->dbname : "");
    buf_add(ret, "?");
}

/* Every driver that knows several hosts takes this. */
static void dsn_put_uri(const struct dsn *dsn, struct buf *ret)
{
    buf_add(ret, "postgresql://");
    if (dsn->options->username) {
        dsn_put_encoded(ret, dsn->options->username);
        buf_add(ret, "@");
    }
    dsn_put_servers(dsn, ret);
    dsn_put_database(dsn, ret);
    buf_add(ret, "target_session_attrs=");
    buf_add(ret, dsn_target(dsn));
}

/* Go's parser of URLs takes one address in brackets, and no list. */
static bool dsn_has_ipv6_list(const struct dsn *dsn)
{
    for (size_t i = 0; dsn->count > 1 && i < dsn->count; i++)
        if (strchr(dsn->servers[i].host, ':'))
            return true;
    return false;
}

static void dsn_put_pgx(const struct dsn *dsn, struct buf *ret)
{
    dsn_put_uri(dsn, ret);
    dsn_put_number(ret, "&connect_timeout=", dsn->connect_s);
}

static void dsn_put_libpq_uri(const struct dsn *dsn, struct buf *ret)
{
    dsn_put_pgx(dsn, ret);
    dsn_put_number(ret, "&keepalives_idle=", dsn_libpq_idle_s(dsn));
    dsn_put_number(ret, "&keepalives_interval=1&tcp_user_timeout=", dsn->silence_ms);
}

/* The driver remembers for hostRecheckSeconds which host was a standby. After a failover that is wrong. */
static void dsn_put_jdbc(const struct dsn *dsn, struct buf *ret)
{
    buf_add(ret, "jdbc:postgresql://");
    dsn_put_servers(dsn, ret);
    dsn_put_database(dsn, ret);
    if (dsn->options->username) {
        buf_add(ret, "user=");
        dsn_put_encoded(ret, dsn->options->username);
        buf_add(ret, "&");
    }
    buf_add(ret, dsn->options->read_only ? "targetServerType=preferSecondary&loadBalanceHosts=true"
                                         : "targetServerType=primary");
    dsn_put_number(ret, "&connectTimeout=", dsn->connect_s);
    buf_add(ret, "&hostRecheckSeconds=1");
    dsn_put_number(ret, "&tcpKeepAlive=true&sslResponseTimeout=", dsn->connect_s * 1000);
}

/* -- Npgsql ------------------------------------------------------------------------------------------------------- */

static void dsn_put_quoted(struct buf *ret, const char *before, const char *text)
{
    if (!text)
        return;
    const char *quote = strpbrk(text, ";='\" ") ? "\"" : "";
    buf_add(ret, before);
    buf_add(ret, quote);
    for (; *text; text++) {
        buf_put(ret, text, 1);
        buf_add(ret, *text == '"' ? "\"" : "");
    }
    buf_add(ret, quote);
}

/* It refuses Target Session Attributes with a single host. */
static void dsn_put_npgsql(const struct dsn *dsn, struct buf *ret)
{
    buf_add(ret, "Host=");
    dsn_put_servers(dsn, ret);
    dsn_put_quoted(ret, ";Username=", dsn->options->username);
    dsn_put_quoted(ret, ";Database=", dsn->options->dbname);
    if (dsn->count > 1) {
        buf_add(ret, ";Target Session Attributes=");
        buf_add(ret, dsn_target(dsn));
        buf_add(ret, ";Host Recheck Seconds=1");
    }
    dsn_put_number(ret, ";Timeout=", dsn->connect_s);
    dsn_put_number(ret, ";Tcp Keepalive=true;Tcp Keepalive Interval=1;Tcp Keepalive Time=", dsn_idle_s(dsn));
}

/* -- the command -------------------------------------------------------------------------------------------------- */

static const struct dsn_driver {
    const char *name;
    void (*put)(const struct dsn *dsn, struct buf *ret); /* NULL: libpq's words */
    const char *lacks;                                   /* what the string cannot say */
} dsn_drivers[] = {
    { "libpq", NULL,
      "a client on Windows or macOS ignores tcp_user_timeout, and waits longer for a lost host: limit each statement "
      "there. Ruby's pg 1.4 and psycopg 3.1 do not pass a silent host over, and need \"rmctl proxy\"" },
    { "jdbc", dsn_put_jdbc,
      "add &socketTimeout=SECONDS, longer than your longest statement. Otherwise a session can wait two hours for a "
      "lost host, also behind a virtual IP, and despite setQueryTimeout()" },
    { "pgx", dsn_put_pgx,
      "give each query a context with a deadline. Before pgx 4.18, a lost host at the head of the list is not passed "
      "over" },
    { "asyncpg", dsn_put_uri,
      "it needs asyncpg 0.29. Pass command_timeout to connect(). The driver does not pass a silent host over: try "
      "each one by connect(DSN, host=HOST, port=PORT, timeout=2), or use \"rmctl proxy\"" },
    { "npgsql", dsn_put_npgsql,
      "add ;Command Timeout=SECONDS, if your statements are much shorter than 30 s. Timeout also limits the wait for a "
      "free connection of the pool, which is 15 s by default: raise it, or Maximum Pool Size, if the pool runs full" },
    { "node-postgres", NULL,
      "pass it to connect() of pg-native, or to pg.native as nativeConnectionString, which pg 8.8 does not know. "
      "Without pg-native the driver knows one host alone: use \"rmctl proxy\", or a load balancer, for which you print "
      "the "
      "string with --host and --uri. It then ignores the string's timeouts, and can wait forever for a lost host, so "
      "set keepAlive: true, keepAliveInitialDelayMillis: 1000, connectionTimeoutMillis: 10000. Also set query_timeout, "
      "in milliseconds and longer than your longest statement" },
};

static int dsn_find_driver(const struct options *options, struct dsn_driver *ret, struct err *err)
{
    const char *name = options->driver ? options->driver : options->jdbc ? "jdbc" : "libpq";

    if (options->jdbc && (options->uri || options->driver))
        return err_set(err, ERR_USAGE, "only one of --jdbc and %s can be used", options->uri ? "--uri" : "--driver");
    for (size_t i = 0; i < ARRAY_LEN(dsn_drivers); i++) {
        *ret = dsn_drivers[i];
        if (!text_is_same(ret->name, name))
            continue;
        if (options->uri && !ret->put)
            ret->put = options->driver ? dsn_put_libpq_uri : dsn_put_uri;
        return 0;
    }
    return err_set(err, ERR_USAGE, "--driver is libpq, jdbc, pgx, asyncpg, npgsql or node-postgres, not '%s'", name);
}

int dsn_make(const struct status *status, const struct options *options, struct buf *ret, struct err *err)
{
    struct dsn dsn = { .options = options };
    struct dsn_driver driver = { 0 };

    int failed = dsn_find_driver(options, &driver, err);
    if (!failed)
        failed = dsn_find_servers(status, options, &dsn, err);
    if (!failed)
        failed = dsn_take_host(&dsn, err);
    if (failed)
        return failed;
    dsn.limits_pool = driver.put == dsn_put_npgsql;
    dsn_find_timeouts(status, &dsn);
    if (driver.put && !(driver.put == dsn_put_pgx && dsn_has_ipv6_list(&dsn)))
        driver.put(&dsn, ret);
    else
        failed = dsn_put_conninfo(&dsn, !driver.put, ret, err);
    buf_put_u8(ret, 0);
    return failed || !ret->failed ? failed : err_set(err, ERR_TOO_BIG, "connection string is too long");
}

int run_dsn(struct cli *cli, struct err *err)
{
    AUTO(buf) text = { .max = DSN_BYTES_MAX };
    AUTO(status) status = { 0 };
    struct dsn_driver driver = { 0 };

    int failed = dsn_find_driver(&cli->options, &driver, err);
    if (!failed)
        failed = status_command(cli, &status, err);
    if (!failed)
        failed = dsn_make(&status, &cli->options, &text, err);
    if (!failed)
        puts((const char *)text.bytes);
    EACH (member, status.members)
        if (!failed && cli->options.read_only && !cli->options.host && dsn_is_stale(&status, member))
            say(SAY_NOTICE,
                "%s is left out, because it is far behind the primary. Run this again when it has caught up",
                member->node_name);
    if (!failed && status.source.given && !cli->options.read_only)
        say(SAY_NOTICE, "this is a standby cluster, so this string connects only after its promotion. For readers, add "
                        "--read-only");
    if (!failed && (cli->options.driver || cli->options.jdbc))
        say(SAY_NOTICE, "%s", driver.lacks);
    else if (!failed && cli->options.uri)
        say(SAY_NOTICE, "this URI has no timeouts, so a session can wait for hours for a lost host. Add --driver NAME");
    return failed;
}
