/* login_trial.c - see login_trial.h. libpq has no codes for its own errors, and speaks English in these programs. */
#include "pg/connections/login_trial.h"

#include "base/state_file.h"
#include "base/text.h"
#include "pg/connections/client.h"
#include "pg/connections/known_servers.h"

static PGconn *login_open(const struct login_trial *trial, const struct conninfo_pair *demands, size_t count)
{
    const char *keys[7 + SERVER_DEMANDS_MAX + 1] = {
        "dbname", "passfile", "application_name", "connect_timeout", "user", "replication", "dbname",
    };
    const char *values[ARRAY_LEN(keys)] = {
        trial->conninfo,
        trial->passfile,
        "raftmgr",
        "10",
        trial->replication_user,
        trial->replication_user ? "true" : NULL,
        trial->replication_user ? "replication" : NULL,
    };

    for (size_t i = 0; i < count; i++) {
        keys[7 + i] = demands[i].key;
        values[7 + i] = demands[i].value;
    }
    return PQconnectdbParams(keys, values, 1);
}

enum protection_trial login_try(const struct login_trial *trial, enum protection level, char ret_reason[TEXT_SIZE])
{
    static const char failed[] = "failed: ";
    static const char *const of_tls[] = { "channel binding", "SSL error",   "does not support SSL",
                                          "find digest",     "certificate", "private key" };
    struct conninfo_pair demands[SERVER_DEMANDS_MAX];
    AUTO_CONNECTION connection = login_open(trial, demands, server_demands_of(trial->conninfo, level, demands));

    if (PQstatus(connection) == CONNECTION_OK)
        return PROTECTION_WORKS;
    const char *message = PQerrorMessage(connection);
    const char *reason = strstr(message, failed) ? strstr(message, failed) + strlen(failed) : message;
    (void)text_print(ret_reason, TEXT_SIZE, "%.*s", (int)strcspn(reason, "\n"), reason);
    if (strstr(message, "not supported by server's authentication request"))
        return PROTECTION_HASH_UNFIT;
    for (size_t i = 0; i < ARRAY_LEN(of_tls); i++)
        if (strstr(message, of_tls[i]))
            return PROTECTION_FAILS;
    return PROTECTION_UNTRIED;
}

static enum protection_trial login_try_both(const struct login_trial *trial, char ret_reason[TEXT_SIZE])
{
    const struct login_trial session = { trial->conninfo, trial->passfile, NULL };
    const enum protection_trial first = login_try(&session, PROTECTION_PROVED, ret_reason);

    return first == PROTECTION_WORKS ? login_try(trial, PROTECTION_PROVED, ret_reason) : first;
}

/* A server that has refused the stand-in for the password matters only if there is a password to protect. */
static bool login_needs_password(const struct login_trial *trial)
{
    struct conninfo_pair withheld[SERVER_DEMANDS_MAX];
    AUTO_CONNECTION without = login_open(trial, withheld, known_server_demands(trial->conninfo, withheld));

    if (PQstatus(without) == CONNECTION_OK || !PQconnectionUsedPassword(without))
        return false;
    AUTO_CONNECTION bound = login_open(trial, &(struct conninfo_pair){ "channel_binding", "require" }, 1);
    return PQpass(bound) && PQpass(bound)[0];
}

int login_meet_server(const struct login_trial *trial, struct err *err)
{
    char reason[TEXT_SIZE];

    if (known_server_find(trial->conninfo) != PROTECTION_UNKNOWN || known_server_is_exempt(trial->conninfo) ||
        known_server_is_verified(trial->conninfo))
        return 0;
    const enum protection_trial found = login_try_both(trial, reason);
    if (found == PROTECTION_WORKS || found == PROTECTION_UNTRIED) {
        known_server_note(SERVERS_OF_MEMBERS, trial->conninfo, PROTECTION_PROVED);
        return 0;
    }
    known_server_withhold_password(trial->conninfo);
    if (!login_needs_password(&(struct login_trial){ trial->conninfo, trial->passfile, NULL }) &&
        !login_needs_password(trial))
        return 0;
    return err_set(err, ERR_REFUSED,
                   "the server asks for the password, but does not prove that it is the cluster's: %s", reason);
}

void login_meet_source(const struct login_trial *trial)
{
    char text[KNOWN_SERVERS_TEXT_SIZE];

    if (known_server_find(trial->conninfo) == PROTECTION_PROVED || known_server_is_exempt(trial->conninfo) ||
        login_try_both(trial, text) != PROTECTION_WORKS)
        return;
    known_server_note(SERVERS_OF_SOURCE, trial->conninfo, PROTECTION_PROVED);
    known_servers_print(SERVERS_OF_SOURCE, text);
    (void)state_file_write_checked(known_servers_path(SERVERS_OF_SOURCE).text, text, NULL); /* or at the next look */
}
