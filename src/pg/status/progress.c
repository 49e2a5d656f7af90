/* progress.c - see progress.h. The files of /proc are described in proc(5). */
#include "pg/status/progress.h"

#include <sys/stat.h>

#include "base/path.h"
#include "base/proc.h"
#include "base/wait_channel.h"
#include "core/types.h"
#include "pg/status/disk_wait.h"

#define LOOK_EVERY_US 450000
#define CROWD 5
#define CLIENTS_QUIET_US INT64_C(3000000)
#define STUCK_US INT64_C(5000000)
#define CROWD_MAX_US INT64_C(20000000) /* readers may also keep a server busy whose commits hang for good */

struct server_census {
    unsigned running;
    bool waits_for_disk;
    bool checkpointer_got_on;
};

static bool progress_file_has(pid_t pid, const char *name, const char *words)
{
    char text[128];

    return proc_read(pid, name, text, sizeof text) > 0 && strstr(text, words) != NULL;
}

/*
 * A frozen process, or one that starts a program, sleeps in the same way as one that waits for a disk. A wait without
 * a name counts here, because the answer can only give the server more time.
 */
static bool progress_may_wait_for_disk(pid_t pid, const struct process_state *state)
{
    if (state->letter != 'D')
        return false;
    const enum wait_channel channel = wait_channel_read(pid);
    return channel != CHANNEL_FROZEN && channel != CHANNEL_CHILD;
}

static struct server_census progress_count(struct progress *progress, pid_t postmaster)
{
    struct server_census census = { 0 };
    struct process_state state;
    pid_t pid;

    for (AUTO(folder) processes = folder_of("/proc"); proc_next(&processes, &pid);) {
        if (!disk_wait_read_state(pid, &state) || state.parent != postmaster)
            continue;
        census.running += state.letter == 'R';
        if (!progress_may_wait_for_disk(pid, &state))
            continue;
        census.waits_for_disk = true;
        if (progress_file_has(pid, "cmdline", ": checkpointer")) {
            census.checkpointer_got_on =
                progress->checkpointer_sleeps != 0 && progress->checkpointer_sleeps != state.sleeps;
            progress->checkpointer_sleeps = state.sleeps;
        }
    }
    return census;
}

void progress_look(struct progress *progress, const char *data_directory, pid_t postmaster, bool late, int64_t now_us)
{
    struct process_state state = { 0 };
    struct stat wal;

    if (progress->postmaster_ran_at_us == 0)
        progress->postmaster_ran_at_us = now_us;
    /* Once, while the disk still answers. */
    if (!late && progress->wal_device == 0 && stat(path_of("%s/pg_wal", data_directory).text, &wal) == 0)
        progress->wal_device = wal.st_dev;
    if (!late || progress->calm_at_us == 0)
        progress->calm_at_us = now_us;
    if (!late) {
        progress->counters.at_us = 0;
        progress->checkpointer_sleeps = progress->postmaster_sleeps = 0;
    }
    if (!late || now_us - progress->looked_at_us < LOOK_EVERY_US)
        return;
    progress->looked_at_us = now_us;
    struct server_census census = progress_count(progress, postmaster);
    const struct disk_counters before = progress->counters;
    progress->counters = disk_counters_read(progress->wal_device, now_us);
    bool disk_works = disk_counters_show_writes(&before, &progress->counters);
    bool crowded = census.running >= CROWD && now_us - progress->calm_at_us < CROWD_MAX_US;
    if ((disk_works && census.waits_for_disk) || census.checkpointer_got_on || crowded)
        progress->got_on_at_us = now_us;
    if (census.checkpointer_got_on)
        progress->worked_at_us = now_us;
    (void)disk_wait_read_state(postmaster, &state);
    if (state.letter == 'R' || (progress->postmaster_sleeps != 0 && progress->postmaster_sleeps != state.sleeps) ||
        (disk_works && progress_may_wait_for_disk(postmaster, &state)))
        progress->postmaster_ran_at_us = now_us;
    progress->postmaster_sleeps = state.sleeps;
}

/* The title of a client backend names its peer, as "host(port)" or "[local]". A login in progress does not count. */
static bool progress_is_client(pid_t pid)
{
    char title[TEXT_SIZE];

    return proc_read(pid, "cmdline", title, sizeof title) > 0 && (strchr(title, ')') || strstr(title, "[local]")) &&
           !strstr(title, ": walsender ") && !strstr(title, " authentication") && !strstr(title, " startup");
}

bool progress_sees_clients(struct progress *progress, pid_t postmaster, int64_t now_us)
{
    struct process_state state;
    uint64_t sleeps = 0;
    pid_t pid;

    if (now_us - progress->clients_counted_at_us >= LOOK_EVERY_US) {
        for (AUTO(folder) processes = folder_of("/proc"); proc_next(&processes, &pid);)
            if (disk_wait_read_state(pid, &state) && state.parent == postmaster && progress_is_client(pid))
                sleeps += state.sleeps;
        if (sleeps != progress->client_sleeps)
            progress->clients_ran_at_us = now_us;
        progress->client_sleeps = sleeps;
        progress->clients_counted_at_us = now_us;
    }
    return now_us - progress->clients_ran_at_us < CLIENTS_QUIET_US;
}

static bool progress_waits_for_client(pid_t pid, pid_t postmaster, uint64_t *ret_sleeps)
{
    struct process_state state;

    if (!disk_wait_read_state(pid, &state) || state.parent != postmaster || state.letter != 'D' ||
        wait_channel_read(pid) != CHANNEL_OTHER)
        return false;
    *ret_sleeps = state.sleeps;
    return progress_is_client(pid) || progress_file_has(pid, "cmdline", ": io worker");
}

bool progress_client_is_stuck(struct progress *progress, pid_t postmaster, int64_t now_us)
{
    struct disk_wait *wait = &progress->client_wait;
    uint64_t sleeps = 0;
    pid_t pid;

    if (now_us - progress->searched_at_us >= LOOK_EVERY_US) {
        progress->searched_at_us = now_us;
        if (wait->pid == 0 || !progress_waits_for_client(wait->pid, postmaster, &sleeps) || sleeps != wait->sleeps) {
            *wait = (struct disk_wait){ .since_us = now_us };
            for (AUTO(folder) processes = folder_of("/proc"); wait->pid == 0 && proc_next(&processes, &pid);)
                wait->pid = progress_waits_for_client(pid, postmaster, &wait->sleeps) ? pid : 0;
        }
    }
    return wait->pid != 0 && now_us - wait->since_us >= STUCK_US;
}
