/*
 * volumes.h - each data directory has a tablespace, which is late, vanishes or is replaced; and backups are restored.
 *
 * The product's volume_judge() judges the stamps. The checkers go by what has really happened to the volume.
 */
#ifndef RAFTMGR_TESTS_SIM_VOLUMES_H
#define RAFTMGR_TESTS_SIM_VOLUMES_H

#include "core/server/pg_status.h"
#include "wal.h"

struct host;
struct world;

struct volume_fake {
    struct volume_record record;
    uint64_t record_run; /* the run of the server in which it was written */
    bool marked_lost;
    bool away; /* the substitute is at the volume's path */
    struct volume_found substitute;
    int64_t until_us; /* then the volume returns, or the operator orders a clone */
    bool damaged;     /* the server has run without it */
    struct {
        struct wal wal; /* end 0: there is no backup */
        struct pg_conf conf;
        struct directory_id directory;
    } backup;
    struct wal had;    /* the WAL that the restore of this backup has replaced; end 0: none */
    bool old_identity; /* the data directory is a backup that still has the identity of its original */
    bool unstarted;    /* it still has its backup_label */
};

void volumes_moment(struct world *world);
/* Adds the state of the volume, and the identity on disk, to a status. */
void volumes_look(struct host *host, struct pg_status *seen);
/* The last check of a start by the daemon. False: it is refused. */
bool volumes_allow_start(struct host *host);
/* The daemon begins a promotion. */
void volumes_check_promotion(struct host *host);
/* A clone has replaced the data. */
void volumes_note_clone(struct host *host);

#endif
