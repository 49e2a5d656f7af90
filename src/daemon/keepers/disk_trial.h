/*
 * disk_trial.h - tries every few seconds whether each file system of this node takes a new file and more bytes.
 *
 * A child process does it, so a mount that hangs holds up nothing else. The results are hindrances (core/hindrance.h).
 */
#ifndef RAFTMGR_DAEMON_KEEPERS_DISK_TRIAL_H
#define RAFTMGR_DAEMON_KEEPERS_DISK_TRIAL_H

#include "base/disk_counters.h"
#include "core/settings.h"
#include "member/manager.h"

struct disk_results;

struct disk_trial {
    struct disk_results *results; /* the background job */
    bool runs;
    int64_t begun_us; /* of the last trial */
    int64_t moved_us; /* when it began, or when the disk that it waits for last completed writes */
    int64_t counted_us;
    struct disk_counters counters;
    bool tablespace_hangs;     /* on the primary. The caller then tells */
    bool tablespace_is_needed; /* whether a client waits for it, and a failover would help */
};

/* True in the turn in which a trial has ended, or could not begin. with_data: the data directory may be touched. */
bool disk_trial_turn(struct disk_trial *trial, const struct settings *settings, struct manager *manager, bool with_data,
                     int64_t now_us);

#endif
