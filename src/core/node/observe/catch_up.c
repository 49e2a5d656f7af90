/* catch_up.c - chooses the standby that has the missing WAL, and gives it up again. See state/catch_up.h. */
#include "core/node/facts/catch_up.h"
#include "core/node/facts/facts.h"
#include "core/node/facts/others_wal.h"
#include "core/node/observe/observe.h"

#define BEGIN_AFTER_US INT64_C(2000000) /* without WAL, if the primary's report shows that it lacks that WAL */
#define PATIENCE_US INT64_C(20000000)   /* with a source that delivers nothing */
#define RETRY_AFTER_US INT64_C(300000000)

/* Chooses the member whose WAL reaches back furthest, because it is the most likely to have old history files too. */
static void catch_up_choose(struct node_view *view, const struct cluster *cluster, const struct pg_status *seen,
                            int64_t now_us)
{
    struct catch_up *catch_up = &view->catch_up;
    /* A server that is not consistent yet needs WAL from an unknown position before its `end`. */
    uint64_t before = seen->end.at + 1;

    if (seen->needs_wal && view->primary->wal.whole_from.at < before)
        before = view->primary->wal.whole_from.at;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct report *report = view->reports[i];
        if (now_us < catch_up->retry_at_us[i] || !catch_up_may_use(cluster, view, &cluster->members[i]) ||
            report->wal.whole_from.at == 0 || report->wal.whole_from.at >= before ||
            wal_report_lacks(view->primary, report->end))
            continue;
        before = report->wal.whole_from.at;
        catch_up->source = report->node_id;
        catch_up->until = view->primary->end;
        catch_up->progress_at_us = now_us;
    }
}

/* Returns whether the node goes on with its source. */
static bool catch_up_continues(struct node_view *view, const struct cluster *cluster, const struct pg_status *seen,
                               int64_t now_us)
{
    struct catch_up *catch_up = &view->catch_up;
    const struct member *source = catch_up_source(cluster, view);

    if (!source || !node_follows(cluster, seen))
        return false;
    if (seen->end.at > view->pg.end.at || seen->replayed.at > view->pg.replayed.at || seen->replay_delayed ||
        seen->replay_paused || seen->replay_blocked)
        catch_up->progress_at_us = now_us;
    if (now_us - catch_up->progress_at_us >= PATIENCE_US) {
        catch_up->retry_at_us[source - cluster->members] = now_us + RETRY_AFTER_US;
        return false;
    }
    /* Without a session, only the replayed position moves. */
    const struct lsn reached = lsn_max(seen->end, seen->replayed);
    return seen->state != PG_STANDBY || reached.at < catch_up->until.at || wal_report_lacks(view->primary, reached);
}

/*
 * A server that accepts no connections shows no position. So this compares the end that was read from its disk before
 * it started. An archive may have moved that end unseen, and therefore the finding also needs the server's complaint.
 */
static bool catch_up_is_gone_unasked(const struct node_view *view, const struct pg_status *seen)
{
    return seen->from_files && view->primary && view->primary->node_id == seen->conf.upstream && seen->log_names_wal &&
           wal_report_lacks(view->primary, view->catch_up.read_end);
}

void catch_up_observe(struct node_view *view, const struct cluster *cluster, const struct pg_status *seen,
                      int64_t now_us)
{
    struct catch_up *catch_up = &view->catch_up;
    const bool gone = wal_report_shows_gone(view, seen) || catch_up_is_gone_unasked(view, seen);
    /* The log is reason enough to try another standby, which destroys nothing. */
    const bool suspected = seen->log_names_wal && !seen->conf.cascaded;
    const bool answers = seen->state == PG_STANDBY && !seen->from_files;
    const bool lacks = answers && !seen->end_hidden && wal_report_lacks(view->primary, seen->end);
    const bool starved =
        lacks && seen->replay_starved && view->silent_since_us != 0 && now_us - view->silent_since_us >= BEGIN_AFTER_US;
    /* A WAL receiver calls itself streaming for a moment even if its request fails. */
    const bool receives =
        (seen->receiver_streaming && !lacks) || (answers && view->pg.replay_starved && seen->end.at > view->pg.end.at);

    if (!token_is(catch_up->token, cluster->token))
        *catch_up = (struct catch_up){ .token = cluster->token };
    if (seen->state == PG_STOPPED)
        catch_up->read_end.at = seen->end_final ? seen->end.at : 0;
    else if (answers || seen->state == PG_ABSENT || (seen->receiver_streaming && view->pg.receiver_streaming))
        catch_up->read_end.at = 0;
    if (!catch_up_continues(view, cluster, seen, now_us))
        catch_up->source = 0;
    if (catch_up->source == 0 && (gone || starved || suspected) && view->primary && node_follows(cluster, seen))
        catch_up_choose(view, cluster, seen, now_us);
    /* While restore_command cannot run, the archive may well have that WAL. */
    if (gone && catch_up->source == 0 && !seen->restore_broken)
        view->wal_gone_under = cluster->primary.token;
    else if (receives || catch_up->source != 0 || seen->state == PG_PRIMARY || seen->restore_broken)
        view->wal_gone_under.no = 0;
}
