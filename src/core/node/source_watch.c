/* source_watch.c - see source_watch.h. */
#include "core/node/source_watch.h"

#include "core/node/node.h"
#include "core/wal_held.h"
#include "core/wal_limit.h"

#define LOOK_SOON_US INT64_C(300000) /* for a while after the stream has ended, as in a failover of the source */
#define SOON_LASTS_US INT64_C(20000000)
#define LOOK_EVERY_US INT64_C(2000000)
#define ARCHIVE_EVERY_US INT64_C(10000000) /* such a look downloads a segment */
#define TRY_STREAM_US INT64_C(20000000)
#define RECENT_US INT64_C(30000000)
#define PROMOTION_FIRST_US INT64_C(1000000)
#define STARTS_FAILED 3
#define STABLE_US INT64_C(30000000)
#define KEEP_AFTER_US INT64_C(3000000) /* a planned switch is over before that, and needs no reload */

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
    if (memory->streamed_us - memory->attached_us >= LOOK_EVERY_US)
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

bool source_knows_end(const struct node_view *view)
{
    const struct pg_status *pg = &view->pg;
    const bool detached =
        pg->state == PG_STANDBY && !pg->from_files && pg->conf_loaded && pg->conf.upstream == 0 && !pg->receiver;

    return pg->end_final && !pg->needs_wal && !pg->unstarted_copy && (detached || pg->state == PG_STOPPED);
}

bool source_has_compared(const struct node_view *view)
{
    const struct source_inquiry *inquiry = &view->source.inquiry;

    return inquiry->question.compares == source_knows_end(view) && directory_is(inquiry->directory, view->directory) &&
           inquiry->at_us >= view->source.detached_us &&
           wal_point_cmp(inquiry->question.end, (struct wal_point){ view->pg.timeline, view->pg.end }) == 0;
}

bool source_data_is_sound(const struct node_view *view, const struct cluster *cluster)
{
    const struct member *self = cluster_member(cluster, view->node_id);
    const bool barred =
        !self || (directory_is(self->directory, view->directory) && (self->written_off || member_keeps_commits(self)));

    return !barred && view->pg.state != PG_ABSENT && view->pg.state != PG_PRIMARY &&
           !node_other_system(cluster, &view->pg) && !directory_is_unpermitted(view->directory) &&
           !high_water_differs(view) && !high_water_of(view).forked && !high_water_check(view).broken &&
           !(high_water_check(view).is_short && high_water_of(view).wrote);
}

bool source_data_is_usable(const struct node_view *view, const struct cluster *cluster)
{
    return source_data_is_sound(view, cluster) && !view->pg.needs_wal && !high_water_check(view).is_short &&
           !node_acts(view, ACT_REWIND) && !node_acts(view, ACT_CLONE) && view->source.crashes <= STARTS_FAILED &&
           (view->failed_kind != ACT_START_STANDBY || view->failed_count < STARTS_FAILED);
}

/*
 * pg_rewind reads the WAL from the last checkpoint before the fork, which the next restartpoint would remove. The fork
 * shows only when the source returns, so the WAL is kept from the loss of the stream on. A detached server gets no
 * more.
 */
bool source_keeps_wal(const struct node_view *view, const struct cluster *cluster, int64_t now_us)
{
    if (!cluster_follows(cluster) || !cluster->following.link.conninfo[0] || view->pg.conf.upstream != 0)
        return false;
    return view->source.contradicts ||
           (now_us - view->source.streamed_us >= KEEP_AFTER_US && !wal_limit_is_pressing(&view->pg.wal.room));
}

bool source_allows_rewind(const struct node_view *view)
{
    const struct source_look *look = &view->source.look;

    return look->primary && !look->lacks_wal && look->can_rewind && !look->adds_checksums && view->pg.can_rewind;
}

void source_make_question(const struct pg_status *pg, const struct source_link *link, struct source_question *ret)
{
    *ret = (struct source_question){ .link = *link, .system_identifier = pg->system_identifier, .tries_stream = true };
    if (pg->state == PG_ABSENT)
        return;
    ret->end = (struct wal_point){ pg->timeline, pg->end };
    ret->history = pg->history;
    ret->torn_end = pg->torn_end;
}

/*
 * Returns whether the cluster has just been demoted, so that its source is probably being promoted. The logins and
 * streams of all nodes would compete with that, and the source has no new WAL before it ends.
 */
static bool source_awaits_promotion(const struct node_view *view, const struct cluster *cluster, int64_t now_us)
{
    return cluster->following.demoted_at.at != 0 && !cluster->following.hold.on && view->source.inquiry.at_us == 0 &&
           (view->operation_seen != cluster->operation.at || now_us - view->operation_since_us < PROMOTION_FIRST_US);
}

static bool source_look_is_due(const struct node_view *view, const struct cluster *cluster, int64_t now_us)
{
    const struct source_memory *memory = &view->source;
    const int64_t age_us = now_us - memory->looked_at_us;

    if (!token_is(memory->inquiry.token, cluster->token))
        return !source_awaits_promotion(view, cluster, now_us);
    /* The source has no new primary this soon after the stream has ended, and a promotion here needs a later look. */
    if (memory->attached_us == 0 && now_us - memory->streamed_us < LOOK_SOON_US)
        return false;
    if (cluster->following.link.archive[0]) {
        const bool level = token_is(memory->drained_under, cluster->token);
        return age_us >= (level ? ARCHIVE_EVERY_US : LOOK_EVERY_US);
    }
    if (source_knows_end(view) && !source_has_compared(view))
        return memory->attempts < 2 || age_us >= LOOK_EVERY_US;
    const bool soon = memory->attached_us == 0 && now_us - memory->detached_us < SOON_LASTS_US;
    return age_us >= (soon ? LOOK_SOON_US : LOOK_EVERY_US);
}

/* The server shows no end, but has had no upstream since its WAL was last compared. So that end still holds. */
static bool source_remembers_end(const struct node_view *view)
{
    const struct source_inquiry *last = &view->source.inquiry;
    const struct pg_status *pg = &view->pg;

    return (pg->state == PG_STARTING || (pg->state == PG_STANDBY && pg->from_files)) && pg->conf.upstream == 0 &&
           last->question.compares && directory_is(last->directory, view->directory) &&
           last->at_us >= view->source.detached_us;
}

bool source_inquire(const struct node_view *view, const struct cluster *cluster, int64_t now_us,
                    struct source_inquiry *ret)
{
    const struct following *following = &cluster->following;
    const struct member *self = cluster_member(cluster, view->node_id);
    struct source_question *question = &ret->question;

    if (!self || !view->hello || view->removed || view->pg.state == PG_UNKNOWN ||
        !source_look_is_due(view, cluster, now_us))
        return false;
    source_make_question(&view->pg, &following->link, question);
    question->system_identifier = cluster->system_identifier;
    question->compares = source_knows_end(view);
    question->round = view->source.inquiry.question.round + 1;
    question->later = view->source.look.later;
    if (source_remembers_end(view)) {
        question->end = view->source.inquiry.question.end;
        question->history = view->source.inquiry.question.history;
        question->compares = true;
    }
    /* A copy that is not consistent yet cannot be compared, and still needs a slot if the source has failed over. */
    question->prepares_copy =
        following->repairing == view->node_id ||
        (view->pg.needs_wal && source_judge(&view->source.inquiry.question, &view->source.look) == FOLLOW_STREAMING);
    question->tries_stream =
        !following->hold.on && (question->compares || now_us - view->source.tried_stream_us >= TRY_STREAM_US);
    (void)text_copy(question->host, sizeof question->host, view->source.contact.host);
    /* A slot for a node that will not stream would only fill the source's disk. */
    if (!following->hold.on && !self->being_removed && (question->prepares_copy || source_data_is_sound(view, cluster)))
        (void)text_copy(question->slot, sizeof question->slot, source_slot(following->link.tag, view->node_id).text);
    ret->token = cluster->token;
    ret->directory = view->directory;
    ret->at_us = now_us;
    return true;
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

const struct source_look *source_recent_look(const struct node_view *view, const struct cluster *cluster,
                                             int64_t now_us)
{
    const struct source_memory *memory = &view->source;

    return token_is(memory->inquiry.token, cluster->token) && now_us - memory->looked_at_us < RECENT_US ? &memory->look
                                                                                                        : NULL;
}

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
