/*
 * formats.h - all that raftmgr knows of PostgreSQL's binary files: pg_control, WAL, and the state of slots and of
 * prepared transactions. The numbers are offsets in bytes, unless their names say otherwise.
 *
 * `make formats` holds each of them against the headers of each server that is there (tests/module/formats.c). A file
 * is changed only if its magic number, version and checksum are known: control.c, slot_file.c, wal_tail.c and screen.c
 * are the only writers.
 */
#ifndef RAFTMGR_PG_FILES_FORMATS_H
#define RAFTMGR_PG_FILES_FORMATS_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

_Static_assert(_Alignof(uint64_t) == 8, "PostgreSQL's files have other offsets on this architecture, such as i386");

/* This machine has written the files, in its own byte order. */
static inline uint32_t u32_at(const void *bytes, size_t at)
{
    uint32_t value;

    memcpy(&value, (const uint8_t *)bytes + at, sizeof value);
    return value;
}

static inline uint64_t u64_at(const void *bytes, size_t at)
{
    uint64_t value;

    memcpy(&value, (const uint8_t *)bytes + at, sizeof value);
    return value;
}

/* --- global/pg_control: ControlFileData --- */

/* How each version begins. */
struct control_head {
    uint64_t system_identifier;
    uint32_t version, catalog, state;
    int64_t changed_s;
    uint64_t checkpoint, redo;
    uint32_t timeline;
};

/* From minRecoveryPoint on. */
struct control_recovery {
    uint64_t minimum;
    uint32_t minimum_timeline;
    uint64_t backup_start, backup_end;
    uint8_t backup_end_required;
    uint32_t wal_level;
    uint8_t wal_log_hints;
    uint32_t connections, workers, senders, prepared, locks;
    uint8_t commit_timestamps;
};

/* The version, and its places for the struct above, the size of a segment, data checksums, its own checksum, the oldest
 * transaction, and the size of a block, which the number of blocks in a file follows. */
#define CONTROL_LAYOUTS(X)                                                                                             \
    X(1300, 136, 228, 252, 288, 84, 216) /* PostgreSQL 13 to 16 */                                                     \
    X(1700, 136, 228, 252, 288, 84, 216)                                                                               \
    X(1800, 136, 228, 252, 292, 84, 216)                                                                               \
    X(1905, 144, 240, 268, 308, 96, 224)

#define CONTROL_HAS_CHECKSUMS 1

/* --- WAL: XLogLongPageHeaderData, XLogRecord --- */

#define PAGE_MAGIC_FIRST 0xD106 /* a page begins with it: PostgreSQL 13, */
#define PAGE_MAGIC_LAST 0xD122  /* and 19 */
#define PAGE_BYTES 8192
#define PAGE_TIMELINE 4
#define PAGE_ADDRESS 8    /* the position of the page in the WAL */
#define PAGE_CONTINUED 16 /* what is left of a record that began on an earlier page */
#define PAGE_HEADER_BYTES 24
#define PAGE_SYSTEM 24 /* only the first page of a segment has these three */
#define PAGE_SEGMENT_BYTES 32
#define PAGE_BLOCK_BYTES 36
#define PAGE_HEADER_FIRST_BYTES 40

static inline bool page_is_known(const void *page)
{
    uint16_t magic;

    memcpy(&magic, page, sizeof magic);
    return magic >= PAGE_MAGIC_FIRST && magic <= PAGE_MAGIC_LAST;
}

#define RECORD_XID 4 /* behind the record's length */
#define RECORD_PREVIOUS 8
#define RECORD_INFO 16
#define RECORD_MANAGER 17
#define RECORD_CHECKSUM 20
#define RECORD_HEADER_BYTES 24
#define RECORD_REDO 26 /* of a checkpoint: the first field of its data, behind DATA_SHORT */
#define RECORD_BYTES_MAX (1U << 30)
#define DATA_SHORT 0xFF /* what follows a header: the data, after one or four bytes of length, */
#define DATA_LONG 0xFE
#define DATA_ORIGIN 0xFD /* or two bytes that do not matter here */
#define DATA_TOP 0xFC    /* or four */

#define MANAGER_XLOG 0
#define MANAGER_TRANSACTION 1
#define MANAGER_DATABASE 4
#define MANAGER_TABLESPACE 5
#define MANAGER_STANDBY 8
#define MANAGER_HEAP 10
#define INFO_MASK 0xF0
#define INFO_NOTHING 0x20 /* of MANAGER_XLOG */
#define INFO_SWITCH 0x40
#define INFO_BACKUP_END 0x50
#define INFO_SHUTDOWN 0x00 /* this record or one of the next two begins a timeline, and has the time */
#define INFO_END_OF_RECOVERY 0x90
#define INFO_OVERWRITE 0xD0
#define INFO_TRANSACTION_MASK 0x70
#define INFO_PREPARE 0x10
#define INFO_LAST_WITH_TIME 0x40 /* commits and aborts, also of prepared transactions */
#define INFO_CREATE 0x00         /* of MANAGER_TABLESPACE */
#define INFO_LOCK 0x00           /* of MANAGER_STANDBY */
#define INFO_RUNNING 0x10        /* likewise */
#define INFO_IN_PLACE 0x70       /* of MANAGER_HEAP */

/* --- the data of INFO_RUNNING up to PostgreSQL 16: xl_running_xacts --- */

#define RUNNING_NEXT_XID 12
#define RUNNING_OLDEST_XID 16

/* --- pg_twophase/XID, and the data of INFO_PREPARE: xl_xact_prepare --- */

#define PREPARED_XID 8
#define PREPARED_NAME(major) ((major) < 15 ? 64 : 72)

/* --- pg_replslot/NAME/state: ReplicationSlotOnDisk. No header has its first four fields --- */

#define SLOT_MAGIC_NUMBER 0x1051CA1
#define SLOT_CHECKSUM_AT 4
#define SLOT_VERSION_AT 8 /* the checksum covers all from here on */
#define SLOT_LENGTH_AT 12 /* of all that follows */
#define SLOT_DATA_AT 16
#define SLOT_DATABASE_AT 80
#define SLOT_PERSISTENCY_AT 84
#define SLOT_RESTART_AT 96
#define SLOT_INVALID_AT 104 /* from PostgreSQL 16 on */
#define SLOT_SYNCED_AT 193  /* these two are in this version and length, which PostgreSQL 17 to 19 write */
#define SLOT_FAILOVER_AT 194
#define SLOT_FLAGS_VERSION 5
#define SLOT_FLAGS_LENGTH 184

#endif
