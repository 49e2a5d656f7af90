/*
 * disk_trial.h - tries every few seconds whether each file system of this node takes a new file and more bytes.
 *
 * A child process does it, so a mount that hangs holds up nothing else. The results are hindrances
 * (core/problems/hindrance.h).
 *
 * A primary's test commits never touch a disk that has only data, and the kernel's cache can hide its death for
 * minutes. So a second job writes through the cache to such disks. That write also waits on a disk that is only busy,
 * and therefore its delay counts only while the device is known to complete no write (base/disk_counters.h). One that
 * still completes reads may only be starved by them. It is named too, but costs no session unless a client is stuck.
 */
#ifndef RAFTMGR_DAEMON_KEEPERS_DISK_TRIAL_H
#define RAFTMGR_DAEMON_KEEPERS_DISK_TRIAL_H

#include "base/disk_counters.h"
#include "core/settings/settings.h"
#include "member/manager.h"

struct disk_results;

#define DISK_TRIAL_KINDS 4 /* of hindrances */

/* A kind of work that the disk of a job does not do. */
struct disk_standstill {
    bool stands;      /* the last two readings show that it has done none */
    int64_t since_us; /* when the job began, or when the disk may last have done some */
};

/* A background job, and what the loop has seen of it. */
struct disk_job {
    struct disk_results *results;
    bool runs;
    int64_t begun_us;    /* of the last trial */
    int64_t answered_us; /* when the last trial began that has ended */
    int64_t moved_us;    /* when it began, or when the disk that it waits for last completed writes */
    struct disk_standstill work, writes;
    int64_t counted_us;
    struct disk_counters counters;
    bool tablespace_is_dead;
    bool only_reads; /* the finding about the data is of a disk that still completes reads */
    char findings[DISK_TRIAL_KINDS][TEXT_SIZE];
};

struct disk_trial {
    struct disk_job usual;
    struct disk_job through;   /* the second job */
    bool tablespace_hangs;     /* on the primary. The caller then tells */
    bool tablespace_is_needed; /* whether a client waits for it, and a failover would help */
    bool client_is_stuck;      /* the caller tells while through.only_reads is set */
};

/* True in the turn in which a trial has ended, or could not begin. with_data: the data directory may be touched. */
bool disk_trial_turn(struct disk_trial *trial, const struct settings *settings, struct manager *manager, bool with_data,
                     int64_t now_us);

#endif
