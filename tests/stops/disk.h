/*
 * disk.h - stands between the layer for files and the kernel. It stops a task at a chosen call, and keeps what is
 * needed to take back all that is not synced.
 *
 * A name is durable when one of the directories of its last change is synced, and a rename is whole or not there. The
 * content of a file is durable when the file is synced. Modes, and the work of other programs, are durable at once.
 */
#ifndef RAFTMGR_STOPS_DISK_H
#define RAFTMGR_STOPS_DISK_H

#include "base/path.h"

#define DISK_KILLED 99 /* the exit status of a process that was ended */

/* A fault of the product, which the test must find. Patterns are as for fnmatch(3), on whole paths. */
struct disk_plant {
    const char *unsynced; /* syncs of these files and directories do nothing */
    const char *late;     /* a rename to this name waits */
    const char *until;    /* until there has been one to this name */
};

struct disk_plan {
    unsigned stop_at; /* the number of the call, from 1 on; 0: none */
    bool fails;       /* that call gives EIO; else the process ends before it */
    struct disk_plant plant;
};

/* The directory is its own. All that is in "host" there counts as durable from now on. */
void disk_begin(const char *directory);
/* From now on the calls of this process, a child, go by this plan. */
void disk_watch(const struct disk_plan *given);
/* How many calls the last child has made, and the one at which it was stopped: "CALL:PATH". */
unsigned disk_calls(void);
const char *disk_stopped_at(void);
/* Takes back all that the children have not synced. */
void disk_cut_power(void);

#endif
