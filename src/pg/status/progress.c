/* progress.c - see progress.h. The files of /proc are described in proc(5). */
#include "pg/status/progress.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "base/file.h"
#include "base/path.h"
#include "pg/status/disk_wait.h"

#define LOOK_EVERY_US 450000
#define CROWD 5
#define CROWD_MAX_US INT64_C(20000000) /* readers may also keep a server busy whose commits hang for good */

struct server_census {
    unsigned running;
    bool waits_for_disk;
    bool checkpointer_got_on;
};

static bool progress_file_has(const char *process, const char *name, const char *words)
{
    char text[128];

    return file_read_start(AT_FDCWD, path_of("%s/%s", process, name).text, text, sizeof text) > 0 &&
           strstr(text, words) != NULL;
}

/* A frozen process, or one that starts a program, sleeps in the same way as one that waits for a disk. */
static bool progress_waits_for_disk(const char *process, const struct process_state *state)
{
    static const char *const others[] = { "refrigerator", "vfork", "kernel_clone", "do_fork", "percpu_rwsem" };
    bool waits = state->letter == 'D';

    for (size_t i = 0; waits && i < ARRAY_LEN(others); i++)
        waits = !progress_file_has(process, "wchan", others[i]);
    return waits;
}

static struct server_census progress_count(struct progress *progress, pid_t postmaster)
{
    struct server_census census = { 0 };
    struct process_state state;
    AUTO(folder) proc = { 0 };

    if (folder_open(&proc, "/proc", NULL) < 0)
        return census;
    while (folder_next(&proc)) {
        if (proc.name[0] < '1' || proc.name[0] > '9' || !disk_wait_read_state(AT_FDCWD, proc.path.text, &state) ||
            state.parent != postmaster)
            continue;
        census.running += state.letter == 'R';
        if (!progress_waits_for_disk(proc.path.text, &state))
            continue;
        census.waits_for_disk = true;
        if (progress_file_has(proc.path.text, "cmdline", ": checkpointer")) {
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
    struct path process = path_of("/proc/%d", (int)postmaster);
    struct server_census census = progress_count(progress, postmaster);
    bool disk_works = disk_counters_move(&progress->counters, progress->wal_device, now_us);
    bool crowded = census.running >= CROWD && now_us - progress->calm_at_us < CROWD_MAX_US;
    if ((disk_works && census.waits_for_disk) || census.checkpointer_got_on || crowded)
        progress->got_on_at_us = now_us;
    (void)disk_wait_read_state(AT_FDCWD, process.text, &state);
    if (state.letter == 'R' || (progress->postmaster_sleeps != 0 && progress->postmaster_sleeps != state.sleeps) ||
        (disk_works && progress_waits_for_disk(process.text, &state)))
        progress->postmaster_ran_at_us = now_us;
    progress->postmaster_sleeps = state.sleeps;
}
