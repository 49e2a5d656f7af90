/* slot_file.c - the state file of a replication slot. See slot_file.h. */
#include "pg/files/slot_file.h"

#include <fcntl.h>

#include "base/crc.h"
#include "base/file.h"
#include "pg/files/data_directory.h"
#include "pg/files/formats.h"

struct path slot_file_path(const char *data_directory, const char *name)
{
    return path_of("%s/pg_replslot/%s/state", data_directory, name);
}

static uint32_t slot_file_checksum(const struct slot_file *slot)
{
    return crc_of(slot->bytes + SLOT_VERSION_AT, slot->length - SLOT_VERSION_AT);
}

static bool slot_file_has_flags(const struct slot_file *slot)
{
    return u32_at(slot->bytes, SLOT_VERSION_AT) == SLOT_FLAGS_VERSION &&
           slot->length == SLOT_DATA_AT + SLOT_FLAGS_LENGTH;
}

/* PostgreSQL names the folder of a slot NAME.tmp while it makes or drops it. */
bool slot_file_read(const char *data_directory, const char *name, struct slot_file *ret)
{
    ssize_t length =
        file_read_start(AT_FDCWD, slot_file_path(data_directory, name).text, (char *)ret->bytes, sizeof ret->bytes);

    ret->length = length > 0 ? (size_t)length : 0;
    if (strchr(name, '.') || ret->length < SLOT_INVALID_AT + sizeof(uint32_t) ||
        u32_at(ret->bytes, 0) != SLOT_MAGIC_NUMBER ||
        u32_at(ret->bytes, SLOT_LENGTH_AT) != ret->length - SLOT_DATA_AT ||
        u32_at(ret->bytes, SLOT_CHECKSUM_AT) != slot_file_checksum(ret))
        return false;
    ret->is_logical = u32_at(ret->bytes, SLOT_DATABASE_AT) != 0;
    ret->lasts = u32_at(ret->bytes, SLOT_PERSISTENCY_AT) == 0;
    ret->is_invalid = u32_at(ret->bytes, SLOT_INVALID_AT) != 0;
    ret->is_synced = slot_file_has_flags(ret) && ret->bytes[SLOT_SYNCED_AT];
    ret->fails_over = slot_file_has_flags(ret) && ret->bytes[SLOT_FAILOVER_AT];
    ret->restart.at = u64_at(ret->bytes, SLOT_RESTART_AT);
    return true;
}

bool slot_file_has_snapshot(const char *data_directory, const struct slot_file *slot)
{
    return file_exists(path_of("%s/pg_logical/snapshots/%X-%X.snap", data_directory, LSN_PARTS(slot->restart)).text);
}

int slot_file_write(const char *data_directory, const char *name, struct slot_file *slot, struct err *err)
{
    assert(u32_at(slot->bytes, SLOT_CHECKSUM_AT) == slot_file_checksum(slot));
    if (!slot_file_has_flags(slot))
        return err_set(err, ERR_CORRUPT, "the file of the slot %s has a version that this raftmgr does not know", name);
    if (!slot->is_logical)
        memset(slot->bytes + SLOT_DATABASE_AT, 0, sizeof(uint32_t));
    slot->bytes[SLOT_SYNCED_AT] = slot->is_synced;
    uint32_t checksum = slot_file_checksum(slot);
    memcpy(slot->bytes + SLOT_CHECKSUM_AT, &checksum, sizeof checksum);
    return data_directory_write(data_directory, slot_file_path(data_directory, name).text, slot->bytes, slot->length,
                                err);
}
