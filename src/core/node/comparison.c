/* comparison.c - the questions and answers about records. See comparison.h; disagreement.c has the consequences. */
#include "core/node/comparison.h"

#include "core/node/node.h"
#include "core/wal_files.h"

#define SAVE_AFTER_US INT64_C(2000000) /* most interruptions of a stream are shorter */
#define WAL_PAGE_BYTES 8192
#define WAL_PAGE_HEADER_BYTES_MAX 40

static bool comparison_found_difference(const struct node_view *view)
{
    return high_water_of(view).forked || high_water_differs(view) || view->comparison.overwritten;
}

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

/* WAL from a promotion by hand is recognized by its timeline, and is not compared (G3.9). */
static bool comparison_is_possible(const struct node_view *view, const struct cluster *cluster)
{
    return high_water_may_observe(view, cluster) && view->pg.state != PG_ABSENT && view->pg.timeline.no != 0 &&
           !view->pg.unstarted_copy && cluster_owns_wal(cluster, &view->pg.history, view->pg.timeline);
}

struct wal_record comparison_choose_last(const struct node_view *view, const struct cluster *cluster)
{
    const struct pg_status *pg = &view->pg;
    const struct report *primary = view->primary;
    const struct wal_record marked = high_water_of(view).record;
    struct wal_point end = high_water_check(view).end;

    if (pg->state == PG_PRIMARY || !comparison_is_possible(view, cluster))
        return (struct wal_record){ 0 };
    if (high_water_differs(view) && !high_water_of(view).strayed)
        return marked; /* the answer shows whether this node or the primary has left the known WAL */
    if (pg->state == PG_STANDBY && !pg->from_files && (pg->replay_starved || view->wal.stuck.lasts))
        end = (struct wal_point){ wal_file_timeline_at(pg, pg->replayed), pg->replayed };
    else if (end.lsn.at == 0)
        end = (struct wal_point){ marked.timeline, marked.end };
    /* The primary cannot have what follows a fork. But pg_rewind relies on equal WAL up to there. */
    for (uint32_t i = 0; primary && primary->pg_state == PG_PRIMARY && i < primary->history.count; i++)
        if (primary->history.rows[i].timeline.no == end.timeline.no && primary->history.rows[i].end.at < end.lsn.at &&
            history_timeline_at(&pg->history, end.timeline, primary->history.rows[i].end).no == end.timeline.no)
            end.lsn = primary->history.rows[i].end;
    const struct wal_record known[] = { marked, view->comparison.last };
    for (size_t i = 0; i < ARRAY_LEN(known); i++)
        if (known[i].timeline.no == end.timeline.no && known[i].end.at == end.lsn.at)
            return known[i];
    return (struct wal_record){ .timeline = end.timeline, .end = end.lsn };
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

/* Each change of a report is sent at once. So an answer is left out unless it is bad, or the other member waits for it.
 */
void comparison_report(const struct node_view *view, const struct cluster *cluster, struct comparison_report *ret)
{
    const struct comparison_memory *memory = &view->comparison;
    const struct pg_status *pg = &view->pg;
    const int32_t primary = cluster->primary.node_id;
    /* An election waits for all answers of such a standby (ranking_lacks_answer()). */
    const bool examined =
        cluster_fenced(cluster) && !cluster_follows(cluster) && primary != view->node_id && !node_has_streamed(view);

    if (memory->last.checksum != 0)
        ret->last = memory->last;
    ret->stuck = pg->state == PG_STANDBY && lsn_cmp(pg->replayed, view->wal.stuck.at) == 0;
    ret->watched = node_has_streamed(view);
    ret->suspect = continuity_is_suspect(view);
    ret->foreign = comparison_found_difference(view) || ret->suspect;
    ret->unproved = high_water_of(view).continuity.unproved;
    ret->doubts_primary = continuity_doubts(view, cluster);
    ret->fragile = comparison_is_fragile(view);
    ret->unrecoverable = pg->unrecoverable.at != 0;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct wal_answer *answer = &memory->questions[i].answer;
        const struct report *other = view->reports[i];
        if (!other || answer->node_id != other->node_id || answer->match == MATCH_PENDING)
            continue;
        const bool awaited = primary == view->node_id ? !cluster_fenced(cluster) && !other->receiver_streaming
                                                      : primary == other->node_id && other->pg_state == PG_STOPPED;
        if (awaited || examined || other->comparison.suspect ||
            (cluster_follows(cluster) && cluster->following.hold.on) || answer->match >= MATCH_DIFFERENT)
            ret->answers[ret->count++] = *answer;
    }
}

bool node_has_streamed(const struct node_view *view)
{
    return view->pg.state == PG_STANDBY && view->comparison.streamed_by != 0 &&
           view->comparison.streamed_by == view->pg.postmaster_started_us;
}

enum wal_match comparison_ask(const struct node_view *view, const struct report *other)
{
    if (view->comparison.last.checksum == 0 || (other && other->release.format_max < 6))
        return MATCH_UNKNOWN;
    return other ? wal_answer_find(&other->comparison, view->node_id, view->comparison.last) : MATCH_PENDING;
}

bool comparison_disagrees(const struct node_view *view, uint32_t index)
{
    const struct wal_answer *own = &view->comparison.questions[index].answer;
    const struct report *other = view->reports[index];

    return other && ((own->node_id == other->node_id && own->match == MATCH_DIFFERENT) ||
                     comparison_ask(view, other) == MATCH_DIFFERENT);
}

/* If the primary has the marked record, it has all that this standby is known to have replayed. */
bool comparison_is_fragile(const struct node_view *view)
{
    const struct high_water mark = high_water_of(view);
    const bool replaced = high_water_differs(view) && !mark.wrote && view->evidence.found.result != LOOKUP_RESET &&
                          comparison_ask(view, view->primary) != MATCH_SAME;

    return view->pg.state == PG_STANDBY && view->pg.has_received && !view->comparison.restartable &&
           (mark.forked || replaced || view->comparison.overwritten);
}

enum saving comparison_plan_saving(const struct node_view *view, const struct cluster *cluster, int64_t now_us)
{
    const struct comparison_memory *memory = &view->comparison;
    const struct pg_status *pg = &view->pg;

    if (!high_water_may_observe(view, cluster))
        return SAVING_NOTHING;
    if (comparison_found_difference(view)) {
        const bool detached = memory->replayed.at != 0 && pg->conf.upstream == 0 && pg->conf_loaded && !pg->receiver;
        return detached && pg->has_received && !memory->mend_tried && memory->saving == SAVING_NOTHING ? SAVING_MEND
                                                                                                       : SAVING_NOTHING;
    }
    if (cluster->operation.kind != OPERATION_NONE || memory->saving == SAVING_MEND)
        return SAVING_NOTHING;
    const bool passed = node_has_streamed(view) && pg->receiver_streaming && pg->replayed.at > memory->saved.at;
    if (pg->state == PG_PRIMARY || passed)
        return memory->tidy ? SAVING_NOTHING : SAVING_DROP;
    if (memory->replayed.at == 0 || !pg->replay_starved || pg->conf.upstream == 0 ||
        lsn_cmp(pg->replayed, memory->saved) == 0)
        return SAVING_NOTHING;
    const bool stuck = lsn_cmp(pg->replayed, view->wal.stuck.at) == 0;
    return stuck || now_us - memory->idle_since_us >= SAVE_AFTER_US ? SAVING_WRITE : SAVING_NOTHING;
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

/* A start puts the copy back. It waits for the copy only after a sign of damage, so an ordinary failover never does. */
bool comparison_holds_start(const struct node_view *view)
{
    const struct comparison_memory *memory = &view->comparison;

    if (memory->saving != SAVING_WRITE)
        return memory->saving == SAVING_MEND;
    return wal_check_is_damaged(high_water_check(view)) || lsn_cmp(view->wal.stuck.at, memory->saved) == 0 ||
           (view->failed_kind == ACT_START_STANDBY && view->failed_count > 0);
}

bool comparison_describe(const struct node_view *view, char ret_text[TEXT_SIZE])
{
    ret_text[0] = '\0';
    for (uint32_t i = 0; i < MEMBERS_MAX; i++) {
        const struct wal_answer *answer = &view->comparison.questions[i].answer;
        if (answer->node_id != 0 && answer->match == MATCH_DAMAGED)
            (void)text_print(ret_text, TEXT_SIZE,
                             "its pg_wal is damaged at " LSN_FORMAT ", so no standby or restore can pass that "
                             "position: take a new base backup",
                             LSN_PARTS(answer->record.end));
    }
    if (view->pg.unrecoverable.at != 0)
        (void)text_print(ret_text, TEXT_SIZE,
                         "its pg_wal is damaged at " LSN_FORMAT ", or files were deleted there. It could not recover "
                         "from a crash until a checkpoint has ended: do not stop it, and take a new base backup",
                         LSN_PARTS(view->pg.unrecoverable));
    return ret_text[0] != '\0';
}
