/* crowd.c - see crowd.h. /proc/loadavg is described in proc(5). */
#include "pg/status/crowd.h"

#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"

#define PROCESSES_A_CORE 5
#define LASTS_US INT64_C(10000000)
#define FACTOR 4

void crowd_take(struct crowd *crowd, const char *text, long cores, int64_t now_us)
{
    const char *slash = strchr(text, '/');
    const char *runnable = slash ? memrchr(text, ' ', (size_t)(slash - text)) : NULL;

    if (runnable && cores > 0 && strtol(runnable, NULL, 10) > PROCESSES_A_CORE * cores)
        crowd->until_us = now_us + LASTS_US;
}

void crowd_look(struct crowd *crowd, int64_t now_us)
{
    static long cores;
    char text[128];

    if (cores <= 0)
        cores = sysconf(_SC_NPROCESSORS_ONLN);
    (void)file_read_start(AT_FDCWD, "/proc/loadavg", text, sizeof text);
    crowd_take(crowd, text, cores, now_us);
}

unsigned crowd_factor(const struct crowd *crowd)
{
    return clock_boot_us() < crowd->until_us ? FACTOR : 1;
}
