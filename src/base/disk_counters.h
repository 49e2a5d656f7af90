/* disk_counters.h - tells a disk that is slow from one that hangs, by the kernel's counters of its writes. */
#ifndef RAFTMGR_BASE_DISK_COUNTERS_H
#define RAFTMGR_BASE_DISK_COUNTERS_H

#include <sys/types.h>

#include "base/base.h"

struct disk_counters {
    dev_t device;
    int64_t at_us; /* 0: they were not read */
    uint64_t writes, sectors, busy_ms;
};

/*
 * Reads the counters anew. True: since the call before, the device has completed writes, and more than a log beside the
 * server would make. A file system without a block device of its own, such as NFS, ZFS or Btrfs, has no counters.
 */
bool disk_counters_move(struct disk_counters *counters, dev_t device, int64_t now_us);
/* The same for the text of a device's file `stat`. */
bool disk_counters_take(struct disk_counters *counters, const char *text, int64_t now_us);

#endif
