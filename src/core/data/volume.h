/*
 * volume.h - decides whether a volume belongs to its data directory (proof.md, G7.13).
 *
 * A volume is a tablespace, or pg_wal if that is a link or a mount point. It carries a stamp: a random identifier and a
 * counter. The data directory records both. pg/files/volume_stamps.h reads and writes them.
 */
#ifndef RAFTMGR_CORE_DATA_VOLUME_H
#define RAFTMGR_CORE_DATA_VOLUME_H

#include "core/types.h"

/* The state of all volumes of a data directory. */
enum volumes_state {
    VOLUMES_COMPLETE = 0,
    VOLUMES_MISSING, /* the server must not run. The data is complete again when the volume returns */
    VOLUMES_LOST,    /* the server has run without a volume, so only a clone makes the data complete */
};

/* What an operator's command does about a volume, without a clone. */
enum volume_way {
    WAY_OF_VOLUME_NONE = 0,
    WAY_OF_VOLUME_CREATE, /* creates the directory of a tablespace that is not known to have contained data */
    WAY_OF_VOLUME_REPAIR, /* repairs a link or the record, and loses nothing */
    WAY_OF_VOLUME_ACCEPT, /* accepts the volumes as they are, which may lose rows */
};

enum volume_fault {
    VOLUME_OK = 0,
    VOLUME_UNREADABLE,
    VOLUME_VACANT, /* its directory is missing, and it is not known whether that contained data */
    /* A server that runs with one of the following faults damages its data. */
    VOLUME_MISSING,
    VOLUME_UNLINKED, /* its link in pg_tblspc is gone, but it was not dropped */
    VOLUME_UNSTAMPED,
    VOLUME_FOREIGN,
    VOLUME_OLDER,
    VOLUME_NEWER,
    VOLUME_EXCHANGED, /* under the running server */
    VOLUME_UNPROVED,  /* a copy that may predate the last checkpoint */
};

/* The files of a tablespace's permanent relations. They tell whether a copy without a stamp is complete. */
struct volume_files {
    uint64_t filled, empty; /* how many have content, and how many have none */
    uint64_t changed_ns;    /* the latest modification time of those with content */
};

/* What the data directory has recorded about a volume. All zero for a new volume. */
struct volume_record {
    uint64_t id;
    uint64_t count;     /* of its stamp; 0: it has never been stamped */
    uint64_t birth;     /* distinguishes the directory from a copy of it: its creation time, or else its inode number */
    uint64_t data_born; /* creation time of its oldest database directory that contains data; 0: it contains no data */
    uint64_t link_born; /* like birth, for its link */
    struct volume_files files; /* at the recorded checkpoint */
};

/* What is found at the volume's path. */
struct volume_found {
    bool unreadable;
    bool unlinked;            /* it has no link any more, and the other fields describe its former path */
    bool relinked;            /* its link has another target than the recorded one */
    bool foreign;             /* it has a stamp with another identifier */
    uint64_t lowest, highest; /* counters of the stamps with the recorded identifier; 0: there is none */
    uint64_t birth;           /* 0: the directory does not exist */
    uint64_t data_born;
    uint64_t link_born;
    bool has_survivor;         /* it has a database directory that is older than the record */
    bool has_checkpoint;       /* pg_wal: it has the segment of the latest checkpoint */
    bool is_new;               /* its directory was created after the record was last written */
    struct volume_files files; /* counted only in a tablespace that has lost its stamp */
};

/* What the server has done since the record was written. */
struct volume_context {
    bool same_server;  /* it has run without interruption */
    bool checkpointed; /* it has completed a checkpoint */
    bool crashed;      /* it is down, and was not shut down cleanly */
};

enum volume_fault volume_judge(const struct volume_record *record, const struct volume_found *found,
                               struct volume_context context);

static inline bool volume_fault_damages(enum volume_fault fault)
{
    return fault >= VOLUME_MISSING;
}

/* Completes a sentence whose subject is the volume. */
const char *volume_fault_text(enum volume_fault fault);

/* Whether an unfinished clone has kept complete data, to which the node can return. */
enum set_aside { SET_ASIDE_NOTHING, SET_ASIDE_AUTOMATICALLY, SET_ASIDE_BY_ORDER };

#endif
