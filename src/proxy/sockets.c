/* sockets.c - see sockets.h. */
#include "proxy/sockets.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/file.h"

#define BACKLOG 65535 /* Linux lowers it to net.core.somaxconn */

/*
 * A host that has rebooted resets a session at its next probe. One that stays silent is given up only after ten
 * minutes, because a direct connection would outlast a shorter outage of the network too.
 */
#define SERVER_PROBE_S 5
#define CLIENT_PROBE_S 60
#define SILENCE_S 600

static void sockets_tune(int fd, int probe_s)
{
    const int on = 1;
    const int times = SILENCE_S / probe_s;

    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    (void)setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &probe_s, sizeof probe_s);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &probe_s, sizeof probe_s);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &times, sizeof times);
}

/* Each local user may connect, as to PostgreSQL's own socket. Only a socket that nobody listens on is replaced. */
static int sockets_listen_locally(const char *path, struct err *err)
{
    struct sockaddr_un name = { .sun_family = AF_UNIX };
    const struct sockaddr *address = (const struct sockaddr *)&name;
    struct stat found;

    if (!text_copy(name.sun_path, sizeof name.sun_path, path))
        return err_set(err, ERR_CONFIG, "the path of the socket '%s' is too long", path);
    AUTO_FD trial = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (lstat(path, &found) == 0 && S_ISSOCK(found.st_mode) && connect(trial, address, sizeof name) < 0 &&
        errno == ECONNREFUSED)
        (void)file_drop(path, NULL);
    const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    const mode_t mask = umask(0);
    const bool listens = bind(fd, address, sizeof name) == 0 && listen(fd, BACKLOG) == 0;
    (void)umask(mask);
    if (listens)
        return fd;
    file_close(&fd);
    return err_set_errno(err, errno, "could not listen on '%s'", path);
}

int sockets_listen(const char *address, struct err *err)
{
    if (address[0] == '/')
        return sockets_listen_locally(address, err);
    const int fd = address_listen(address, BACKLOG, err);
    if (fd >= 0)
        sockets_tune(fd, CLIENT_PROBE_S); /* accepted sockets inherit that */
    return fd;
}

int sockets_connect(const struct endpoint *to)
{
    const int fd = socket(to->socket.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    if (fd < 0)
        return -1;
    sockets_tune(fd, SERVER_PROBE_S);
    if (connect(fd, (const struct sockaddr *)&to->socket, to->length) == 0 || errno == EINPROGRESS)
        return fd;
    (void)close(fd);
    return -1;
}

struct proxy_ip sockets_guard_loopback(int client_fd, const struct proxy_ip *server)
{
    struct sockaddr_storage client = { 0 };
    struct sockaddr_storage called = { 0 };
    socklen_t client_length = sizeof client;
    socklen_t called_length = sizeof called;

    if (getpeername(client_fd, (struct sockaddr *)&client, &client_length) < 0 ||
        getsockname(client_fd, (struct sockaddr *)&called, &called_length) < 0)
        return (struct proxy_ip){ 0 };
    const struct proxy_ip client_ip = place_ip_of(&client);
    const struct proxy_ip called_ip = place_ip_of(&called);
    return proxy_target_for(server, &client_ip, &called_ip);
}
