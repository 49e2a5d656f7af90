/* presence.c - see presence.h. */
#include "pg/connections/presence.h"

#include <ifaddrs.h>
#include <netdb.h>
#include <netinet/in.h>

#include "base/base.h"

/* A host has all of 127.0.0.0/8, although its card lists only one address. Debian puts a host's own name there. */
static bool presence_is_listed(const struct ifaddrs *list, const char *number)
{
    char listed[NI_MAXHOST];

    for (const struct ifaddrs *at = list; at; at = at->ifa_next)
        if (at->ifa_addr &&
            getnameinfo(at->ifa_addr, sizeof(struct sockaddr_in6), listed, sizeof listed, NULL, 0, NI_NUMERICHOST) ==
                0 &&
            strcmp(listed, number) == 0)
            return true;
    return strncmp(number, "127.", strlen("127.")) == 0;
}

enum presence presence_find(const char *host_and_port)
{
    const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
    const char *colon = strrchr(host_and_port, ':');
    const int bracket = host_and_port[0] == '[';
    struct addrinfo *found = NULL;
    struct ifaddrs *list = NULL;
    char text[NI_MAXHOST];

    if (!colon || getifaddrs(&list) < 0)
        return PRESENCE_UNKNOWN;
    (void)snprintf(text, sizeof text, "%.*s", (int)(colon - host_and_port) - 2 * bracket, host_and_port + bracket);
    if (strcmp(text, "*") == 0 || getaddrinfo(text, NULL, &hints, &found) != 0) {
        freeifaddrs(list);
        return PRESENCE_UNKNOWN;
    }
    enum presence presence = PRESENCE_ELSEWHERE;
    for (const struct addrinfo *at = found; at && presence != PRESENCE_HERE; at = at->ai_next) {
        if (getnameinfo(at->ai_addr, at->ai_addrlen, text, sizeof text, NULL, 0, NI_NUMERICHOST) != 0 ||
            strcmp(text, "0.0.0.0") == 0 || strcmp(text, "::") == 0)
            presence = PRESENCE_UNKNOWN;
        else if (presence_is_listed(list, text))
            presence = PRESENCE_HERE;
    }
    freeaddrinfo(found);
    freeifaddrs(list);
    return presence;
}
