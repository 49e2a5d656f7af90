/* conninfo.c - connection strings by libpq's own parser. See conninfo.h. */
#include "pg/connections/conninfo.h"

#include <arpa/inet.h>
#include <libpq-fe.h>
#include <unistd.h>

#include "base/discreet.h"

/* The upstream lets a silent node go, which frees its slot. Other clients keep the operator's value. The timeout
 * of a walsender does not count for its last message, on which a checkpoint may wait. */
#define STREAM_TIMEOUTS CONNINFO_SENDER_TIMEOUT " -c tcp_user_timeout=" CONNINFO_SILENCE

/* libpq quotes what it cannot parse. That is harmless only for the name of an option in a string without a password. */
static void conninfo_explain(const char *conninfo, const char *problem, struct err *err)
{
    static const char unknown[] = "invalid connection option";
    char shown[ERR_TEXT_MAX];

    discreet_config_error(problem, shown, sizeof shown);
    const bool harmless = strncmp(problem, unknown, strlen(unknown)) == 0 && !strcasestr(conninfo, "password");
    (void)err_set(err, ERR_CONFIG, "bad connection string: %s", harmless ? problem : shown);
}

/* After a missing blank, or an "@" or "/" in the password of a URI, status would show the password as another value. */
static const char *conninfo_find_stray_password(const char *conninfo, const PQconninfoOption *options)
{
    for (const PQconninfoOption *at = options; at->keyword; at++) {
        if (!at->val || !at->val[0] || strstr(at->keyword, "password") || strcmp(at->keyword, "options") == 0)
            continue;
        const bool in_uri = strncmp(conninfo, "postgres", strlen("postgres")) == 0 && at->val[0] != '/' &&
                            (strcmp(at->keyword, "host") == 0 || strcmp(at->keyword, "dbname") == 0);
        if (strstr(at->val, "password=") || (in_uri && strchr(at->val + 1, '@') && !strstr(conninfo, "%40")))
            return at->keyword;
    }
    return NULL;
}

static PQconninfoOption *conninfo_parse(const char *conninfo, struct err *err)
{
    char *problem = NULL;
    PQconninfoOption *options = PQconninfoParse(conninfo, &problem);
    const char *stray = options ? conninfo_find_stray_password(conninfo, options) : NULL;

    if (!options)
        conninfo_explain(conninfo, problem ? problem : "out of memory", err);
    PQfreemem(problem);
    if (!stray)
        return options;
    (void)err_set(err, ERR_CONFIG, "bad connection string: its %s seems to contain a password. Check the separators",
                  stray);
    PQconninfoFree(options);
    return NULL;
}

static void conninfo_take(char *to, size_t size, const PQconninfoOption *option, const char *key)
{
    if (strcmp(option->keyword, key) == 0)
        (void)text_copy(to, size, option->val);
}

int conninfo_read(const char *conninfo, struct conninfo_facts *ret, struct err *err)
{
    struct conninfo_facts facts = { 0 };
    PQconninfoOption *options = conninfo_parse(conninfo, err);

    if (!options)
        return -ERR_CONFIG;
    for (const PQconninfoOption *at = options; at->keyword; at++) {
        if (!at->val)
            continue;
        conninfo_take(facts.host, sizeof facts.host, at, "host");
        conninfo_take(facts.hostaddr, sizeof facts.hostaddr, at, "hostaddr");
        conninfo_take(facts.port, sizeof facts.port, at, "port");
        conninfo_take(facts.user, sizeof facts.user, at, "user");
        conninfo_take(facts.dbname, sizeof facts.dbname, at, "dbname");
        conninfo_take(facts.password, sizeof facts.password, at, "password");
        conninfo_take(facts.service, sizeof facts.service, at, "service");
    }
    PQconninfoFree(options);
    facts.several = strchr(facts.host, ',') || strchr(facts.hostaddr, ',');
    *ret = facts;
    return 0;
}

void conninfo_default(const char *key, char *ret, size_t size)
{
    PQconninfoOption *options = PQconndefaults();

    ret[0] = '\0';
    for (const PQconninfoOption *at = options; at && at->keyword; at++)
        if (at->val)
            conninfo_take(ret, size, at, key);
    PQconninfoFree(options);
}

/* libpq ends an unquoted value at each character for which isspace() is true: \r, \f and \v too, and more in some
 * locales. */
static bool conninfo_needs_quotes(const char *value)
{
    for (; *value; value++)
        if (*value <= ' ' || *value > '~' || *value == '\'' || *value == '\\')
            return true;
    return false;
}

static void conninfo_put_pair(struct buf *ret, const char *key, const char *value)
{
    if (!value || !value[0])
        return;
    if (ret->length > 0)
        buf_put(ret, " ", 1);
    buf_add(ret, key);
    buf_put(ret, "=", 1);
    bool plain = !conninfo_needs_quotes(value);
    if (!plain)
        buf_put(ret, "'", 1);
    for (; *value; value++) {
        if (*value == '\'' || *value == '\\')
            buf_put(ret, "\\", 1);
        buf_put(ret, value, 1);
    }
    if (!plain)
        buf_put(ret, "'", 1);
}

int conninfo_change(const char *conninfo, const struct conninfo_pair *pairs, size_t count, struct buf *ret,
                    struct err *err)
{
    PQconninfoOption *options = conninfo_parse(conninfo, err);

    if (!options)
        return -ERR_CONFIG;
    for (const PQconninfoOption *at = options; at->keyword; at++) {
        bool changed = false;
        for (size_t i = 0; i < count; i++)
            changed = changed || strcmp(pairs[i].key, at->keyword) == 0;
        if (at->val && !changed)
            conninfo_put_pair(ret, at->keyword, at->val);
    }
    for (size_t i = 0; i < count; i++)
        conninfo_put_pair(ret, pairs[i].key, pairs[i].value);
    PQconninfoFree(options);
    return ret->failed ? err_set(err, ERR_TOO_BIG, "connection string is too long") : 0;
}

int conninfo_to_server(const char *conninfo, const char *server, char *ret_text, struct err *err)
{
    struct conninfo_facts own;
    struct conninfo_facts other;
    AUTO(buf) text = { .max = CONNINFO_SIZE };

    int failed = conninfo_read(conninfo, &own, err);
    if (!failed)
        failed = conninfo_read(server, &other, err);
    if (failed)
        return failed;
    const struct conninfo_pair pairs[] = {
        { "host", other.host },
        { "hostaddr", other.hostaddr },
        { "port", other.port },
        { "user", own.user[0] ? own.user : other.user },
        { "dbname", own.dbname[0] ? own.dbname : other.dbname },
    };
    failed = conninfo_change(conninfo, pairs, ARRAY_LEN(pairs), &text, err);
    buf_put_u8(&text, 0);
    if (failed || text.failed)
        return failed ? failed : err_set(err, ERR_CONFIG, "the connection string is too long");
    (void)text_copy(ret_text, CONNINFO_SIZE, (const char *)text.bytes);
    return 0;
}

const char *const conninfo_file_keys[] = { "sslcert", "sslkey", "sslrootcert", "sslcrl", "sslcrldir", NULL };

void conninfo_value(const char *conninfo, const char *key, char *ret, size_t size)
{
    PQconninfoOption *options = conninfo_parse(conninfo, NULL);

    ret[0] = '\0';
    for (const PQconninfoOption *at = options; at && at->keyword; at++)
        if (at->val)
            conninfo_take(ret, size, at, key);
    PQconninfoFree(options);
}

/* A path of the other node stays only if this node names none, and has a file there too. */
void conninfo_take_own(char *other, const char *own, const char *key)
{
    char ours[CONNINFO_SIZE];
    char theirs[CONNINFO_SIZE];
    const struct conninfo_pair pair = { key, ours };
    AUTO(buf) text;

    buf_init(&text, CONNINFO_SIZE - 1);
    conninfo_value(own, key, ours, sizeof ours);
    conninfo_value(other, key, theirs, sizeof theirs);
    const bool is_absolute = theirs[0] == '/' && strcmp(theirs, CONNINFO_NO_FILE) != 0;
    if (strcmp(ours, theirs) == 0 || (!ours[0] && (!is_absolute || access(theirs, F_OK) == 0)))
        return;
    if (conninfo_change(other, &pair, 1, &text, NULL) == 0 && text.length > 0)
        (void)snprintf(other, CONNINFO_SIZE, "%.*s", (int)text.length, (const char *)text.bytes);
}

void conninfo_take_own_files(char *other, const char *own)
{
    if (!other[0])
        return;
    for (const char *const *key = conninfo_file_keys; *key; key++)
        conninfo_take_own(other, own, *key);
    conninfo_take_own(other, own, "sslpassword"); /* of the key */
}

int conninfo_for_upstream(const char *conninfo, const char *node_name, const char *replication_user,
                          const char *passfile, unsigned major, struct buf *ret, struct err *err)
{
    struct conninfo_facts facts;

    int failed = conninfo_read(conninfo, &facts, err);
    if (failed)
        return failed;
    const struct conninfo_pair pairs[] = {
        { "dbname", major >= CONNINFO_DBNAME_MAJOR ? facts.dbname : NULL },
        { "fallback_application_name", NULL },
        { "options",
          major >= SHUTDOWN_TIMEOUT_MAJOR ? STREAM_TIMEOUTS " -c wal_sender_shutdown_timeout=-1" : STREAM_TIMEOUTS },
        { "target_session_attrs", NULL },
        { "user", replication_user[0] ? replication_user : facts.user },
        { "application_name", node_name },
        { "passfile", passfile },
        { "connect_timeout", "2" }, /* the minimum of libpq */
        { "keepalives", "1" },
        { "keepalives_idle", "5" },
        { "keepalives_interval", "2" },
        { "keepalives_count", "2" },
        { "tcp_user_timeout", "9000" },
    };
    return conninfo_change(conninfo, pairs, ARRAY_LEN(pairs), ret, err);
}

bool conninfo_is_numeric(const char *host)
{
    uint8_t address[sizeof(struct in6_addr)];

    return host[0] == '\0' || host[0] == '/' || host[0] == '@' || inet_pton(AF_INET, host, address) == 1 ||
           inet_pton(AF_INET6, host, address) == 1;
}
