/*
 * disk.h - pg_wal of a fake server, on a disk of limited size: segments, history files, their notes, and the slots
 * that hold them. It is behind the manager's ports for WAL, so the real rules work on it.
 *
 * Files follow the server's WAL whenever somebody looks. A server on a full disk ends no checkpoint, and so removes
 * nothing. It goes on writing, at the cost of the other files there.
 */
#ifndef RAFTMGR_SIM_DISK_H
#define RAFTMGR_SIM_DISK_H

#include "core/wal/wal_ports.h"
#include "server.h"

#define SEGMENT_BYTES UINT64_C(0x4000) /* clients fill one in about a second */
#define FILES_MAX 1024
#define DISK_SLOTS_MAX 32
#define BACKUP_SLOT "backup"

struct file {
    uint32_t timeline;
    uint64_t at;        /* where the segment begins; 0: this is the history file */
    struct wal content; /* of a segment */
    bool there;         /* false: only notes are left */
    bool torn;
    bool notes[NOTE_KINDS];
};

struct folder {
    uint32_t count;
    struct file files[FILES_MAX];
};

struct disk_slot {
    char name[NAME_SIZE];
    uint64_t from;
    bool active, used, shared;
    int64_t idle_since_us; /* host's clock */
};

struct disk {
    struct wal known; /* the files show the server's WAL up to here */
    uint64_t redo;
    uint64_t total_bytes, other_bytes;
    bool small;                    /* the limit for WAL may be reached */
    bool copied;                   /* a clone or rewind has replaced pg_wal and the slots */
    bool keeps_wal;                /* wal_keep_size is raised: a checkpoint removes nothing */
    bool wrote;                    /* its server was a primary, which has no slot for the archive */
    struct archive_mark slot_mark; /* by which that slot was last ordered */
    uint64_t run;                  /* of the server, when the slots were last looked at */
    int64_t checkpoint_at_us;
    int64_t full_since_us; /* 0: it has room */
    uint32_t slot_count;
    struct disk_slot slots[DISK_SLOTS_MAX];
    struct archive_record record; /* in the state directory, */
    struct folder spares;         /* like these */
    struct folder pg_wal;
};

/* NULL: the folder has no entry of this name. */
struct file *folder_find(struct folder *folder, uint32_t timeline, uint64_t at);
/* The entry of this name, which is made if need be. */
struct file *folder_enter(struct folder *folder, uint32_t timeline, uint64_t at);
/* Likewise by a name. */
struct file *folder_find_name(struct folder *folder, const char *name);
/* Drops the entries with neither a file nor a note. */
void folder_tidy(struct folder *folder);
void file_name(const struct file *file, char ret_name[WAL_NAME_SIZE]);
/* The segment of this WAL that begins here. It must be complete. */
struct file file_of_segment(const struct world *world, struct wal wal, uint64_t at);
uint64_t segment_of(uint64_t at);

/* The host's disk, with all WAL of its server. */
struct disk *disk_of(struct host *host);
struct disk_slot *disk_find_slot(struct disk *disk, const char *name);
/* Unless it is there, it holds WAL from the last checkpoint on. */
struct disk_slot *disk_make_slot(struct host *host, const char *name);
uint64_t disk_oldest(const struct disk *disk);
uint64_t disk_wal_bytes(const struct disk *disk);
uint64_t disk_free_bytes(const struct disk *disk);
/* Now and then: a checkpoint. */
void disk_tick(struct host *host);

/* These do nothing in a run without archives. */
void disk_look(struct host *host, struct pg_status *seen);
/* A clone or rewind has just ended. */
void disk_copy(struct host *host, struct host *source, bool rewind);
/* The server is started as a standby. */
void disk_start(struct host *host, const struct pg_action *action);
void disk_lose(struct host *host);
void disk_order_slots(struct host *host, const struct pg_action *action);
/* disk_ports.c */
struct wal_ports disk_ports(struct host *host, struct archive_record *ret_record);

#endif
