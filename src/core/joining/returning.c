/* returning.c - see returning.h. */
#include "core/joining/returning.h"

#include "base/text.h"
#include "core/wal/history.h"
#include "core/words/units.h"

bool returning_describe(const struct node_view *view, struct returning *ret)
{
    const struct pg_status *pg = &view->pg;
    bool stored = pg->stored.timeline.no != 0 && !pg->end_final;
    bool unread = pg->needs_wal || (view->failed_kind == ACT_STOP && view->failed_count > 0);

    *ret = (struct returning){ .history = pg->history,
                               .wal = { .timeline = stored ? pg->stored.timeline : pg->timeline,
                                        .end = stored ? pg->stored.end : pg->end,
                                        .unsure = !stored && !pg->end_final } };
    if (view->kind == NODE_WITNESS)
        return true;
    if (pg->state == PG_STANDBY)
        return view->stays && !pg->stored.reading && !pg->from_files && pg->timeline.no != 0;
    return pg->state == PG_STOPPED && (pg->end_final || unread);
}

static struct left_wal returning_compare(const struct returning *returning, const struct report *primary)
{
    struct left_wal wal = returning->wal;
    struct fork fork = history_fork((struct lineage){ &returning->history, wal.timeline, wal.end },
                                    (struct lineage){ &primary->history, primary->timeline, primary->end });

    wal.own_bytes = !fork.diverged ? 0 : wal.end.at > fork.at.at ? wal.end.at - fork.at.at : 1;
    return wal.own_bytes == 0 && !wal.unsure ? (struct left_wal){ 0 } : wal; /* its end may still move */
}

enum returning_verdict returning_judge(const struct cluster *cluster, const struct report *primary,
                                       const struct command_join *join, const struct returning *returning,
                                       struct command *ret_news)
{
    const struct left_node *row = left_find(&cluster->left, join->node_id);
    enum left_state state = row ? row->state : LEFT_AWAY;

    if (cluster->operation.kind != OPERATION_NONE || !primary || primary->pg_state != PG_PRIMARY ||
        primary->timeline.no != cluster->primary.timeline.no)
        return RETURNING_LATER;
    const struct left_wal wal =
        join->kind == NODE_DATA ? returning_compare(returning, primary) : (struct left_wal){ 0 };
    /* The code of the promotion has covered an end that the node cannot tell. */
    if (state == LEFT_STAYS && wal.own_bytes == 0)
        return RETURNING_ADMIT;
    if (state >= LEFT_RETURNED && left_wal_is(&row->wal, &wal))
        return state == LEFT_TAKEN ? RETURNING_ADMIT : RETURNING_WAITS;
    *ret_news = (struct command){ .kind = COMMAND_RETURN, .returned = { .node_id = join->node_id, .wal = wal } };
    (void)text_copy(ret_news->returned.name, sizeof ret_news->returned.name, join->name);
    return RETURNING_NEWS;
}

void returning_list(const struct cluster *cluster, char ret_text[RETURNING_TEXT_SIZE])
{
    size_t used = 0;

    ret_text[0] = '\0';
    for (const struct left_node *row = cluster->left.nodes; row < cluster->left.nodes + cluster->left.count; row++) {
        const struct left_wal *wal = &row->wal;
        char what[TEXT_SIZE] = "no WAL that the primary lacks";
        if (row->state != LEFT_RETURNED)
            continue;
        if (wal->own_bytes != 0)
            (void)text_print(what, sizeof what, "%s of WAL that the primary lacks, from %s to %s on timeline %" PRIu32,
                             bytes_text((int64_t)wal->own_bytes).text,
                             lsn_to_text((struct lsn){ wal->end.at - wal->own_bytes }).text, lsn_to_text(wal->end).text,
                             wal->timeline.no);
        used += text_print(ret_text + used, RETURNING_TEXT_SIZE - used, "node \"%s\" (ID: %d) has %s%s\n", row->name,
                           row->node_id, what, wal->unsure ? ", or more: the end of its WAL cannot be read" : "");
    }
}
