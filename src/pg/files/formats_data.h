/*
 * formats_data.h - the part of formats.h that describes the data itself: pages, rows, two catalogs, pg_xact, and the
 * WAL records that change or remove them. Only pg/compare reads these, and nothing writes them.
 */
#ifndef RAFTMGR_PG_FILES_FORMATS_DATA_H
#define RAFTMGR_PG_FILES_FORMATS_DATA_H

#include "pg/files/formats.h"

static inline uint16_t u16_at(const void *bytes, size_t at)
{
    uint16_t value;

    memcpy(&value, (const uint8_t *)bytes + at, sizeof value);
    return value;
}

/* --- a page of a relation: PageHeaderData, ItemIdData --- */

#define BLOCK_BYTES_USUAL 8192
#define BLOCK_BYTES_MAX 32768
#define BLOCKS_A_FILE_USUAL 131072
#define BLOCK_LSN 0 /* two halves, the high one first */
#define BLOCK_CHECKSUM 8
#define BLOCK_FLAGS 10
#define BLOCK_LOWER 12
#define BLOCK_UPPER 14
#define BLOCK_SPECIAL 16
#define BLOCK_ITEMS 24
#define BLOCK_FLAGS_VALID 0x0007
#define LSN_OF_INDEX_BUILD 1 /* or 0: the page is not in the WAL yet */
#define ITEM_IS_NORMAL 1

struct item_id {
    unsigned offset : 15, state : 2, length : 15;
};

/* --- a row: HeapTupleHeaderData --- */

#define ROW_XMIN 0
#define ROW_XMAX 4
#define ROW_FLAGS 20
#define ROW_VALUES_AT 22 /* one byte */
#define ROW_HEADER_BYTES 23
#define ROW_XMAX_LOCKS 0x0080
#define ROW_XMIN_COMMITTED 0x0100
#define ROW_XMAX_COMMITTED 0x0400
#define ROW_XMAX_INVALID 0x0800
#define ROW_XMAX_IS_MULTI 0x1000

/* --- the values of a row of pg_class and of pg_database, and pg_filenode.map --- */

#define OID_OF_CLASS 1259
#define OID_OF_DATABASE 1262
#define OID_OF_LARGE_OBJECTS 2613
#define OID_OF_DEFAULT_SPACE 1663
#define OID_OF_GLOBAL_SPACE 1664
#define OID_FIRST_OF_USERS 16384
#define CATALOG_NAME 4 /* in both, behind the OID */
#define CLASS_FILE 88
#define CLASS_SPACE 92
#define CLASS_PAGES 96
#define CLASS_ROWS 100 /* a float: -1 before the first VACUUM or ANALYZE, from PostgreSQL 14 on */
#define CLASS_KIND(major) ((major) < 18 ? 115 : 119)
#define CLASS_FROZEN_XID(major) ((major) < 18 ? 132 : 136)
#define DATABASE_LIMIT(major) ((major) < 15 ? 208 : 80)
#define DATABASE_IS_INVALID (-2) /* as that limit: DROP DATABASE has begun */
#define DATABASE_SPACE(major) ((major) < 15 ? 224 : 92)
#define MAP_MAGIC_NUMBER 0x592717 /* no header has this struct: the number, a count, and pairs of OID and file */
#define MAP_COUNT 4
#define MAP_PAIRS 8
#define MAP_BYTES_MAX 524

/* --- pg_xact: two bits for each transaction --- */

#define XID_FIRST_NORMAL 3
#define XACT_COMMITTED 1
#define XACT_PAGES_A_FILE 32

/* --- the headers behind XLogRecord: XLogRecordBlockHeader and its followers --- */

#define REFERENCE_ID_MAX 32
#define REFERENCE_FORK_MASK 0x0F
#define REFERENCE_HAS_IMAGE 0x10
#define REFERENCE_SAME_RELATION 0x80
#define IMAGE_HAS_HOLE 0x01
#define IMAGE_IS_COMPRESSED(major) ((major) < 15 ? 0x02 : 0x1C)

#define MANAGER_STORAGE 2
#define MANAGER_XACT_FILES 3
#define MANAGER_MULTIXACT 6
#define MANAGER_HEAP2 9
#define INFO_HEAP_MASK 0x70
#define INFO_HEAP_BEGINS_PAGE 0x80
#define INFO_MULTI_INSERT 0x50     /* of MANAGER_HEAP2 */
#define INFO_XACT_FILES_CUT 0x10   /* its data ends with the oldest transaction, and a database */
#define INFO_STORAGE_CREATE 0x10   /* its data: tablespace, database, file, fork */
#define INFO_STORAGE_TRUNCATE 0x20 /* the new length, these three, and flags */
#define TRUNCATE_MAIN_FORK 0x0001
#define INFO_DATABASE_DROP(major)                                                                                      \
    ((major) < 15 ? 0x10 : 0x20) /* database, count, tablespaces; the others create one                                \
                                  */

/* --- the end of a transaction: the time, and then these parts in this order --- */

#define INFO_COMMIT 0x00
#define INFO_ABORT 0x20
#define INFO_COMMIT_PREPARED 0x30
#define INFO_ABORT_PREPARED 0x40
#define INFO_HAS_PARTS 0x80
#define PART_DATABASE 0x001
#define PART_CHILDREN 0x002
#define PART_DROPPED_FILES 0x004
#define PART_STATISTICS 0x100
#define PART_INVALIDATIONS 0x008
#define PART_PREPARED 0x010
#define STATISTICS_ITEM_BYTES(major) ((major) < 18 ? 12 : 16)
#define INVALIDATION_BYTES 16

#endif
