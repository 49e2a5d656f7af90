/* source_watch.c - when a look at the source is due, and what the last one proves. See state/source_watch.h. */
#include "core/node/facts/source_watch.h"

#include "core/node/facts/facts.h"
#include "core/node/facts/high_water.h"
#include "core/wal/wal_held.h"
#include "core/wal/wal_limit.h"

#define LOOK_SOON_US INT64_C(300000) /* for a while after the stream has ended, as in a failover of the source */
#define SOON_LASTS_US INT64_C(20000000)
#define ARCHIVE_EVERY_US INT64_C(10000000) /* such a look downloads a segment */
#define TRY_STREAM_US INT64_C(20000000)
#define RECENT_US INT64_C(30000000)
#define PROMOTION_FIRST_US INT64_C(1000000)
#define STARTS_FAILED 3
#define KEEP_AFTER_US INT64_C(3000000) /* a planned switch is over before that, and needs no reload */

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
        return age_us >= (level ? ARCHIVE_EVERY_US : SOURCE_LOOK_EVERY_US);
    }
    if (source_knows_end(view) && !source_has_compared(view))
        return memory->attempts < 2 || age_us >= SOURCE_LOOK_EVERY_US;
    const bool soon = memory->attached_us == 0 && now_us - memory->detached_us < SOON_LASTS_US;
    return age_us >= (soon ? LOOK_SOON_US : SOURCE_LOOK_EVERY_US);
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

const struct source_look *source_recent_look(const struct node_view *view, const struct cluster *cluster,
                                             int64_t now_us)
{
    const struct source_memory *memory = &view->source;

    return token_is(memory->inquiry.token, cluster->token) && now_us - memory->looked_at_us < RECENT_US ? &memory->look
                                                                                                        : NULL;
}
