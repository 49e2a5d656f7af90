/*
 * dsn.c - rmctl dsn. See dsn.h.
 *
 * The parameters make a client find the primary, and give up a lost host within seconds. Without them, TCP waits for
 * minutes. Each format has only parameters that its drivers know: many drivers send other parameters to the server,
 * which then refuses the connection.
 */
#include "cli/show/dsn.h"

#include "cli/control.h"
#include "core/types.h"
#include "pg/connections/conninfo.h"

#define DSN_BYTES_MAX 8192
#define PORT_DEFAULT "5432"

struct dsn {
    size_t count;
    struct conninfo_facts servers[MEMBERS_MAX];
};

/* A delayed standby shows old data, so it is left out for reads. */
static bool dsn_wants(const struct status_member *member, const struct options *options)
{
    return member->registered && member->is_data && !(options->read_only && member->apply_delay_ms > 0);
}

static int dsn_find_servers(const struct status *status, const struct options *options, struct dsn *ret,
                            struct err *err)
{

    for (size_t i = 0; i < status->members.count && ret->count < MEMBERS_MAX; i++) {
        const struct status_member *member = &status->members.at[i];
        struct conninfo_facts *server = &ret->servers[ret->count];
        if (!dsn_wants(member, options))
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

/* -- libpq -------------------------------------------------------------------------------------------------------- */

/* libpq takes a single port for all hosts. */
static bool dsn_has_one_port(const struct dsn *dsn)
{
    for (size_t i = 1; i < dsn->count; i++)
        if (strcmp(dsn->servers[i].port, dsn->servers[0].port) != 0)
            return false;
    return true;
}

static int dsn_put_conninfo(const struct dsn *dsn, const struct options *options, struct buf *ret, struct err *err)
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
    const struct conninfo_pair pairs[] = {
        { "host", hosts },
        { "port", ports },
        { "user", options->username },
        { "dbname", options->dbname },
        { "target_session_attrs", options->read_only ? "prefer-standby" : "read-write" },
        { "connect_timeout", "2" }, /* the minimum of libpq, for each host */
        { "keepalives_idle", "3" },
        { "keepalives_interval", "1" },
        { "tcp_user_timeout", "5000" },
    };
    return conninfo_change("", pairs, ARRAY_LEN(pairs), ret, err);
}

/* -- URIs --------------------------------------------------------------------------------------------------------- */

static void dsn_put(struct buf *ret, const char *text)
{
    buf_put(ret, text, strlen(text));
}

static void dsn_put_encoded(struct buf *ret, const char *text)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._~";
    char code[4];

    for (; *text; text++) {
        (void)snprintf(code, sizeof code, strchr(plain, *text) ? "%c" : "%%%02X", (unsigned char)*text);
        dsn_put(ret, code);
    }
}

/* "db1:5432,[fd00::2]:5432/app" */
static void dsn_put_servers(const struct dsn *dsn, const struct options *options, struct buf *ret)
{
    for (size_t i = 0; i < dsn->count; i++) {
        const struct conninfo_facts *server = &dsn->servers[i];
        bool ipv6 = strchr(server->host, ':') != NULL;
        dsn_put(ret, i ? "," : "");
        dsn_put(ret, ipv6 ? "[" : "");
        dsn_put(ret, server->host);
        dsn_put(ret, ipv6 ? "]:" : ":");
        dsn_put(ret, server->port);
    }
    dsn_put(ret, "/");
    dsn_put_encoded(ret, options->dbname ? options->dbname : "");
}

static void dsn_put_uri(const struct dsn *dsn, const struct options *options, struct buf *ret)
{
    dsn_put(ret, "postgresql://");
    if (options->username) {
        dsn_put_encoded(ret, options->username);
        dsn_put(ret, "@");
    }
    dsn_put_servers(dsn, options, ret);
    dsn_put(ret, options->read_only ? "?target_session_attrs=prefer-standby" : "?target_session_attrs=read-write");
}

/* The driver remembers for hostRecheckSeconds which host was a standby. After a failover that is wrong. */
static void dsn_put_jdbc(const struct dsn *dsn, const struct options *options, struct buf *ret)
{
    dsn_put(ret, "jdbc:postgresql://");
    dsn_put_servers(dsn, options, ret);
    dsn_put(ret, "?");
    if (options->username) {
        dsn_put(ret, "user=");
        dsn_put_encoded(ret, options->username);
        dsn_put(ret, "&");
    }
    dsn_put(ret,
            options->read_only ? "targetServerType=preferSecondary&loadBalanceHosts=true" : "targetServerType=primary");
    dsn_put(ret, "&connectTimeout=2&hostRecheckSeconds=1");
}

/* -- the command -------------------------------------------------------------------------------------------------- */

int dsn_make(const struct status *status, const struct options *options, struct buf *ret, struct err *err)
{
    struct dsn dsn = { 0 };

    int failed = dsn_find_servers(status, options, &dsn, err);
    if (failed)
        return failed;
    if (options->jdbc)
        dsn_put_jdbc(&dsn, options, ret);
    else if (options->uri)
        dsn_put_uri(&dsn, options, ret);
    else
        failed = dsn_put_conninfo(&dsn, options, ret, err);
    buf_put_u8(ret, 0);
    return failed || !ret->failed ? failed : err_set(err, ERR_TOO_BIG, "connection string is too long");
}

int run_dsn(struct cli *cli, struct err *err)
{
    AUTO(buf) text;
    AUTO(status) status = { 0 };

    buf_init(&text, DSN_BYTES_MAX);
    if (cli->options.jdbc && cli->options.uri)
        return err_set(err, ERR_USAGE, "only one of --jdbc and --uri can be used");
    int failed = status_command(cli, &status, err);
    if (!failed)
        failed = dsn_make(&status, &cli->options, &text, err);
    if (!failed)
        puts((const char *)text.bytes);
    return failed;
}
