/* conninfo_program.c - the connection string for one of PostgreSQL's programs. See conninfo.h. */
#include "pg/connections/conninfo.h"
#include "pg/connections/known_servers.h"

static int conninfo_fit_to_program(const char *conninfo, const char *user, const char *passfile, struct buf *ret,
                                   char *ret_env, struct err *err)
{
    struct conninfo_facts facts;
    char options[CONNINFO_SIZE + 128];

    conninfo_value(conninfo, "options", options, CONNINFO_SIZE);
    (void)text_append(options, sizeof options, options[0] ? " " : "");
    (void)text_append(options, sizeof options, CONNINFO_SENDER_TIMEOUT " " CONNINFO_READ_COMMITTED);
    int failed = conninfo_read(conninfo, &facts, err);
    if (failed)
        return failed;
    const struct conninfo_pair pairs[] = {
        { "password", NULL },
        { "options", options },
        { "user", user[0] ? user : facts.user },
        { "passfile", passfile },
        { "connect_timeout", "5" },
        { "fallback_application_name", "raftmgr" },
        /* A copy outlives a short cut, and ends when its source has been silent for 30 s. */
        { "keepalives", "1" },
        { "keepalives_idle", "10" },
        { "keepalives_interval", "5" },
        { "keepalives_count", "4" },
        { "tcp_user_timeout", "30000" },
    };
    ret_env[0] = '\0';
    if (facts.password[0])
        (void)snprintf(ret_env, CONNINFO_ENV_SIZE, "PGPASSWORD=%s", facts.password);
    failed = conninfo_change(conninfo, pairs, ARRAY_LEN(pairs), ret, err);
    buf_put_u8(ret, 0);
    return failed;
}

int conninfo_for_program(const char *conninfo, const char *user, const char *passfile, struct buf *ret, char *ret_env,
                         struct err *err)
{
    struct conninfo_pair demands[SERVER_DEMANDS_MAX];
    AUTO(buf) protected = { .max = (size_t)4 * CONNINFO_SIZE };

    const int failed = conninfo_change(conninfo, demands, known_server_demands(conninfo, demands), &protected, err);
    buf_put_u8(&protected, 0);
    return failed ? failed : conninfo_fit_to_program((const char *)protected.bytes, user, passfile, ret, ret_env, err);
}
