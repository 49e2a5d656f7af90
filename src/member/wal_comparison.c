/* wal_comparison.c - reads the records that core/node/state/comparison.h and the high-water mark ask for, and saves
 * WAL. */
#include "member/parts.h"

#include "core/node/facts/comparison.h"
#include "core/node/facts/high_water.h"
#include "core/node/observe/observe.h"
#include "core/wal/wal_files.h"

static struct wal_lookup comparison_read(struct manager *manager, struct timeline timeline, struct lsn end)
{
    if (!manager->ports.find_record || end.at == 0)
        return (struct wal_lookup){ .result = LOOKUP_UNKNOWN };
    return manager->ports.find_record(manager->ports.ctx, (struct wal_point){ timeline, end });
}

/* A new timeline begins with a copy of the segment in which it forks. Only that copy is certain to be complete. */
static struct wal_lookup comparison_read_history(struct manager *manager, struct wal_record wanted)
{
    const struct pg_status *pg = &manager->node.pg;
    const uint64_t bytes = pg->wal.room.segment_bytes;
    struct timeline timeline = wanted.timeline;

    if (bytes != 0 && timeline.no < pg->timeline.no)
        timeline = wal_file_timeline_at(pg, (struct lsn){ (wanted.end.at + bytes - 1) / bytes * bytes });
    return comparison_read(manager, timeline, wanted.end);
}

/* Reads the slots once for each missing record, and again only if a server has stopped with other WAL. */
static void comparison_explain_missing(struct manager *manager, const struct pg_status *seen)
{
    struct mark_evidence *evidence = &manager->node.evidence;
    const struct lsn stopped_at = { seen->state == PG_STOPPED || seen->state == PG_ORPHANS ? seen->end.at : 0 };
    const bool known =
        evidence->slots.record_end.at == evidence->expected.end.at && evidence->slots.stopped_at.at == stopped_at.at;

    evidence->found.slotless = known && evidence->slots.slotless;
    manager->ports.explain_missing(manager->ports.ctx, high_water_of(&manager->node).continuity.server_us, !known,
                                   &evidence->found);
    evidence->slots.record_end = evidence->expected.end;
    evidence->slots.stopped_at = stopped_at;
    evidence->slots.slotless = evidence->found.slotless;
}

void manager_read_marks(struct manager *manager, const struct pg_status *seen)
{
    struct mark_evidence *evidence = &manager->node.evidence;

    evidence->expected = high_water_record(&manager->node);
    /* The old record is read last: if a WAL receiver is replacing the segment, it comes to that record first. */
    if (seen->flushed.at != manager->node.high_water.record.end.at)
        evidence->flushed = comparison_read(manager, seen->timeline, seen->flushed).record;
    evidence->found = comparison_read(manager, evidence->expected.timeline, evidence->expected.end);
    if (evidence->found.result == LOOKUP_MISSING && manager->ports.explain_missing)
        comparison_explain_missing(manager, seen);
}

static void comparison_name_last(struct manager *manager)
{
    struct comparison_memory *memory = &manager->node.comparison;
    const struct wal_record last = comparison_choose_last(&manager->node, &manager->cluster);

    if (last.checksum == 0 && (last.end.at != memory->last.end.at || memory->read_at_us != manager->node.pg.at_us))
        comparison_take_last(&manager->node, last, comparison_read_history(manager, last));
    else
        memory->last = last;
}

static void comparison_answer_member(struct manager *manager, struct wal_question *question)
{
    const struct wal_record record = question->answer.record;
    const struct lsn next = { question->stuck ? record.end.at + 1 : 0 };

    comparison_answer(&manager->node, question, comparison_read_history(manager, record),
                      comparison_read(manager, record.timeline, next));
    if (question->answer.match == MATCH_PENDING && manager->node.pg.at_us <= question->asked_at_us)
        manager->ports.query_status(manager->ports.ctx);
}

static void comparison_save(struct manager *manager, int64_t now_us)
{
    const struct ports *ports = &manager->ports;
    struct node_view *node = &manager->node;
    const struct err *result = node->comparison.saving != SAVING_NOTHING ? ports->saving_result(ports->ctx) : NULL;

    if (result && result->code != ERR_OK && result->code != ERR_CANCELED)
        manager_event(manager, EVENT_WAL_UNSAVED, "node=%d error=%s", node->node_id, log_quoted(result->text).text);
    if (result)
        comparison_end_saving(node, result->code == ERR_OK);
    const enum saving task = comparison_plan_saving(node, &manager->cluster, now_us);
    if (task == SAVING_NOTHING || !ports->save_wal ||
        (ports->act_would_wait && ports->act_would_wait(ports->ctx, ACT_START_STANDBY)))
        return;
    const struct lsn end = node->pg.replayed;
    comparison_begin_saving(node, task);
    ports->save_wal(ports->ctx, task, node->directory, (struct wal_point){ wal_file_timeline_at(&node->pg, end), end });
}

void manager_compare_wal(struct manager *manager, int64_t now_us)
{
    struct node_view *node = &manager->node;

    if (node->kind != NODE_DATA)
        return;
    comparison_observe(node, now_us);
    comparison_name_last(manager);
    for (uint32_t i = 0; i < MEMBERS_MAX; i++)
        if (comparison_take_question(node, &manager->cluster, i, now_us))
            comparison_answer_member(manager, &node->comparison.questions[i]);
    continuity_observe_others(node, &manager->cluster);
    comparison_save(manager, now_us);
}
