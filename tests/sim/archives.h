/*
 * archives.h - two archives of the cluster's WAL, a base backup for each, and the operator who looks after them (G8).
 *
 * The archiver of each primary pushes files to the first. A program like pg_receivewal streams to the second, through
 * a slot. The operator does only what status says. A restore follows PostgreSQL's rules with its default target.
 *
 * Only the profiles with FAMILY_ARCHIVES have all this. Its draws have a random source of their own.
 */
#ifndef RAFTMGR_SIM_ARCHIVES_H
#define RAFTMGR_SIM_ARCHIVES_H

#include "disk.h"
#include "profile.h"
#include "unit/seeded.h"

#define ARCHIVES_TICK_US 100000

enum archive_kind { PUSHED, STREAMED, ARCHIVE_KINDS };

struct archiver {
    uint64_t run; /* of its server */
    struct archiver_counts counts;
    struct file copies; /* the file under way, if it is there */
    bool written;       /* the archive has it, and the archiver has not noted that yet */
    uint32_t attempts;
    int64_t next_at_us;
};

struct streamer {
    bool connected;
    uint32_t host; /* to which, */
    uint64_t run;  /* and to which start of its server */
    uint32_t timeline;
    uint64_t at;          /* the segment that it writes, or would begin with */
    bool lacks;           /* at its last try the primary had no slot, or not that segment */
    bool may_lack;        /* and a limit of G8 says why */
    int64_t off_until_us; /* it does not run */
};

struct archives {
    bool unbridged; /* a winner was told not to bridge the numbers that it skips */
    bool on;
    struct rand rand;
    bool strict;   /* archive_command refuses a file that is there, also an equal one */
    bool tears;    /* it writes in place, so that a crash leaves half a file */
    bool readable; /* raftmgrd can compare files with the archive's */
    int64_t copy_us, down_until_us;
    struct wal backups[ARCHIVE_KINDS]; /* end 0: there is none yet */
    int64_t operator_at_us;
    struct streamer streamer;
    struct archiver archivers[HOSTS_MAX];
    struct disk disks[HOSTS_MAX];
    struct folder folders[ARCHIVE_KINDS];
};

/* archives.c */
void archives_draw(struct world *world);
void archives_moment(struct world *world);
/* The newest server that has become writable, if it still is; else NULL. */
struct host *archives_primary(struct world *world);

/* archiver.c */
void archiver_tick(struct host *host);
void archiver_wake(struct host *host);
/* The pushed archive has this file, whole and equal. */
bool archiver_has(struct world *world, const struct file *file);

/* streamer.c */
void streamer_tick(struct world *world);
bool streamer_is_connected(const struct host *host);
/* It begins with this primary's present segment, by a new slot if there is none. */
void streamer_set_up(struct host *primary);

/* restore.c */
/* The host is about to remove this segment. */
void restore_check_removal(struct host *host, const struct file *file);
/* After the end of a run: it goes on until both archives give back all that was acknowledged until then, and
 * until each disk has room. */
void restore_check_end(struct world *world);

#endif
