/* formats.c - holds src/pg/files/formats.h against the headers of one server. It only has to compile. */
#include "postgres.h"

#include "access/heapam_xlog.h"
#include "access/xact.h"
#include "access/xlog_internal.h"
#include "catalog/pg_control.h"
#include "commands/tablespace.h"
#include "replication/slot.h"
#include "storage/standbydefs.h"
#include "utils/memutils.h"

#include "pg/files/formats.h"

#define EQUAL(ours, theirs) _Static_assert((long long)(ours) == (long long)(theirs), #ours)
#define SIZE_OF(type, field) sizeof(((type *)0)->field)
#define FIELD(type, ours, from, theirs)                                                                                \
    EQUAL(offsetof(struct type, ours) + (from), offsetof(ControlFileData, theirs));                                    \
    EQUAL(SIZE_OF(struct type, ours), SIZE_OF(ControlFileData, theirs))
#define HEAD(ours, theirs) FIELD(control_head, ours, 0, theirs)
#define RECOVERY(ours, theirs) FIELD(control_recovery, ours, offsetof(ControlFileData, minRecoveryPoint), theirs)

HEAD(system_identifier, system_identifier);
HEAD(version, pg_control_version);
HEAD(catalog, catalog_version_no);
HEAD(state, state);
HEAD(changed_s, time);
HEAD(checkpoint, checkPoint);
HEAD(redo, checkPointCopy.redo);
HEAD(timeline, checkPointCopy.ThisTimeLineID);
RECOVERY(minimum, minRecoveryPoint);
RECOVERY(minimum_timeline, minRecoveryPointTLI);
RECOVERY(backup_start, backupStartPoint);
RECOVERY(backup_end, backupEndPoint);
RECOVERY(wal_level, wal_level);
RECOVERY(wal_log_hints, wal_log_hints);
RECOVERY(connections, MaxConnections);
RECOVERY(workers, max_worker_processes);
RECOVERY(senders, max_wal_senders);
RECOVERY(prepared, max_prepared_xacts);
RECOVERY(locks, max_locks_per_xact);
RECOVERY(commit_timestamps, track_commit_timestamp);
#define FITS(version, recovery, segment, checksums, checksum, oldest, block)                                           \
    || ((version) == PG_CONTROL_VERSION && (recovery) == offsetof(ControlFileData, minRecoveryPoint) &&                \
        (segment) == offsetof(ControlFileData, xlog_seg_size) &&                                                       \
        (checksums) == offsetof(ControlFileData, data_checksum_version) &&                                             \
        (block) == offsetof(ControlFileData, blcksz) && (block) + 4 == offsetof(ControlFileData, relseg_size) &&       \
        (oldest) == offsetof(ControlFileData, checkPointCopy.oldestXid) &&                                             \
        (checksum) == offsetof(ControlFileData, crc))
_Static_assert(0 CONTROL_LAYOUTS(FITS), "a row of CONTROL_LAYOUTS");
EQUAL(CONTROL_HAS_CHECKSUMS, PG_DATA_CHECKSUM_VERSION);
EQUAL(1, DB_SHUTDOWNED); /* enum control_state, and the names of the levels */
EQUAL(2, DB_SHUTDOWNED_IN_RECOVERY);
EQUAL(3, DB_SHUTDOWNING);
EQUAL(4, DB_IN_CRASH_RECOVERY);
EQUAL(5, DB_IN_ARCHIVE_RECOVERY);
EQUAL(6, DB_IN_PRODUCTION);
EQUAL(1, WAL_LEVEL_REPLICA);
EQUAL(2, WAL_LEVEL_LOGICAL);

_Static_assert(PAGE_MAGIC_FIRST <= XLOG_PAGE_MAGIC && XLOG_PAGE_MAGIC <= PAGE_MAGIC_LAST, "PAGE_MAGIC_LAST");
EQUAL(0, offsetof(XLogPageHeaderData, xlp_magic));
EQUAL(PAGE_BYTES, XLOG_BLCKSZ);
EQUAL(PAGE_TIMELINE, offsetof(XLogPageHeaderData, xlp_tli));
EQUAL(PAGE_ADDRESS, offsetof(XLogPageHeaderData, xlp_pageaddr));
EQUAL(PAGE_CONTINUED, offsetof(XLogPageHeaderData, xlp_rem_len));
EQUAL(PAGE_HEADER_BYTES, SizeOfXLogShortPHD);
EQUAL(PAGE_SYSTEM, offsetof(XLogLongPageHeaderData, xlp_sysid));
EQUAL(PAGE_SEGMENT_BYTES, offsetof(XLogLongPageHeaderData, xlp_seg_size));
EQUAL(PAGE_BLOCK_BYTES, offsetof(XLogLongPageHeaderData, xlp_xlog_blcksz));
EQUAL(PAGE_HEADER_FIRST_BYTES, SizeOfXLogLongPHD);

EQUAL(0, offsetof(XLogRecord, xl_tot_len));
EQUAL(RECORD_XID, offsetof(XLogRecord, xl_xid));
EQUAL(RECORD_PREVIOUS, offsetof(XLogRecord, xl_prev));
EQUAL(RECORD_INFO, offsetof(XLogRecord, xl_info));
EQUAL(RECORD_MANAGER, offsetof(XLogRecord, xl_rmid));
EQUAL(RECORD_CHECKSUM, offsetof(XLogRecord, xl_crc));
EQUAL(RECORD_HEADER_BYTES, SizeOfXLogRecord);
EQUAL(RECORD_REDO, SizeOfXLogRecord + SizeOfXLogRecordDataHeaderShort + offsetof(CheckPoint, redo));
_Static_assert(RECORD_BYTES_MAX >= MaxAllocSize, "RECORD_BYTES_MAX");
EQUAL(DATA_SHORT, XLR_BLOCK_ID_DATA_SHORT);
EQUAL(DATA_LONG, XLR_BLOCK_ID_DATA_LONG);
EQUAL(DATA_ORIGIN, XLR_BLOCK_ID_ORIGIN);

EQUAL(MANAGER_XLOG, RM_XLOG_ID);
EQUAL(MANAGER_TRANSACTION, RM_XACT_ID);
EQUAL(MANAGER_DATABASE, RM_DBASE_ID);
EQUAL(MANAGER_TABLESPACE, RM_TBLSPC_ID);
EQUAL(MANAGER_STANDBY, RM_STANDBY_ID);
EQUAL(MANAGER_HEAP, RM_HEAP_ID);
EQUAL(INFO_MASK, XLR_RMGR_INFO_MASK);
EQUAL(INFO_NOTHING, XLOG_NOOP);
EQUAL(INFO_SWITCH, XLOG_SWITCH);
EQUAL(INFO_BACKUP_END, XLOG_BACKUP_END);
EQUAL(INFO_SHUTDOWN, XLOG_CHECKPOINT_SHUTDOWN);
EQUAL(INFO_END_OF_RECOVERY, XLOG_END_OF_RECOVERY);
EQUAL(INFO_OVERWRITE, XLOG_OVERWRITE_CONTRECORD);
EQUAL(INFO_TRANSACTION_MASK, XLOG_XACT_OPMASK);
EQUAL(INFO_PREPARE, XLOG_XACT_PREPARE);
EQUAL(INFO_LAST_WITH_TIME, XLOG_XACT_ABORT_PREPARED);
EQUAL(0, offsetof(xl_xact_commit, xact_time) + offsetof(xl_xact_abort, xact_time));
EQUAL(INFO_CREATE, XLOG_TBLSPC_CREATE);
EQUAL(sizeof(uint32_t), offsetof(xl_tblspc_create_rec, ts_path));
EQUAL(INFO_LOCK, XLOG_STANDBY_LOCK);
EQUAL(INFO_RUNNING, XLOG_RUNNING_XACTS);
EQUAL(INFO_IN_PLACE, XLOG_HEAP_INPLACE);

#if PG_VERSION_NUM < 170000
EQUAL(RUNNING_NEXT_XID, offsetof(xl_running_xacts, nextXid));
EQUAL(RUNNING_OLDEST_XID, offsetof(xl_running_xacts, oldestRunningXid));
#endif

EQUAL(PREPARED_XID, offsetof(xl_xact_prepare, xid));
EQUAL(PREPARED_NAME(PG_VERSION_NUM / 10000), MAXALIGN(sizeof(xl_xact_prepare)));

#define SLOT(ours, theirs) EQUAL(ours, SLOT_DATA_AT + offsetof(ReplicationSlotPersistentData, theirs))
SLOT(SLOT_DATABASE_AT, database);
SLOT(SLOT_PERSISTENCY_AT, persistency);
SLOT(SLOT_RESTART_AT, restart_lsn);
EQUAL(0, RS_PERSISTENT);

#if PG_VERSION_NUM >= 140000
EQUAL(DATA_TOP, XLR_BLOCK_ID_TOPLEVEL_XID);
#endif
#if PG_VERSION_NUM >= 160000
SLOT(SLOT_INVALID_AT, invalidated);
#endif
#if PG_VERSION_NUM >= 170000
SLOT(SLOT_SYNCED_AT, synced);
SLOT(SLOT_FAILOVER_AT, failover);
EQUAL(SLOT_FLAGS_LENGTH, sizeof(ReplicationSlotPersistentData));
#endif
