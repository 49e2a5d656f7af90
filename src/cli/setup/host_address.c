/* host_address.c - names and network interfaces of this host. See host_address.h. */
#include "cli/setup/host_address.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/in.h>

#include "core/settings/settings.h"

static bool host_address_is_outside(const struct sockaddr *address)
{
    if (address && address->sa_family == AF_INET) {
        const struct sockaddr_in *four = (const void *)address;
        return ntohl(four->sin_addr.s_addr) >> 24 != IN_LOOPBACKNET;
    }
    if (address && address->sa_family == AF_INET6) {
        const struct sockaddr_in6 *six = (const void *)address;
        return !IN6_IS_ADDR_LOOPBACK(&six->sin6_addr) && !IN6_IS_ADDR_LINKLOCAL(&six->sin6_addr);
    }
    return false;
}

static bool host_address_name_is_outside(const char *name)
{
    struct addrinfo *found = NULL;
    bool outside = getaddrinfo(name, NULL, NULL, &found) == 0;

    for (struct addrinfo *at = found; at; at = at->ai_next)
        outside = outside && host_address_is_outside(at->ai_addr);
    if (found)
        freeaddrinfo(found);
    return outside;
}

static bool host_address_of_interface(char *ret, size_t size)
{
    struct ifaddrs *all = NULL;
    bool found = false;

    if (getifaddrs(&all) < 0)
        return false;
    for (struct ifaddrs *at = all; at && !found; at = at->ifa_next)
        found =
            (at->ifa_flags & IFF_UP) && host_address_is_outside(at->ifa_addr) && at->ifa_addr->sa_family == AF_INET &&
            getnameinfo(at->ifa_addr, sizeof(struct sockaddr_in), ret, (socklen_t)size, NULL, 0, NI_NUMERICHOST) == 0;
    freeifaddrs(all);
    return found;
}

bool host_address_find(const char *host_name, char *ret, size_t size)
{
    if (host_address_name_is_outside(host_name))
        return text_copy(ret, size, host_name);
    return host_address_of_interface(ret, size);
}

int host_address_read(const char *given, char *ret, size_t size, struct err *err)
{
    size_t length = strlen(given);
    bool brackets = length > 2 && given[0] == '[' && given[length - 1] == ']';
    const char *colon = strchr(given, ':');

    if (!brackets && (given[0] == '[' || (colon && !strchr(colon + 1, ':'))))
        return err_set(err, ERR_USAGE, "--address takes a host without a port, not '%s': --peer-port names the port",
                       given);
    if (length == 0 || length >= size)
        return err_set(err, ERR_USAGE, "--address takes from 1 to %zu characters", size - 1);
    (void)snprintf(ret, size, "%.*s", (int)length - 2 * brackets, given + brackets);
    return 0;
}

void host_address_for_peers(const char *host, int port, char *ret, size_t size)
{
    (void)snprintf(ret, size, strchr(host, ':') ? "[%s]:%d" : "%s:%d", host, port ? port : PEER_PORT_DEFAULT);
}
