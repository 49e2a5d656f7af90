/* wal_care.c - which steps in pg_wal are due, and what they may do to a file. See state/wal_care.h. */
#include "core/node/care/wal_care.h"

#include "core/node/facts/gap.h"
#include "core/node/facts/others_wal.h"
#include "core/wal/wal_limit.h"

#define POLL_US INT64_C(20000) /* for an answer */

bool wal_care_note_is_lost(const struct pg_status *pg, const struct wal_care *care, const struct wal_file *file)
{
    struct lsn end = { 1 }; /* a history file comes before all segments */

    if (wal_file_position(file->name, pg->wal.room.segment_bytes, &end))
        end.at += pg->wal.room.segment_bytes;
    return archive_lacks_note(pg, file) &&
           (care->unnoted_on.no != pg->timeline.no || end.at <= care->unnoted.from.at || end.at > care->unnoted.to.at);
}

static bool wal_care_has_files(const struct pg_status *pg)
{
    return (pg->state == PG_PRIMARY || pg->state == PG_STANDBY || pg->state == PG_STOPPED) &&
           pg->wal.room.segment_bytes != 0;
}

static void wal_care_decide_room(const struct node_view *view, const struct wal_care *care, struct care_plan *plan)
{
    const struct pg_status *pg = &view->pg;
    /* A backup or a rewound directory starts from an earlier checkpoint than its control file names. */
    bool ours = pg->conf_present && !pg->unstarted_copy && !pg->needs_wal && view->acting != ACT_REWIND &&
                view->acting != ACT_CLONE;

    if (!ours || pg->at_us <= care->removed_at_us)
        return;
    plan->remove_before = wal_limit_rescue(&pg->wal.room, pg->end);
    if (pg->wal.room.foreign_from.at < plan->remove_before.at)
        plan->remove_before = pg->wal.room.foreign_from;
    plan->steps[CARE_MAKE_ROOM] = plan->remove_before.at > pg->wal.room.oldest.at;
    if (plan->steps[CARE_MAKE_ROOM])
        return;
    const struct wal_range surplus = gap_find_surplus(view);
    plan->remove_from = surplus.from;
    plan->remove_before = surplus.to;
    plan->steps[CARE_MAKE_ROOM] = surplus.to.at != 0;
}

static void wal_care_decide_primary(const struct pg_status *pg, const struct wal_care *care, struct care_plan *plan)
{
    const struct archive_mark *mark = &pg->wal.archive.mark;
    bool unclaimed = archive_is_unclaimed(pg);

    if (pg->wal.room.oldest.at == 0 || (pg->timeline.no > 1 && pg->history.count == 0))
        return;
    if (!plan->regular) {
        plan->steps[CARE_OFFER_DEBT] = unclaimed && care->debt.mark.timeline.no != pg->timeline.no;
        return;
    }
    plan->steps[CARE_CLAIM] = unclaimed;
    plan->steps[CARE_FILL_GAP] = !unclaimed && mark->gap_to.at != 0;
    plan->steps[CARE_TAKE_DOUBT] = !unclaimed && mark->doubter.no != pg->timeline.no && archive_find_spares(pg).all;
}

void wal_care_decide(const struct node_view *view, const struct wal_care *care, bool serves_writes, int64_t now_us,
                     struct care_plan *ret_plan)
{
    const struct pg_status *pg = &view->pg;
    const struct archive_status *archive = &pg->wal.archive;
    bool archives = wal_care_has_files(pg) && archive->mode != ARCHIVE_OFF;
    bool runs = archives && !pg->from_files;
    bool primary = runs && pg->state == PG_PRIMARY && serves_writes;
    bool standby = runs && pg->state == PG_STANDBY;
    bool watches = primary || (standby && archive->mode == ARCHIVE_ALWAYS);
    /* A shutdown archives one more segment, which the next primary shall not offer again. */
    bool shown = pg->state == PG_PRIMARY ? runs : archives && pg->state == PG_STOPPED && pg->was_primary;

    *ret_plan = (struct care_plan){ .primary = primary, .regular = (primary || standby) && now_us >= care->next_at_us };
    if (wal_care_has_files(pg))
        wal_care_decide_room(view, care, ret_plan);
    ret_plan->steps[CARE_SAVE_MARK] =
        !archive->own && archive->mark.timeline.no != care->saved.no && now_us >= care->save_at_us;
    ret_plan->steps[CARE_FIND_HELD] =
        !gap_is_searched(view) ||
        (archive->searched.to.at != 0 && (now_us >= care->search_at_us || pg->state != care->searched_in));
    /* The copy is made before the slot for the archive follows the mark. */
    ret_plan->steps[CARE_SPARE] = ret_plan->regular || (standby && archive->mark.doubted[0] && !archive->has_spare &&
                                                        pg->at_us != care->status_at_us);
    if (primary)
        wal_care_decide_primary(pg, care, ret_plan);
    ret_plan->steps[CARE_TICK_OFF] = ret_plan->regular && standby && wal_report_heard_mark(view);
    ret_plan->steps[CARE_TEND_NOTES] = ret_plan->regular && watches;
    ret_plan->steps[CARE_HEAR] = watches && care->asks;
    /* A standby that does not stream needs restore_command itself. */
    ret_plan->steps[CARE_COMPARE] = watches && (primary || pg->receiver_streaming) && care->compared[0];
    ret_plan->steps[CARE_MOVE_MARK] = shown && !archive_is_unclaimed(pg) && pg->at_us != care->status_at_us;
    ret_plan->steps[CARE_REST] = !watches && care->watches;
}

int64_t wal_care_due_us(const struct node_view *view, const struct wal_care *care, int64_t now_us)
{
    if (care->asks || (care->compared[0] && (view->pg.state != PG_STANDBY || view->pg.receiver_streaming)))
        return now_us + POLL_US;
    return view->pg.wal.archive.mode != ARCHIVE_OFF && care->next_at_us > now_us ? care->next_at_us : INT64_MAX;
}

bool wal_care_may_remove(const struct pg_status *pg, const struct care_plan *plan, const struct wal_file *file)
{
    const struct archive_status *archive = &pg->wal.archive;
    struct lsn at;

    assert(plan->remove_before.at <= pg->wal.room.redo.at);
    if (!wal_file_position(file->name, pg->wal.room.segment_bytes, &at) || at.at < plan->remove_from.at ||
        at.at + pg->wal.room.segment_bytes > plan->remove_before.at || wal_file_is_pending(file) ||
        file->notes[NOTE_DOUBTED])
        return false;
    /* Keeps a segment that was copied here to fill a gap, because it gets its note only in a later step. */
    if (pg->was_primary && archive->mark.wal.at != 0 && archive_lacks_note(pg, file) &&
        !archive_is_behind_mark(&pg->wal, file->name))
        return false;
    if (!pg->was_primary || archive->mark.wal.at == 0 || at.at < archive->mark.wal.at)
        return true;
    /* Until a primary has taken over, its notes are those of a standby, which takes all WAL for archived. */
    return archive->own && archive->mark.timeline.no == pg->timeline.no && file->notes[NOTE_DONE];
}

/* The archiver takes history files before all others, so refused ones must leave it time for the server's own WAL. */
bool wal_care_releases_history(const struct care_tally *tally, bool hurries)
{
    bool starves = tally->history_aside && hurries && tally->look.waiting > tally->look.owed;

    return tally->history.no != 0 && !tally->history_ready && !starves;
}
