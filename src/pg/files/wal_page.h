/* wal_page.h - the layout of a page of WAL and of a record's header (XLogPageHeaderData, XLogRecord). */
#ifndef RAFTMGR_PG_FILES_WAL_PAGE_H
#define RAFTMGR_PG_FILES_WAL_PAGE_H

#include <stdint.h>

#define PAGE_BYTES 8192
#define PAGE_TIMELINE 4            /* xlp_tli */
#define PAGE_ADDRESS 8             /* xlp_pageaddr: the position of the page in the WAL */
#define PAGE_CONTINUED 16          /* xlp_rem_len: what is left of a record that began on an earlier page */
#define PAGE_HEADER_BYTES 24       /* XLogPageHeaderData, aligned */
#define PAGE_HEADER_FIRST_BYTES 40 /* the first page of a segment: XLogLongPageHeaderData */
#define RECORD_BYTES_MAX (1U << 30)
#define RECORD_BYTES_MIN 24 /* XLogRecord: length, transaction, previous record, info, resource manager, checksum */
#define RECORD_PREVIOUS 8
#define RECORD_INFO 16
#define RECORD_MANAGER 17
#define RECORD_SWITCH 0x40 /* XLOG_SWITCH of the resource manager 0 */

#endif
