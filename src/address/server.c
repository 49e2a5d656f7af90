/* server.c - see server.h. */
#include "address/server.h"

#include <arpa/inet.h>
#include <errno.h>
#include <limits.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/file.h"
#include "base/linux.h"
#include "base/text.h"
#include "core/problems/mentions.h"

enum { LINE_PID = 1, LINE_PORT = 4, LINE_ADDRESS = 6, LINE_STATUS = 8 };

enum port_use { PORT_UNKNOWN, PORT_FREE, PORT_TAKEN };

struct server {
    long pid;
    uint16_t port;
    char address[IP_TEXT_SIZE]; /* the first of listen_addresses; "": it has none, as under pg_upgrade */
    bool started;               /* it has opened its sockets, and not begun to stop */
};

static struct server server_read(const char *data_directory)
{
    struct server server = { 0 };
    char text[PATH_MAX];

    (void)snprintf(text, sizeof text, "%s/postmaster.pid", data_directory);
    FILE *file = fopen(text, "re");
    if (!file)
        return server;
    for (int line = 1; fgets(text, sizeof text, file); line++) {
        if (line == LINE_PID)
            server.pid = strtol(text, NULL, 10);
        else if (line == LINE_PORT)
            server.port = (uint16_t)strtol(text, NULL, 10);
        else if (line == LINE_ADDRESS)
            (void)text_print(server.address, sizeof server.address, "%.*s", (int)strcspn(text, "\n"), text);
        else if (line == LINE_STATUS)
            server.started = strncmp(text, "ready", 5) == 0 || strncmp(text, "standby", 7) == 0;
    }
    (void)fclose(file);
    return server;
}

int server_open_postmaster(const char *data_directory)
{
    struct server server = server_read(data_directory);

    return server.pid > 0 ? pidfd_open((pid_t)server.pid, 0) : -1;
}

bool server_runs(const char *data_directory)
{
    AUTO_FD postmaster = server_open_postmaster(data_directory); /* the file may be left from a crash */
    struct pollfd ended = { .fd = postmaster, .events = POLLIN };

    /* Check whether the process has exited, because it keeps its pid until its parent has waited for it. */
    return postmaster >= 0 && poll(&ended, 1, 0) <= 0;
}

/* With SO_REUSEADDR, only a listener stands in the way of this socket, and it stands in nobody's way. */
static enum port_use server_try_port(const struct ip *ip, uint16_t port)
{
    struct sockaddr_in v4 = { .sin_family = AF_INET, .sin_port = htons(port) };
    struct sockaddr_in6 v6 = { .sin6_family = AF_INET6, .sin6_port = htons(port) };
    int on = 1;

    memcpy(&v4.sin_addr, ip->bytes, sizeof v4.sin_addr);
    memcpy(&v6.sin6_addr, ip->bytes, sizeof v6.sin6_addr);
    AUTO_FD fd = socket(ip->is_v6 ? AF_INET6 : AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return PORT_UNKNOWN;
    bool is_free =
        setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0 &&
        setsockopt(fd, IPPROTO_IP, IP_FREEBIND, &on, sizeof on) == 0 &&
        (ip->is_v6 ? bind(fd, (struct sockaddr *)&v6, sizeof v6) : bind(fd, (struct sockaddr *)&v4, sizeof v4)) == 0;
    if (is_free)
        return PORT_FREE;
    return errno == EADDRINUSE ? PORT_TAKEN : PORT_UNKNOWN;
}

/*
 * Returns whether the server listens at the first address in postmaster.pid. If that is a name, any listener on its
 * port counts. The fence module closes all sockets of a primary without a lease, and no setting is wrong then.
 */
static bool server_listens_elsewhere(const struct server *server)
{
    struct ip first = { .is_v6 = strchr(server->address, ':') != NULL };
    const struct ip any_v6 = { .is_v6 = true };

    if (inet_pton(first.is_v6 ? AF_INET6 : AF_INET, server->address, first.bytes) == 1)
        return server_try_port(&first, server->port) == PORT_TAKEN;
    return server_try_port(&first, server->port) == PORT_TAKEN || server_try_port(&any_v6, server->port) == PORT_TAKEN;
}

int server_check_listening(const char *data_directory, const struct ip *ip, struct err *err)
{
    struct server server = server_read(data_directory);

    /* The other address is tried before and after this one, because the sockets may close or open in between. */
    if (!server.started || !server.address[0] || !server_listens_elsewhere(&server) ||
        server_try_port(ip, server.port) != PORT_FREE || !server_listens_elsewhere(&server) ||
        !server_runs(data_directory))
        return 0;
    if (strcmp(server.address, "*") == 0)
        return err_set(
            err, ERR_CONFIG,
            "PostgreSQL does not listen at %s, although listen_addresses is '*': the log of its start says why",
            ip->text);
    return err_set(err, ERR_CONFIG,
                   "PostgreSQL does not listen at %s: set listen_addresses = '*', and " MENTION_RESTART, ip->text);
}
