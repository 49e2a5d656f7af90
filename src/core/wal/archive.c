/* archive.c - see archive.h. */
#include "core/wal/archive.h"

#define ATTEMPTS 3     /* PostgreSQL makes so many at a file, a second apart */
#define REFUSALS_MAX 2 /* after the first one */
#define PAUSE_FIRST_US INT64_C(5000000)
#define PAUSE_LAST_US INT64_C(60000000)
#define LATER_US INT64_C(150000000) /* Barman takes files in once a minute */

bool archive_is_unclaimed(const struct pg_status *pg)
{
    const struct archive_status *archive = &pg->wal.archive;

    return archive->mode != ARCHIVE_OFF && (!archive->own || archive->mark.timeline.no != pg->timeline.no);
}

struct archive_debt archive_find_debt(const struct pg_status *pg)
{
    const struct archive_status *archive = &pg->wal.archive;
    const struct wal_room *room = &pg->wal.room;
    struct history_row parent = { .timeline = pg->timeline, .end = room->oldest };
    struct archive_debt debt = { .mark = archive->mark };

    if (pg->history.count > 0)
        parent = pg->history.rows[pg->history.count - 1];
    /* The first segment of the new timeline has the end of the old one. */
    debt.to = wal_segment_of(room, parent.end);
    /* A mark from a later timeline is about the data that this directory had before. */
    if (archive->mark.timeline.no == 0 || archive->mark.timeline.no > pg->timeline.no) {
        debt.mark = (struct archive_mark){ .histories = parent.timeline, .wal = room->oldest };
        debt.from = room->oldest;
        debt.trusted = pg->timeline;
    } else {
        /* Owes nothing without a predecessor. Such a mark is this server's own, from before archiving was off. */
        if (debt.mark.wal.at > debt.to.at || pg->history.count == 0)
            debt.mark.wal = debt.to;
        /* This server was the last primary too, so its notes are its own archiver's. */
        bool again = archive->own && archive->mark.timeline.no == parent.timeline.no;
        debt.trusted.no = again ? parent.timeline.no : 0;
        debt.from = debt.whole_from = again ? debt.to : debt.mark.wal;
        debt.certain = true;
        /* It may have segments that its predecessor lacked. As a standby it has noted these as archived too. */
        struct lsn gap = lsn_max(debt.mark.gap_from, room->oldest);
        if (!again && gap.at < debt.mark.gap_to.at && gap.at < debt.from.at)
            debt.from = gap;
    }
    debt.histories = debt.mark.histories;
    debt.mark.timeline = pg->timeline;
    return debt;
}

void archive_limit_debt(struct archive_debt *debt, struct timeline before, struct lsn base, uint64_t segment_bytes)
{
    const struct lsn first = { base.at - base.at % segment_bytes };

    debt->from = lsn_max(debt->from, first);
    debt->mark.wal = lsn_max(debt->mark.wal, first);
    if (debt->histories.no < before.no)
        debt->histories = debt->mark.histories = before;
}

void archive_note_gap(struct archive_mark *mark, struct lsn segment, uint64_t segment_bytes)
{
    if (mark->gap_to.at == 0 || segment.at < mark->gap_from.at)
        mark->gap_from = segment;
    mark->gap_to = lsn_max(mark->gap_to, (struct lsn){ segment.at + segment_bytes });
}

/* Without a mark, the archive has most of these files already. */
enum archive_note archive_claim_segment(struct archive_debt *debt, const struct wal_file *file, uint64_t segment_bytes)
{
    if (file->size == (int64_t)segment_bytes)
        return debt->certain ? NOTE_READY : NOTE_QUEUED;
    if (debt->certain)
        archive_note_gap(&debt->mark, debt->from, segment_bytes);
    return NOTE_NONE;
}

void archive_pass_segment(struct archive_debt *debt, uint64_t segment_bytes)
{
    debt->from.at += segment_bytes;
    if (debt->from.at >= debt->mark.gap_to.at)
        debt->from = lsn_max(debt->from, debt->whole_from);
}

bool archive_owes_history(const struct archive_debt *debt, const struct wal_file *file)
{
    return file->size >= 0 && !(file->notes[NOTE_DONE] && wal_file_timeline(file->name).no <= debt->trusted.no);
}

bool archive_fill_gap(struct archive_mark *mark, const struct wal_file *file, uint64_t segment_bytes)
{
    struct lsn at = mark->gap_from;

    assert(mark->gap_from.at < mark->gap_to.at);
    if (file->size != (int64_t)segment_bytes)
        return false;
    (void)wal_file_position(file->name, segment_bytes, &at);
    if (at.at < mark->wal.at)
        mark->wal = at;
    if (at.at == mark->gap_from.at)
        mark->gap_from.at += segment_bytes;
    else
        mark->gap_to = at;
    if (mark->gap_from.at >= mark->gap_to.at)
        mark->gap_from = mark->gap_to = (struct lsn){ 0 };
    return true;
}

bool archive_lacks_note(const struct pg_status *pg, const struct wal_file *file)
{
    const bool whole =
        wal_file_is_history(file->name) ? file->size >= 0 : file->size == (int64_t)pg->wal.room.segment_bytes;

    return whole && !wal_file_is_pending(file) && !file->notes[NOTE_DONE] && !file->notes[NOTE_DOUBTED];
}

/* The server notes a segment as ready before it shows a later position as flushed. It removes none that is pending. One
 * that was killed may have left a segment without a note. */
bool archive_may_pass(const struct pg_status *pg, const struct wal_file *file)
{
    return !wal_file_is_pending(file) && (pg->state != PG_STOPPED || file->notes[NOTE_DONE] || file->size < 0);
}

static bool archive_is_in_gap(const struct archive_mark *mark, struct lsn at)
{
    return at.at >= mark->gap_from.at && at.at < mark->gap_to.at;
}

bool archive_is_behind_mark(const struct wal_status *wal, const char *name)
{
    const struct archive_mark *mark = &wal->archive.mark;
    struct lsn at;

    return wal_file_position(name, wal->room.segment_bytes, &at) ? at.at < mark->wal.at && !archive_is_in_gap(mark, at)
                                                                 : wal_file_timeline(name).no <= mark->histories.no;
}

/*
 * Without archive_mode = always, a standby never archives what it has left as the primary, or got by a rewind. With it,
 * the standby may have an archive of its own, about which the primary's mark says nothing.
 */
bool archive_may_tick_off(const struct wal_status *wal, const char *name, enum archive_note note)
{
    return archive_is_behind_mark(wal, name) && (note == NOTE_DOUBTED || wal->archive.mode == ARCHIVE_ON);
}

/* A checkpoint notes a file as ready that has no note of PostgreSQL's. It removes only one that is archived. */
bool archive_note_is_void(const struct wal_file *file, enum archive_note note)
{
    assert(note != NOTE_READY && note != NOTE_DONE);
    return file->notes[NOTE_DONE] || file->size < 0 || (note == NOTE_QUEUED && file->notes[NOTE_READY]);
}

enum archive_note archive_judge_proof(const char *name, enum archive_proof proof, int64_t refused_for_us)
{
    assert(proof != PROOF_AWAITED);
    /* No restore reads the part of a segment, or the note of a backup. */
    if (proof == PROOF_EQUAL || !(wal_file_is_segment(name) || wal_file_is_history(name)))
        return NOTE_DONE;
    return proof == PROOF_LATER && refused_for_us < LATER_US ? NOTE_ASIDE : NOTE_DOUBTED;
}

/* A working archive has refused the file three times. If no copy can be read, the primary has to have archived it. */
enum archive_note archive_judge_standby_proof(const struct wal_status *wal, const char *name, enum archive_proof proof)
{
    if (archive_judge_proof(name, proof, 0) == NOTE_DONE)
        return NOTE_DONE;
    if (proof == PROOF_DIFFERS)
        return NOTE_READY;
    return archive_is_behind_mark(wal, name) ? NOTE_DONE : NOTE_ASIDE;
}

/* Segments come first, since the nodes keep spare copies by that name. A doubted history file holds the mark back. */
bool archive_doubts_first(const char *name, const char *other)
{
    if (!other[0])
        return true;
    return wal_file_is_history(name) != wal_file_is_history(other) ? wal_file_is_history(other)
                                                                   : strcmp(name, other) < 0;
}

void archive_add_doubt(struct pg_status *pg, const char *name)
{
    struct archive_mark *mark = &pg->wal.archive.mark;
    struct lsn at = wal_segment_of(&pg->wal.room, pg->end);

    if (wal_file_position(name, pg->wal.room.segment_bytes, &at))
        at.at += pg->wal.room.segment_bytes;
    mark->doubted_to = lsn_max(mark->doubted_to, at);
    if (!archive_doubts_first(name, mark->doubted))
        return;
    if (!mark->doubted[0])
        mark->doubter = mark->timeline;
    memset(mark->doubted, 0, sizeof mark->doubted);
    (void)text_copy(mark->doubted, sizeof mark->doubted, name);
}

void archive_note_doubted(struct archive_mark *mark, const char *name)
{
    if (mark->doubted[0] && mark->doubter.no != mark->timeline.no)
        return;
    memset(mark->doubted, 0, sizeof mark->doubted);
    (void)text_copy(mark->doubted, sizeof mark->doubted, name);
    mark->doubter = name[0] ? mark->timeline : (struct timeline){ 0 };
}

struct archive_spares archive_find_spares(const struct pg_status *pg)
{
    const struct archive_mark *mark = &pg->wal.archive.mark;
    uint64_t segment_bytes = pg->wal.room.segment_bytes;
    struct archive_spares spares = { 0 };

    if (!wal_file_position(mark->doubted, segment_bytes, &spares.from))
        return spares;
    spares.to.at = spares.from.at + ARCHIVE_SPARES_MAX * segment_bytes;
    const struct wal_name name = wal_file_name_segment(pg, spares.from);
    spares.all = mark->doubted_to.at <= spares.to.at && strcmp(name.text, mark->doubted) == 0;
    if (mark->doubted_to.at < spares.to.at)
        spares.to = mark->doubted_to;
    return spares;
}

/* A primary that has never heard of the doubt has an older mark too, and comes to the file again. */
bool archive_may_drop_spare(const struct wal_status *wal, const char *name)
{
    return !wal->archive.mark.doubted[0] && archive_is_behind_mark(wal, name);
}

bool archive_is_damaged(const struct pg_status *pg)
{
    const struct archive_status *archive = &pg->wal.archive;

    return pg->state == PG_PRIMARY && archive->mode != ARCHIVE_OFF && archive->own &&
           (archive->mark.gap_to.at != 0 || archive->mark.doubted[0]);
}

struct lsn archive_is_sound_from(const struct archive_mark *mark)
{
    return lsn_max(mark->gap_to, mark->doubted[0] ? mark->doubted_to : (struct lsn){ 0 });
}

void archive_take_backup(struct archive_mark *mark, struct lsn begin)
{
    if (begin.at >= mark->gap_to.at)
        mark->gap_from = mark->gap_to = (struct lsn){ 0 };
    if (begin.at < mark->doubted_to.at)
        return;
    mark->doubter = mark->timeline;
    archive_note_doubted(mark, "");
}

static void archive_observe(struct archive_rounds *rounds, const struct archiver_look *look, int64_t now_us)
{
    /* The counters begin anew after a crash, and when an operator resets them. */
    bool anew = !rounds->begun || look->archived < rounds->archived || look->failures < rounds->failures;
    bool progress = !anew && look->archived != rounds->archived;

    if (anew || progress)
        rounds->failures = look->failures;
    rounds->begun = true;
    rounds->archived = look->archived;
    rounds->works = rounds->works || (progress && look->took_segment);
    if (progress || look->waiting == 0)
        rounds->stalled_since_us = 0;
    else if (rounds->stalled_since_us == 0)
        rounds->stalled_since_us = now_us;
}

static enum archive_step archive_end_round(struct archive_rounds *rounds, int64_t now_us)
{
    rounds->refusals += rounds->decisive;
    rounds->decisive = false;
    if (rounds->refusals >= REFUSALS_MAX)
        return ARCHIVE_GIVE_UP;
    if (rounds->again_at_us == 0) {
        rounds->pause_us = rounds->pause_us ? 2 * rounds->pause_us : PAUSE_FIRST_US;
        rounds->pause_us = rounds->pause_us < PAUSE_LAST_US ? rounds->pause_us : PAUSE_LAST_US;
        rounds->again_at_us = now_us + rounds->pause_us;
    }
    if (!rounds->works && now_us < rounds->again_at_us)
        return ARCHIVE_WAIT;
    rounds->decisive = rounds->works;
    rounds->again_at_us = 0;
    return ARCHIVE_OFFER_AGAIN;
}

enum archive_step archive_next(struct archive_rounds *rounds, const struct archiver_look *look, int64_t now_us)
{
    archive_observe(rounds, look, now_us);
    if (look->failed_is_owed && look->failures - rounds->failures >= (look->failed_before ? 1 : ATTEMPTS)) {
        rounds->failures = look->failures;
        rounds->works = false;
        return ARCHIVE_PUT_ASIDE;
    }
    if (look->owed > 0)
        return ARCHIVE_WAIT;
    enum archive_step step = look->aside > 0 ? archive_end_round(rounds, now_us) : ARCHIVE_WAIT;
    if (step == ARCHIVE_OFFER_AGAIN)
        rounds->failures = look->failures;
    if (look->aside == 0 || step == ARCHIVE_GIVE_UP) {
        rounds->refusals = 0;
        rounds->decisive = false;
        rounds->again_at_us = rounds->pause_us = 0;
    }
    return step;
}
