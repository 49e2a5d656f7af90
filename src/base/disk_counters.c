/* disk_counters.c - see disk_counters.h. The fields are in Linux's Documentation/block/stat.rst. */
#include "base/disk_counters.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/sysmacros.h>

#include "base/file.h"

#define SECTORS_A_SECOND 128 /* 64 kB */

enum { FIELD_WRITES = 4, FIELD_SECTORS = 6, FIELD_BUSY_MS = 9, FIELDS };

bool disk_counters_take(struct disk_counters *counters, const char *text, int64_t now_us)
{
    const struct disk_counters before = *counters;
    uint64_t fields[FIELDS];
    char *end = NULL;

    for (size_t i = 0; i < FIELDS; i++, text = end)
        fields[i] = strtoull(text, &end, 10);
    *counters = (struct disk_counters){ before.device, now_us, fields[FIELD_WRITES], fields[FIELD_SECTORS],
                                        fields[FIELD_BUSY_MS] };
    if (before.at_us == 0 || counters->writes <= before.writes)
        return false;
    uint64_t passed_ms = (uint64_t)(now_us - before.at_us) / 1000;
    return (counters->sectors - before.sectors) * 1000 >= SECTORS_A_SECOND * passed_ms ||
           (counters->busy_ms - before.busy_ms) * 2 >= passed_ms;
}

bool disk_counters_move(struct disk_counters *counters, dev_t device, int64_t now_us)
{
    char text[512];

    if (counters->device != device)
        *counters = (struct disk_counters){ .device = device };
    const struct path path = path_of("/sys/dev/block/%u:%u/stat", major(device), minor(device));
    return file_read_start(AT_FDCWD, path.text, text, sizeof text) > 0 && disk_counters_take(counters, text, now_us);
}
