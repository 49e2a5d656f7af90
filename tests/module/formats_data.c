/* formats_data.c - holds src/pg/files/formats_data.h against the headers of one server. It only has to compile. */
#include "postgres.h"

#include "access/clog.h"
#include "access/gist.h"
#include "access/heapam_xlog.h"
#include "access/htup_details.h"
#include "access/slru.h"
#include "access/xact.h"
#include "catalog/pg_class.h"
#include "catalog/pg_database.h"
#include "catalog/pg_largeobject.h"
#include "catalog/pg_tablespace.h"
#include "catalog/storage_xlog.h"
#include "commands/dbcommands_xlog.h"

#include "pg/files/formats_data.h"

#define EQUAL(ours, theirs) _Static_assert((long long)(ours) == (long long)(theirs), #ours)
#define MAJOR (PG_VERSION_NUM / 10000)

EQUAL(BLOCK_BYTES_USUAL, BLCKSZ);
EQUAL(BLOCKS_A_FILE_USUAL, RELSEG_SIZE);
EQUAL(BLOCK_LSN, offsetof(PageHeaderData, pd_lsn));
EQUAL(BLOCK_CHECKSUM, offsetof(PageHeaderData, pd_checksum));
EQUAL(BLOCK_FLAGS, offsetof(PageHeaderData, pd_flags));
EQUAL(BLOCK_LOWER, offsetof(PageHeaderData, pd_lower));
EQUAL(BLOCK_UPPER, offsetof(PageHeaderData, pd_upper));
EQUAL(BLOCK_SPECIAL, offsetof(PageHeaderData, pd_special));
EQUAL(BLOCK_ITEMS, offsetof(PageHeaderData, pd_linp));
EQUAL(BLOCK_FLAGS_VALID, PD_VALID_FLAG_BITS);
EQUAL(LSN_OF_INDEX_BUILD, GistBuildLSN);
EQUAL(ITEM_IS_NORMAL, LP_NORMAL);
EQUAL(sizeof(struct item_id), sizeof(ItemIdData));

EQUAL(ROW_XMIN, offsetof(HeapTupleHeaderData, t_choice.t_heap.t_xmin));
EQUAL(ROW_XMAX, offsetof(HeapTupleHeaderData, t_choice.t_heap.t_xmax));
EQUAL(ROW_FLAGS, offsetof(HeapTupleHeaderData, t_infomask));
EQUAL(ROW_VALUES_AT, offsetof(HeapTupleHeaderData, t_hoff));
EQUAL(ROW_HEADER_BYTES, SizeofHeapTupleHeader);
EQUAL(ROW_XMAX_LOCKS, HEAP_XMAX_LOCK_ONLY);
EQUAL(ROW_XMIN_COMMITTED, HEAP_XMIN_COMMITTED);
EQUAL(ROW_XMAX_COMMITTED, HEAP_XMAX_COMMITTED);
EQUAL(ROW_XMAX_INVALID, HEAP_XMAX_INVALID);
EQUAL(ROW_XMAX_IS_MULTI, HEAP_XMAX_IS_MULTI);

EQUAL(OID_OF_CLASS, RelationRelationId);
EQUAL(OID_OF_DATABASE, DatabaseRelationId);
EQUAL(OID_OF_LARGE_OBJECTS, LargeObjectRelationId);
EQUAL(OID_OF_DEFAULT_SPACE, DEFAULTTABLESPACE_OID);
EQUAL(OID_OF_GLOBAL_SPACE, GLOBALTABLESPACE_OID);
EQUAL(OID_FIRST_OF_USERS, FirstNormalObjectId);
EQUAL(CATALOG_NAME, offsetof(FormData_pg_class, relname));
EQUAL(CATALOG_NAME, offsetof(FormData_pg_database, datname));
EQUAL(CLASS_FILE, offsetof(FormData_pg_class, relfilenode));
EQUAL(CLASS_SPACE, offsetof(FormData_pg_class, reltablespace));
EQUAL(CLASS_PAGES, offsetof(FormData_pg_class, relpages));
EQUAL(CLASS_ROWS, offsetof(FormData_pg_class, reltuples));
EQUAL(CLASS_KIND(MAJOR), offsetof(FormData_pg_class, relkind));
EQUAL(CLASS_FROZEN_XID(MAJOR), offsetof(FormData_pg_class, relfrozenxid));
EQUAL(DATABASE_LIMIT(MAJOR), offsetof(FormData_pg_database, datconnlimit));
EQUAL(DATABASE_IS_INVALID, DATCONNLIMIT_INVALID_DB);
EQUAL(DATABASE_SPACE(MAJOR), offsetof(FormData_pg_database, dattablespace));

EQUAL(XID_FIRST_NORMAL, FirstNormalTransactionId);
EQUAL(XACT_COMMITTED, TRANSACTION_STATUS_COMMITTED);
EQUAL(XACT_PAGES_A_FILE, SLRU_PAGES_PER_SEGMENT);

EQUAL(REFERENCE_ID_MAX, XLR_MAX_BLOCK_ID);
EQUAL(REFERENCE_FORK_MASK, BKPBLOCK_FORK_MASK);
EQUAL(REFERENCE_HAS_IMAGE, BKPBLOCK_HAS_IMAGE);
EQUAL(REFERENCE_SAME_RELATION, BKPBLOCK_SAME_REL);
EQUAL(IMAGE_HAS_HOLE, BKPIMAGE_HAS_HOLE);
EQUAL(4, SizeOfXLogRecordBlockHeader);
EQUAL(5, SizeOfXLogRecordBlockImageHeader);
EQUAL(2, SizeOfXLogRecordBlockCompressHeader);
#if PG_VERSION_NUM < 150000
EQUAL(IMAGE_IS_COMPRESSED(MAJOR), BKPIMAGE_IS_COMPRESSED);
#else
EQUAL(IMAGE_IS_COMPRESSED(MAJOR), BKPIMAGE_COMPRESS_PGLZ | BKPIMAGE_COMPRESS_LZ4 | BKPIMAGE_COMPRESS_ZSTD);
EQUAL(PART_STATISTICS, XACT_XINFO_HAS_DROPPED_STATS);
EQUAL(STATISTICS_ITEM_BYTES(MAJOR), sizeof(xl_xact_stats_item));
#endif

EQUAL(MANAGER_STORAGE, RM_SMGR_ID);
EQUAL(MANAGER_XACT_FILES, RM_CLOG_ID);
EQUAL(INFO_XACT_FILES_CUT, CLOG_TRUNCATE);
EQUAL(sizeof(xl_clog_truncate) - 8, offsetof(xl_clog_truncate, oldestXact));
EQUAL(MANAGER_MULTIXACT, RM_MULTIXACT_ID);
EQUAL(MANAGER_HEAP2, RM_HEAP2_ID);
EQUAL(INFO_HEAP_MASK, XLOG_HEAP_OPMASK);
EQUAL(INFO_HEAP_BEGINS_PAGE, XLOG_HEAP_INIT_PAGE);
EQUAL(INFO_MULTI_INSERT, XLOG_HEAP2_MULTI_INSERT);
EQUAL(INFO_STORAGE_CREATE, XLOG_SMGR_CREATE);
EQUAL(12, offsetof(xl_smgr_create, forkNum));
EQUAL(INFO_STORAGE_TRUNCATE, XLOG_SMGR_TRUNCATE);
EQUAL(0, offsetof(xl_smgr_truncate, blkno));
EQUAL(16, offsetof(xl_smgr_truncate, flags));
EQUAL(TRUNCATE_MAIN_FORK, SMGR_TRUNCATE_HEAP);
EQUAL(INFO_DATABASE_DROP(MAJOR), XLOG_DBASE_DROP);
EQUAL(8, offsetof(xl_dbase_drop_rec, tablespace_ids));

EQUAL(INFO_COMMIT, XLOG_XACT_COMMIT);
EQUAL(INFO_ABORT, XLOG_XACT_ABORT);
EQUAL(INFO_COMMIT_PREPARED, XLOG_XACT_COMMIT_PREPARED);
EQUAL(INFO_ABORT_PREPARED, XLOG_XACT_ABORT_PREPARED);
EQUAL(INFO_HAS_PARTS, XLOG_XACT_HAS_INFO);
EQUAL(PART_DATABASE, XACT_XINFO_HAS_DBINFO);
EQUAL(PART_CHILDREN, XACT_XINFO_HAS_SUBXACTS);
#if PG_VERSION_NUM < 160000
EQUAL(PART_DROPPED_FILES, XACT_XINFO_HAS_RELFILENODES);
#else
EQUAL(PART_DROPPED_FILES, XACT_XINFO_HAS_RELFILELOCATORS);
#endif
EQUAL(PART_INVALIDATIONS, XACT_XINFO_HAS_INVALS);
EQUAL(PART_PREPARED, XACT_XINFO_HAS_TWOPHASE);
EQUAL(INVALIDATION_BYTES, sizeof(SharedInvalidationMessage));
