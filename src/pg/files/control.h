/* control.h - the one reader and the one writer of global/pg_control. */
#ifndef RAFTMGR_PG_FILES_CONTROL_H
#define RAFTMGR_PG_FILES_CONTROL_H

#include "base/path.h"
#include "pg/files/parameters.h"

#define CONTROL_UNKNOWN "the control file is of a version of PostgreSQL that this raftmgr does not know"

/* DBState of pg_control; the numbers are PostgreSQL's since 9.x. */
enum control_state {
    CONTROL_STARTUP,
    CONTROL_SHUT_DOWN,
    CONTROL_SHUT_DOWN_IN_RECOVERY,
    CONTROL_SHUTTING_DOWN,
    CONTROL_CRASH_RECOVERY,
    CONTROL_ARCHIVE_RECOVERY,
    CONTROL_IN_PRODUCTION,
};

struct control {
    uint64_t system_identifier;
    uint32_t catalog; /* its version */
    uint32_t state;   /* enum control_state */
    int64_t changed_s;
    struct lsn checkpoint;
    struct lsn redo;
    struct timeline timeline; /* of that checkpoint */
    bool is_whole;            /* formats.h knows its version. Otherwise all that follows is 0 */
    struct lsn minimum;       /* recovery must replay up to here at least; 0: nothing is required */
    struct timeline minimum_timeline;
    struct lsn
        backup_start;      /* until recovery has come to the end of this backup, the data is not consistent; 0: it is */
    struct lsn backup_end; /* until recovery has come so far, the data of a rewind is not consistent; 0: it is */
    struct parameters required; /* these and the next three settings are the primary's */
    const char *wal_level;
    bool wal_log_hints;
    bool commit_timestamps;
    bool has_checksums;
    uint32_t segment_bytes;
    uint32_t block_bytes, blocks_a_file; /* of relations */
    uint32_t oldest_xid;                 /* pg_xact has none before it */
};

struct path control_path(const char *data_directory);

/* ERR_CORRUPT: it is no control file of PostgreSQL 13 or later, or its checksum is wrong. */
int control_parse(const void *bytes, size_t length, struct control *ret, struct err *err);
/* ERR_NOT_FOUND when there is none. */
int control_read(const char *data_directory, struct control *ret, struct err *err);
/* The same for a file that has another name, as after pg_upgrade. */
int control_read_file(const char *path, struct control *ret, struct err *err);
/* ERR_CORRUPT also if it is not `is_whole`. */
int control_read_whole(const char *data_directory, struct control *ret, struct err *err);

/* Makes the control file of a crashed primary what a recovery as a standby up to `end` and a shutdown would leave,
 * durably. ERR_CORRUPT: its version is not known, or its checksum is wrong. */
int control_note_recovered(const char *data_directory, struct lsn end, struct err *err);

/*
 * pg_resetwal notes wal_level = minimal, with which a server refuses to start as a standby. This notes replica instead,
 * if the server has replayed nothing after a shutdown checkpoint. Any other control file stays as it is.
 */
int control_allow_recovery(const char *data_directory, struct err *err);

static inline bool control_was_primary(const struct control *control)
{
    return control->state == CONTROL_SHUT_DOWN || control->state == CONTROL_SHUTTING_DOWN ||
           control->state == CONTROL_IN_PRODUCTION;
}

/* Returns whether the server is known to have no data checksums. */
static inline bool control_lacks_checksums(const struct control *control)
{
    return control->is_whole && !control->has_checksums;
}

/* Recovery that ends here has read the checkpoint record, and has reached the minimum recovery point. */
static inline bool control_is_consistent_at(const struct control *control, struct lsn end)
{
    return lsn_cmp(end, control->checkpoint) > 0 && lsn_cmp(end, control->minimum) >= 0;
}

#endif
