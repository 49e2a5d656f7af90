/* address.c - splits and formats addresses. See address.h. */
#include "net/address.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/blocking.h"

/* Splits at the last colon, outside of brackets; sets *ret_host and *ret_host_length. Returns the port, or NULL. */
static const char *address_split(const char *text, const char **ret_host, size_t *ret_host_length)
{
    const char *colon = strrchr(text, ':');

    if (text[0] == '[') {
        const char *bracket = strchr(text, ']');
        if (!bracket || bracket[1] != ':')
            return NULL;
        *ret_host = text + 1;
        *ret_host_length = (size_t)(bracket - text) - 1;
        return bracket + 2;
    }
    if (!colon || memchr(text, ':', (size_t)(colon - text)))
        return NULL;
    *ret_host = text;
    *ret_host_length = (size_t)(colon - text);
    return colon + 1;
}

int address_parse(struct address *ret_address, const char *text, struct err *err)
{
    const char *host = NULL;
    size_t host_length = 0;
    const char *port = address_split(text, &host, &host_length);

    if (!port || host_length == 0)
        return err_set(err, ERR_CONFIG, "'%s' is not an address: write host:port or [IPv6 address]:port", text);
    if (host_length >= ADDRESS_HOST_MAX)
        return err_set(err, ERR_CONFIG, "the host of '%s' is too long", text);
    size_t digits = strspn(port, "0123456789");
    if (digits == 0 || digits >= ADDRESS_PORT_MAX || port[digits] || strtoul(port, NULL, 10) > 65535)
        return err_set(err, ERR_CONFIG, "the port of '%s' is not a number from 0 to 65535", text);
    memcpy(ret_address->host, host, host_length);
    ret_address->host[host_length] = '\0';
    (void)text_copy(ret_address->port, sizeof ret_address->port, port);
    return 0;
}

bool address_literal(const struct address *address, struct sockaddr_storage *ret_socket, socklen_t *ret_length)
{
    const struct addrinfo hints = { .ai_flags = AI_NUMERICHOST | AI_NUMERICSERV, .ai_socktype = SOCK_STREAM };
    struct addrinfo *found = NULL;

    if (getaddrinfo(address->host, address->port, &hints, &found))
        return false;
    memcpy(ret_socket, found->ai_addr, found->ai_addrlen);
    *ret_length = found->ai_addrlen;
    freeaddrinfo(found);
    return true;
}

void address_text(const struct sockaddr *socket, socklen_t length, char *text, size_t size)
{
    char host[ADDRESS_HOST_MAX];
    char port[ADDRESS_PORT_MAX];

    if (getnameinfo(socket, length, host, sizeof host, port, sizeof port, NI_NUMERICHOST | NI_NUMERICSERV))
        (void)text_copy(text, size, "?");
    else
        (void)snprintf(text, size, socket->sa_family == AF_INET6 ? "[%s]:%s" : "%s:%s", host, port);
}

/* A bound, listening socket for one address, or -errno. */
static int address_listen_on(const struct addrinfo *at, int backlog)
{
    const int on = 1;
    const int off = 0;
    int fd = socket(at->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    if (fd < 0)
        return -errno;
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (at->ai_family == AF_INET6) /* [::] must accept IPv4 connections too */
        (void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
    if (bind(fd, at->ai_addr, at->ai_addrlen) < 0 || (backlog >= 0 && listen(fd, backlog) < 0)) {
        int number = errno;
        (void)close(fd);
        return -number;
    }
    return fd;
}

/* On [::] IPv4 connections arrive as well. A kernel without IPv6 has only the other one. */
static const char *address_of_all(void)
{
    int fd = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);

    if (fd < 0)
        return "0.0.0.0";
    (void)close(fd);
    return "::";
}

/* A backlog below 0 only binds, and to any port. */
int address_listen(const char *text, int backlog, struct err *err)
{
    const struct addrinfo hints = { .ai_flags = AI_PASSIVE | AI_NUMERICSERV, .ai_socktype = SOCK_STREAM };
    struct addrinfo *found = NULL;
    struct address address;
    int fd = -EADDRNOTAVAIL;
    int failed = address_parse(&address, text, err);

    if (failed)
        return failed;
    if (strcmp(address.host, "*") == 0)
        (void)text_copy(address.host, sizeof address.host, address_of_all());
    blocking_begin(); /* silent name servers can take more than a minute, which is no hang of the daemon */
    int looked_up = getaddrinfo(address.host, backlog < 0 ? "0" : address.port, &hints, &found);
    blocking_end();
    if (looked_up)
        return err_set(err, ERR_CONFIG, "could not look '%s' up to listen on: %s", address.host,
                       gai_strerror(looked_up));
    for (const struct addrinfo *at = found; at && fd < 0; at = at->ai_next)
        fd = address_listen_on(at, backlog);
    freeaddrinfo(found);
    return fd < 0 ? err_set_errno(err, -fd, "could not listen on '%s'", text) : fd;
}

int address_check_listen(const char *text, struct err *err)
{
    int fd = address_listen(text, -1, err);

    if (fd >= 0)
        (void)close(fd);
    return fd < 0 ? fd : 0;
}
