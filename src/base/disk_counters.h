/*
 * disk_counters.h - tells a disk that is slow from one that is dead, by the kernel's counters of its requests.
 *
 * Counters that stand still prove nothing by themselves. An operator can turn them off (queue/iostats), some drivers
 * never count, and a file system without a block device of its own, such as NFS, ZFS or Btrfs, has none. The switch
 * does not settle it either, because on older kernels LVM counts although its switch shows 0. So raftmgrd records
 * whether the counters have noticed a write of its own, and compares the switch with that record later.
 */
#ifndef RAFTMGR_BASE_DISK_COUNTERS_H
#define RAFTMGR_BASE_DISK_COUNTERS_H

#include <sys/types.h>

#include "base/base.h"

/* One reading. */
struct disk_counters {
    dev_t device;
    int64_t at_us;    /* 0: they could not be read */
    bool switched_on; /* queue/iostats */
    uint64_t writes, sectors, busy_ms;
    uint64_t requests; /* the completed ones of all kinds */
};

/* What the last write that had to reach a device has shown about its counters. */
enum disk_proof {
    DISK_PROOF_NONE = 0,
    DISK_PROOF_WHILE_ON, /* they have counted it, and the switch was on */
    DISK_PROOF_ALWAYS,   /* they have counted it, and the switch was never seen on */
    DISK_PROOF_FAILED,   /* they have missed it, although the switch was on */
};

struct disk_counters disk_counters_read(dev_t device, int64_t now_us);
/* The same for the text of a device's file `stat`. */
struct disk_counters disk_counters_parse(const char *text, bool switched_on, int64_t now_us);

/* Returns the new proof, from the readings around a synchronous write that has succeeded. */
enum disk_proof disk_counters_prove(enum disk_proof proof, const struct disk_counters *before,
                                    const struct disk_counters *after);

/*
 * All of these return false if nothing is known. The first is true if the device has completed writes between the
 * readings, and more than a log beside the server would make. The others are true if it has completed no write, or no
 * request of any kind, and its counters would have shown one.
 */
bool disk_counters_show_writes(const struct disk_counters *before, const struct disk_counters *after);
bool disk_counters_show_no_write(enum disk_proof proof, const struct disk_counters *before,
                                 const struct disk_counters *after);
bool disk_counters_show_no_work(enum disk_proof proof, const struct disk_counters *before,
                                const struct disk_counters *after);

#endif
