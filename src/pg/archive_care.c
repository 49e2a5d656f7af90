/*
 * archive_care.c - has a primary archive what its predecessors have left, and watches the archiver. See pg.h, and
 * core/archive.h for the rules.
 *
 * A restore with recovery_target_timeline = latest asks the archive for one history file after the other, and stops at
 * the first number that is missing. So the placeholders for the numbers that no primary had are archived too.
 * PostgreSQL gets one history file at a time, the highest first. Otherwise a placeholder would be the newest timeline
 * in the archive for a while, and a server that starts then ends with "not a child of this server's history".
 */
#include <stdlib.h>

#include "base/clock.h"
#include "pg/adapter.h"
#include "pg/connections/postmaster.h"
#include "pg/files/archive_notes.h"
#include "pg/files/wal_folder.h"

#define CHECK_EVERY_US INT64_C(1000000)
#define HURRY_EVERY_US INT64_C(20000)    /* while history files are queued, */
#define HURRY_US INT64_C(3000000)        /* and the archiver has taken one within this time */
#define WAKE_EVERY_US INT64_C(5000000)   /* after three failures the archiver would sleep for a minute */
#define RETRY_EVERY_US INT64_C(45000000) /* each offer of a doubted file holds the archiver up for seconds */
#define CONNECT_MS 2000
#define QUERY_MS 2000
#define NOTES_MAX 2048 /* that are changed in one turn of the loop */

#define ARCHIVER_SQL "SELECT archived_count, failed_count, last_archived_wal, last_failed_wal FROM pg_stat_archiver"

/* What one pass over the notes has found. */
struct tally {
    struct pg *pg;
    struct archiver_look look;
    bool history_waits;   /* for the archiver */
    bool history_pending; /* in any way */
    struct timeline queued;
    unsigned changed;
    char aside[NAME_SIZE];   /* one of these files */
    char doubted[NAME_SIZE]; /* the first of those */
};

static bool archive_care_is_history(const char *name)
{
    return strstr(name, ".history") != NULL;
}

static struct timeline archive_care_timeline(const char *name)
{
    struct timeline timeline = { 0 };

    (void)sscanf(name, "%8" SCNx32, &timeline.no);
    return timeline;
}

static const char *archive_care_history_name(struct timeline timeline, char name[NAME_SIZE])
{
    (void)snprintf(name, NAME_SIZE, "%08" PRIX32 ".history", timeline.no);
    return name;
}

static int archive_care_save(const struct pg *pg, const struct archive_mark *mark, struct err *err)
{
    return wal_records_write_archive(pg->config.state_directory, &(struct archive_record){ *mark, true }, err);
}

/* --- a new primary takes over --- */

static int archive_care_claim_histories(const struct pg *pg, const struct archive_debt *debt, struct err *err)
{
    const char *directory = pg->config.data_directory;
    char name[NAME_SIZE];
    int failed = 0;

    for (struct timeline at = { debt->histories.no + 1 }; at.no < debt->mark.timeline.no && !failed; at.no++)
        if (history_exists(directory, at) &&
            !(archive_notes_has(directory, archive_care_history_name(at, name), NOTE_DONE) && debt->trusts_histories))
            failed = archive_notes_owe(directory, archive_care_history_name(at, name), NOTE_QUEUED, err);
    return failed;
}

/* The notes are durable before the mark is this server's. If raftmgrd dies between the two, it begins again. */
static int archive_care_claim(struct pg *pg, struct err *err)
{
    struct pg_status *status = &pg->probe.status;
    struct archive_debt *debt = &pg->archive_care.debt;
    const char *directory = pg->config.data_directory;
    uint64_t segment_bytes = status->wal.room.segment_bytes;
    char name[WAL_NAME_SIZE];
    int failed = 0;

    if (debt->mark.timeline.no != status->timeline.no)
        *debt = archive_find_debt(status);
    for (unsigned i = 0; i < NOTES_MAX && debt->from.at < debt->to.at; i++, debt->from.at += segment_bytes) {
        wal_folder_name(status, debt->from, name);
        if (wal_folder_size(directory, name) == (int64_t)segment_bytes)
            failed = archive_notes_owe(directory, name, NOTE_READY, err);
        else if (debt->certain)
            archive_note_gap(&debt->mark, debt->from, segment_bytes);
        if (failed)
            return failed;
    }
    if (debt->from.at < debt->to.at)
        return 0;
    wal_folder_restore_passed(directory, status);
    failed = archive_care_claim_histories(pg, debt, err);
    if (!failed)
        failed = archive_notes_sync(directory, err);
    if (!failed)
        failed = archive_care_save(pg, &debt->mark, err);
    if (failed)
        return failed;
    status->wal.archive.mark = debt->mark;
    status->wal.archive.own = true;
    *debt = (struct archive_debt){ 0 };
    pg_refresh(pg);
    return 0;
}

/* A gap ends when its segments were put into pg_wal, or when no restore of the newest base backup needs them. */
static int archive_care_close_gap(struct pg *pg, struct err *err)
{
    struct pg_status *status = &pg->probe.status;
    struct archive_mark mark = status->wal.archive.mark;
    const char *directory = pg->config.data_directory;
    uint64_t segment_bytes = status->wal.room.segment_bytes;
    char name[WAL_NAME_SIZE];

    for (unsigned i = 0; i < NOTES_MAX && mark.gap_from.at < mark.gap_to.at; i++, mark.gap_from.at += segment_bytes) {
        wal_folder_name(status, mark.gap_from, name);
        if (wal_folder_size(directory, name) != (int64_t)segment_bytes)
            break;
        if (!archive_notes_has(directory, name, NOTE_DONE) && archive_notes_owe(directory, name, NOTE_READY, err) < 0)
            break;
        if (mark.gap_from.at < mark.wal.at)
            mark.wal = mark.gap_from;
    }
    if (mark.gap_from.at >= mark.gap_to.at || pg->probe.wal_watch.backup.at >= mark.gap_to.at)
        mark.gap_from = mark.gap_to = (struct lsn){ 0 };
    if (mark.gap_from.at == status->wal.archive.mark.gap_from.at)
        return 0;
    status->wal.archive.mark = mark;
    pg->probe.wal_watch.looked_at_us = 0;
    return archive_care_save(pg, &mark, err);
}

/* --- files that the archive refuses --- */

/* No restore reads the part of a segment, or the note of a backup. */
static bool archive_care_is_needed(const char *name)
{
    return archive_care_is_history(name) || !strchr(name, '.');
}

static void archive_care_proved(struct pg *pg, const char *name, bool whole)
{
    struct pg_status *status = &pg->probe.status;
    struct archive_mark *mark = &status->wal.archive.mark;
    const char *directory = pg->config.data_directory;
    uint64_t segment_bytes = status->wal.room.segment_bytes;
    struct lsn at = wal_segment_of(&status->wal.room, status->end);

    pg->archive_care.next_at_us = 0;
    if (whole || !archive_care_is_needed(name)) {
        (void)archive_notes_change(directory, name, NOTE_ASIDE, NOTE_DONE);
        (void)archive_notes_change(directory, name, NOTE_DOUBTED, NOTE_DONE);
        return;
    }
    if (!archive_notes_change(directory, name, NOTE_ASIDE, NOTE_DOUBTED))
        return;
    if (wal_folder_position(name, segment_bytes, &at))
        at.at += segment_bytes;
    mark->doubted_to = lsn_max(mark->doubted_to, at);
    archive_note_doubted(mark, name);
    if (pg->callbacks.archive_refused)
        pg->callbacks.archive_refused(pg->callbacks.ctx, name);
}

static void archive_care_end_doubt(void *ctx, const char *name, enum archive_note note)
{
    const struct pg *pg = ctx;

    if (note == NOTE_DOUBTED && archive_notes_change(pg->config.data_directory, name, note, NOTE_DONE))
        archive_notes_remove(pg->config.data_directory, name, NOTE_READY);
}

/* A doubt ends when the archive takes the file, or when no restore of the newest base backup needs it. */
static void archive_care_keep_doubt(struct pg *pg, const char *doubted, int64_t now_us)
{
    struct archive_care *care = &pg->archive_care;
    struct archive_mark *mark = &pg->probe.status.wal.archive.mark;

    if (mark->doubted[0] && mark->doubted_to.at != 0 && pg->probe.wal_watch.backup.at >= mark->doubted_to.at) {
        (void)archive_notes_each(pg->config.data_directory, archive_care_end_doubt, pg);
        mark->doubter = mark->timeline;
        doubted = "";
    }
    archive_note_doubted(mark, doubted);
    if (doubted[0] && care->retry_at_us != 0 && now_us < care->retry_at_us)
        return;
    if (doubted[0] && care->retry_at_us != 0)
        (void)archive_notes_owe(pg->config.data_directory, doubted, NOTE_READY, NULL);
    care->retry_at_us = doubted[0] ? now_us + RETRY_EVERY_US : 0;
}

/* --- the notes --- */

static void archive_care_count(void *ctx, const char *name, enum archive_note note)
{
    struct tally *tally = ctx;
    const char *directory = tally->pg->config.data_directory;
    struct timeline timeline = archive_care_timeline(name);
    bool history = archive_care_is_history(name);

    if (note == NOTE_DOUBTED && !archive_notes_has(directory, name, NOTE_DONE) &&
        wal_folder_size(directory, name) >= 0) {
        if (!tally->doubted[0] || strcmp(name, tally->doubted) < 0)
            (void)text_copy(tally->doubted, sizeof tally->doubted, name);
        return;
    }
    /* A checkpoint notes a file as ready that has no note of PostgreSQL's. */
    if (note != NOTE_READY && (archive_notes_has(directory, name, NOTE_READY) ||
                               archive_notes_has(directory, name, NOTE_DONE) || wal_folder_size(directory, name) < 0)) {
        archive_notes_remove(directory, name, note);
        return;
    }
    tally->history_pending = tally->history_pending || history;
    tally->history_waits = tally->history_waits || (history && note == NOTE_READY);
    if (note == NOTE_QUEUED && timeline.no > tally->queued.no)
        tally->queued = timeline;
    if (note == NOTE_ASIDE)
        (void)text_copy(tally->aside, sizeof tally->aside, name);
    tally->look.aside += note == NOTE_ASIDE;
    tally->look.waiting += note != NOTE_ASIDE;
    tally->look.owed += note != NOTE_ASIDE && timeline.no < tally->pg->probe.status.timeline.no;
}

static void archive_care_offer_again(void *ctx, const char *name, enum archive_note note)
{
    const struct pg *pg = ctx;

    if (note == NOTE_ASIDE)
        (void)archive_notes_change(pg->config.data_directory, name, note,
                                   archive_care_is_history(name) ? NOTE_QUEUED : NOTE_READY);
}

static bool archive_care_is_behind_mark(const struct wal_status *wal, const char *name)
{
    const struct archive_mark *mark = &wal->archive.mark;
    struct lsn at;

    return wal_folder_position(name, wal->room.segment_bytes, &at)
               ? at.at < mark->wal.at && (at.at < mark->gap_from.at || at.at >= mark->gap_to.at)
               : archive_care_timeline(name).no <= mark->histories.no;
}

/* Without archive_mode = always, a standby never archives what it has left as the primary, or got by a rewind. */
static void archive_care_tick_off(void *ctx, const char *name, enum archive_note note)
{
    struct tally *tally = ctx;
    const struct wal_status *wal = &tally->pg->probe.status.wal;
    bool archived = archive_care_is_behind_mark(wal, name);

    if (archived && (note != NOTE_READY || wal->archive.mode == ARCHIVE_ON) && tally->changed++ < NOTES_MAX)
        (void)archive_notes_change(tally->pg->config.data_directory, name, note, NOTE_DONE);
}

/* --- the archiver --- */

void archive_care_end(struct pg *pg)
{
    conn_drop(pg->archive_care.conn);
    pg->archive_care.conn = NULL;
}

static void archive_care_wake(struct pg *pg, int64_t now_us)
{
    pg->archive_care.woken_at_us = now_us;
    postmaster_wake_archiver(pg->probe.postmaster.pid);
}

static void archive_care_take_step(struct pg *pg, enum archive_step step, const char *failed)
{
    const char *directory = pg->config.data_directory;

    if (step == ARCHIVE_PUT_ASIDE && archive_notes_has(directory, failed, NOTE_DOUBTED)) {
        archive_notes_remove(directory, failed, NOTE_READY);
        if (!pg->archive_care.proof.name[0])
            archive_proof_begin(pg, failed, archive_care_proved);
    } else if (step == ARCHIVE_PUT_ASIDE && archive_care_is_behind_mark(&pg->probe.status.wal, failed)) {
        /* A clone's last segment has no note, so a checkpoint offers it. */
        (void)archive_notes_change(directory, failed, NOTE_READY, NOTE_DONE);
    } else if (step == ARCHIVE_PUT_ASIDE) {
        (void)archive_notes_change(directory, failed, NOTE_READY, NOTE_ASIDE);
        pg->archive_care.settles = false; /* this file has been refused only once */
    } else if (step == ARCHIVE_OFFER_AGAIN && !pg->archive_care.settles) {
        (void)archive_notes_each(directory, archive_care_offer_again, pg);
    } else if (step == ARCHIVE_GIVE_UP) {
        pg->archive_care.settles = true;
    }
}

static void archive_care_answered(void *ctx, const struct conn_answer *answer)
{
    struct pg *pg = ctx;
    struct archive_care *care = &pg->archive_care;
    struct archive_status *archive = &pg->probe.status.wal.archive;
    int64_t now_us = clock_boot_us();

    if (answer->problem[0] || PQntuples(answer->rows) != 1) {
        archive_care_end(pg);
        return;
    }
    const char *failed = PQgetvalue(answer->rows, 0, 3);
    bool still_waits = failed[0] && archive_notes_has(pg->config.data_directory, failed, NOTE_READY);
    care->look.archived = strtoll(PQgetvalue(answer->rows, 0, 0), NULL, 10);
    care->look.failures = strtoll(PQgetvalue(answer->rows, 0, 1), NULL, 10);
    care->look.took_segment = PQgetlength(answer->rows, 0, 2) == WAL_NAME_SIZE - 1;
    care->look.failed_is_owed = still_waits && pg->probe.status.state == PG_PRIMARY &&
                                archive_care_timeline(failed).no < pg->probe.status.timeline.no;
    enum archive_step step = archive_next(&care->rounds, &care->look, now_us);
    archive_care_take_step(pg, step, failed);
    archive->stalled_since_us = care->rounds.stalled_since_us;
    if (still_waits || archive->stalled_since_us == 0)
        (void)text_copy(archive->failed, sizeof archive->failed, still_waits ? failed : "");
    if (step != ARCHIVE_WAIT || care->look.owed > 0 || now_us - care->woken_at_us >= WAKE_EVERY_US)
        archive_care_wake(pg, now_us);
}

static void archive_care_opened(void *ctx, const struct conn_answer *answer)
{
    struct pg *pg = ctx;

    if (answer->problem[0])
        archive_care_end(pg);
    else
        conn_query(pg->archive_care.conn, ARCHIVER_SQL, QUERY_MS, archive_care_answered, pg);
}

static void archive_care_rest(struct pg *pg)
{
    struct archive_status *archive = &pg->probe.status.wal.archive;

    archive_care_end(pg);
    pg->archive_care.rounds = (struct archive_rounds){ 0 };
    archive->waiting = 0;
    archive->stalled_since_us = 0;
    archive->failed[0] = '\0';
}

/* The server is asked only when files have waited at two looks in a row. */
static void archive_care_watch(struct pg *pg, int64_t now_us)
{
    struct archive_care *care = &pg->archive_care;
    struct pg_status *status = &pg->probe.status;
    struct tally tally = { .pg = pg };
    char name[NAME_SIZE];
    bool waited = care->look.waiting + care->look.aside > 0;

    if (!archive_notes_each(pg->config.data_directory, archive_care_count, &tally))
        return;
    care->look = tally.look;
    care->settles = care->settles && tally.aside[0];
    if (care->settles && !care->proof.name[0])
        archive_proof_begin(pg, tally.aside, archive_care_proved);
    if (status->state == PG_PRIMARY && !archive_is_unclaimed(status))
        archive_care_keep_doubt(pg, tally.doubted, now_us);
    if (status->state == PG_PRIMARY && !tally.history_pending && !archive_is_unclaimed(status))
        status->wal.archive.mark.histories = status->timeline;
    if (status->state == PG_PRIMARY && tally.queued.no != 0 && !tally.history_waits) {
        (void)archive_notes_change(pg->config.data_directory, archive_care_history_name(tally.queued, name),
                                   NOTE_QUEUED, NOTE_READY);
        archive_care_wake(pg, now_us);
        care->hurry_until_us = now_us + HURRY_US;
    }
    if (tally.queued.no != 0 && now_us < care->hurry_until_us)
        care->next_at_us = now_us + HURRY_EVERY_US;
    if (tally.look.waiting + tally.look.aside == 0 || conn_is_lost(care->conn))
        archive_care_rest(pg);
    status->wal.archive.waiting = tally.look.waiting + tally.look.aside;
    if (!waited || status->wal.archive.waiting == 0 || now_us - care->asked_at_us < CHECK_EVERY_US / 2)
        return;
    care->asked_at_us = now_us;
    if (conn_is_idle(care->conn)) {
        conn_query(care->conn, ARCHIVER_SQL, QUERY_MS, archive_care_answered, pg);
    } else if (!care->conn) {
        server_address_guess(&pg->probe.address);
        care->conn = conn_open(&pg->pool, &pg->probe.address.target, CONNECT_MS, archive_care_opened, pg);
    }
}

static int archive_care_for_primary(struct pg *pg, struct err *err)
{
    const struct pg_status *status = &pg->probe.status;

    if (status->wal.room.oldest.at == 0 || (status->timeline.no > 1 && status->history.count == 0))
        return 0;
    if (archive_is_unclaimed(status))
        return archive_care_claim(pg, err);
    return status->wal.archive.mark.gap_to.at != 0 ? archive_care_close_gap(pg, err) : 0;
}

int64_t pg_care_for_archive(struct pg *pg, bool serves_writes, const struct archive_mark *heard)
{
    struct archive_care *care = &pg->archive_care;
    struct pg_status *status = &pg->probe.status;
    struct archive_status *archive = &status->wal.archive;
    bool primary = status->state == PG_PRIMARY && serves_writes;
    int64_t now_us = clock_boot_us();
    struct err err = { 0 };

    if (heard && pg->probe.wal_watch.begun) {
        archive->mark = *heard;
        archive->own = false;
    }
    if ((!primary && status->state != PG_STANDBY) || status->from_files || archive->mode == ARCHIVE_OFF) {
        archive_care_rest(pg);
        return INT64_MAX;
    }
    if (now_us < care->next_at_us)
        return care->next_at_us;
    care->next_at_us = now_us + CHECK_EVERY_US;
    if (primary)
        (void)archive_care_for_primary(pg, &err);
    else if (heard)
        (void)archive_notes_each(pg->config.data_directory, archive_care_tick_off, &(struct tally){ .pg = pg });
    (void)text_copy(archive->error, sizeof archive->error, err.text);
    if (primary || archive->mode == ARCHIVE_ALWAYS)
        archive_care_watch(pg, now_us);
    else
        archive_care_rest(pg);
    return care->next_at_us;
}
