/* wal_bench.h - a member that cares for a pg_wal of real files, without a server. */
#ifndef RAFTMGR_TEST_WAL_BENCH_H
#define RAFTMGR_TEST_WAL_BENCH_H

#include <unistd.h>

#include "base/background.h"
#include "base/file.h"
#include "member/parts.h"
#include "node_views.h"
#include "pg/adapter.h"
#include "pg/files/wal.h"
#include "pg/wal_ports.h"
#include "unit.h"

#define MB (UINT64_C(1) << 20)

static struct manager manager;
static struct pg adapter;
static struct pg_status *const pg = &manager.node.pg;
static int64_t now_us;
static unsigned wakes;

static inline void drop_event(void *ctx, enum event event, const char *text)
{
    (void)ctx;
    (void)event;
    (void)text;
}

static inline void wake_nobody(void *ctx)
{
    (void)ctx;
    wakes++;
}

static inline enum archiver_answer ask_nobody(void *ctx, struct archiver_counts *ret_counts)
{
    (void)ctx;
    (void)ret_counts;
    return ARCHIVER_SILENT;
}

/* The adapter is not open, so it has no connection or timer to end. */
static inline void end_nothing(void *ctx)
{
    (void)ctx;
}

static inline void put(const char *name, uint64_t bytes)
{
    char path[2 * PATH_SIZE];

    (void)snprintf(path, sizeof path, "%s/pg_wal/%s", adapter.config.data_directory, name);
    CU_ASSERT_EQUAL_FATAL(file_make_parents(path, 0700, NULL), 0);
    CU_ASSERT_EQUAL_FATAL(file_replace(path, "", 0, 0600, NULL), 0);
    CU_ASSERT_EQUAL(truncate(path, (off_t)bytes), 0);
}

static inline const char *name_of(uint64_t segment)
{
    static char name[WAL_NAME_SIZE];

    (void)text_copy(name, WAL_NAME_SIZE, wal_file_name_segment(pg, (struct lsn){ segment * MB }).text);
    return name;
}

static inline struct wal_file look(const char *name)
{
    struct wal_file file;

    manager.ports.wal.look(&adapter, name, &file);
    return file;
}

static inline void put_segment(uint64_t segment, enum archive_note note)
{
    put(name_of(segment), MB);
    CU_ASSERT(note == NOTE_NONE || manager.ports.wal.note(&adapter, name_of(segment), NOTE_NONE, note, NULL) == 0);
}

#define HISTORY_3 "1\t0/1500064\tno recovery target specified\n"
#define HISTORY_4 HISTORY_3 "\n3\t0/1500384\tno recovery target specified\n"
#define HISTORY_5 HISTORY_4 "\n4\t0/2000064\tno recovery target specified\n"

static inline struct path history_file(uint32_t timeline)
{
    return history_path(adapter.config.data_directory, (struct timeline){ timeline });
}

/* A is the primary, on timeline 5 since segment 32. Timeline 3 lay within segment 21. */
static inline void begin_care(const char *folder, struct archive_mark mark)
{
    CU_ASSERT(!adapter.spare_copy || background_await(adapter.spare_copy, 30 * SECOND));
    memset(&manager, 0, sizeof manager);
    (void)unit_path(adapter.config.data_directory, PATH_SIZE, folder);
    (void)text_copy(adapter.config.state_directory, PATH_SIZE, adapter.config.data_directory);
    put("archive_status/00000005.history.done", 0);
    CU_ASSERT_EQUAL(file_replace(history_file(5).text, HISTORY_5, strlen(HISTORY_5), 0600, NULL), 0);
    adapter.probe.status.timeline.no = 5;
    active(&manager.cluster);
    manager.cluster.pause = PAUSE_ON;
    manager.ports = (struct ports){ .event = drop_event, .wal = pg_wal_ports(&adapter) };
    manager.ports.wal.wake_archiver = wake_nobody;
    manager.ports.wal.ask_archiver = ask_nobody;
    manager.ports.wal.rest = end_nothing;
    manager.node.node_id = A;
    manager.node.hello = true;
    *pg = (struct pg_status){ .state = PG_PRIMARY, .was_primary = true, .conf_present = true, .timeline = { 5 } };
    pg->end.at = 32 * MB + 500;
    pg->history.count = 3;
    pg->history.rows[0] = (struct history_row){ .timeline = { 1 }, .end = { 21 * MB + 100 } };
    pg->history.rows[1] = (struct history_row){ .timeline = { 3 }, .end = { 21 * MB + 900 } };
    pg->history.rows[2] = (struct history_row){ .timeline = { 4 }, .end = { 32 * MB + 100 } };
    pg->wal.room = (struct wal_room){ .segment_bytes = MB, .oldest = { 10 * MB }, .redo = { 32 * MB } };
    pg->wal.archive = (struct archive_status){ .mode = ARCHIVE_ON, .mark = mark, .own = mark.timeline.no == 5 };
}

static inline void turn(void)
{
    now_us += 2 * SECOND;
    pg->at_us = now_us;
    (void)manager_care_for_wal(&manager, now_us);
}

#endif
