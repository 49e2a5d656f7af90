/* wal_ports.c - pg_wal, the spare copies and the archiver of the real server. See core/wal/wal_ports.h. */
#include "pg/wal_ports.h"

#include <errno.h>
#include <stdlib.h>

#include "base/background.h"
#include "base/clock.h"
#include "base/file.h"
#include "pg/adapter.h"
#include "pg/connections/postmaster.h"
#include "pg/files/archive_notes.h"
#include "pg/files/run_marker.h"
#include "pg/files/slot_file.h"
#include "pg/files/wal.h"
#include "pg/files/wal_folder.h"
#include "pg/files/wal_lookup.h"
#include "pg/files/wal_tail.h"

#define CONNECT_MS 2000
#define QUERY_MS 2000
#define SPARES "doubted"                      /* in the state directory */
#define NEXT_SPARE_US INT64_C(1500000)        /* the next copy, if there is one, begins within this time */
#define SPARE_ROOM_BYTES (UINT64_C(64) << 20) /* stay free there, for the Raft log */

#define ARCHIVER_SQL "SELECT archived_count, failed_count, last_archived_wal, last_failed_wal FROM pg_stat_archiver"

static void wal_ports_look(void *ctx, const char *name, struct wal_file *ret_file)
{
    const struct pg *pg = ctx;

    *ret_file = (struct wal_file){ .size = wal_folder_size(pg->config.data_directory, name) };
    (void)text_copy(ret_file->name, sizeof ret_file->name, name);
    archive_notes_look(pg->config.data_directory, ret_file);
}

static bool wal_ports_each(void *ctx, enum wal_list list, wal_visit_fn visit, void *visit_ctx)
{
    struct pg *pg = ctx;
    const struct pg_config *config = &pg->config;

    if (list == LIST_NOTES)
        return archive_notes_each(config->data_directory, visit, visit_ctx);
    if (list == LIST_SEGMENTS)
        return wal_folder_each(config->data_directory, "pg_wal", visit, visit_ctx);
    /* Only this daemon creates that folder, so most nodes need not look for it again. */
    if (pg->has_no_spares && !pg->spare_copy)
        return false;
    const bool listed = wal_folder_each(config->state_directory, SPARES, visit, visit_ctx);
    pg->has_no_spares = !listed && errno == ENOENT;
    return listed;
}

static int wal_ports_note(void *ctx, const char *name, enum archive_note from, enum archive_note to, struct err *err)
{
    return archive_notes_change(((const struct pg *)ctx)->config.data_directory, name, from, to, err);
}

static int wal_ports_sync(void *ctx, struct err *err)
{
    return archive_notes_sync(((const struct pg *)ctx)->config.data_directory, err);
}

/* The background job that copies a segment to the state directory. */
struct spare_copy {
    struct path from, to;
    char name[WAL_NAME_SIZE];
    bool repeats; /* the last attempt at this file has failed; the thread does not touch this field */
    bool failed;
    int64_t ended_us;
};

static void wal_ports_copy_spare(void *job)
{
    struct spare_copy *copy = job;

    copy->failed = file_make_directory(copy->to.text, 0700, NULL) < 0 ||
                   wal_folder_copy(copy->from.text, copy->to.text, copy->name, NULL) < 0;
    copy->ended_us = clock_boot_us();
}

bool wal_ports_makes_spares(struct pg *pg)
{
    struct spare_copy *copy = pg->spare_copy;

    if (!copy || copy->repeats || pg->probe.status.state != PG_STANDBY || pg->probe.status.conf.apply_delay_ms != 0)
        return false;
    return !background_await(copy, 0) || (!copy->failed && clock_boot_us() - copy->ended_us < NEXT_SPARE_US);
}

/* Only begins the copy, because a failover must not wait for it. A later list shows it, or else it is begun again. */
static int wal_ports_spare(struct pg *pg, struct path from, struct path spares, const char *name, struct err *err)
{
    if (file_room(pg->config.state_directory, 0) < pg->probe.status.wal.room.segment_bytes + SPARE_ROOM_BYTES)
        return err_set(err, ERR_NO_SPACE, "the state directory has no free space for a copy of %s", name);
    if (!pg->spare_copy)
        pg->spare_copy = background_new(sizeof *pg->spare_copy, NULL);
    if (background_await(pg->spare_copy, 0)) {
        const bool repeats = pg->spare_copy->failed && strcmp(pg->spare_copy->name, name) == 0;
        *pg->spare_copy = (struct spare_copy){ .from = from, .to = spares, .repeats = repeats };
        (void)text_copy(pg->spare_copy->name, sizeof pg->spare_copy->name, name);
        background_start(pg->spare_copy, wal_ports_copy_spare);
    }
    return err_set(err, ERR_TIMEOUT, "the copy of %s is not complete yet", name);
}

static int wal_ports_file(void *ctx, const char *name, enum wal_deed deed, struct err *err)
{
    struct pg *pg = ctx;
    const struct path folder = path_of("%s/pg_wal", pg->config.data_directory);
    const struct path spares = path_of("%s/" SPARES, pg->config.state_directory);
    const struct path path = path_of("%s/%s%s", folder.text, name, deed == DEED_UNPARTIAL ? ".partial" : "");
    const struct path spare = path_of("%s/%s", spares.text, name);
    if (deed == DEED_SPARE)
        return wal_ports_spare(pg, path, spares, name, err);
    if (deed == DEED_DROP_SPARE)
        return file_remove(spare.text, err);
    if (deed == DEED_RECALL)
        return history_recall(pg->config.data_directory, wal_file_timeline(name), pg->probe.status.timeline, err);
    pg->probe.wal_watch.looked_at_us = 0;
    if (deed == DEED_REMOVE)
        return file_drop(path.text, err);
    return wal_folder_copy(deed == DEED_PUT_BACK ? spare.text : path.text, folder.text, name, err);
}

static int wal_ports_save(void *ctx, const struct archive_record *record, struct err *err)
{
    return wal_records_write_archive(((const struct pg *)ctx)->config.state_directory, record, err);
}

/* --- the archiver --- */

static void wal_ports_wake_archiver(void *ctx)
{
    postmaster_wake_archiver(((const struct pg *)ctx)->probe.postmaster.pid);
}

static void wal_ports_archiver_answered(void *ctx, const struct conn_answer *answer)
{
    struct archiver_run *run = ctx;
    struct archiver_counts *counts = &run->counts;

    if (answer->problem[0] || PQntuples(answer->rows) != 1) {
        conn_drop(run->conn);
        run->conn = NULL;
        run->answer = ARCHIVER_SILENT;
        return;
    }
    counts->archived = strtoll(PQgetvalue(answer->rows, 0, 0), NULL, 10);
    counts->failures = strtoll(PQgetvalue(answer->rows, 0, 1), NULL, 10);
    (void)text_copy(counts->last_archived, sizeof counts->last_archived, PQgetvalue(answer->rows, 0, 2));
    (void)text_copy(counts->last_failed, sizeof counts->last_failed, PQgetvalue(answer->rows, 0, 3));
    run->answer = ARCHIVER_ANSWERED;
}

static void wal_ports_archiver_opened(void *ctx, const struct conn_answer *answer)
{
    struct archiver_run *run = ctx;

    if (answer->problem[0])
        wal_ports_archiver_answered(run, answer);
    else
        conn_query(run->conn, ARCHIVER_SQL, QUERY_MS, wal_ports_archiver_answered, run);
}

static enum archiver_answer wal_ports_ask_archiver(void *ctx, struct archiver_counts *ret_counts)
{
    struct pg *pg = ctx;
    struct archiver_run *run = &pg->archiver;

    if (run->asked) {
        run->asked = run->answer == ARCHIVER_AWAITED;
        *ret_counts = run->counts;
        return run->answer;
    }
    if (!conn_is_idle(run->conn) && !pg_may_log_in(pg))
        return ARCHIVER_AWAITED;
    run->asked = true;
    run->answer = ARCHIVER_AWAITED;
    if (!conn_is_lost(run->conn) && conn_is_idle(run->conn)) {
        conn_query(run->conn, ARCHIVER_SQL, QUERY_MS, wal_ports_archiver_answered, run);
    } else {
        conn_drop(run->conn);
        server_address_guess(&pg->probe.address);
        run->conn = conn_open(&pg->pool, &pg->probe.address.target, CONNECT_MS, wal_ports_archiver_opened, run);
    }
    return ARCHIVER_AWAITED;
}

static enum archive_proof wal_ports_compare(void *ctx, const char *name)
{
    return archive_proof_poll(ctx, name);
}

void wal_ports_end(struct pg *pg)
{
    conn_drop(pg->archiver.conn);
    pg->archiver = (struct archiver_run){ 0 };
    archive_proof_end(pg);
}

static void wal_ports_rest(void *ctx)
{
    wal_ports_end(ctx);
}

static struct buf *wal_ports_clear_tail(struct pg *pg)
{
    pg->probe.tail.offer = (struct tail_offer){ 0 };
    buf_release(&pg->probe.tail.pages);
    buf_init(&pg->probe.tail.pages, TAIL_OFFER_BYTES_MAX);
    return &pg->probe.tail.pages;
}

static bool wal_ports_read_tail(void *ctx, const struct tail_offer *offer, struct borrowed *ret_pages)
{
    struct pg *pg = ctx;
    struct buf *pages = wal_ports_clear_tail(pg);
    int answer = wal_tail_read(pg->config.data_directory, offer->timeline, offer->from, pages, NULL);

    *ret_pages = (struct borrowed){ .bytes = pages->bytes, .length = pages->length };
    return answer == TAIL_WHOLE;
}

static void wal_ports_keep_tail(void *ctx, const struct tail_offer *offer, struct borrowed pages)
{
    struct pg *pg = ctx;
    struct buf *kept = wal_ports_clear_tail(pg);

    buf_put(kept, pages.bytes, pages.length);
    if (!kept->failed)
        pg->probe.tail.offer = *offer;
}

static struct segments wal_ports_segments(const struct pg *pg, struct timeline timeline)
{
    struct segments segments = { pg->config.data_directory, timeline, pg->probe.answer.segment_bytes };
    struct control control;

    if (segments.bytes == 0 || pg->probe.postmaster.pid == 0)
        segments.bytes = control_read_whole(segments.data_directory, &control, NULL) == 0 ? control.segment_bytes : 0;
    return segments;
}

static bool wal_ports_is_slotless(const char *data_directory)
{
    AUTO(folder) slots = folder_of(path_of("%s/pg_replslot", data_directory).text);
    struct slot_file slot;

    while (folder_next(&slots))
        if (slot_kind_of(slots.name) == SLOT_OF_NODE &&
            (!slot_file_read(data_directory, slots.name, &slot) || (slot.restart.at != 0 && !slot.is_invalid)))
            return false;
    return slots.error == 0;
}

/* Each postmaster writes postmaster.opts when it starts. */
void pg_explain_missing(const struct pg *pg, int64_t server_us, bool with_slots, struct wal_lookup *found)
{
    const char *data_directory = pg->config.data_directory;

    found->started_us = file_changed_us(path_of("%s/postmaster.opts", data_directory).text);
    found->has_marker = run_marker_exists(data_directory, server_us);
    if (with_slots)
        found->slotless = wal_ports_is_slotless(data_directory);
}

struct wal_lookup pg_find_record(const struct pg *pg, struct wal_point end)
{
    const struct segments segments = wal_ports_segments(pg, end.timeline);

    return wal_lookup_record(&segments, end.lsn);
}

struct wal_ports pg_wal_ports(struct pg *pg)
{
    return (struct wal_ports){
        .ctx = pg,
        .look = wal_ports_look,
        .each = wal_ports_each,
        .note = wal_ports_note,
        .sync = wal_ports_sync,
        .file = wal_ports_file,
        .save = wal_ports_save,
        .wake_archiver = wal_ports_wake_archiver,
        .ask_archiver = wal_ports_ask_archiver,
        .compare = wal_ports_compare,
        .rest = wal_ports_rest,
        .read_tail = wal_ports_read_tail,
        .keep_tail = wal_ports_keep_tail,
    };
}
