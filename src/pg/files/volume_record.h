/* volume_record.h - the file in which a data directory records the stamps of its volumes (docs/internals/formats.md).
 */
#ifndef RAFTMGR_PG_FILES_VOLUME_RECORD_H
#define RAFTMGR_PG_FILES_VOLUME_RECORD_H

#include "pg/files/control.h"
#include "pg/files/volume_stamps.h"

#define VOLUME_STAMP "pgsql_tmp.raftmgr-"
#define VOLUME_RECORD_PATH "%s/global/" VOLUME_STAMP "volumes"

/* The fields of the record that concern all volumes. */
struct record_head {
    uint64_t server;
    uint64_t checkpoint;
    uint64_t written;       /* the record's own creation time */
    struct control control; /* the present one */
};

/* The name begins with an OID, as those of tablespaces, databases and permanent relations do. */
static inline bool volume_is_numbered(const char *name)
{
    return name[0] >= '1' && name[0] <= '9';
}

/* Returns the volume with this OID, and adds it if necessary. NULL: there are too many. */
struct volume *volume_record_find(struct volume_scan *scan, uint32_t oid);
/*
 * A record that is damaged, or that has come with a copy of another node's files, counts as none. False: it must not be
 * replaced, because a later release has written it, or because it cannot be read at the moment.
 */
bool volume_record_read(struct volume_scan *scan, struct record_head *ret);
/* Replaces the record durably, or removes it if no volume is left. */
int volume_record_write(const struct volume_scan *scan, struct err *err);

#endif
