/* peers.c - see peers.h. */
#include "container/peers.h"

#include <errno.h>
#include <libpq-fe.h>
#include <netdb.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"

#define BACKLOG 64
#define CONNECT_WAIT_S 3
#define ANSWER_WAIT_MS 10000
#define RETRY_MS 100
/* The entry point gives the server of a founder this setting. */
#define ROLE_QUERY "SELECT pg_is_in_recovery() OR current_setting('container.founding', true) IS NOT NULL"

static void greeter_answer(struct greeter *greeter, int caller)
{
    AUTO(buf) text = { .max = HANDOVER_BYTES_MAX };
    struct err err = { 0 };

    if (send(caller, greeter->line.text, strlen(greeter->line.text), MSG_NOSIGNAL) < 0 || !greeter->inbox.text[0])
        return;
    int failed = handover_receive(greeter->handover, caller, &text, NULL);
    if (failed == -(int)ERR_REFUSED)
        greeter->was_misled = true;
    if (!failed && file_replace(greeter->inbox.text, text.bytes, text.length, 0600, &err) < 0)
        container_say("%s", err.text);
}

static void *greeter_serve(void *context)
{
    struct greeter *greeter = context;

    for (;;) {
        AUTO_FD caller = accept4(greeter->socket, NULL, NULL, SOCK_CLOEXEC);
        if (caller >= 0)
            greeter_answer(greeter, caller);
        else if (errno == EINVAL) /* the socket was shut down */
            return NULL;
        else
            container_sleep(RETRY_MS);
    }
}

static int greeter_listen(int family, const void *address, socklen_t size)
{
    static const int on = 1;
    static const int off = 0;
    int fd = socket(family, SOCK_STREAM | SOCK_CLOEXEC, 0);

    if (fd < 0)
        return -1;
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (family == AF_INET6)
        (void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
    if (bind(fd, (const struct sockaddr *)address, size) == 0 && listen(fd, BACKLOG) == 0)
        return fd;
    file_close(&fd);
    return -1;
}

int greeter_begin(struct greeter *greeter, int port, const char *word, int64_t node_id, struct err *err)
{
    const struct sockaddr_in6 any6 = { .sin6_family = AF_INET6, .sin6_port = htons((uint16_t)port) };
    const struct sockaddr_in any4 = { .sin_family = AF_INET, .sin_port = htons((uint16_t)port) };

    greeter->line = label_of("%s %" PRId64 "\n", word, node_id);
    greeter->socket = greeter_listen(AF_INET6, &any6, sizeof any6);
    if (greeter->socket < 0)
        greeter->socket = greeter_listen(AF_INET, &any4, sizeof any4);
    if (greeter->socket < 0)
        return err_set_errno(err, errno, "cannot listen on port %d", port);
    int failed = pthread_create(&greeter->thread, NULL, greeter_serve, greeter);
    greeter->runs = !failed;
    if (failed)
        file_close(&greeter->socket);
    return failed ? err_set_errno(err, failed, "cannot start a thread") : 0;
}

void greeter_release(struct greeter *greeter)
{
    if (!greeter->runs)
        return;
    (void)shutdown(greeter->socket, SHUT_RDWR);
    (void)pthread_join(greeter->thread, NULL);
    file_close(&greeter->socket);
    greeter->runs = false;
}

static int peers_connect(const char *host, int port)
{
    const struct timeval limit = { .tv_sec = CONNECT_WAIT_S };
    struct addrinfo *found = NULL;
    int fd = -1;

    if (getaddrinfo(host, label_of("%d", port).text, &(struct addrinfo){ .ai_socktype = SOCK_STREAM }, &found) != 0)
        return -1;
    for (const struct addrinfo *address = found; address && fd < 0; address = address->ai_next) {
        fd = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
        if (fd >= 0 && (setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit) < 0 ||
                        connect(fd, address->ai_addr, address->ai_addrlen) < 0)) {
            file_close(&fd);
            fd = -1;
        }
    }
    freeaddrinfo(found);
    return fd;
}

static struct greeting peers_read_greeting(int fd)
{
    int64_t begun_us = clock_boot_us();
    int64_t closed_ms = -1;
    char text[64] = "";

    for (size_t used = 0; fd >= 0 && closed_ms < 0 && used < sizeof text - 1 && !strchr(text, '\n');) {
        if (poll(&(struct pollfd){ fd, POLLIN, 0 }, 1, ANSWER_WAIT_MS) <= 0)
            break;
        ssize_t length = read(fd, text + used, sizeof text - 1 - used);
        if (length > 0)
            used += (size_t)length;
        else
            closed_ms = (clock_boot_us() - begun_us) / 1000;
    }
    return container_read_greeting(text, closed_ms);
}

struct greeting peers_hear_greeting(const char *host, int port)
{
    AUTO_FD fd = peers_connect(host, port);

    return peers_read_greeting(fd);
}

int peers_call_new_node(const char *host)
{
    int fd = peers_connect(host, PEERS_PORT);

    if (peers_read_greeting(fd).kind == GREETING_NEW)
        return fd;
    file_close(&fd);
    return -1;
}

bool peers_reach_member(const struct container_node *node)
{
    for (size_t i = 0; i < node->other_count; i++)
        if (peers_hear_greeting(node->others[i].host, PEERS_PORT).kind == GREETING_MEMBER)
            return true;
    return false;
}

/* A server that freezes after the login would hold up PQexec() for ever. */
static enum peer_server peers_ask_role(PGconn *connection, struct err *err)
{
    bool asked = PQsendQuery(connection, ROLE_QUERY);

    while (asked && PQisBusy(connection))
        asked = poll(&(struct pollfd){ PQsocket(connection), POLLIN, 0 }, 1, ANSWER_WAIT_MS) > 0 &&
                PQconsumeInput(connection);
    PGresult *rows = asked ? PQgetResult(connection) : NULL;
    enum peer_server found = PEER_AWAY;
    if (PQresultStatus(rows) == PGRES_TUPLES_OK && PQntuples(rows) == 1)
        found = PQgetvalue(rows, 0, 0)[0] == 'f' ? PEER_PRIMARY : PEER_STANDBY;
    else
        (void)err_set(err, ERR_DB_CONN, "the server does not answer a query");
    PQclear(rows);
    return found;
}

enum peer_server peers_ask_server(const struct container_node *node, const struct container_peer *peer,
                                  const char *passfile, struct err *err)
{
    /* A false server must not learn the password. libpq's own variable is the way to choose less. */
    const char *binding = getenv("PGCHANNELBINDING") ? NULL : "require";
    /* After a wrong password, libpq would try again without TLS, and forget that it was asked for one. */
    const char *mode = getenv("PGSSLMODE") ? NULL : binding;
    /* With this application_name, the founder does not count the session as a client. */
    const char *const names[] = {
        "sslmode",         "host", "port", "user", "dbname", "passfile", "connect_timeout", "application_name",
        "channel_binding", NULL
    };
    const char *const values[] = { mode,     peer->host, peer->port, node->role.text, node->database.text,
                                   passfile, "2",        "raftmgr",  binding,         NULL };
    PGconn *connection = PQconnectdbParams(names, values, 0);
    enum peer_server found;

    if (PQstatus(connection) == CONNECTION_OK) {
        found = peers_ask_role(connection, err);
    } else {
        const char *reason = PQerrorMessage(connection);
        (void)err_set(err, ERR_DB_CONN, "%.*s", (int)strcspn(reason, "\n"), reason);
        /* Without sslmode, because a server that lacks TLS is up too. */
        found = PQpingParams(names + 1, values + 1, 0) != PQPING_OK ? PEER_AWAY
                : PQconnectionUsedPassword(connection)              ? PEER_REFUSES
                                                                    : PEER_UNPROVED;
    }
    PQfinish(connection);
    return found;
}
