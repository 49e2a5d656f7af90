/* copy_status.h - how far a clone, a rewind or a base backup has come. It is for people, and can delay a restart. */
#ifndef RAFTMGR_CORE_DATA_COPY_STATUS_H
#define RAFTMGR_CORE_DATA_COPY_STATUS_H

#include "core/types.h"

#define BACKUPS_MAX 4
#define CLONE_NAME_PREFIX "raftmgr clone " /* with the node's name, the application_name of its pg_basebackup */

/* The numbers are part of the messages between members. */
enum copy_wait { COPY_GOES_ON = 0, COPY_WAITS_CHECKPOINT = 1, COPY_WAITS_RECOVERY = 2, COPY_WAITS_SOURCE = 3 };

struct copy_progress {
    enum copy_wait wait;
    char step[NAME_SIZE]; /* what is being done; "": it has not begun */
    uint64_t done_bytes;
    uint64_t total_bytes; /* 0: not known */
    int64_t since_us;     /* how long it has run */
};

/* A base backup, as the server that sends it sees it. */
struct sent_backup {
    int32_t pid;
    char name[NAME_SIZE]; /* application_name */
    char address[NAME_SIZE];
    struct copy_progress progress;
};

struct copy_status {
    bool clones, rewinds; /* this node does, or is about to */
    int32_t source;       /* from this node; 0: not chosen yet */
    struct copy_progress progress;
    uint32_t backup_count;
    struct sent_backup backups[BACKUPS_MAX];
};

#endif
