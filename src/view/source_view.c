/* source_view.c - see source_view.h. */
#include "view/source_view.h"

#include "base/moment.h"

#define BACKUP_ASKED_US (INT64_C(24) * 3600 * 1000000) /* raftmgr does not see backups, so the note has to expire */

static const struct source_lag unknown_lag = { NOT_KNOWN, NOT_KNOWN, NOT_KNOWN };

struct follower_view source_view_follower(const struct status_facts *facts, const struct member *member)
{
    struct follower_view view = { .contact_ms = NOT_KNOWN, .lag = unknown_lag };
    int64_t age_us = 0;

    if (!cluster_follows(status_cluster(facts)) || member->kind != NODE_DATA || !status_fresh(facts, member))
        return view;
    const struct report *report = status_report(facts, member, &age_us);
    const struct source_report *source = &report->source;
    /* A daemon that waits for a disk repeats its last report, whose figures then look newer than they are. */
    if (!report->hello || report->contact.held_up)
        return view;
    view.report = source;
    /* A stream outlives a change of its password. */
    view.follows = !report_hangs(report) && (source_is_followed(source->state) ||
                                             (source->state == FOLLOW_REFUSED && report->receiver_streaming));
    view.promotable = outlook_may_promote(member, report);
    if (source->contact_ms >= 0 && (source->fresh || source->contact_ms > 0))
        view.contact_ms = source->contact_ms + age_us / 1000;
    if (source->fresh && !report_hangs(report) && (source->lag_bytes >= 0 || source->lag_ms >= 0))
        view.lag = (struct source_lag){ source->lag_bytes < 0 ? NOT_KNOWN : source->lag_bytes,
                                        source->lag_ms < 0 ? NOT_KNOWN : source->lag_ms, view.contact_ms };
    return view;
}

static bool source_view_is_less(int64_t left, int64_t right)
{
    return left != NOT_KNOWN && (right == NOT_KNOWN || left < right);
}

struct source_view source_view_make(const struct status_facts *facts)
{
    const struct cluster *cluster = status_cluster(facts);
    struct source_view view = { .archive = cluster->following.link.archive[0] != '\0',
                                .contact_ms = NOT_KNOWN,
                                .lag = unknown_lag };

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct follower_view node = source_view_follower(facts, &cluster->members[i]);
        if (!node.report)
            continue;
        view.following += node.follows;
        if (source_view_is_less(node.contact_ms, view.contact_ms)) {
            view.contact_ms = node.contact_ms;
            view.host = node.report->host[0] && !view.archive ? node.report->host : NULL;
            view.end = node.report->end;
        }
        if (node.promotable && (node.lag.bytes == view.lag.bytes ? source_view_is_less(node.lag.ms, view.lag.ms)
                                                                 : source_view_is_less(node.lag.bytes, view.lag.bytes)))
            view.lag = node.lag;
    }
    return view;
}

static int32_t source_view_lower_id(int32_t lowest, const struct member *member)
{
    return lowest == 0 || member->node_id < lowest ? member->node_id : lowest;
}

/*
 * Each node decides alone, from the reports that it gets. So that two do not both claim the role, a node names nobody
 * if it has no majority, or if the others hear a node that it does not hear and that might come first.
 */
int32_t source_view_leader(const struct status_facts *facts)
{
    const struct cluster *cluster = status_cluster(facts);
    int32_t following = 0;
    int32_t serving = 0;
    int32_t unheard = 0;

    if (!cluster_follows(cluster) || !manager_snapshot(facts->manager).node->hello || status_may_be_outdated(facts))
        return 0;
    for (const struct member *member = cluster->members; member < cluster->members + cluster->member_count; member++) {
        const struct follower_view node = source_view_follower(facts, member);
        const struct report *report = status_fresh(facts, member);
        const struct assessed *row = status_assessed(facts, member->raft_id);
        if (member->kind != NODE_DATA || !member->registered || member->being_removed)
            continue;
        if (status_runs_unheard(facts, member))
            unheard = source_view_lower_id(unheard, member);
        if (!node.report || !node.report->usable || report->pg_state != PG_STANDBY || !report->pg_answering ||
            (row && row->lacks_log))
            continue;
        serving = source_view_lower_id(serving, member);
        if (node.follows)
            following = source_view_lower_id(following, member);
    }
    if (unheard != 0)
        return following < unheard ? following : 0;
    return following != 0 ? following : serving;
}

static const struct record *source_view_find_promotion(const struct cluster *cluster)
{
    struct records records = records_since(cluster, 0);
    const struct record *record = records_take_newest(&records);

    while (record && record->kind != RECORD_TAKE_OVER)
        record = records_take_newest(&records);
    return record;
}

const char *source_view_operation(const struct cluster *cluster)
{
    if (cluster_is_at_rest(cluster))
        return NULL;
    if (cluster->operation.kind == OPERATION_SWITCHOVER)
        return cluster_demotes(cluster) ? "demotion" : "switchover";
    /* The log treats the second half of a promotion as a failover, which TAKE_OVER has begun. */
    const struct record *promotion = source_view_find_promotion(cluster);
    const bool took_over = promotion && promotion->wall_us == cluster->operation.since_us;
    return cluster_follows(cluster) || took_over ? "promotion" : "failover";
}

void source_view_add_member(const struct status_facts *facts, struct overview_member *row)
{
    const struct follower_view node = source_view_follower(facts, row->member);

    row->lag_bytes = node.lag.bytes;
    row->lag_ms = node.lag.ms;
    /* After a silent loss of the link, the WAL receiver calls itself streaming until its timeout. */
    row->streaming = node.follows && row->report->receiver_streaming;
    row->attached = row->streaming ? "streaming" : NULL;
    row->active = row->report && (row->report->pg_state == PG_STANDBY || row->report->pg_state == PG_STARTING);
}

static bool source_view_lacks_archive(const struct overview *overview)
{
    for (uint32_t i = 0; i < overview->member_count; i++) {
        const struct report *report = overview->members[i].report;
        if (report && report->wal.listed && !report->wal.archives)
            return true;
    }
    return false;
}

void source_view_add_notes(struct overview *overview)
{
    const struct cluster *cluster = overview->cluster;
    const struct record *promotion = source_view_find_promotion(cluster);
    const bool needs_backup = promotion && cluster->operation.kind == OPERATION_NONE &&
                              overview->facts->wall_us - promotion->wall_us < BACKUP_ASKED_US &&
                              cluster->drills.proved_us < promotion->wall_us;

    if ((cluster_follows(cluster) || needs_backup) && source_view_lacks_archive(overview))
        notes_add(&overview->notes, PROBLEM_NO_OWN_ARCHIVE,
                  "this cluster has no WAL archive of its own%s. Set archive_command and archive_mode with \"rmctl "
                  "config set --postgresql NAME VALUE\", and never use the source's archive",
                  needs_backup ? "" : " for the time after a promotion");
    if (needs_backup)
        notes_add(&overview->notes, PROBLEM_BACKUP_AFTER_PROMOTION,
                  "this cluster was promoted at %s, and the source's backups do not cover its commits. Take a base "
                  "backup, if you have not done so since then",
                  moment_text(promotion->wall_us).text);
}
