/* comparison.c - judges this node's WAL by the answers of the other members. See state/comparison.h. */
#include "core/node/facts/comparison.h"

#include "core/node/facts/continuity.h"
#include "core/node/facts/high_water.h"
#include "core/wal/wal_files.h"

#define SAVE_AFTER_US INT64_C(2000000) /* most interruptions of a stream are shorter */

bool comparison_found_difference(const struct node_view *view)
{
    return high_water_of(view).forked || high_water_differs(view) || view->comparison.overwritten;
}

/* WAL from a promotion by hand is recognized by its timeline, and is not compared (G3.9). */
bool comparison_is_possible(const struct node_view *view, const struct cluster *cluster)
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
    if (view->comparison.last.checksum == 0)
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

/* A start puts the copy back. It waits for the copy only after a sign of damage, so an ordinary failover never does. */
bool comparison_holds_start(const struct node_view *view)
{
    const struct comparison_memory *memory = &view->comparison;

    if (memory->saving != SAVING_WRITE)
        return memory->saving == SAVING_MEND;
    return wal_check_is_damaged(high_water_check(view)) || lsn_cmp(view->wal.stuck.at, memory->saved) == 0 ||
           (view->failed_kind == ACT_START_STANDBY && view->failed_count > 0);
}
