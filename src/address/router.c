/* router.c - see router.h. proc(5) describes the two tables. */
#include "address/router.h"

bool router_has(const struct ip *ip)
{
    FILE *table = fopen(ip->is_v6 ? "/proc/net/ipv6_route" : "/proc/net/route", "re");
    char wanted[2 * sizeof ip->bytes + 1];
    char gateway[sizeof wanted];
    char line[256];
    uint32_t number;
    bool found = false;

    if (!table)
        return false;
    memcpy(&number, ip->bytes, sizeof number);
    (void)snprintf(wanted, sizeof wanted, "%08" PRIX32, number);
    for (size_t i = 0; ip->is_v6 && i < sizeof ip->bytes; i++)
        (void)snprintf(wanted + 2 * i, 3, "%02x", ip->bytes[i]);
    while (!found && fgets(line, sizeof line, table)) {
        int fields = ip->is_v6 ? sscanf(line, "%*s %*s %*s %*s %32s", gateway) : sscanf(line, "%*s %*s %32s", gateway);
        found = fields == 1 && strcmp(gateway, wanted) == 0;
    }
    (void)fclose(table);
    return found;
}
