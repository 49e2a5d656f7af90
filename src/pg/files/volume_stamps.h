/*
 * volume_stamps.h - reads and writes the stamps of a data directory's volumes (core/data/volume.h).
 *
 * A stamp is an empty directory, pgsql_tmp.raftmgr-ID-COUNT, in pg_wal or in a tablespace's PG_VERSION_CATALOG
 * directory. DROP TABLESPACE removes empty directories there, whereas a file would make it fail. The record of all
 * stamps is a file in the data directory's global/. Because of the prefix pgsql_tmp, pg_checksums and most backup
 * programs skip both, and pg_rewind removes both. Other backups contain them, so a clone or restore removes the record.
 *
 * Any function that touches a volume may block for as long as that volume hangs.
 */
#ifndef RAFTMGR_PG_FILES_VOLUME_STAMPS_H
#define RAFTMGR_PG_FILES_VOLUME_STAMPS_H

#include <sys/types.h>

#include "base/err.h"
#include "core/data/volume.h"

#define VOLUMES_MAX 1024 /* further tablespaces are only checked for their presence */

struct volume {
    uint32_t oid;           /* of the tablespace; 0: pg_wal */
    char target[PATH_SIZE]; /* of its link, or its own path if it is no link */
    bool shared;            /* another link leads to the same directory, */
    bool is_alias;          /* and the stamp belongs to that link */
    bool glanced;           /* only its identity was checked, so `found` repeats the record, and its stamp stays */
    struct volume_record record;
    struct volume_found found;
};

/* One reading of all volumes. */
struct volume_scan {
    /* Set by the caller. */
    char data_directory[PATH_SIZE];
    int32_t node_id;
    uint64_t server; /* volume_stamps_name_server() of the server that runs or has just ended; 0: none */
    bool runs;
    bool starts;    /* it is not consistent yet, so it may replay WAL for a second time */
    uint32_t round; /* of the regular checks of a running server, which read tablespaces in turns. 0: all are read */

    bool valid;              /* false: pg_control or the record could not be read, so nothing is known */
    enum volume_fault fault; /* the most serious one, */
    struct volume faulty;    /* and its volume */
    bool record_unreadable;
    bool vacant;             /* there is no fault, but `faulty` is an empty tablespace whose directory is missing */
    bool tolerated;          /* a volume has lost its stamp or its directory since the record was written */
    bool fixed;              /* a volume cannot be renamed, so a clone cannot keep the old data */
    bool outdated;           /* the record does not describe the present directories, server or checkpoint */
    char version[NAME_SIZE]; /* PG_15_202209061 */
    uint64_t checkpoint;
    uint64_t global_birth;
    uint32_t count, room;
    struct volume *volumes;
};

/* True if the data directory has or had a volume. Touches none of them. */
bool volume_stamps_apply(const char *data_directory);
/* Counts the tablespaces and a separate WAL directory. Touches none of the tablespaces. */
size_t volume_stamps_count(const char *data_directory);
/* The creation time of the data directory's global/, which no copy shares. 0: it is not known. */
uint64_t volume_stamps_name_data(const char *data_directory);
/* The same, or else the inode number, which a later copy may get again. 0: there is no such directory. */
uint64_t volume_stamps_identify_data(const char *data_directory);
/* A number that differs for each start of the server. */
uint64_t volume_stamps_name_server(const char *data_directory, pid_t postmaster);

/* Reads and judges all volumes, and changes nothing. May be repeated with the same scan. */
void volume_stamps_scan(struct volume_scan *scan);
/* After a scan without a fault: advances the stamps durably, and then records them. */
int volume_stamps_advance(struct volume_scan *scan, struct err *err);
void volume_scan_release(struct volume_scan *scan);

/* Notes durably that the server has run without a volume. The text describes the fault in one line. */
int volume_stamps_mark_lost(const char *data_directory, const char *text, struct err *err);
/* True if that was noted. */
bool volume_stamps_read_lost(const char *data_directory, char ret_text[TEXT_SIZE]);

/* Removes the record and that note, so that the volumes are accepted as they are. */
int volume_stamps_forget(const char *data_directory, struct err *err);
/* Removes the stamps as well. */
int volume_stamps_remove(const char *data_directory, struct err *err);

#endif
