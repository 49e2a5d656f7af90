/* disk_wait.c - see disk_wait.h. The fields of /proc are described in proc(5). */
#include "pg/status/disk_wait.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/file.h"

#define STATUS_BYTES 4096

static uint64_t disk_wait_field(const char *text, const char *name)
{
    const char *found = strstr(text, name);

    return found ? strtoull(found + strlen(name), NULL, 10) : 0;
}

bool disk_wait_read_state(int proc, const char *pid, struct process_state *ret)
{
    char path[64];
    char text[STATUS_BYTES];

    (void)snprintf(path, sizeof path, "%s/status", pid);
    const char *state = file_read_start(proc, path, text, sizeof text) > 0 ? strstr(text, "\nState:\t") : NULL;
    if (!state)
        return false;
    *ret = (struct process_state){ state[8], (pid_t)disk_wait_field(text, "\nPPid:\t"),
                                   disk_wait_field(text, "\nvoluntary_ctxt_switches:\t") };
    return true;
}

/* Reads how often a child of the postmaster has slept. False: it is no child, or is not in uninterruptible sleep. */
static bool disk_wait_read(int proc, const char *pid, pid_t postmaster, uint64_t *ret_sleeps)
{
    struct process_state found;

    if (!disk_wait_read_state(proc, pid, &found) || found.letter != 'D' || found.parent != postmaster)
        return false;
    *ret_sleeps = found.sleeps;
    return true;
}

static struct disk_wait disk_wait_find(int proc, DIR *directory, pid_t postmaster, int64_t now_us)
{
    struct dirent *entry;
    struct disk_wait found = { .since_us = now_us };

    while ((entry = readdir(directory)) != NULL)
        if (entry->d_name[0] >= '1' && entry->d_name[0] <= '9' &&
            disk_wait_read(proc, entry->d_name, postmaster, &found.sleeps)) {
            found.pid = (pid_t)strtol(entry->d_name, NULL, 10);
            break;
        }
    return found;
}

void disk_wait_look(struct disk_wait *wait, pid_t postmaster, int64_t now_us)
{
    char pid[16];
    uint64_t sleeps = 0;
    DIR *directory = opendir("/proc");

    if (!directory)
        return;
    (void)snprintf(pid, sizeof pid, "%d", (int)wait->pid);
    bool same = wait->pid != 0 && disk_wait_read(dirfd(directory), pid, postmaster, &sleeps) && sleeps == wait->sleeps;
    if (!same)
        *wait = disk_wait_find(dirfd(directory), directory, postmaster, now_us);
    (void)closedir(directory);
}
