/*
 * progress.h - a server whose commit does not return may only be slow. Then a standby would be no faster under its
 * load.
 *
 * It gets on while it waits for a disk that completes writes, while its checkpointer goes from one wait for the disk to
 * the next, or for a while if many of its processes want a processor.
 */
#ifndef RAFTMGR_PG_STATUS_PROGRESS_H
#define RAFTMGR_PG_STATUS_PROGRESS_H

#include "base/disk_counters.h"

struct progress {
    int64_t got_on_at_us;         /* 0: never */
    int64_t postmaster_ran_at_us; /* when it last answered, ran, or waited for a disk that works */
    int64_t calm_at_us;           /* when it was last not late */
    int64_t looked_at_us;
    dev_t wal_device;
    struct disk_counters counters;
    uint64_t checkpointer_sleeps; /* when it was last seen to wait for the disk; 0: it was not */
    uint64_t postmaster_sleeps;   /* at the last look; 0: there was none */
};

/* Call it often. It looks at a server that is late twice a second. */
void progress_look(struct progress *progress, const char *data_directory, pid_t postmaster, bool late, int64_t now_us);

#endif
