/* comparison.c - takes over the questions and answers about records. See state/comparison.h. */
#include "core/node/facts/comparison.h"
#include "core/node/facts/continuity.h"
#include "core/node/facts/facts.h"
#include "core/node/facts/high_water.h"
#include "core/node/observe/observe.h"

#define WAL_PAGE_BYTES 8192
#define WAL_PAGE_HEADER_BYTES_MAX 40

void comparison_observe(struct node_view *view, int64_t now_us)
{
    struct comparison_memory *memory = &view->comparison;
    const struct pg_status *pg = &view->pg;
    const bool advanced = lsn_cmp(pg->replayed, memory->replayed) != 0;

    if (memory->directory.no != view->directory.no)
        *memory = (struct comparison_memory){ .directory = view->directory };
    if (view->source.observed)
        memory->beyond_source = view->source.contradicts;
    else if (pg->state == PG_PRIMARY || pg->conf.upstream > 0)
        memory->beyond_source = false;
    /* Replay checks the link between two records, so only WAL that it has passed fits the upstream's. */
    if (pg->state == PG_STANDBY && pg->receiver_streaming && advanced && memory->replayed.at != 0)
        memory->streamed_by = pg->postmaster_started_us;
    if (pg->state != PG_STANDBY || pg->receiver_streaming || advanced)
        memory->idle_since_us = now_us;
    memory->replayed = pg->state == PG_STANDBY && !pg->from_files ? pg->replayed : (struct lsn){ 0 };
    if (pg->state == PG_STOPPED || (advanced && !pg->from_files) || memory->restartable)
        memory->overwritten = false;
    if (!comparison_found_difference(view))
        memory->mend_tried = memory->restartable = false;
    else if (pg->state == PG_STOPPED)
        memory->mend_tried = memory->restartable = true;
    /* The server remembers how much it has received of the other WAL, which it can never replay. */
    if (high_water_of(view).forked && memory->replayed.at != 0 && pg->replay_starved)
        view->pg.end = pg->replayed;
}

/*
 * Replay stands at the end of a record. If a valid record passes over that position, the segment has been replaced.
 * This finds WAL that the standby has received while its daemon was down, and that the mark therefore does not
 * describe.
 */
void comparison_take_last(struct node_view *view, struct wal_record last, struct wal_lookup found)
{
    struct comparison_memory *memory = &view->comparison;
    /* A server that has replayed nothing yet shows the beginning of a record, which may follow a page header. */
    const bool replayed =
        last.end.at == memory->replayed.at && last.end.at % WAL_PAGE_BYTES > WAL_PAGE_HEADER_BYTES_MAX;

    last.checksum = found.record.end.at == last.end.at ? found.record.checksum : 0;
    memory->last = last;
    memory->read_at_us = view->pg.at_us;
    if (replayed && found.result == LOOKUP_FOUND && found.record.end.at > last.end.at)
        memory->overwritten = true;
}

bool comparison_take_question(struct node_view *view, const struct cluster *cluster, uint32_t index, int64_t now_us)
{
    struct wal_question *question = &view->comparison.questions[index];
    const struct report *other = view->reports[index];
    const struct pg_status *pg = &view->pg;

    if (!other || other->comparison.last.end.at == 0 ||
        (pg->receiver_streaming && other->node_id != cluster->primary.node_id)) {
        question->answer.node_id = 0;
        return false;
    }
    const struct wal_record record = other->comparison.last;
    if (question->answer.node_id != other->node_id || !wal_record_equals(question->answer.record, record) ||
        question->stuck != other->comparison.stuck)
        *question = (struct wal_question){ .answer = { other->node_id, MATCH_PENDING, record },
                                           .stuck = other->comparison.stuck,
                                           .asked_at_us = now_us };
    /* A sound stream names a new record in each report, so only one that stands still is worth the read. */
    if (question->judged_at_us == pg->at_us ||
        (other->receiver_streaming && (question->answer.match == MATCH_SAME || pg->at_us <= question->asked_at_us)))
        return false;
    question->judged_at_us = pg->at_us;
    question->answer.match = MATCH_UNKNOWN;
    question->hidden = false;
    question->of_standby = cluster->primary.node_id != view->node_id;
    return comparison_is_possible(view, cluster) && !high_water_differs(view) &&
           other->system_identifier == pg->system_identifier &&
           history_contains(&pg->history, pg->timeline, record.timeline, record.end) &&
           history_timeline_at(&pg->history, pg->timeline, record.end).no == record.timeline.no;
}

/* A running primary has flushed all that it has ever sent, so it can also judge what it does not find. */
static enum wal_match comparison_judge_as_primary(const struct pg_status *pg, const struct wal_question *question,
                                                  struct wal_lookup at, struct wal_lookup next)
{
    const struct wal_record record = question->answer.record;
    const enum wal_match match = wal_record_match(record, at);
    const uint64_t segment_bytes = pg->wal.room.segment_bytes;
    const bool sent_again = segment_bytes == 0 || record.end.at % segment_bytes != 0;

    if (lsn_cmp(record.end, pg->end) > 0) {
        /* A switch record ends with its segment, and is replayed before the primary has flushed that padding. */
        const bool padding = segment_bytes == 0 || (!sent_again && record.end.at - pg->end.at < segment_bytes);
        if (match != MATCH_UNKNOWN || padding)
            return match;
        return pg->at_us > question->asked_at_us ? MATCH_DIFFERENT : MATCH_PENDING; /* an older status proves nothing */
    }
    const bool damaged = (at.result == LOOKUP_INVALID && sent_again) ||
                         (next.result == LOOKUP_INVALID && lsn_cmp(record.end, pg->flushed) < 0);
    return damaged && match != MATCH_DIFFERENT ? MATCH_DAMAGED : match;
}

void comparison_answer(struct node_view *view, struct wal_question *question, struct wal_lookup at,
                       struct wal_lookup next)
{
    const struct pg_status *pg = &view->pg;
    struct wal_answer *answer = &question->answer;

    answer->match = wal_record_match(answer->record, at);
    question->hidden = at.result == LOOKUP_MISSING && continuity_hides(view, answer->record);
    /* Nobody has seen where this standby's longer WAL came from, so its length must not decide an election. */
    if (question->hidden && question->of_standby)
        answer->match = MATCH_DIFFERENT;
    if (answer->record.timeline.no != pg->timeline.no)
        return;
    if (pg->state == PG_PRIMARY && !pg->from_files)
        answer->match = comparison_judge_as_primary(pg, question, at, next);
    else if (answer->match == MATCH_UNKNOWN && node_acts(view, ACT_START_PRIMARY))
        answer->match = MATCH_PENDING;
}

void comparison_begin_saving(struct node_view *view, enum saving task)
{
    struct comparison_memory *memory = &view->comparison;

    memory->saving = task;
    memory->mend_tried = task == SAVING_MEND;
    memory->saved.at = task == SAVING_DROP ? 0 : view->pg.replayed.at;
    memory->tidy = task == SAVING_DROP;
}

void comparison_end_saving(struct node_view *view, bool done)
{
    struct comparison_memory *memory = &view->comparison;

    memory->restartable = memory->restartable || (memory->saving == SAVING_MEND && done);
    memory->saving = SAVING_NOTHING;
}
