/* source_watch.c - notes what the looks at the source have shown. See state/source_watch.h. */
#include "core/node/facts/facts.h"
#include "core/node/observe/observe.h"
#include "core/wal/wal_held.h"

#define STABLE_US INT64_C(30000000)

/*
 * Counts the crashes of the server. Failed starts alone would not show a record that cannot be replayed, such as CREATE
 * TABLESPACE without its directory, because the server accepts connections before it comes to that record.
 */
static void source_observe_crashes(struct node_view *view, int64_t now_us)
{
    struct source_memory *memory = &view->source;

    if (view->pg.state != PG_STANDBY || node_acts(view, ACT_STOP)) {
        memory->crashes += memory->runs_since_us != 0 && !node_acts(view, ACT_STOP);
        memory->runs_since_us = 0;
        return;
    }
    if (memory->runs_since_us == 0)
        memory->runs_since_us = now_us;
    if (view->pg.replay_starved || view->pg.replay_delayed || now_us - memory->runs_since_us >= STABLE_US)
        memory->crashes = 0;
}

void source_observe(struct node_view *view, int64_t now_us)
{
    struct source_memory *memory = &view->source;
    const struct pg_status *pg = &view->pg;

    memory->observed = true;
    source_observe_crashes(view, now_us);
    /* A fresh copy connects without a comparison, so nothing else would end a finding about the data before it. */
    if (pg->needs_wal)
        memory->contradicts = false;
    if (pg->conf.upstream >= 0 || !node_pg_runs(pg)) {
        if (memory->attached_us != 0 || memory->detached_us == 0)
            memory->detached_us = now_us;
        memory->attached_us = 0;
        return;
    }
    if (memory->attached_us == 0) {
        memory->attached_us = now_us;
        memory->attempts++;
    }
    if (pg->receiver_streaming)
        memory->streamed_us = now_us;
    /* A receiver that fails calls itself streaming for a moment. */
    if (memory->streamed_us - memory->attached_us >= SOURCE_LOOK_EVERY_US)
        memory->attempts = memory->failed_rewinds = 0;
}

void source_observe_result(struct node_view *view, const struct pg_result *result)
{
    struct source_memory *memory = &view->source;

    /* The server may end before any status query has shown it as a standby. */
    if (memory->observed && result->kind == ACT_START_STANDBY && memory->runs_since_us == 0)
        memory->crashes += result->code == 0 || result->ended_in_recovery;
    if (!memory->observed || (result->kind != ACT_REWIND && result->kind != ACT_CLONE))
        return;
    if (!token_is(memory->rewinds_under, view->acting_token))
        memory->failed_rewinds = 0;
    memory->rewinds_under = view->acting_token;
    memory->failed_rewinds += result->kind == ACT_REWIND && (result->code != 0 || result->unchanged);
    memory->rewind_unreached = result->code == -(int)ERR_DB_CONN;
    if (result->code == 0)
        memory->crashes = 0;
    memory->inquiry.token.no = 0; /* the source may have failed, so the next attempt needs a new look */
}

/* Notes when the source last had no more WAL than this node has replayed now. That needs no clock of another host. */
static void source_observe_level(struct source_memory *memory)
{
    const struct source_look *look = &memory->look;

    if (lsn_cmp(look->replayed, memory->target.end) >= 0) {
        memory->level_at_us = memory->target.at_us;
        memory->target.end = look->end.lsn;
        memory->target.at_us = memory->inquiry.at_us;
    }
    if (lsn_cmp(look->replayed, look->end.lsn) >= 0)
        memory->level_at_us = memory->inquiry.at_us;
}

/* A listed host that gives no answer counts as the missing primary, unless the list is known to have only standbys. */
static void source_take_look(struct source_memory *memory, const struct source_inquiry *inquiry,
                             const struct source_look *look)
{
    if (look->primary || strcmp(inquiry->question.link.conninfo, memory->inquiry.question.link.conninfo) != 0)
        memory->only_standbys = false;
    if (look->answer == ANSWER_GIVEN && !look->primary && !look->incomplete)
        memory->only_standbys = true;
    memory->inquiry = *inquiry;
    memory->look = *look;
    memory->look.incomplete = look->incomplete && !memory->only_standbys;
}

void source_observe_look(struct node_view *view, const struct cluster *cluster, const struct source_inquiry *inquiry,
                         const struct source_look *look, int64_t now_us)
{
    struct source_memory *memory = &view->source;
    const enum source_state state = source_judge(&inquiry->question, look);
    const bool moved = inquiry->question.end.lsn.at != memory->inquiry.question.end.lsn.at;
    const bool gets_nothing = view->pg.receiver_streaming && look->replayed.at == inquiry->question.end.lsn.at &&
                              look->replayed.at != 0 && look->replayed.at < look->end.lsn.at;
    const bool stands = !moved && (gets_nothing || (look->has_more && view->pg.replay_starved));

    if (moved)
        memory->moved_us = now_us;
    if (!stands || memory->stands_since_us == 0)
        memory->stands_since_us = stands ? now_us : 0;
    if (state == FOLLOW_DIVERGED || state == FOLLOW_DIFFERENT)
        memory->contradicts = memory->contradicts || look->primary;
    else if (look->match == MATCH_SAME || !directory_is(inquiry->directory, memory->inquiry.directory))
        memory->contradicts = false;
    /* That explains the failed connections. A node that counted as stalled would give up its turn for the rewind. */
    if (state == FOLLOW_DIVERGED)
        memory->attempts = 0;
    if (state == FOLLOW_ARCHIVE && !look->has_more)
        memory->drained_under = inquiry->token;
    else if (!cluster->following.hold.on)
        memory->drained_under.no = 0;
    source_take_look(memory, inquiry, look);
    memory->looked_at_us = now_us;
    if (look->answer != ANSWER_GIVEN || state == FOLLOW_OTHER_SYSTEM)
        return;
    if (inquiry->question.tries_stream)
        memory->tried_stream_us = now_us;
    if (state == FOLLOW_STREAMING && look->primary)
        source_observe_level(memory);
    /* A lagging standby must not hide what the lost primary was known to have. */
    if (look->primary || wal_point_cmp(look->end, memory->contact.end) > 0)
        memory->contact.end = look->end;
    memory->contact.at_us = now_us;
    (void)text_copy(memory->contact.host, sizeof memory->contact.host, look->host);
}
