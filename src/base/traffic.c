/* traffic.c - see traffic.h. getifaddrs() has these counters too, but with only 32 bits. */
#include "base/traffic.h"

#include <stdlib.h>

#include "base/file.h"

#define TABLE_BYTES_MAX (1 << 20)
#define FIELD_SENT 8 /* the received bytes come first: proc_pid_net(5) */

uint64_t traffic_count(void)
{
    AUTO(buf) table = { 0 };
    uint64_t sum = 0;

    if (file_read_text("/proc/self/net/dev", TABLE_BYTES_MAX, &table, NULL) < 0)
        return 0;
    char *rest = (char *)table.bytes;
    for (char *line = strsep(&rest, "\n"); line; line = strsep(&rest, "\n")) {
        const char *name = strsep(&line, ":");
        if (!line || strcmp(name + strspn(name, " "), "lo") == 0)
            continue;
        for (int field = 0; field <= FIELD_SENT; field++) {
            const uint64_t value = strtoull(line, &line, 10);
            sum += field == 0 || field == FIELD_SENT ? value : 0;
        }
    }
    return sum;
}
