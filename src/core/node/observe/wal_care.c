/* wal_care.c - notes the state of the archive, and counts the notes in pg_wal. See state/wal_care.h. */
#include "core/node/facts/others_wal.h"
#include "core/node/observe/observe.h"

void wal_care_observe(struct node_view *view, int64_t now_us)
{
    const struct archive_mark *heard = wal_report_heard_mark(view);
    struct archive_status *archive = &view->pg.wal.archive;

    if (heard) {
        /* The doubt has grown or moved, so the spare copies have to be looked at again. */
        if (strcmp(heard->doubted, archive->mark.doubted) != 0 || heard->doubted_to.at != archive->mark.doubted_to.at)
            archive->has_spare = false;
        archive->mark = *heard;
        archive->own = false;
    }
    if (view->pg.state != PG_STANDBY || archive->mark.wal.at == 0 ||
        archive->mark.wal.at >= view->pg.wal.room.whole_from.at)
        archive->lacks_since_us = 0;
    else if (archive->lacks_since_us == 0)
        archive->lacks_since_us = now_us;
}

void wal_care_expect_no_notes(const struct pg_status *pg, struct wal_care *care, struct wal_range range)
{
    if (care->unnoted_on.no != pg->timeline.no)
        care->unnoted = range;
    if (range.from.at < care->unnoted.from.at)
        care->unnoted.from = range.from;
    care->unnoted.to = lsn_max(care->unnoted.to, range.to);
    care->unnoted_on = pg->timeline;
}

void wal_care_observe_mode(struct pg_status *pg, struct wal_care *care)
{
    struct archive_status *archive = &pg->wal.archive;
    struct wal_range range = { .to = pg->end };

    if (pg->state != PG_PRIMARY || !pg->wal.known)
        return;
    /* The mark has an earlier timeline only if the cluster has archived until this promotion. */
    const bool inherited = archive->mark.timeline.no != 0 && archive->mark.timeline.no < pg->timeline.no;
    if (archive->mode == ARCHIVE_OFF && (archive->own || inherited)) {
        archive->own = false;
        if (inherited)
            archive->mark.timeline = pg->timeline;
        care->saved = (struct timeline){ 0 };
    }
    if (inherited || !archive_is_unclaimed(pg) || (pg->timeline.no > 1 && pg->history.count == 0))
        return;
    if (archive->mark.timeline.no != 0 && pg->history.count > 0)
        range.from = pg->history.rows[pg->history.count - 1].end;
    wal_care_expect_no_notes(pg, care, range);
}

static void wal_care_count_queued(const struct pg_status *pg, const char *name, struct care_tally *tally)
{
    struct timeline timeline = wal_file_timeline(name);
    char own[WAL_NAME_SIZE] = "";
    struct lsn at = { 0 };

    if (wal_file_position(name, pg->wal.room.segment_bytes, &at))
        (void)text_copy(own, sizeof own, wal_file_name_segment(pg, at).text);
    if (wal_file_is_history(name))
        tally->history = timeline.no > tally->history.no ? timeline : tally->history;
    else if (strcmp(own, name) != 0)
        (void)text_copy(tally->other, sizeof tally->other, name);
    else if (tally->segment.at == 0 || at.at < tally->segment.at)
        tally->segment = at;
}

void wal_care_count(const struct pg_status *pg, const char *name, enum archive_note note, struct care_tally *tally)
{
    bool history = wal_file_is_history(name);
    bool owed = wal_file_timeline(name).no < pg->timeline.no;

    tally->history_pending = tally->history_pending || history;
    if (note == NOTE_DOUBTED) {
        if (archive_doubts_first(name, tally->doubted))
            (void)text_copy(tally->doubted, sizeof tally->doubted, name);
        return;
    }
    tally->history_ready = tally->history_ready || (history && note == NOTE_READY);
    tally->history_aside = tally->history_aside || (history && note == NOTE_ASIDE);
    tally->owed_ready += owed && note == NOTE_READY;
    if (note == NOTE_QUEUED)
        wal_care_count_queued(pg, name, tally);
    if (note == NOTE_ASIDE)
        (void)text_copy(tally->aside, sizeof tally->aside, name);
    tally->look.aside += note == NOTE_ASIDE;
    tally->look.waiting += note != NOTE_ASIDE;
    tally->look.owed += note != NOTE_ASIDE && owed;
}
