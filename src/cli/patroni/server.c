/* server.c - what the move does with a PostgreSQL server while neither manager takes care of it. */
#include "cli/patroni/move.h"

#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>

#include "base/file.h"
#include "base/our_file.h"
#include "base/text.h"
#include "cli/rights/rights.h"
#include "cli/say.h"
#include "pg/actions/prepare.h"
#include "pg/files/settings_text.h"
#include "pg/files/signal_files.h"
#include "pg/patroni_server.h"

#define LOOKS_MAX 10
#define LOOK_EVERY_MS 300

static const struct {
    const char *key;
    const char *variable;
} logins[] = {
    { "password", "PGPASSWORD" }, { "sslmode", "PGSSLMODE" },         { "sslcert", "PGSSLCERT" },
    { "sslkey", "PGSSLKEY" },     { "sslrootcert", "PGSSLROOTCERT" },
};

const char *server_superuser(const struct move *move)
{
    const char *name = pick_text(move->seen.login, "username");

    return name[0] ? name : move->owner.name;
}

/* Tries the socket and then TCP, because pg_hba.conf may admit the superuser by only one of them. */
int server_as_superuser(struct move *move, move_fn *work, struct err *err)
{
    struct postmaster_file server;
    int failed = -ERR_DB_CONN;

    if (!system_server_runs(move->record.data_directory, &server))
        return err_set(err, ERR_REFUSED, "no PostgreSQL runs in '%s'", move->record.data_directory);
    bool anywhere = !server.listen_address[strspn(server.listen_address, "*0.:")];
    const char *const hosts[] = { server.socket_directory, "localhost", anywhere ? "" : server.listen_address };
    for (size_t i = 0; i < ARRAY_LEN(logins); i++)
        if (pick(move->seen.login, logins[i].key))
            (void)setenv(logins[i].variable, pick_text(move->seen.login, logins[i].key), 1);
    (void)setenv("PGPORT", label_of("%u", server.port).text, 1);
    move->record.port = server.port;
    for (size_t i = 0; i < ARRAY_LEN(hosts) && failed == -ERR_DB_CONN; i++)
        if (hosts[i][0] && setenv("PGHOST", hosts[i], 1) == 0)
            failed = work(move, err);
    for (size_t i = 0; i < ARRAY_LEN(logins); i++)
        (void)unsetenv(logins[i].variable);
    return failed;
}

bool server_is_standby(const struct move *move)
{
    return signal_files_has_standby(move->record.data_directory);
}

int server_reload(struct move *move, struct err *err)
{
    struct postmaster_file server;

    if (system_server_runs(move->record.data_directory, &server) && kill(server.pid, SIGHUP) < 0)
        return err_set_errno(err, errno, "could not reload PostgreSQL");
    return 0;
}

static void server_put_rule(const struct move *move, const char *address, struct buf *rules)
{
    buf_print(rules, "%s " PREPARE_ROLE ",replication " PREPARE_ROLE " %s scram-sha-256\n",
              move->record.needs_tls ? "hostssl" : "host", address);
}

/* Adds the usual rule, and one for each member's addresses, because the members may be in different subnets. */
int server_admit_role(struct move *move, struct err *err)
{
    AUTO(buf) rules = { .max = SETTINGS_BYTES_MAX };
    char address[NI_MAXHOST];

    server_put_rule(move, "samenet", &rules);
    EACH (member, move->record.plan.members) {
        struct addrinfo *found = NULL;
        if (getaddrinfo(member->host, NULL, &(struct addrinfo){ .ai_socktype = SOCK_STREAM }, &found) != 0)
            return err_set(err, ERR_NOT_FOUND, "could not resolve the host name '%s'", member->host);
        for (const struct addrinfo *at = found; at; at = at->ai_next)
            if (getnameinfo(at->ai_addr, at->ai_addrlen, address, sizeof address, NULL, 0, NI_NUMERICHOST) == 0 &&
                !strchr(address, '%'))
                server_put_rule(move, text_of("%s/%d", address, at->ai_family == AF_INET ? 32 : 128).text, &rules);
        freeaddrinfo(found);
    }
    buf_put_u8(&rules, 0);
    int added = rules.failed ? err_set(err, ERR_MEMORY, "out of memory")
                             : prepare_hba_rules(move->record.hba_file, "migrate", (const char *)rules.bytes, err);
    return added < 0 ? added : server_reload(move, err);
}

int server_ask_role(const struct move *move, const struct plan_member *member, bool *ret_standby, struct err *err)
{
    return patroni_server_is_standby(config_conninfo(move, member).text,
                                     host_cluster_file(move->cli->cluster, "pgpass").text, ret_standby, err);
}

static bool server_is_seen_waiting(const struct move *move, const char *conninfo)
{
    const struct path passfile = host_cluster_file(move->cli->cluster, "pgpass");
    bool waits = false;

    for (int look = 0; look < LOOKS_MAX && !waits; look++) {
        (void)poll(NULL, 0, look > 0 ? LOOK_EVERY_MS : 0);
        if (patroni_server_awaits_primary(conninfo, passfile.text, &waits, NULL) < 0)
            break;
    }
    return waits;
}

/* A replica admits raftmgr's role only after its own command has begun. */
static bool server_stays_standby(const struct move *move, const struct plan_member *member)
{
    bool stays = server_is_seen_waiting(move, config_conninfo(move, member).text);

    EACH (login, move->seen.next.logins)
        if (!stays && move_is(login->kind, "superuser") && !login->is_hidden)
            stays = server_is_seen_waiting(move, config_conninfo_of(login, member).text);
    return stays;
}

/* A server that does not respond counts as stopped only if its host has answered at the REST port, or refused there. */
static int server_check_others(struct move *move, struct err *err)
{
    EACH (member, move->record.plan.members) {
        const char *name = member->name;
        const struct patroni_probe *probe = move_probe(move, name);
        bool standby = !probe->primary;
        if (move_is_self(move, member->name))
            continue;
        int failed = probe->answers ? 0 : server_ask_role(move, member, &standby, NULL);
        if (!standby)
            return err_set(err, ERR_REFUSED, "%s has been promoted, so this server must not be a primary too", name);
        if (failed && !(failed == -ERR_NOT_FOUND && probe->is_absent) && !move->cli->options.force)
            return err_set(err, ERR_REFUSED,
                           "%s does not say whether it has been promoted. Start its host, or use --force if you are "
                           "sure that it is no primary",
                           name);
        if (probe->answers && probe->running && !move->seen.kept_lead && !move->cli->options.force &&
            !server_stays_standby(move, member))
            return err_set(err, ERR_REFUSED,
                           "%s may be in the middle of a promotion, since its server is not seen to wait for this one. "
                           "Use --force if its log has no promotion",
                           name);
    }
    return 0;
}

int server_check_sole_primary(struct move *move, struct err *err)
{
    move->reads_roles = true;
    int failed = process_ask(move, NULL, err);
    move->reads_roles = false;
    if (!failed)
        failed = gate_nobody_is_promoted(move, err);
    return failed ? failed : server_check_others(move, err);
}

static int server_start(struct move *move, struct err *err)
{
    const char *data = move->record.data_directory;
    const struct path log = our_file_path(OUR_FILE_SERVER_LOG, data);
    const char *const *directories = ROOT_WORDS_OF(move->record.bindir, data, move->record.config_directory);

    say(SAY_NOTICE, "starting PostgreSQL as a %s", server_is_standby(move) ? "standby" : "primary");
    if (root_ask(ROOT_MOVE_SERVER, directories, NULL, NULL, NULL) < 0)
        return err_set(err, ERR_COMMAND, "PostgreSQL has not started: see '%s'", log.text);
    move->has_started_server = true;
    return 0;
}

int server_ensure(struct move *move, struct err *err)
{
    struct postmaster_file server;

    if (system_server_runs(move->record.data_directory, &server))
        return 0;
    int failed = server_is_standby(move) ? 0 : server_check_sole_primary(move, err);
    return failed ? failed : server_start(move, err);
}
