/* slot_file.h - pg_replslot/NAME/state, which shows a replication slot without a server. */
#ifndef RAFTMGR_PG_FILES_SLOT_FILE_H
#define RAFTMGR_PG_FILES_SLOT_FILE_H

#include "base/path.h"
#include "core/types.h"

struct slot_file {
    bool is_logical;
    bool lasts;      /* it is neither temporary nor being made */
    bool is_invalid; /* only from PostgreSQL 16 on */
    bool is_synced;  /* these two are false in a version without such slots */
    bool fails_over;
    struct lsn restart;
    size_t length;
    uint8_t bytes[1024];
};

struct path slot_file_path(const char *data_directory, const char *name);

/* False: that is no slot, or the file's magic number, length or checksum is wrong. */
bool slot_file_read(const char *data_directory, const char *name, struct slot_file *ret);

/* Returns whether logical decoding has stored its snapshot for the slot's restart_lsn. */
bool slot_file_has_snapshot(const char *data_directory, const struct slot_file *slot);

/* Writes a slot that was read, with the present `is_synced`, and as a physical one unless `is_logical`. Only while no
 * server runs. ERR_CORRUPT: its version is not that of PostgreSQL 17 to 19. */
int slot_file_write(const char *data_directory, const char *name, struct slot_file *slot, struct err *err);

#endif
