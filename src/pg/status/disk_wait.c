/* disk_wait.c - see disk_wait.h. The fields of /proc are described in proc(5). */
#include "pg/status/disk_wait.h"

#include <stdlib.h>

#include "base/proc.h"

#define STATUS_BYTES 4096

static uint64_t disk_wait_field(const char *text, const char *name)
{
    const char *found = strstr(text, name);

    return found ? strtoull(found + strlen(name), NULL, 10) : 0;
}

bool disk_wait_read_state(pid_t pid, struct process_state *ret)
{
    char text[STATUS_BYTES];

    const char *state = proc_read(pid, "status", text, sizeof text) > 0 ? strstr(text, "\nState:\t") : NULL;
    if (!state)
        return false;
    *ret = (struct process_state){ state[8], (pid_t)disk_wait_field(text, "\nPPid:\t"),
                                   disk_wait_field(text, "\nvoluntary_ctxt_switches:\t") };
    return true;
}

/* Reads how often a child of the postmaster has slept. False: it is no child, or is not in uninterruptible sleep. */
static bool disk_wait_read(pid_t pid, pid_t postmaster, uint64_t *ret_sleeps)
{
    struct process_state found;

    if (!disk_wait_read_state(pid, &found) || found.letter != 'D' || found.parent != postmaster)
        return false;
    *ret_sleeps = found.sleeps;
    return true;
}

void disk_wait_look(struct disk_wait *wait, pid_t postmaster, int64_t now_us)
{
    uint64_t sleeps = 0;
    pid_t pid;

    if (wait->pid != 0 && disk_wait_read(wait->pid, postmaster, &sleeps) && sleeps == wait->sleeps)
        return;
    *wait = (struct disk_wait){ .since_us = now_us };
    for (AUTO(folder) processes = folder_of("/proc"); wait->pid == 0 && proc_next(&processes, &pid);)
        if (disk_wait_read(pid, postmaster, &wait->sleeps))
            wait->pid = pid;
}
