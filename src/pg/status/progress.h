/*
 * progress.h - a server whose commit does not return may only be slow. Then a standby would be no faster under its
 * load.
 *
 * A checkpointer that goes from one wait for the disk to the next is the server's own progress. A disk that completes
 * writes while the server waits for it, or many processes that want a processor, are weaker signs: the counters of a
 * device include the writes of other programs. core/words/wait.def limits how long each kind of sign counts without a
 * commit.
 */
#ifndef RAFTMGR_PG_STATUS_PROGRESS_H
#define RAFTMGR_PG_STATUS_PROGRESS_H

#include "base/disk_counters.h"
#include "pg/status/disk_wait.h"

struct progress {
    int64_t got_on_at_us;         /* the last sign of either kind; 0: never */
    int64_t worked_at_us;         /* when the checkpointer last advanced; 0: never */
    int64_t postmaster_ran_at_us; /* when it last answered, ran, waited for a working disk, or could not be asked */
    int64_t calm_at_us;           /* when it was last not late */
    int64_t looked_at_us;
    dev_t wal_device;
    struct disk_counters counters;
    uint64_t checkpointer_sleeps;  /* when it was last seen to wait for the disk; 0: it was not */
    uint64_t postmaster_sleeps;    /* at the last look; 0: there was none */
    uint64_t client_sleeps;        /* of all client backends together, */
    int64_t clients_counted_at_us; /* at this moment */
    int64_t clients_ran_at_us;
    struct disk_wait client_wait;
    int64_t searched_at_us; /* for such a wait */
};

/* Call it often. It looks at a server that is late twice a second. */
void progress_look(struct progress *progress, const char *data_directory, pid_t postmaster, bool late, int64_t now_us);
/* Whether a client backend has run in the last seconds. For a server in which raftmgrd has no session. */
bool progress_sees_clients(struct progress *progress, pid_t postmaster, int64_t now_us);
/* Returns whether a client's backend, or an I/O worker, has been in one wait for a disk for seconds. A file system that
 * is frozen for a snapshot does not count, nor does a wait that the kernel does not name. Call it often, for as long as
 * the answer matters. */
bool progress_client_is_stuck(struct progress *progress, pid_t postmaster, int64_t now_us);

#endif
