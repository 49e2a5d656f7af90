/* archive.c - see archive.h. */
#include "core/archive.h"

#define ATTEMPTS 3     /* PostgreSQL makes so many at a file, a second apart */
#define REFUSALS_MAX 2 /* after the first one */
#define PAUSE_FIRST_US INT64_C(5000000)
#define PAUSE_LAST_US INT64_C(60000000)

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
        debt.trusts_histories = true;
    } else {
        if (debt.mark.wal.at > debt.to.at)
            debt.mark.wal = debt.to;
        /* This server was the last primary too, so its notes are its own archiver's. */
        debt.trusts_histories = archive->own && archive->mark.timeline.no == parent.timeline.no;
        debt.from = debt.trusts_histories ? debt.to : debt.mark.wal;
        debt.certain = true;
    }
    debt.histories = debt.mark.histories;
    debt.mark.timeline = pg->timeline;
    return debt;
}

void archive_note_gap(struct archive_mark *mark, struct lsn segment, uint64_t segment_bytes)
{
    if (mark->gap_to.at == 0 || segment.at < mark->gap_from.at)
        mark->gap_from = segment;
    mark->gap_to = lsn_max(mark->gap_to, (struct lsn){ segment.at + segment_bytes });
}

void archive_note_doubted(struct archive_mark *mark, const char *name)
{
    if (mark->doubted[0] && mark->doubter.no != mark->timeline.no)
        return;
    memset(mark->doubted, 0, sizeof mark->doubted);
    (void)text_copy(mark->doubted, sizeof mark->doubted, name);
    mark->doubter = name[0] ? mark->timeline : (struct timeline){ 0 };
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
    if (look->failed_is_owed && look->failures - rounds->failures >= ATTEMPTS) {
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
