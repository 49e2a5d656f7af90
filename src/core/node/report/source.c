/* source.c - what a node of a standby cluster tells the others about its source. */
#include "core/node/facts/source_watch.h"
#include "core/node/report/report.h"

/* Both the age of the last replayed commit and the time since replay was level are upper bounds of the lag. */
static void source_report_lag(const struct source_memory *memory, struct source_report *report)
{
    const struct source_look *look = &memory->look;
    const enum source_state state = source_judge(&memory->inquiry.question, look);
    const int64_t level_ms = (memory->inquiry.at_us - memory->level_at_us) / 1000;

    /* Only a primary knows the source's position. A standby calls itself streaming long after it has lost that. */
    if (state == FOLLOW_ARCHIVE || (state == FOLLOW_STREAMING && look->receives && !look->incomplete))
        report->lag_ms = (int64_t)look->commit_age_ms - 1;
    if (state != FOLLOW_STREAMING || look->replayed.at == 0 || !look->primary)
        return;
    report->lag_bytes = look->end.lsn.at > look->replayed.at ? (int64_t)(look->end.lsn.at - look->replayed.at) : 0;
    report->lag_ms = (int64_t)look->commit_age_ms - 1;
    if (memory->level_at_us != 0 && (report->lag_ms < 0 || level_ms < report->lag_ms))
        report->lag_ms = level_ms;
}

void source_make_report(const struct node_view *view, const struct cluster *cluster, enum source_state state,
                        int64_t now_us, struct source_report *ret)
{
    const struct source_memory *memory = &view->source;
    const struct source_look *look = source_recent_look(view, cluster, now_us);

    ret->state = state;
    ret->usable = source_data_is_usable(view, cluster);
    ret->contradicts = memory->contradicts;
    ret->drained = token_is(memory->drained_under, cluster->token);
    if (memory->last.end.lsn.at == view->pg.end.at)
        ret->checkpoint = memory->last.checkpoint;
    (void)text_copy(ret->host, sizeof ret->host, memory->contact.host);
    ret->end = memory->contact.end;
    ret->contact_ms = memory->contact.at_us != 0 ? (now_us - memory->contact.at_us) / 1000 : -1;
    ret->lag_bytes = ret->lag_ms = -1;
    if (!look)
        return;
    ret->fresh = true;
    ret->answer = look->answer;
    ret->writable = look->primary;
    if (state == FOLLOW_DIVERGED && source_allows_rewind(view))
        ret->fork = source_find_fork(&memory->inquiry.question, look).at;
    if (ret->usable && (source_is_followed(state) || (source_knows_end(view) && source_has_compared(view))))
        source_report_lag(memory, ret);
}
