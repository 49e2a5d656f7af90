/* others_wal.c - what the reports of other members say about their WAL and the archive. */
#include "core/node/facts/others_wal.h"

#define STARVED_US INT64_C(10000000) /* restore_command may still bring the WAL */

bool wal_report_lacks(const struct report *report, struct lsn from)
{
    return report && from.at != 0 && from.at < lsn_max(report->wal.oldest, report->wal.whole_from).at;
}

/*
 * Recovery asks its upstream only after restore_command has failed. A server that waits for WAL has got that far. With
 * a slow command it hardly ever waits, and then only its complaint about the upstream shows the same.
 */
bool wal_report_shows_gone(const struct node_view *view, const struct pg_status *seen)
{
    const struct report *primary = view->primary;
    /* Without a session, `end` may be old. A server that waits asks for the WAL after what it has replayed. */
    const bool waits = seen->state == PG_STANDBY && !seen->from_files && seen->replay_starved;
    const bool starved = view->silent_since_us != 0 && seen->at_us - view->silent_since_us >= STARVED_US;

    if (seen->history_gone && !seen->conf.cascaded && (waits || seen->log_names_wal))
        return true;
    if (!primary || primary->node_id != seen->conf.upstream)
        return false;
    /* After a rewind, the server needs WAL from before `end`, which only its complaint names. */
    if (seen->log_names_wal && wal_report_lacks(primary, seen->log_segment) &&
        (seen->from_files || wal_report_lacks(primary, seen->end)))
        return true;
    return starved && (waits || (seen->needs_wal && !seen->end_hidden)) && wal_report_lacks(primary, seen->end);
}

/* Until it follows, a server may have WAL that the primary lacks. It could still be elected with that, and owe it. */
static bool wal_report_may_differ(const struct pg_status *pg, const struct report *primary)
{
    bool follows = pg->conf_present && token_is(pg->conf.token, primary->token) &&
                   (pg->conf.upstream == primary->node_id || pg->conf.cascaded);

    return !follows && pg->state != PG_ABSENT && pg->timeline.no != primary->wal.archive.timeline.no &&
           pg->wal.archive.mark.timeline.no != primary->wal.archive.timeline.no;
}

const struct archive_mark *wal_report_heard_mark(const struct node_view *view)
{
    static const struct archive_mark none;
    const struct report *primary = view->primary;

    if (view->source.observed)
        return &none; /* a standby cluster archives nothing */
    if (!primary || primary->node_id == view->node_id)
        return NULL;
    if (primary->wal.listed && primary->pg_state == PG_PRIMARY && !primary->wal.archives)
        return &none;
    return primary->wal.archive.timeline.no != 0 && !wal_report_may_differ(&view->pg, primary) ? &primary->wal.archive
                                                                                               : NULL;
}

bool wal_report_takes_archive(const struct cluster *cluster, const struct node_view *view, int32_t node_id)
{
    const struct member *member = cluster_member(cluster, node_id);
    const struct report *report = member ? view->reports[member - cluster->members] : NULL;

    return view->pg.wal.archive.own && report && report->wal.archives && report->wal.has_unarchived;
}
