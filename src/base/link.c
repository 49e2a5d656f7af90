/* link.c - see link.h. */
#include "base/link.h"

#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/in.h>

/* Another card with the same address may serve it. */
static bool link_find_lost(const char *name, const char *address)
{
    struct ifaddrs *list = NULL;
    char number[NI_MAXHOST];
    bool lost = false;
    bool works = false;

    if (getifaddrs(&list) < 0)
        return false;
    for (const struct ifaddrs *at = list; at; at = at->ifa_next) {
        bool meant = name[0] ? strcmp(at->ifa_name, name) == 0
                             : at->ifa_addr &&
                                   getnameinfo(at->ifa_addr, sizeof(struct sockaddr_in6), number, sizeof number, NULL,
                                               0, NI_NUMERICHOST) == 0 &&
                                   strcmp(number, address) == 0;
        lost = lost || meant;
        works = works || (meant && at->ifa_flags & IFF_RUNNING);
    }
    freeifaddrs(list);
    return lost && !works;
}

bool link_is_lost(const char *name)
{
    return link_find_lost(name, "");
}

bool link_is_lost_at(const char *address)
{
    return address[0] && link_find_lost("", address);
}
